//! Offsets that are committed in a transaction.

use super::*;
use kraft_model::group::CommitInTransaction;
use kraft_model::replica::{Marker, Origin};
use kraft_model::transaction::{Producer, TransactionVersion};
use kraft_model::{ProducerEpoch, ProducerId};

const PRODUCER: Producer = Producer { id: ProducerId(7), epoch: ProducerEpoch(0) };

impl Broker {
    /// Commits an offset in the transaction of this producer, whose coordinator is asked if necessary.
    fn commit_in(&mut self, producer: Producer, offset: i64) -> Result<(), ErrorCode> {
        let mut joined = None;
        loop {
            let commit = commit(nobody(), offset);
            let request = CommitInTransaction { producer, joined, commit };
            match self.ask(Request::CommitInTransaction(request)) {
                Response::CommitOffsets(result) => return result.map(|_| ()),
                Response::JoinTransaction { since, .. } if joined.is_none() => {
                    joined = Some((since, TransactionVersion::Two));
                }
                other => panic!("{other:?}"),
            }
        }
    }

    fn end(&mut self, Producer { id, epoch }: Producer, commits: bool) -> Result<(), ErrorCode> {
        let producer = Producer { id, epoch: ProducerEpoch(epoch.0 + 1) };
        let marker = Marker { commits, coordinator_epoch: 0 };
        let origin = Origin::Marker(TransactionVersion::Two);
        match self.ask(Request::EndTransaction { producer, marker, origin }) {
            Response::EndTransaction(ended) => ended,
            other => panic!("{other:?}"),
        }
    }

    /// Whether a consumer that requires stable offsets gets one.
    fn is_stable(&mut self) -> bool {
        let orders =
            TopicToFetch { topic: "orders".to_owned(), id: TopicId(7), partitions: vec![0] };
        let topics = Some(vec![orders]);
        let fetch = FetchOffsets { caller: nobody(), topics, require_stable: true };
        match self.ask(Request::FetchOffsets(fetch)) {
            Response::FetchOffsets(Ok(topics)) => topics[0].partitions[0].committed.is_ok(),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn offsets_of_a_transaction_count_when_it_is_committed_also_after_a_failover() {
    for fails_over in [false, true] {
        let mut broker = Broker::new();
        broker.commit_in(PRODUCER, 5).expect("it is the owner");
        if fails_over {
            broker.fail_over();
        }
        assert_eq!((broker.fetch_offset(), broker.is_stable()), (None, false));
        assert_eq!(broker.end(PRODUCER, true), Ok(()));
        assert_eq!((broker.fetch_offset(), broker.is_stable()), (Some(5), true));
        let next = Producer { epoch: ProducerEpoch(1), ..PRODUCER };
        broker.commit_in(next, 9).expect("the next transaction");
        assert_eq!(broker.end(next, false), Ok(()));
        assert_eq!((broker.fetch_offset(), broker.is_stable()), (Some(5), true));
        let fenced = broker.commit_in(PRODUCER, 6);
        assert_eq!(fenced, Err(ErrorCode::InvalidProducerEpoch));
    }
}

#[test]
fn the_last_offset_in_the_log_counts_whatever_the_order_of_the_markers() {
    let mut broker = Broker::new();
    let other = Producer { id: ProducerId(8), ..PRODUCER };
    broker.commit_in(PRODUCER, 5).expect("it is the owner");
    broker.commit_in(other, 6).expect("it is the owner");
    broker.end(other, true).expect("it is open");
    broker.end(PRODUCER, true).expect("it is open");
    assert_eq!(broker.fetch_offset(), Some(6));
}

#[test]
fn an_answer_of_the_transactions_coordinator_counts_only_until_the_next_marker() {
    let mut broker = Broker::new();
    let ask = |broker: &mut Broker, joined| {
        let commit = commit(nobody(), 1);
        broker.ask(Request::CommitInTransaction(CommitInTransaction {
            producer: PRODUCER,
            joined,
            commit,
        }))
    };
    let since = Offset(0);
    assert_eq!(ask(&mut broker, None), Response::JoinTransaction { since, coordinator_epoch: -1 });
    let before = Producer { epoch: ProducerEpoch(-1), ..PRODUCER };
    broker.end(before, true).expect("a marker that was sent again");
    let late = ask(&mut broker, Some((since, TransactionVersion::One)));
    assert_eq!(late, Response::JoinTransaction { since: Offset(1), coordinator_epoch: 0 });
}

#[test]
fn a_group_can_be_deleted_after_a_later_commit_has_replaced_the_offset_of_a_transaction() {
    let mut broker = Broker::new();
    broker.commit_in(PRODUCER, 5).expect("it is the owner");
    broker.ask(Request::CommitOffsets(commit(nobody(), 6)));
    broker.end(PRODUCER, true).expect("it is open");
    assert_eq!(broker.fetch_offset(), Some(6));
    broker.ask(Request::DeleteGroup { group: GROUP.to_owned() });
    assert_eq!(broker.phase(), None);
}

#[test]
fn a_deleted_offset_does_not_return_when_its_transaction_is_committed() {
    let (group, partitions) = (GROUP.to_owned(), vec![("orders".to_owned(), 0)]);
    let offset = Request::DeleteOffsets { group: group.clone(), partitions };
    for deletion in [offset, Request::DeleteGroup { group }] {
        let mut broker = Broker::new();
        broker.commit_in(PRODUCER, 5).expect("it is the owner");
        broker.ask(deletion);
        assert!(broker.is_stable());
        broker.end(PRODUCER, true).expect("it is open");
        assert_eq!(broker.fetch_offset(), None);
    }
}

#[test]
fn the_offset_of_a_deleted_topic_does_not_return_when_its_transaction_is_committed() {
    let mut broker = Broker::new();
    broker.commit_in(PRODUCER, 5).expect("it is the owner");
    broker.step(Event::Notice(Notice::TopicsDeleted([("orders".to_owned(), TopicId(7))].into())));
    broker.end(PRODUCER, true).expect("it is open");
    assert_eq!(broker.fetch_offset(), None);
}

#[test]
fn a_group_with_only_pending_offsets_is_listed_and_does_not_expire() {
    let mut broker = Broker::new();
    broker.commit_in(PRODUCER, 5).expect("it is the owner");
    assert_eq!(broker.listed().protocol_type, "");
    let alice = broker.join_alone("alice");
    broker.time_out(TimerKey::Session { group: GROUP.to_owned(), member: alice.member });
    broker.time_out(TimerKey::Expiry);
    assert_eq!(broker.listed().protocol_type, "consumer");
}

#[test]
fn a_marker_of_an_earlier_epoch_ends_nothing() {
    let mut broker = Broker::new();
    let owner = Producer { epoch: ProducerEpoch(2), ..PRODUCER };
    broker.commit_in(owner, 5).expect("it is the owner");
    assert_eq!(broker.end(PRODUCER, true), Err(ErrorCode::InvalidProducerEpoch));
    assert!(!broker.is_stable());
}
