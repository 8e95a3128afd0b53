//! Timeouts of transactions, of waiting requests, and of transactional ids.

use super::*;

const WEEK: i64 = 7 * 24 * 3_600_000;

#[test]
fn a_transaction_that_lasts_too_long_is_aborted() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    broker.fail_over();
    broker.set_clock(i64::from(TIMEOUT) - 1);
    assert_eq!(broker.state().phase, Phase::Ongoing);
    broker.set_clock(TIMEOUT.into());
    let aborted = producer(1_001, 1);
    let marker = &broker.markers[0].0;
    assert_eq!((marker.producer, marker.version), (aborted, TransactionVersion::Two));
    assert_eq!(broker.end(first, Outcome::Commit), Err(ErrorCode::ProducerFenced));
    broker.write_markers();
    assert_eq!(broker.end(first, Outcome::Abort), Ok(aborted), "the client can go on");
}

#[test]
fn a_request_does_not_wait_for_ever() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    let next = broker.end(first, Outcome::Commit).expect("a commit");
    let added = broker.send(add(next, 0));
    broker.set_clock(2_000);
    assert_eq!(broker.response(added), None);
    broker.set_clock(2_001);
    let error = Response::Add(Err(ErrorCode::ConcurrentTransactions));
    assert_eq!(broker.response(added), Some(error));
}

#[test]
fn a_transactional_id_expires_when_it_is_not_used() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.set_clock(WEEK / 2);
    let next = broker.transact(first, Outcome::Commit);
    broker.set_clock(WEEK);
    assert_eq!(broker.state().producer, next);
    broker.set_clock(WEEK + WEEK / 2);
    assert!(broker.coordinator.latest().get(ID).is_none());
    assert_eq!(broker.add(next, 0), Err(ErrorCode::InvalidProducerIdMapping));
    assert_eq!(broker.init(Some(next)), Ok(producer(1_002, 0)));
}

/// KAFKA-5415
#[test]
fn a_transaction_is_committed_although_the_clock_goes_back() {
    let mut broker = Broker::new();
    broker.set_clock(1_000);
    let owner = broker.init(None).expect("a producer");
    broker.set_clock(0);
    broker.transact(owner, Outcome::Commit);
    assert_eq!(broker.state().phase, Phase::Complete(Outcome::Commit));
}

const YEAR: i64 = 365 * 24 * 3_600_000;

#[test]
fn a_transaction_from_the_future_times_out_from_now_on_under_any_coordinator() {
    let mut broker = Broker::new();
    broker.set_clock(YEAR);
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    broker.set_clock(0);
    broker.fail_over();
    broker.set_clock(i64::from(TIMEOUT) - 1);
    assert_eq!(broker.state().phase, Phase::Ongoing);
    broker.set_clock(TIMEOUT.into());
    assert_eq!(broker.state().phase, Phase::Prepare(Outcome::Abort));
}

#[test]
fn a_transactional_id_from_the_future_expires_from_now_on() {
    let mut broker = Broker::new();
    broker.set_clock(2 * YEAR);
    broker.init(None).expect("a producer");
    broker.set_clock(0);
    broker.set_clock(YEAR);
    assert_eq!(broker.coordinator.latest().get(ID), None);
}

#[test]
fn by_an_unconfirmed_clock_a_transaction_times_out_neither_early_nor_never() {
    for has_new_coordinator in [false, true] {
        let mut broker = Broker::new();
        let first = broker.init(None).expect("a producer");
        broker.add(first, 0).expect("a partition joins");
        if has_new_coordinator {
            broker.fail_over();
        }
        let mut phase_at = |steady| {
            broker.step(Event::Notice(Notice::UnconfirmedClock { now: BEGINNING + YEAR, steady }));
            broker.state().phase
        };
        assert_eq!(phase_at(100), Phase::Ongoing);
        assert_eq!(phase_at(99 + i64::from(TIMEOUT)), Phase::Ongoing);
        assert_eq!(phase_at(100 + i64::from(TIMEOUT)), Phase::Prepare(Outcome::Abort));
    }
}

#[test]
fn the_timeout_of_a_transaction_counts_from_the_time_of_its_first_request() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.step(Event::Notice(Notice::Now(BEGINNING + 500)));
    broker.add(first, 0).expect("a partition joins");
    broker.set_clock(499 + i64::from(TIMEOUT));
    assert_eq!(broker.state().phase, Phase::Ongoing);
    broker.set_clock(500 + i64::from(TIMEOUT));
    assert_eq!(broker.state().phase, Phase::Prepare(Outcome::Abort));
}
