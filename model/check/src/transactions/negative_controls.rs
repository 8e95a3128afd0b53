//! Tests that each invariant of the transactions model can fail: see [`crate::negative_control`].

use super::config::{
    BY_HAND, CALM, ELECTIONS, FAILOVER, FAILOVERS, OFFSETS, OWNERS, RECOVERY, TransactionModel,
};
use super::invariants::{
    ANSWERED, ATOMIC, CLOSED, DECIDED, FENCED, JOINED, KEPT, KNOWN, MARKED, OUTDATED, OWN,
    REPEATED, SOUND, STABLE, UNIQUE,
};
use super::state::Broken;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};
use kraft_model::Bug;

/// An epoch is given out again if its record is lost.
const OWNERS_FAILOVER: TransactionModel = TransactionModel { clients: 2, ..FAILOVER };

negative_controls! {
    invariants_of(&CALM);

    /// No mutation causes this, because the state accepts every record.
    a_violation_that_the_coordinator_reports_is_detected:
        OWN => in_state(CALM, |state| state.broken = Some(Broken::Own)),
    /// No mutation of transactions causes this.
    a_violation_that_a_replica_reports_is_detected:
        SOUND => in_state(CALM, |state| state.broken = Some(Broken::Replica)),
    a_lost_commit_of_offsets_is_detected: KEPT => by_bug(Bug::ReplyBeforeCommit, OFFSETS),
    records_that_are_read_before_their_marker_is_committed_are_detected:
        STABLE => by_bug(Bug::StableBeforeCommit, ELECTIONS),
    /// Requests are only removed together with their response, and no rule is involved.
    a_request_without_any_response_is_detected: ANSWERED => in_state(CALM, |state| state.open = 1),
    a_transaction_that_is_committed_in_one_partition_only_is_detected:
        ATOMIC => by_bug(Bug::ActOnUncommitted, FAILOVERS),
    a_marker_before_its_outcome_is_detected: DECIDED => by_bug(Bug::MarkersBeforeCommit, FAILOVER),
    a_response_with_another_outcome_is_detected:
        KNOWN => by_bug(Bug::RetryIgnoresOutcome, FAILOVER),
    a_record_in_a_partition_that_was_not_added_is_detected:
        JOINED => by_bug(Bug::ReplyBeforeCommit, FAILOVER),
    an_open_transaction_that_nobody_ends_is_detected: CLOSED => by_bug(Bug::CompleteEarly, CALM),
    a_decided_transaction_without_markers_is_detected:
        MARKED => by_bug(Bug::FailoverForgetsMarkers, FAILOVER),
    /// The epochs of a transactional id never fall, so no single mistake causes this.
    a_commit_of_a_replaced_producer_is_detected:
        FENCED => in_state(OWNERS, |state| state.broken = Some(Broken::NotFenced)),
    a_replaced_producer_that_aborts_the_transaction_of_the_next_one_is_detected:
        OUTDATED => by_bug(Bug::FencedInitAborts, RECOVERY),
    an_epoch_with_two_owners_is_detected: UNIQUE => by_bug(Bug::ReplyBeforeCommit, OWNERS_FAILOVER),
    a_commit_that_is_repeated_for_aborted_records_is_detected:
        REPEATED => by_bug(Bug::GuessLostCommit, BY_HAND),
}
