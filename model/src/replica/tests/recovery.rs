//! D3: what changes between a leader's doubt and the follower's objection. The models take both in one step.

use super::*;
use crate::EpochEnd;

/// Replica 0 with records of the epochs 1, 1 and 2, of which the first is committed. It leads epoch 4 alone.
fn doubting(was_eligible: bool) -> Bench {
    let mut leader = Bench::new(0).holding(&[1, 1, 2]);
    leader.replica.high_watermark = Offset(1);
    let mut view = view(0, 4, 4, &[0]);
    view.partition.recovering = !was_eligible;
    leader.sees(view);
    leader
}

fn objection(at: i64, log_start: i64) -> Event<SmallBatch> {
    let (leader_epoch, log_start) = (LeaderEpoch(4), Some(Offset(log_start)));
    let objection = Objection { leader_epoch, at: Offset(at), log_start };
    Event::Objection { follower: NodeId(1), broker_epoch: broker_epoch(1), objection }
}

#[test]
fn an_eligible_leader_keeps_its_whole_log_and_a_stand_in_the_committed_part() {
    for (was_eligible, epoch, end) in [(true, 2, 3), (false, 1, 1)] {
        let fx = doubting(was_eligible).step(Event::Fetch(fetch(1, 4, 5, 3)));
        let kept = EpochEnd { epoch, end: Offset(end) };
        assert_eq!(outcome(&fx), FetchOutcome::Shorter(ShorterLog { start: Offset(0), kept }));
    }
}

#[test]
fn a_leader_that_has_deleted_records_resigns_only_for_a_log_without_them() {
    let mut leader = doubting(true);
    leader.log.advance_start(Offset(1));
    leader.step(Event::StartMoved(Offset(1)));
    leader.step(objection(3, 0));
    assert!(leader.replica.is_leader());
    leader.step(objection(3, 1));
    assert!(!leader.replica.is_leader());
}

#[test]
fn a_leader_that_has_committed_more_neither_resigns_nor_overrules() {
    let mut leader = doubting(false);
    leader.replica.high_watermark = Offset(2);
    assert!(leader.step(objection(1, 0)).is_empty());
    assert!(leader.replica.is_leader());
}
