//! Transactions on one partition.

use super::*;
use crate::producer::TransactionVersion;
use crate::replica::small_log::{SmallKind, SmallRecord};

impl Bench {
    /// A batch of the producer 7 in its epoch 0, or the marker with which its epoch 1 begins.
    fn transactional(&mut self, kind: SmallKind, sequence: u8, origin: Origin) -> Effects {
        let producer_epoch = u8::from(kind != SmallKind::Transactional);
        let produced = Some((7, sequence));
        let record = SmallRecord { produced, producer_epoch, kind, ..SmallRecord::default() };
        let batch = SmallBatch { base: 0, records: [record].into_iter().collect() };
        self.step(Event::Append { request: sequence.into(), batch, acks: Acks::All, origin })
    }

    fn all_fetch(&mut self) {
        let end = self.log.end().0;
        (1..=2).for_each(|follower| drop(self.fetched_by(follower, end)));
    }
}

const JOINED: Origin = Origin::Joined { since: Offset(0), version: TransactionVersion::Two };
const MARKER: Origin = Origin::Marker(TransactionVersion::Two);

#[test]
fn consumers_of_committed_records_wait_until_the_marker_is_committed() {
    for end in [SmallKind::Commit, SmallKind::Abort] {
        let mut leader = Bench::leader();
        leader.append(9, Acks::All);
        leader.transactional(SmallKind::Transactional, 0, JOINED);
        leader.transactional(SmallKind::Transactional, 1, Origin::Client);
        leader.all_fetch();
        let stable = |leader: &Bench| (leader.high_watermark(), leader.replica.last_stable().0);
        assert_eq!(stable(&leader), (3, 1));
        leader.transactional(end, 0, MARKER);
        assert_eq!(stable(&leader), (3, 1), "an election may still remove the marker");
        leader.all_fetch();
        assert_eq!(stable(&leader), (4, 4));
    }
}

#[test]
fn a_truncated_marker_leaves_its_transaction_open() {
    let (mut leader, mut follower) = (Bench::leader(), Bench::follower());
    leader.transactional(SmallKind::Transactional, 0, JOINED);
    leader.transactional(SmallKind::Commit, 0, MARKER);
    let first = fetch(1, 1, 0, 0).position;
    catch_up(&mut leader, &mut follower, first);
    assert_eq!(follower.replica.producers().first_open(), None);
    follower.replica.truncate(&mut follower.log, Offset(1), &mut Effects::new());
    assert_eq!(follower.replica.producers().first_open(), Some(Offset(0)));
    assert_eq!(follower.replica.last_stable(), Offset(0));
}

#[test]
fn a_producer_stays_fenced_without_its_records_until_its_last_marker_is_old() {
    let mut leader = Bench::leader();
    let check = |now| Event::ProducersChecked { now, expiration: 10 };
    leader.transactional(SmallKind::Transactional, 0, JOINED);
    leader.step(check(0));
    leader.transactional(SmallKind::Abort, 0, MARKER);
    leader.all_fetch();
    leader.step(Event::StartMoved(Offset(2)));
    leader.step(check(10));
    let late = leader.transactional(SmallKind::Transactional, 0, JOINED);
    assert_eq!(replies(&late), [(0, Err(ErrorCode::InvalidProducerEpoch))]);
    leader.step(check(20));
    assert!(leader.replica.producers().is_empty());
}

#[test]
fn a_marker_above_the_high_watermark_holds_consumers_back_after_a_restart_too() {
    let mut leader = Bench::leader();
    leader.transactional(SmallKind::Transactional, 0, JOINED);
    leader.all_fetch();
    leader.transactional(SmallKind::Commit, 0, MARKER);
    let (log, high_watermark) = (&leader.log, Offset(1));
    let uncommitted = log.read(high_watermark);
    let ending = log.producers_at(high_watermark).ended_in(SmallLog::headers(&uncommitted));
    let (partition, producers) = (TopicPartition::default(), log.producers_at(log.end()));
    let restarted = Replica::new(Shipped, partition, NodeId(0), high_watermark, producers);
    assert_eq!(restarted.with_ending(ending).last_stable(), Offset(0));
}

/// T19
#[test]
fn an_abort_by_hand_counts_only_while_the_producer_has_written_nothing_since() {
    let mut leader = Bench::leader();
    leader.transactional(SmallKind::Transactional, 0, JOINED);
    let effects = leader.transactional(SmallKind::Abort, 0, Origin::Repair { since: Offset(0) });
    assert_eq!(replies(&effects)[0].1, Err(ErrorCode::ConcurrentTransactions));
    leader.transactional(SmallKind::Abort, 0, Origin::Repair { since: Offset(1) });
    assert_eq!(leader.replica.producers().first_open(), None);
}
