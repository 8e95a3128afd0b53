//! The epochs of a producer that has one for each transaction.

use super::*;

/// The table of T11: the states, and the responses to commit and abort in the present epoch and in the
/// one before.
#[test]
fn a_repeated_end_gets_the_same_response() {
    use ErrorCode::{InvalidTxnState, ProducerFenced};
    for (outcome, other) in [(Outcome::Commit, Outcome::Abort), (Outcome::Abort, Outcome::Commit)] {
        for is_complete in [false, true] {
            let mut broker = Broker::new();
            let old = broker.init(None).expect("a producer");
            broker.add(old, 0).expect("a partition joins");
            let current = broker.end(old, outcome).expect("an outcome");
            if is_complete {
                broker.write_markers();
            }
            assert_eq!(broker.end(old, outcome), Ok(current));
            let error = if outcome == Outcome::Commit { InvalidTxnState } else { ProducerFenced };
            assert_eq!(broker.end(old, other), Err(error));
        }
    }
}

#[test]
fn aborting_nothing_ends_the_epoch() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    let second = broker.end(first, Outcome::Abort).expect("an abort");
    assert_eq!(second, producer(1_001, 1));
    assert_eq!(broker.end(first, Outcome::Abort), Ok(second), "the same again");
    let third = broker.transact(second, Outcome::Commit);
    assert_eq!(broker.end(third, Outcome::Commit), Err(ErrorCode::InvalidTxnState));
    assert_eq!(broker.end(third, Outcome::Abort), Ok(producer(1_001, 3)));
}

/// Replaces the producer's epoch by the last one.
fn age(broker: &mut Broker) -> Producer {
    broker.init(None).expect("a producer");
    let old = producer(1_001, i16::MAX - 1);
    let transaction = Transaction { producer: old, ..broker.state().clone() };
    broker.log.push(Record { id: ID.to_owned(), transaction: Some(transaction) });
    broker.commit();
    broker.fail_over();
    old
}

#[test]
fn a_producer_whose_epochs_are_used_up_gets_another_id() {
    let mut broker = Broker::new();
    let old = age(&mut broker);
    broker.add(old, 0).expect("a partition joins");
    let with = |fresh| {
        let (id, outcome, version) = (ID.to_owned(), Outcome::Commit, TransactionVersion::Two);
        Request::End(End { id, producer: old, outcome, version, fresh })
    };
    assert_eq!(broker.ask(with(None)), Response::NeedsProducerId);
    let next = producer(5, 0);
    assert_eq!(broker.ask(with(Some(next.id))), Response::End(Ok(next)));
    assert_eq!(broker.markers[0].0.producer, producer(1_001, i16::MAX));
    assert_eq!(broker.ask(with(None)), Response::End(Ok(next)), "a repeated request");
    let added = broker.send(add(next, 1));
    broker.write_markers();
    assert_eq!(broker.response(added), Some(Response::Add(Ok(()))));
    assert_eq!(broker.state().producer, next);
    assert_eq!(broker.add(old, 0), Err(ErrorCode::InvalidProducerIdMapping));
}

#[test]
fn the_last_epoch_only_fences() {
    let mut broker = Broker::new();
    let old = age(&mut broker);
    broker.add(old, 0).expect("a partition joins");
    broker.set_clock(TIMEOUT.into());
    broker.write_markers();
    assert_eq!(broker.state().producer, producer(1_001, i16::MAX));
    assert_eq!(broker.init(Some(old)), Ok(producer(1_002, 0)));
    assert_eq!(broker.init(Some(old)), Ok(producer(1_002, 0)), "a repeated request");
}

#[test]
fn a_commit_after_a_timeout_in_the_last_epoch_is_fenced_as_in_any_other() {
    let mut broker = Broker::new();
    let old = age(&mut broker);
    broker.add(old, 0).expect("a partition joins");
    broker.set_clock(TIMEOUT.into());
    assert_eq!(broker.end(old, Outcome::Commit), Err(ErrorCode::ProducerFenced));
    broker.write_markers();
    assert_eq!(broker.end(old, Outcome::Commit), Err(ErrorCode::ProducerFenced));
}
