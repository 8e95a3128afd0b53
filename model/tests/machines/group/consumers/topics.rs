//! The subscriptions of a group's members, and their effects.

use std::collections::BTreeSet;

use super::*;
use kraft_model::group::codec::{decode, encode};
use kraft_model::group::{GroupState, Unresolved};

#[test]
fn members_get_new_partitions_and_lose_those_of_deleted_topics() {
    let mut broker = Broker::new();
    let mut alice = Client::new("alice");
    assert_eq!(alice.beat(&mut broker).assignment, Some(orders(&[])), "there is no such topic");
    broker.know("payments", 8, 1);
    assert_eq!(alice.beat(&mut broker).epoch, 1, "nobody subscribes to it");
    broker.know("orders", 7, 1);
    assert_eq!(alice.beat(&mut broker).assignment, Some(orders(&[0])));
    broker.know("orders", 7, 2);
    assert_eq!(alice.beat(&mut broker).assignment, Some(orders(&[0, 1])));
    let deleted = Notice::TopicsDeleted([("orders".to_owned(), TopicId(7))].into());
    broker.step(Event::Notice(deleted));
    assert_eq!(alice.beat(&mut broker).assignment, Some(orders(&[])));
}

#[test]
fn topics_that_are_deleted_together_begin_one_epoch() {
    let mut broker = Broker::with_orders();
    broker.know("payments", 8, 1);
    let mut alice = Client::new("alice");
    let topics = ["orders", "payments"].map(str::to_owned);
    let both = ConsumerHeartbeat { topics: Some(topics.to_vec()), ..alice.full() };
    alice.receive(&broker.beat(both).expect("a new member"));
    let ids = [TopicId(7), TopicId(8)];
    let deleted = Notice::TopicsDeleted(topics.into_iter().zip(ids).collect());
    broker.step(Event::Notice(deleted));
    (0..2).for_each(|_| drop(alice.beat(&mut broker)));
    assert_eq!((alice.epoch, alice.owned.len()), (2, 0));
}

#[test]
fn a_coordinator_that_takes_over_notices_topics_that_came_meanwhile() {
    let mut broker = Broker::with_orders();
    let [mut alice] = broker.reconciled(["alice"]);
    broker.fail_over();
    assert_eq!(alice.beat(&mut broker).epoch, 1, "nothing has changed");
    broker.topics.push(KnownTopic { name: "orders".into(), id: TopicId(7), partitions: 4 });
    broker.fail_over();
    alice.beat(&mut broker);
    assert_eq!((alice.epoch, alice.owned.len()), (2, 4));
}

#[test]
fn members_with_another_subscription_get_other_partitions() {
    let mut broker = Broker::with_orders();
    broker.know("payments", 8, 1);
    let [mut alice, bob] = broker.reconciled(["alice", "bob"]);
    let both = Some(vec!["orders".to_owned(), "payments".to_owned()]);
    broker.beat(ConsumerHeartbeat { topics: both, ..bob.full() }).expect("a member");
    alice.beat(&mut broker);
    let beat = broker.beat(bob.heartbeat()).expect("a member");
    assert_eq!((alice.owned, beat.epoch), (orders(&[0, 1]), 3));
    let Response::DescribeConsumerGroup(Ok(group)) =
        broker.ask(Request::DescribeConsumerGroup { group: GROUP.to_owned() })
    else {
        panic!("a group");
    };
    assert_eq!((group.epoch, group.assignment_epoch, &*group.assignor), (3, 3, "uniform"));
    let bob = &group.members[1];
    assert_eq!((bob.subscriber.topics.len(), bob.assigned.len()), (2, 2));
    assert_eq!(bob.assigned, bob.target);
}

#[test]
fn members_subscribe_by_a_pattern_that_is_resolved_by_who_asks() {
    let mut broker = Broker::with_orders();
    let alice = Client::new("alice");
    let (pattern, topics) = (Some("ord.*".to_owned()), Some(Vec::new()));
    let beat = broker.beat(ConsumerHeartbeat { pattern, topics, ..alice.full() });
    let beat = beat.expect("a new member");
    let Some(Unresolved { pattern, among }) = beat.unresolved.clone() else {
        panic!("{beat:?}");
    };
    assert_eq!((beat.assignment, beat.interval), (Some(orders(&[])), 200));
    assert!(among.names().eq(["orders"]));
    let resolve = |topics: &[&str]| Request::ResolvePattern {
        group: GROUP.to_owned(),
        pattern: pattern.clone(),
        topics: topics.iter().map(|&topic| topic.to_owned()).collect::<BTreeSet<_>>(),
        version: among.version(),
    };
    broker.ask(resolve(&["orders"]));
    broker.ask(resolve(&[]));
    let mut alice = Client { epoch: beat.epoch, ..alice };
    let beat = alice.beat(&mut broker);
    assert_eq!((beat.unresolved, beat.assignment), (None, Some(orders(&[0, 1, 2]))));
    broker.know("others", 8, 1);
    assert!(alice.beat(&mut broker).unresolved.is_some(), "it may match, too");
    let none = ConsumerHeartbeat { pattern: Some(String::new()), ..alice.heartbeat() };
    let beat = broker.beat(none).expect("a member");
    assert_eq!((beat.unresolved, beat.assignment), (None, Some(orders(&[]))));
}

#[test]
fn a_group_has_as_many_topics_as_its_coordinator_can_store_and_assign() {
    let mut broker = Broker::with_orders();
    let subscribe = |name| ConsumerHeartbeat {
        pattern: Some(".*".to_owned()),
        topics: Some(Vec::new()),
        ..Client::new(name).full()
    };
    broker.beat(subscribe("a")).expect("a new member");
    let resolve = |broker: &mut Broker, digits: usize, count, version| {
        let topics = (0..count).map(|topic| format!("{topic:0digits$}")).collect();
        let (group, pattern) = (GROUP.to_owned(), ".*".to_owned());
        broker.ask(Request::ResolvePattern { group, pattern, topics, version });
        let group = broker.coordinator.committed().consumer_group(GROUP).expect("it has a member");
        group.pattern(".*").expect("it is resolved").topics.len()
    };
    assert_eq!(
        (resolve(&mut broker, 6, 1, 1), resolve(&mut broker, 200, 40_000, 2)),
        (1, 1),
        "no record is that large"
    );
    assert_eq!(resolve(&mut broker, 6, 40_000, 3), 40_000);
    for name in ["b", "c", "d", "e"] {
        broker.beat(subscribe(name)).expect("a new member");
    }
    assert_eq!(broker.beat(subscribe("f")), Err(ErrorCode::GroupMaxSizeReached));
    let kept = [(40_001, 4), (39_999, 5), (40_000, 6)]
        .map(|(count, version)| resolve(&mut broker, 6, count, version));
    assert_eq!(kept, [40_000, 39_999, 40_000], "five members have all subscriptions of a group");
}

/// Compaction may have removed any record that a later one replaces.
#[test]
fn the_log_of_a_consumer_group_means_the_same_whatever_compaction_has_removed() {
    let mut broker = Broker::with_orders();
    let [alice, mut bob] = broker.reconciled(["alice", "bob"]);
    alice.leave(&mut broker);
    bob.beat(&mut broker);
    let log = broker.log;
    let key = |record: &Record| encode(record).expect("a record of a group").key;
    let is_shadowed = |at: &usize| log[at + 1..].iter().any(|later| key(later) == key(&log[*at]));
    let removable: Vec<usize> = (0..log.len()).filter(is_shadowed).collect();
    let replay = |removed: &[usize]| {
        let mut state = GroupState::default();
        for (at, record) in log.iter().enumerate().filter(|(at, _)| !removed.contains(at)) {
            let encoded = encode(record).expect("a record of a group");
            assert_eq!(decode(&encoded.key, encoded.value.as_deref()).as_ref(), Ok(record));
            let Ok(()) =
                kraft_model::coordinator::Fold::replay(&mut state, Offset(at as i64), record);
        }
        state
    };
    let whole = replay(&[]);
    assert!(removable.len() > 10 && whole.consumer_group(GROUP).is_some());
    assert_eq!(replay(&removable), whole);
    assert!(removable.iter().all(|&at| replay(&[at]) == whole));
    let bytes = postcard::to_allocvec(&whole).expect("bytes");
    assert_eq!(postcard::from_bytes::<GroupState>(&bytes), Ok(whole));
}
