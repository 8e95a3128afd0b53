//! Tests that each invariant of the cluster model can fail: see [`crate::negative_control`].

use super::config::{NO_RECORD, ONE_RECORD, ONE_SILENT, SILENT_DEATH, small};
use super::elr::{LAST, LEADS, REPLACED};
use super::state::{Budget, State};
use super::{
    ACKNOWLEDGED, AGREE, COMPLETE, COUNTED, ClusterModel, DECIDED, HIGH_WATERMARK, METADATA,
    NO_VIOLATION, ONCE, PREVIOUS_EPOCH, PRODUCER, SAME, UNFINISHED, electable,
};
use crate::negative_control::{
    Check, assert_misses, by_bug, finds_violation, in_model, in_state, invariants_of,
    negative_controls, with_bug,
};
use crate::replica::queries::{COMMITTED, CONTINUES, LATEST};
use kraft_model::Bug;
use kraft_model::invariant::replica as invariant;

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

/// A producer sends its record twice.
fn sends_twice() -> ClusterModel {
    let left = Budget { resends: 1, ..ONE_RECORD };
    with_bug(Bug::SkipSequenceCheck, ClusterModel { left, ..PRODUCER })
}

negative_controls! {
    invariants_of(&PRODUCER);

    an_acknowledged_record_that_can_be_lost_is_detected: ACKNOWLEDGED => in_model(commits_early()),
    a_read_record_that_can_be_lost_is_detected: COMPLETE => in_model(commits_early()),
    a_replaced_record_that_was_read_is_detected: SAME => in_model(ignores_divergence()),
    logs_that_differ_below_the_high_watermark_are_detected: AGREE => in_model(ignores_divergence()),
    a_partition_that_waits_in_vain_is_detected: LEADS => by_bug(Bug::ForgetLastLeader, LAST),
    a_dead_leader_that_stays_is_detected:
        REPLACED => by_bug(Bug::NoSessionAfterFailover, SILENT_DEATH),
    invalid_metadata_is_detected:
        METADATA => by_bug(Bug::RestartKeepsIsr, small(Budget { kills: 1, ..NO_RECORD })),
    an_isr_member_that_its_leader_ignores_is_detected: COUNTED =>
        by_bug(Bug::SkipPartitionEpoch, small(Budget { fences: 1, silences: 1, ..NO_RECORD })),
    a_leader_that_accepts_an_uncommitted_decision_is_detected: DECIDED => in_model(learns_early()),
    /// No single bug lowers a leader's high watermark, so the history is set by hand.
    /// `leaders_high_watermark_never_falls` has its own tests.
    a_leaders_falling_high_watermark_is_detected: HIGH_WATERMARK =>
        in_state(small(ONE_RECORD), |state| state.history.high_watermark_fell = true),
    a_record_that_appears_twice_is_detected: ONCE => in_model(sends_twice()),
    a_previous_epoch_that_is_too_old_is_detected:
        PREVIOUS_EPOCH => by_bug(Bug::ForgetRegistration, UNFINISHED),
    a_violation_that_a_controller_reports_is_detected: NO_VIOLATION =>
        by_bug(Bug::KeepOverlay, small(Budget { failovers: 2, fences: 1, ..NO_RECORD })),
    /// A consumer has read a record that the leader does not count.
    a_falling_latest_offset_is_detected: LATEST =>
        in_state(PRODUCER, |state| state.history.observed.shown.push(Default::default())),
    a_consumer_that_is_sent_back_is_detected: CONTINUES => in_model(commits_early()),
    an_offer_of_uncommitted_records_is_detected: COMMITTED => in_state(PRODUCER, forget_a_commit),
}

fn forget_a_commit(state: &mut State) {
    PRODUCER.append(state, 0);
    PRODUCER.fetch(state, 1, false);
    PRODUCER.fetch(state, 1, false);
    state.history.observed.shown.clear();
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
    assert_misses(learns_early(), DECIDED, Check::Weakened(decision_epochs_exist));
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
    assert_misses(commits_early(), COMPLETE, Check::Weakened(shown_is_somewhere));
}

#[test]
fn a_fingerprint_without_isr_proposals_hides_a_loss() {
    let without_proposals = |state: &State| State { alters: Default::default(), ..state.clone() };
    assert_misses(commits_early(), ACKNOWLEDGED, Check::Without(ACKNOWLEDGED, without_proposals));
}
