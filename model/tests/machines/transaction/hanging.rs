//! The questions of partitions about transactions that may hang.

use super::*;

#[test]
fn a_coordinator_will_end_a_transaction_until_it_is_complete() {
    let mut broker = Broker::new();
    let owner = broker.init(None).expect("a producer");
    let will_end = |broker: &mut Broker, producer, index| {
        let partition = ("orders".to_owned(), index);
        broker.ask(Request::WillEnd { producer, partition }) == Response::WillEnd(true)
    };
    assert_eq!(broker.add(owner, 0), Ok(()));
    assert!(will_end(&mut broker, owner.id, 0));
    assert!(!will_end(&mut broker, owner.id, 1));
    assert!(!will_end(&mut broker, ProducerId(7), 0));
    broker.end(owner, Outcome::Commit).expect("it is open");
    assert!(will_end(&mut broker, owner.id, 0));
    broker.write_markers();
    assert!(!will_end(&mut broker, owner.id, 0));
}

#[test]
fn a_coordinator_confirms_only_the_last_commit_of_a_producer() {
    let mut broker = Broker::new();
    let first = broker.init(None).expect("a producer");
    let second = broker.transact(first, Outcome::Commit);
    let both = Request::Committed([first, second].into());
    assert_eq!(broker.ask(both.clone()), Response::Committed(vec![first]));
    assert_eq!(broker.ask(Request::Committed([second].into())), Response::Committed(vec![]));
    broker.transact(second, Outcome::Abort);
    assert_eq!(broker.ask(both), Response::Committed(vec![]));
}

#[test]
fn a_transaction_is_abandoned_only_if_every_coordinator_says_so() {
    let says = |will_end| Some(Response::WillEnd(will_end));
    let with = |last| kraft_model::transaction::hanging::check_abandoned([says(false), last]);
    assert_eq!(with(says(false)), Ok(()));
    assert_eq!(with(says(true)), Err(ErrorCode::ConcurrentTransactions));
    assert_eq!(with(Some(Response::NotCoordinator)), Err(ErrorCode::CoordinatorNotAvailable));
    assert_eq!(with(None), Err(ErrorCode::CoordinatorNotAvailable));
}
