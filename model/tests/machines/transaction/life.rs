//! The way of a transaction from its first partition to its last marker.

use super::*;

#[test]
fn a_transaction_is_complete_when_all_partitions_have_their_markers() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    assert_eq!(first, producer(1_001, 0));
    assert_eq!(broker.add(first, 0), Ok(()));
    assert_eq!(broker.add(first, 1), Ok(()));
    let written = broker.log.len();
    assert_eq!(broker.add(first, 1), Ok(()), "it is there already");
    assert_eq!(
        broker.log[written..],
        broker.log[written - 1..written],
        "T10: the same record again"
    );
    assert_eq!(broker.end(first, Outcome::Commit), Ok(producer(1_001, 1)));
    let [(marker, joined)] = &broker.markers[..] else { panic!("{:?}", broker.markers) };
    assert_eq!((marker.producer, marker.outcome), (producer(1_001, 1), Outcome::Commit));
    assert_eq!((marker.coordinator, joined), (Epoch(1), &partitions(&[0, 1])));
    broker.answer(1, Ok(()));
    assert_eq!(broker.state().phase, Phase::Prepare(Outcome::Commit));
    broker.answer(0, Ok(()));
    assert_eq!(broker.state().phase, Phase::Complete(Outcome::Commit));
    assert!(broker.state().partitions.is_empty());
}

#[test]
fn responses_and_markers_wait_until_the_outcome_is_committed() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.is_stuck = true;
    let added = broker.send(add(first, 0));
    assert_eq!(broker.response(added), None);
    broker.commit();
    assert_eq!(broker.response(added), Some(Response::Add(Ok(()))));
    let ended = broker.send(end(first, Outcome::Commit));
    assert!(broker.response(ended).is_none() && broker.markers.is_empty());
    broker.commit();
    assert!(broker.response(ended).is_some() && broker.markers.len() == 1);
}

/// In Kafka the client has to ask again and again.
#[test]
fn the_next_transaction_waits_for_the_markers_of_the_last_one() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    let second = broker.end(first, Outcome::Commit).expect("a commit");
    let added = broker.send(add(second, 1));
    assert_eq!(broker.response(added), None);
    assert_eq!(broker.add(first, 1), Err(ErrorCode::ProducerFenced), "of the last transaction");
    broker.write_markers();
    assert_eq!(broker.response(added), Some(Response::Add(Ok(()))));
    assert_eq!(broker.state().partitions, partitions(&[1]));
}

#[test]
fn refused_markers_are_sent_again() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    broker.add(first, 1).expect("another one joins");
    broker.end(first, Outcome::Abort).expect("an abort");
    broker.answer(0, Err(ErrorCode::NotLeaderOrFollower));
    broker.answer(1, Err(ErrorCode::InvalidProducerEpoch));
    assert_eq!((broker.refused, broker.markers.len()), (1, 0));
    let (id, after) = broker.timers.pop_first().expect("a timer");
    broker.step(Event::Timeout(Timer { id, after }));
    assert_eq!(broker.markers[0].1, partitions(&[0]));
    broker.answer(0, Ok(()));
    assert_eq!(broker.state().phase, Phase::Complete(Outcome::Abort));
}

#[test]
fn a_partition_that_knows_a_later_coordinator_leaves_the_rest_to_it() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    broker.end(first, Outcome::Abort).expect("an abort");
    broker.answer(0, Err(ErrorCode::TransactionCoordinatorFenced));
    assert!(broker.timers.is_empty() && broker.markers.is_empty());
    assert_eq!(broker.state().phase, Phase::Prepare(Outcome::Abort));
}

/// A producer with one epoch for all transactions has equal markers in each.
#[test]
fn a_late_answer_to_a_marker_does_not_end_the_next_transaction() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    let version = TransactionVersion::One;
    let ends = || {
        let (id, outcome) = (ID.to_owned(), Outcome::Commit);
        Request::End(End { id, producer: first, outcome, version, fresh: None })
    };
    broker.add(first, 0).expect("a partition joins");
    assert_eq!(broker.ask(ends()), Response::End(Ok(first)));
    let log_end = broker.markers[0].0.log_end;
    broker.write_markers();
    assert_eq!(broker.ask(ends()), Response::End(Ok(first)), "a repeated request");
    broker.add(first, 0).expect("it joins again");
    broker.ask(ends());
    let (id, partition) = (ID.to_owned(), ("orders".to_owned(), 0));
    let (coordinator, result) = (Epoch(broker.epoch), Ok(()));
    broker.step(Event::Notice(Notice::Marked { id, log_end, coordinator, partition, result }));
    assert_eq!(broker.state().phase, Phase::Prepare(Outcome::Commit));
}

#[test]
fn brokers_learn_which_partitions_are_not_part_of_the_transaction() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    let asked = Add { id: ID.to_owned(), producer: first, partitions: partitions(&[0, 1]) };
    let missing = Response::Verify(Ok(partitions(&[1])));
    assert_eq!(broker.ask(Request::Verify(asked.clone())), missing);
    let (id, outcome, version) = (ID.to_owned(), Outcome::Commit, TransactionVersion::One);
    broker.ask(Request::End(End { id, producer: first, outcome, version, fresh: None }));
    let refused = Response::Verify(Err(ErrorCode::ConcurrentTransactions));
    assert_eq!(broker.ask(Request::Verify(asked)), refused);
}

#[test]
fn administrators_see_the_state_of_a_transaction() {
    let mut broker = Broker::new();
    let describe = || Request::Describe { id: ID.to_owned() };
    let unknown = Response::Describe(Err(ErrorCode::TransactionalIdNotFound));
    assert_eq!(broker.ask(describe()), unknown);
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    assert_eq!(broker.ask(describe()), Response::Describe(Ok(broker.state().clone())));
}
