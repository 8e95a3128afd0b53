//! How often a rebalance reads a member. Reading all of them in each request gives a ratio near 100.

use super::*;

/// All members join again, and get their assignments.
fn classic_visits(size: usize) -> usize {
    let mut broker = Broker::new();
    (0..size).for_each(|_| drop(broker.send(Request::Join(join("", &["range"])))));
    let responses = broker.step(Event::Timeout(TimerKey::Quiet { group: GROUP.into() }.after(0)));
    let members = Vec::from_iter(responses.into_iter().map(|response| match response {
        Response::Join(Ok(joined)) => joined.member,
        other => panic!("{other:?}"),
    }));
    visits::take();
    for member in &members {
        broker.send(Request::Join(join(member, &["range", "sticky"])));
    }
    let responses = members.iter().flat_map(|member| broker.send(sync(member, 2)));
    assert_eq!(responses.filter(|it| matches!(it, Response::Sync(Ok(_)))).count(), size);
    visits::take()
}

/// The members join one after the other, and send heartbeats until each has two partitions.
fn consumer_visits(size: usize) -> usize {
    let mut broker = Broker::new();
    broker.know(0, 2 * size);
    visits::take();
    for number in (0..4).flat_map(|_| 0..size) {
        broker.send(Request::ConsumerHeartbeat(broker.heartbeat(number)));
    }
    assert_eq!(consumer::phase(&broker.consumers()), GroupPhase::Stable);
    visits::take()
}

#[test]
fn a_classic_rebalance_grows_like_its_group() {
    let [small, large] = [100, 1_000].map(classic_visits);
    assert!(large < 12 * small, "{small} and {large}");
}

#[test]
fn a_rebalance_of_consumers_grows_like_its_group() {
    let [small, large] = [100, 1_000].map(consumer_visits);
    assert!(large < 12 * small, "{small} and {large}");
}
