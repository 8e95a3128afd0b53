//! Tests that each invariant of the cluster model can fail: see [`crate::negative_control`].

use super::config::{NO_RECORD, ONE_RECORD, ONE_SILENT, small};
use super::state::{Budget, State};
use super::{
    ACKNOWLEDGED, AGREE, COMPLETE, COUNTED, ClusterModel, DECIDED, HIGH_WATERMARK, METADATA,
    NO_VIOLATION, ONCE, PREVIOUS_EPOCH, PRODUCER, SAME, UNFINISHED, electable,
};
use crate::Mutated;
use crate::negative_control::{
    Check, assert_detects, assert_detects_in, finds_violation, invariants_of, untested,
};
use kraft_model::Bug;
use kraft_model::invariant::replica as invariant;

fn with_bug(bug: Bug, model: ClusterModel) -> ClusterModel {
    ClusterModel { rules: Mutated(Some(bug)), ..model }
}

/// A leader commits a record without a member that is still in the committed ISR.
fn commits_early() -> ClusterModel {
    with_bug(Bug::HwOverCommittedIsr, small(ONE_SILENT))
}

/// A deposed leader follows without truncating its log.
fn ignores_divergence() -> ClusterModel {
    with_bug(Bug::IgnoreDivergence, small(Budget { fences: 1, appends: 2, ..ONE_RECORD }))
}

/// A leader learns of a new ISR that is lost in a failover.
fn learns_early() -> ClusterModel {
    with_bug(Bug::ReplyBeforeCommit, small(Budget { failovers: 1, ..ONE_SILENT }))
}

#[test]
fn an_acknowledged_record_that_can_be_lost_is_detected() {
    assert_detects(commits_early(), ACKNOWLEDGED);
}

#[test]
fn a_read_record_that_can_be_lost_is_detected() {
    assert_detects(commits_early(), COMPLETE);
}

#[test]
fn a_replaced_record_that_was_read_is_detected() {
    assert_detects(ignores_divergence(), SAME);
}

#[test]
fn logs_that_differ_below_the_high_watermark_are_detected() {
    assert_detects(ignores_divergence(), AGREE);
}

#[test]
fn invalid_metadata_is_detected() {
    assert_detects(
        with_bug(Bug::RestartKeepsIsr, small(Budget { kills: 1, ..NO_RECORD })),
        METADATA,
    );
}

#[test]
fn an_isr_member_that_its_leader_ignores_is_detected() {
    let left = Budget { fences: 1, silences: 1, ..NO_RECORD };
    assert_detects(with_bug(Bug::SkipPartitionEpoch, small(left)), COUNTED);
}

#[test]
fn a_leader_that_accepts_an_uncommitted_decision_is_detected() {
    assert_detects(learns_early(), DECIDED);
}

/// No single bug lowers a leader's high watermark, so the history is set by hand.
/// `leaders_high_watermark_never_falls` has its own tests.
#[test]
fn a_leaders_falling_high_watermark_is_detected() {
    let model = small(ONE_RECORD);
    let mut state = model.initial();
    state.history.high_watermark_fell = true;
    assert_detects_in(&model, &state, HIGH_WATERMARK);
}

#[test]
fn a_record_that_appears_twice_is_detected() {
    let left = Budget { resends: 1, ..ONE_RECORD };
    assert_detects(with_bug(Bug::SkipSequenceCheck, ClusterModel { left, ..PRODUCER }), ONCE);
}

#[test]
fn a_previous_epoch_that_is_too_old_is_detected() {
    assert_detects(with_bug(Bug::ForgetRegistration, UNFINISHED), PREVIOUS_EPOCH);
}

#[test]
fn a_violation_that_a_controller_reports_is_detected() {
    let left = Budget { failovers: 2, fences: 1, ..NO_RECORD };
    assert_detects(with_bug(Bug::KeepOverlay, small(left)), NO_VIOLATION);
}

/// A follower in the ISR has to truncate a committed record.
#[test]
fn a_violation_that_a_replica_reports_is_detected() {
    let left = Budget { fences: 1, ..ONE_SILENT };
    let model = with_bug(Bug::HwOverCommittedIsr, small(left));
    assert!(finds_violation(model, Check::Invariant(NO_VIOLATION)));
}

/// Whether the partition epoch has reached that of the proposal. It must have passed it.
fn decision_epochs_exist(_: &ClusterModel, state: &State) -> bool {
    let replicas = state.brokers.iter().filter_map(|broker| broker.replica.as_ref());
    replicas
        .filter_map(|replica| replica.decided_proposal())
        .all(|proposal| state.partition().partition_epoch >= proposal.partition_epoch)
}

#[test]
fn a_check_with_the_wrong_epoch_misses_a_lost_decision() {
    assert!(finds_violation(learns_early(), Check::Invariant(DECIDED)));
    assert!(!finds_violation(learns_early(), Check::Weakened(decision_epochs_exist)));
}

/// Whether at least one electable replica has the read records. All of them must.
fn shown_is_somewhere(_: &ClusterModel, state: &State) -> bool {
    let mut electable = electable(state).peekable();
    electable.peek().is_none()
        || electable.any(|broker| {
            invariant::has_acknowledged_records(broker, state.history.observed.shown())
        })
}

#[test]
fn a_check_of_one_electable_replica_misses_a_loss() {
    assert!(finds_violation(commits_early(), Check::Invariant(COMPLETE)));
    assert!(!finds_violation(commits_early(), Check::Weakened(shown_is_somewhere)));
}

#[test]
fn a_fingerprint_without_isr_proposals_hides_a_loss() {
    let without_proposals = |state: &State| State { alters: Default::default(), ..state.clone() };
    assert!(finds_violation(commits_early(), Check::Invariant(ACKNOWLEDGED)));
    assert!(!finds_violation(commits_early(), Check::Without(ACKNOWLEDGED, without_proposals)));
}

#[test]
fn every_invariant_has_a_test_here() {
    let invariants = invariants_of(&PRODUCER);
    // Those of the model `replica` are declared there.
    let declared = concat!(include_str!("mod.rs"), include_str!("../replica/mod.rs"));
    let untested = untested(invariants, declared, include_str!("negative_controls.rs"));
    assert!(untested.is_empty(), "{untested:?} have no test");
}
