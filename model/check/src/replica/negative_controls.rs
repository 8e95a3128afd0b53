//! Tests that each invariant of the replica model can fail: see [`crate::negative_control`].

use super::config::{COORDINATOR, TRANSACTION, small};
use super::state::{Budget, State};
use super::{
    ACKNOWLEDGED, ACTIVE, AGREE, COMPLETE, FOLLOW, HIGH_WATERMARK, ONCE, PRODUCER, ReplicaModel,
    SAME, STABLE, TIMELY, electable,
};
use crate::Mutated;
use crate::negative_control::{
    Check, assert_detects, assert_detects_in, finds_violation, invariants_of, untested,
};
use kraft_model::Bug;
use kraft_model::invariant::replica as invariant;

fn with_bug(bug: Bug, model: ReplicaModel) -> ReplicaModel {
    ReplicaModel { rules: Mutated(Some(bug)), ..model }
}

/// A follower without a committed record joins the ISR, and can be elected.
fn joins_early() -> ReplicaModel {
    with_bug(Bug::JoinBelowHighWatermark, small(3, 1, 1))
}

/// A deposed leader follows without truncating its log.
fn ignores_divergence() -> ReplicaModel {
    with_bug(Bug::IgnoreDivergence, small(2, 2, 1))
}

/// A producer sends its record twice.
fn sends_twice() -> ReplicaModel {
    let one_record = small(1, 1, 0);
    with_bug(
        Bug::SkipSequenceCheck,
        ReplicaModel { left: Budget { resends: 1, ..one_record.left }, ..one_record },
    )
}

#[test]
fn an_acknowledged_record_that_can_be_lost_is_detected() {
    assert_detects(joins_early(), ACKNOWLEDGED);
}

#[test]
fn a_read_record_that_can_be_lost_is_detected() {
    assert_detects(joins_early(), COMPLETE);
}

#[test]
fn a_transaction_that_is_read_too_early_is_detected() {
    assert_detects(with_bug(Bug::StableBeforeCommit, TRANSACTION), STABLE);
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
fn a_fenced_member_of_the_isr_is_detected() {
    assert_detects(with_bug(Bug::FencedJoinsIsr, small(2, 1, 1)), ACTIVE);
}

/// No single bug lowers a leader's high watermark, so the history is set by hand.
/// `leaders_high_watermark_never_falls` has its own tests.
#[test]
fn a_leaders_falling_high_watermark_is_detected() {
    let model = small(1, 1, 0);
    let mut state = model.initial();
    state.history.high_watermark_fell = true;
    assert_detects_in(&model, &state, HIGH_WATERMARK);
}

#[test]
fn a_coordinators_record_in_a_later_epoch_is_detected() {
    assert!(!finds_violation(COORDINATOR, Check::Invariant(TIMELY)));
    assert_detects(with_bug(Bug::AppendInLaterEpoch, COORDINATOR), TIMELY);
}

#[test]
fn a_record_that_appears_twice_is_detected() {
    assert_detects(sends_twice(), ONCE);
}

#[test]
fn a_producer_state_without_its_records_is_detected() {
    assert_detects(with_bug(Bug::KeepProducerState, PRODUCER), FOLLOW);
}

/// Whether sequence numbers never fall. Equal ones are allowed by mistake.
fn once_or_twice_and_in_order(_: &ReplicaModel, state: &State) -> bool {
    state.brokers.iter().all(|broker| {
        let produced = broker.log.records().iter().filter_map(|record| record.produced);
        produced.is_sorted_by_key(|(_, sequence)| sequence)
    })
}

#[test]
fn a_check_that_allows_equal_sequences_misses_a_duplicate() {
    assert!(finds_violation(sends_twice(), Check::Invariant(ONCE)));
    assert!(!finds_violation(sends_twice(), Check::Weakened(once_or_twice_and_in_order)));
}

/// Whether at least one electable replica has the read records. All of them must.
fn shown_is_somewhere(_: &ReplicaModel, state: &State) -> bool {
    let mut electable = electable(state).peekable();
    electable.peek().is_none()
        || electable.any(|broker| {
            invariant::has_acknowledged_records(broker, state.history.observed.shown())
        })
}

#[test]
fn a_check_of_one_electable_replica_misses_a_loss() {
    assert!(finds_violation(joins_early(), Check::Invariant(COMPLETE)));
    assert!(!finds_violation(joins_early(), Check::Weakened(shown_is_somewhere)));
}

/// Whether the offsets of acknowledged records exist, whatever record is there.
fn acknowledged_offsets_exist(_: &ReplicaModel, state: &State) -> bool {
    electable(state).all(|broker| {
        let mut offsets = state.history.observed.acknowledged.iter().flatten();
        offsets.all(|&at| broker.log.at(kraft_model::Offset(i64::from(at))).is_some())
    })
}

#[test]
fn a_check_of_offsets_alone_misses_a_replaced_record() {
    assert!(finds_violation(ignores_divergence(), Check::Invariant(ACKNOWLEDGED)));
    assert!(!finds_violation(ignores_divergence(), Check::Weakened(acknowledged_offsets_exist)));
}

#[test]
fn a_fingerprint_without_the_fenced_brokers_hides_a_loss() {
    let without_fencing = |state: &State| {
        let mut state = state.clone();
        let unfence = |it: &mut super::state::Registration| it.fenced = false;
        state.controller.change(|it| it.registrations.iter_mut().for_each(unfence));
        state
    };
    assert!(finds_violation(joins_early(), Check::Invariant(ACKNOWLEDGED)));
    assert!(!finds_violation(joins_early(), Check::Without(ACKNOWLEDGED, without_fencing)));
}

#[test]
fn every_invariant_has_a_test_here() {
    let invariants = invariants_of(&PRODUCER);
    let untested =
        untested(invariants, include_str!("mod.rs"), include_str!("negative_controls.rs"));
    assert!(untested.is_empty(), "{untested:?} have no test");
}
