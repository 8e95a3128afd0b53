//! Tests that each invariant of the replica model can fail: see [`crate::negative_control`].

use super::config::{COORDINATOR, OUTAGE, TRANSACTION, small};
use super::queries::{COMMITTED, CONTINUES, LATEST};
use super::shell::Produce;
use super::shell::config::{ACKS, DELETIONS, LAG, TIMEOUTS};
use super::shell::invariants::{DELETED, PROGRESS, REMOVED, TRUTHFUL};
use super::state::{Budget, State};
use super::{
    ACKNOWLEDGED, ACTIVE, AGREE, Action, COMPLETE, EXPIRY, FOLLOW, HIGH_WATERMARK, ONCE, PRODUCER,
    ReplicaModel, SAME, STABLE, TIMELY, electable,
};
use crate::negative_control::{
    Check, assert_misses, by_bug, finds_violation, in_model, in_state, invariants_of,
    negative_controls, with_bug,
};
use kraft_model::invariant::replica as invariant;
use kraft_model::replica::Acks;
use kraft_model::{Bug, LeaderEpoch};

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

/// Brokers 0 and 2 have committed the record of the first leader, and lose power. Broker 1 has one
/// of a later epoch.
const DIVERGED: ReplicaModel = ReplicaModel {
    max_leader_epoch: LeaderEpoch(6),
    left: Budget { appends: 2, fences: 2, lossy_stops: 2, ..OUTAGE.left },
    prelude: &[
        Action::Append { leader: 0 },
        Action::Fetch { follower: 2, leader: 0 },
        Action::Fence { broker: 0 },
        Action::Replay { broker: 1 },
        Action::Append { leader: 1 },
        Action::Fence { broker: 1 },
        Action::Unfence { broker: 0 },
        Action::Unfence { broker: 1 },
        Action::Replay { broker: 0 },
        Action::Replay { broker: 2 },
        Action::Flush { broker: 0 },
        Action::Flush { broker: 2 },
        Action::Fetch { follower: 0, leader: 2 },
        Action::Decide { leader: 2 },
        Action::Replay { broker: 2 },
        Action::Crash { broker: 0, kept: 0 },
        Action::Crash { broker: 2, kept: 0 },
    ],
    ..OUTAGE
};

negative_controls! {
    invariants_of(&TIMEOUTS);

    an_acknowledged_record_that_can_be_lost_is_detected: ACKNOWLEDGED => in_model(joins_early()),
    a_read_record_that_can_be_lost_is_detected: COMPLETE => in_model(joins_early()),
    a_transaction_that_is_read_too_early_is_detected:
        STABLE => by_bug(Bug::StableBeforeCommit, TRANSACTION),
    a_record_that_two_power_failures_take_is_detected:
        COMPLETE => by_bug(Bug::PowerFailureIsLoss, DIVERGED),
    a_replaced_record_that_was_read_is_detected: SAME => in_model(ignores_divergence()),
    logs_that_differ_below_the_high_watermark_are_detected: AGREE => in_model(ignores_divergence()),
    a_fenced_member_of_the_isr_is_detected: ACTIVE => by_bug(Bug::FencedJoinsIsr, small(2, 1, 1)),
    /// No single bug lowers a leader's high watermark, so the history is set by hand.
    /// `leaders_high_watermark_never_falls` has its own tests.
    a_leaders_falling_high_watermark_is_detected: HIGH_WATERMARK =>
        in_state(small(1, 1, 0), |state| state.history.high_watermark_fell = true),
    a_coordinators_record_in_a_later_epoch_is_detected: TIMELY => append_in_later_epoch(),
    a_record_that_appears_twice_is_detected: ONCE => in_model(sends_twice()),
    a_producer_state_without_its_records_is_detected:
        FOLLOW => by_bug(Bug::KeepProducerState, PRODUCER),
    a_falling_latest_offset_is_detected: LATEST => by_bug(Bug::ElectAnyReplica, small(2, 1, 2)),
    a_consumer_that_is_sent_back_is_detected: CONTINUES => in_model(joins_early()),
    an_offer_of_uncommitted_records_is_detected: COMMITTED => in_state(PRODUCER, forget_a_commit),
    a_duplicate_before_the_expiry_is_detected: EXPIRY => in_model(sends_twice()),
    an_acknowledgement_before_the_flush_is_detected: TRUTHFUL => in_state(ACKS, skip_the_flush),
    a_deleted_record_that_can_return_is_detected:
        DELETED => by_bug(Bug::ConfirmDeletionAtOnce, DELETIONS),
    a_request_that_outlasts_its_replica_is_detected: REMOVED => in_state(ACKS, overlook_a_request),
    a_write_that_waits_for_ever_is_detected: PROGRESS => by_bug(Bug::KeepLaggingFollower, LAG),
}

fn forget_a_commit(state: &mut State) {
    PRODUCER.act(state, Action::Append { leader: 0 });
    for follower in [1, 1, 2, 2] {
        PRODUCER.act(state, Action::Fetch { follower, leader: 0 });
    }
    state.history.observed.shown.clear();
}

/// The leader gets metadata that demands no flush.
fn skip_the_flush(state: &mut State) {
    ReplicaModel { flush: false, ..ACKS }.act(state, Action::Replay { broker: 0 });
    ACKS.act(state, Action::AppendWithAcks1 { leader: 0 });
}

fn overlook_a_request(state: &mut State) {
    let request = Produce { value: 0, acks: Acks::All };
    state.change_shells(|shells| shells.brokers[0].requests.push(request));
}

fn append_in_later_epoch(invariant: &'static str) {
    assert!(!finds_violation(COORDINATOR, Check::Invariant(invariant)));
    by_bug(invariant, Bug::AppendInLaterEpoch, COORDINATOR);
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
    assert_misses(sends_twice(), ONCE, Check::Weakened(once_or_twice_and_in_order));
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
    assert_misses(joins_early(), COMPLETE, Check::Weakened(shown_is_somewhere));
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
    assert_misses(ignores_divergence(), ACKNOWLEDGED, Check::Weakened(acknowledged_offsets_exist));
}

#[test]
fn a_fingerprint_without_the_fenced_brokers_hides_a_loss() {
    let without_fencing = |state: &State| {
        let mut state = state.clone();
        let unfence = |it: &mut super::controller::Registration| it.fenced = false;
        state.controller.change(|it| it.registrations.iter_mut().for_each(unfence));
        state
    };
    assert_misses(joins_early(), ACKNOWLEDGED, Check::Without(ACKNOWLEDGED, without_fencing));
}
