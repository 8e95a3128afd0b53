//! The follower's side of fetch sessions.

use kraft_model::replica::FetchPosition;
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset, Shipped, TopicPartition};

/// Its times are milliseconds.
type Fetchers = kraft_model::broker::Fetchers<u64>;

const LEADER: NodeId = NodeId(2);
const WAIT: u64 = 500;
const MOST: usize = 10;

fn id(partition: i32) -> TopicPartition {
    TopicPartition { partition, ..Default::default() }
}

fn at(offset: i64) -> FetchPosition {
    FetchPosition {
        leader_epoch: LeaderEpoch(1),
        offset: Offset(offset),
        last_epoch: LeaderEpoch(1),
        log_start: Offset::ZERO,
    }
}

fn linked() -> (Fetchers, u64) {
    let mut fetchers = Fetchers::new(Shipped, MOST);
    assert!(fetchers.fetch(LEADER, id(0), at(0)), "the first partition asks for a link");
    fetchers.fetch(LEADER, id(1), at(0));
    fetchers.link_up(LEADER);
    (fetchers, 0)
}

fn request(fetchers: &mut Fetchers, now: u64) -> Option<(u64, usize, usize)> {
    let requests = fetchers.requests(now, now + WAIT, BrokerEpoch(1));
    assert!(requests.len() <= 1);
    let (_, request) = requests.into_iter().next()?;
    Some((request.sequence, request.positions.len(), request.forgotten.len()))
}

#[test]
fn many_positions_are_sent_in_several_requests() {
    let (mut fetchers, now) = linked();
    let count = 2 * MOST + 7;
    for partition in 2..count as i32 {
        fetchers.fetch(LEADER, id(partition), at(0));
    }
    let requests = fetchers.requests(now, now + WAIT, BrokerEpoch(1));
    let sent = requests.iter().map(|(_, it)| (it.sequence, it.positions.len()));
    assert_eq!(sent.collect::<Vec<_>>(), [(0, MOST), (1, MOST), (2, 7)]);
    assert_eq!(request(&mut fetchers, now), None);
}

#[test]
fn a_session_sends_all_positions_once_and_then_those_that_moved() {
    let (mut fetchers, now) = linked();
    assert_eq!(request(&mut fetchers, now), Some((0, 2, 0)));
    assert_eq!(request(&mut fetchers, now), None, "nothing moved");
    fetchers.answered(LEADER, id(0), at(0));
    fetchers.fetch(LEADER, id(0), at(3));
    assert_eq!(request(&mut fetchers, now), Some((1, 1, 0)));
    fetchers.fetch(LEADER, id(0), at(3));
    assert_eq!(request(&mut fetchers, now), None, "the position is the same and has no answer yet");
}

#[test]
fn all_positions_are_sent_again_when_the_broker_has_registered_again() {
    let (mut fetchers, now) = linked();
    request(&mut fetchers, now);
    let requests = fetchers.requests(now, now + WAIT, BrokerEpoch(2));
    let sent = requests.iter().map(|(_, it)| (it.sequence, it.positions.len()));
    assert_eq!(sent.collect::<Vec<_>>(), [(0, 2)]);
    assert_eq!(fetchers.requests(now, now + WAIT, BrokerEpoch(2)), []);
}

#[test]
fn an_idle_session_sends_an_empty_request_at_intervals() {
    let (mut fetchers, now) = linked();
    request(&mut fetchers, now);
    assert_eq!(fetchers.next_due(), Some(now + WAIT));
    assert_eq!(request(&mut fetchers, now + WAIT / 2), None);
    assert_eq!(request(&mut fetchers, now + WAIT), Some((1, 0, 0)));
    fetchers.stop(id(0));
    fetchers.stop(id(1));
    assert_eq!(request(&mut fetchers, now + WAIT), Some((2, 0, 2)));
    assert_eq!(fetchers.next_due(), None, "without partitions no request is due");
}

#[test]
fn an_unknown_session_begins_again_but_not_for_an_old_response() {
    let (mut fetchers, now) = linked();
    request(&mut fetchers, now);
    fetchers.unknown_session(LEADER, 7);
    assert_eq!(request(&mut fetchers, now), None, "no such request was sent in this session");
    fetchers.unknown_session(LEADER, 0);
    assert_eq!(request(&mut fetchers, now), Some((0, 2, 0)));
}

#[test]
fn another_leader_takes_a_partition_from_the_first_one() {
    let (mut fetchers, now) = linked();
    request(&mut fetchers, now);
    fetchers.link_up(NodeId(3));
    fetchers.fetch(NodeId(3), id(0), at(0));
    let requests = fetchers.requests(now, now + WAIT, BrokerEpoch(1));
    let of = |leader| requests.iter().find(|(to, _)| *to == leader).map(|(_, r)| r);
    assert_eq!(of(LEADER).expect("it has a request").forgotten, vec![id(0)]);
    assert_eq!(of(NodeId(3)).expect("it has a request").positions.len(), 1);
}

#[test]
fn a_pause_that_ends_without_positions_is_not_due_for_ever() {
    let (mut fetchers, now) = linked();
    request(&mut fetchers, now);
    fetchers.stop(id(0));
    fetchers.stop(id(1));
    assert_eq!(request(&mut fetchers, now), Some((1, 0, 2)));
    fetchers.unsent(LEADER, now + 20);
    assert_eq!((request(&mut fetchers, now + 19), fetchers.next_due()), (None, Some(now + 20)));
    assert_eq!((request(&mut fetchers, now + 20), fetchers.next_due()), (None, None));
}
