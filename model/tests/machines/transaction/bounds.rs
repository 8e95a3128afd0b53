//! Limits of transactions and of waiting requests.

use super::*;
use kraft_model::coordinator::Service;
use kraft_model::limits::{MAX_BATCH_BYTES, MAX_PARKED_REQUESTS, MAX_PARKED_REQUESTS_OF_ONE};
use kraft_model::transaction::TransactionService;

#[test]
fn a_transaction_has_as_many_partitions_as_fit_into_its_record() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    let with = |count: usize| {
        let all: Vec<i32> = (0..count as i32).collect();
        Request::Add(Add { id: ID.to_owned(), producer: first, partitions: partitions(&all) })
    };
    let refused = Response::Add(Err(ErrorCode::UnknownServerError));
    let bytes_of_each = "orders".len() + 8;
    assert_eq!(broker.ask(with(MAX_BATCH_BYTES / bytes_of_each)), refused);
    assert_eq!(broker.state().phase, Phase::Empty);
    assert_eq!(broker.ask(with(0)), Response::Add(Ok(())));
    assert_eq!(broker.state().phase, Phase::Empty, "nothing has begun");
    assert_eq!(broker.ask(with(50_000)), Response::Add(Ok(())));
}

#[test]
fn clients_try_again_if_too_many_wait() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    broker.add(first, 0).expect("a partition joins");
    let next = broker.end(first, Outcome::Commit).expect("a commit");
    let waiting: Vec<_> =
        (0..MAX_PARKED_REQUESTS_OF_ONE).map(|_| broker.send(add(next, 0))).collect();
    assert!(broker.responses.is_empty());
    assert_eq!(broker.add(next, 0), Err(ErrorCode::ConcurrentTransactions));
    broker.write_markers();
    assert!(waiting.iter().all(|&id| broker.response(id) == Some(Response::Add(Ok(())))));
    let last = broker.end(next, Outcome::Commit).expect("a commit");
    let waits = broker.send(add(last, 0));
    assert_eq!(broker.response(waits), None, "there is room again");
}

#[test]
fn requests_that_have_waited_leave_their_room_to_others() {
    let mut broker = Broker::new();
    let mut owner = broker.init(None).expect("a producer");
    let fill_the_room = |broker: &mut Broker, owner| {
        broker.responses.clear();
        (0..MAX_PARKED_REQUESTS_OF_ONE).for_each(|_| _ = broker.send(add(owner, 0)));
        assert!(broker.responses.is_empty(), "all of them wait");
    };
    for round in 1..=(MAX_PARKED_REQUESTS / MAX_PARKED_REQUESTS_OF_ONE) as i64 + 1 {
        broker.add(owner, 0).expect("a partition joins");
        owner = broker.end(owner, Outcome::Commit).expect("a commit");
        fill_the_room(&mut broker, owner);
        broker.set_clock(round * 3_000);
        fill_the_room(&mut broker, owner);
        broker.write_markers();
    }
}

#[test]
fn requests_and_records_are_charged_to_their_transactional_id() {
    let mut broker = Broker::new();
    let owner = broker.init(None).expect("a producer");
    assert_eq!(TransactionService::owner(&add(owner, 0)), Some(ID));
    assert_eq!(TransactionService::record_owner(&broker.log[0]), Some(ID));
}
