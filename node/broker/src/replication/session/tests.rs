//! Sessions of followers with this leader.

use super::*;
use crate::shard::testing::batch;
use kraft_model::LeaderEpoch;

const FOLLOWER: NodeId = NodeId(2);
const KEY: SessionKey = SessionKey { peer: FOLLOWER, fetcher: 0 };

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

/// A request of a session with at most 100 bytes at a time.
fn request(sequence: u64, forgotten: Vec<TopicPartition>) -> SessionPart {
    SessionPart {
        key: KEY,
        sequence,
        begins: sequence == 0,
        broker_epoch: BrokerEpoch(1),
        max_bytes: 100,
        partitions: Vec::new(),
        forgotten,
    }
}

/// A session with partitions 0 and 1 at offset 0.
fn session() -> Sessions {
    let mut sessions = Sessions::default();
    sessions.open(&request(0, Vec::new()));
    for partition in [0, 1] {
        let fetch = PartitionFetch { id: id(partition), position: at(0) };
        assert!(sessions.move_position(KEY, fetch).is_some());
    }
    sessions
}

fn records(records: Option<Records>) -> FetchOutcome<Option<Records>> {
    FetchOutcome::Records { records, high_watermark: Offset(1), log_start: Offset::ZERO }
}

fn queued(sessions: &mut Sessions) -> usize {
    sessions.take_answers().iter().map(|(_, answer)| answer.partitions.len()).sum()
}

#[test]
fn a_position_is_answered_with_records_once() {
    let mut sessions = session();
    sessions.changed(id(0));
    sessions.changed(id(0));
    assert!(sessions.next_ready().is_some());
    assert!(sessions.next_ready().is_none(), "two changes cause one fetch");
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(batch(0, 1, &[b"a"]))));
    assert_eq!(queued(&mut sessions), 1);
    sessions.changed(id(0));
    assert!(sessions.next_ready().is_none(), "the follower has sent no other position");
    sessions.move_position(KEY, PartitionFetch { id: id(0), position: at(1) });
    sessions.changed(id(0));
    assert!(sessions.next_ready().is_some());
}

#[test]
fn watermarks_alone_do_not_use_up_a_position_and_are_sent_once() {
    let mut sessions = session();
    assert!(sessions.queue_watermark(FOLLOWER, id(0), Offset(1), Offset::ZERO));
    sessions.flush_watermarks();
    assert_eq!(queued(&mut sessions), 1);
    assert!(!sessions.queue_watermark(FOLLOWER, id(0), Offset(1), Offset::ZERO));
    sessions.changed(id(0));
    assert!(sessions.next_ready().is_some(), "the position is still open");
}

#[test]
fn a_session_has_a_limit_for_bytes() {
    let mut sessions = session();
    let large = batch(0, 1, &[&[0; 200]]);
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(large)));
    sessions.changed(id(1));
    assert!(
        sessions.next_ready().is_none(),
        "the follower has not replaced the first position yet"
    );
    assert_eq!(sessions.room(FOLLOWER, id(1)), 0);
    queued(&mut sessions);
    sessions.move_position(KEY, PartitionFetch { id: id(0), position: at(1) });
    assert_eq!(sessions.next_ready().map(|(id, _)| id), Some(id(1)));
}

#[test]
fn a_response_to_an_older_position_is_not_sent() {
    let mut sessions = session();
    sessions.reading(FOLLOWER, id(0), 50);
    sessions.move_position(KEY, PartitionFetch { id: id(0), position: at(9) });
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(batch(0, 1, &[b"a"]))));
    assert_eq!(queued(&mut sessions), 0);
    assert_eq!(sessions.room(FOLLOWER, id(0)), 100);
}

#[test]
fn a_forgotten_partition_makes_room_for_the_next_one() {
    let mut sessions = session();
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(batch(0, 1, &[&[0; 200]]))));
    sessions.changed(id(1));
    assert!(sessions.next_ready().is_none());
    queued(&mut sessions);
    sessions.open(&request(1, vec![id(0)]));
    assert_eq!(sessions.next_ready().map(|(id, _)| id), Some(id(1)));
}

#[test]
fn watermarks_of_a_busy_partition_are_sent_alone_only_after_its_last_records() {
    let mut sessions = session();
    sessions.queue_watermark(FOLLOWER, id(0), Offset(1), Offset::ZERO);
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(batch(0, 1, &[b"a"]))));
    assert_eq!(queued(&mut sessions), 1);
    sessions.move_position(KEY, PartitionFetch { id: id(0), position: at(2) });
    sessions.queue_watermark(FOLLOWER, id(0), Offset(2), Offset::ZERO);
    assert_eq!((sessions.flush_watermarks(), queued(&mut sessions)), (true, 0));
    assert_eq!((sessions.flush_watermarks(), queued(&mut sessions)), (false, 1));
}

#[test]
fn a_partition_with_a_backlog_does_not_overtake_one_that_waits_for_room() {
    let mut sessions = session();
    assert_eq!(sessions.room(FOLLOWER, id(0)), 100);
    sessions.respond(FOLLOWER, id(0), at(0), records(Some(batch(0, 1, &[&[0; 100]]))));
    assert_eq!(sessions.room(FOLLOWER, id(1)), 0);
    sessions.move_position(KEY, PartitionFetch { id: id(0), position: at(1) });
    assert_eq!(sessions.room(FOLLOWER, id(0)), 0);
    for partition in [1, 0] {
        assert_eq!(sessions.next_ready().map(|(id, _)| id), Some(id(partition)));
        assert_eq!(sessions.room(FOLLOWER, id(partition)), 100);
    }
}

#[test]
fn the_producers_of_crowded_partitions_go_in_messages_of_their_own() {
    use kraft_model::replica::{BatchHeader, BatchKind, ProducerBatch, Producers};
    use kraft_model::{ProducerEpoch, ProducerId};

    let mut producers = Box::new(Producers::default());
    for number in 0..MAX_PRODUCERS as i64 {
        let producer = Some(ProducerBatch {
            id: ProducerId(number),
            epoch: ProducerEpoch(0),
            first_sequence: 0,
            last_sequence: 0,
            timestamp: 0,
            kind: BatchKind::Plain,
        });
        let base = Offset(number);
        producers.replay(&BatchHeader { base, end: base.plus(1), epoch: LeaderEpoch(1), producer });
    }
    let end = Offset(MAX_PRODUCERS as i64);
    let outcome = FetchOutcome::OutOfRangeWithProducers { log_start: end, end, producers };
    let mut sessions = session();
    for partition in [0, 1] {
        sessions.respond(FOLLOWER, id(partition), at(0), outcome.clone());
    }
    let answers = sessions.take_answers();
    assert_eq!(answers.len(), 2);
    for (_, answer) in answers {
        assert!(kraft_peer::encode_message(kraft_peer::Message::ReplicaFetched(answer)).is_ok());
    }
}
