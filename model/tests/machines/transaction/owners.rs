//! Several processes with the same transactional id.

use super::*;

#[test]
fn a_new_owner_aborts_the_open_transaction_and_fences_the_last_owner() {
    let mut broker = Broker::new();
    let old = broker.init(None).expect("a producer");
    broker.add(old, 0).expect("a partition joins");
    let new = broker.send(init(None, None));
    assert_eq!(broker.response(new), None, "it waits for the abort");
    assert_eq!(broker.markers[0].0.outcome, Outcome::Abort);
    assert_eq!(broker.end(old, Outcome::Commit), Err(ErrorCode::ProducerFenced));
    assert_eq!(broker.end(old, Outcome::Abort), Err(ErrorCode::ProducerFenced));
    broker.write_markers();
    assert_eq!(broker.response(new), Some(Response::Init(Ok(producer(1_001, 2)))));
    assert_eq!(broker.add(old, 0), Err(ErrorCode::ProducerFenced));
    assert_eq!(broker.init(Some(old)), Err(ErrorCode::ProducerFenced));
}

#[test]
fn a_fenced_owner_does_not_abort_the_transaction_of_the_next_one() {
    let mut broker = Broker::new();
    let old = broker.init(None).expect("a producer");
    let new = broker.init(None).expect("the next epoch");
    broker.add(new, 0).expect("a partition joins");
    assert_eq!(broker.init(Some(old)), Err(ErrorCode::ProducerFenced));
    assert_eq!(broker.state().phase, Phase::Ongoing);
}

#[test]
fn an_owner_that_repeats_its_request_gets_the_same_epoch() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    let second = broker.init(Some(first)).expect("the next epoch");
    assert_eq!(second, producer(1_001, 1));
    broker.fail_over();
    assert_eq!(broker.init(Some(first)), Ok(second), "also at the next coordinator");
    broker.add(second, 0).expect("a partition joins");
    let waits = broker.send(init(Some(second), None));
    broker.write_markers();
    assert_eq!(broker.response(waits), Some(Response::Init(Ok(producer(1_001, 2)))));
}

#[test]
fn requests_with_wrong_names_or_times_are_refused() {
    let mut broker = Broker::new();
    let refused = |error| Response::Init(Err(error));
    let with = |id: &str, timeout_ms| {
        Request::Init(Init { id: id.to_owned(), timeout_ms, expected: None, fresh: None })
    };
    assert_eq!(broker.ask(with("", 1)), refused(ErrorCode::InvalidRequest));
    for timeout in [0, 900_001] {
        let error = refused(ErrorCode::InvalidTransactionTimeout);
        assert_eq!(broker.ask(with(ID, timeout)), error);
    }
    let nobody = producer(7, 0);
    let (id, outcome, version) = (String::new(), Outcome::Commit, TransactionVersion::One);
    let add = Add { id: id.clone(), producer: nobody, partitions: partitions(&[0]) };
    let end = End { id, producer: nobody, outcome, version, fresh: None };
    let unnamed = Err(ErrorCode::InvalidRequest);
    assert_eq!(broker.ask(Request::Add(add)), Response::Add(unnamed));
    assert_eq!(broker.ask(Request::End(end)), Response::End(Err(ErrorCode::InvalidRequest)));
    assert_eq!(broker.add(nobody, 0), Err(ErrorCode::InvalidProducerIdMapping));
    let own = broker.init(None).expect("a producer");
    assert_eq!(broker.add(nobody, 0), Err(ErrorCode::InvalidProducerIdMapping));
    let unknown = Err(ErrorCode::InvalidProducerIdMapping);
    assert_eq!(broker.end(nobody, Outcome::Commit), unknown);
    assert_eq!(broker.end(own, Outcome::Commit), Err(ErrorCode::InvalidTxnState));
}
