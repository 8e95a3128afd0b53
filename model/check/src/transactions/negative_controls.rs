//! Tests that each invariant of the transactions model can fail: see [`crate::negative_control`].

use super::config::{
    BY_HAND, CALM, ELECTIONS, FAILOVER, FAILOVERS, OFFSETS, OWNERS, RECOVERY, TransactionModel,
};
use super::invariants::{
    ANSWERED, ATOMIC, CLOSED, DECIDED, FENCED, JOINED, KEPT, KNOWN, MARKED, OUTDATED, OWN,
    REPEATED, SOUND, STABLE, UNIQUE,
};
use super::state::Broken;
use crate::Mutated;
use crate::negative_control::{assert_detects, assert_detects_in, invariants_of, untested};
use kraft_model::Bug;

fn with_bug(bug: Bug, model: TransactionModel) -> TransactionModel {
    TransactionModel { rules: Mutated(Some(bug)), ..model }
}

/// No mutation causes this, because the state accepts every record.
#[test]
fn a_violation_that_the_coordinator_reports_is_detected() {
    let mut state = CALM.initial();
    state.broken = Some(Broken::Own);
    assert_detects_in(&CALM, &state, OWN);
}

/// No mutation of transactions causes this.
#[test]
fn a_violation_that_a_replica_reports_is_detected() {
    let mut state = CALM.initial();
    state.broken = Some(Broken::Replica);
    assert_detects_in(&CALM, &state, SOUND);
}

#[test]
fn a_lost_commit_of_offsets_is_detected() {
    assert_detects(with_bug(Bug::ReplyBeforeCommit, OFFSETS), KEPT);
}

#[test]
fn records_that_are_read_before_their_marker_is_committed_are_detected() {
    assert_detects(with_bug(Bug::StableBeforeCommit, ELECTIONS), STABLE);
}

/// Requests are only removed together with their response, and no rule is involved.
#[test]
fn a_request_without_any_response_is_detected() {
    let mut state = CALM.initial();
    state.open = 1;
    assert_detects_in(&CALM, &state, ANSWERED);
}

#[test]
fn a_transaction_that_is_committed_in_one_partition_only_is_detected() {
    assert_detects(with_bug(Bug::ActOnUncommitted, FAILOVERS), ATOMIC);
}

#[test]
fn a_marker_before_its_outcome_is_detected() {
    assert_detects(with_bug(Bug::MarkersBeforeCommit, FAILOVER), DECIDED);
}

#[test]
fn a_response_with_another_outcome_is_detected() {
    assert_detects(with_bug(Bug::RetryIgnoresOutcome, FAILOVER), KNOWN);
}

#[test]
fn a_record_in_a_partition_that_was_not_added_is_detected() {
    assert_detects(with_bug(Bug::ReplyBeforeCommit, FAILOVER), JOINED);
}

#[test]
fn an_open_transaction_that_nobody_ends_is_detected() {
    assert_detects(with_bug(Bug::CompleteEarly, CALM), CLOSED);
}

#[test]
fn a_decided_transaction_without_markers_is_detected() {
    assert_detects(with_bug(Bug::FailoverForgetsMarkers, FAILOVER), MARKED);
}

/// The epochs of a transactional id never fall, so no single mistake causes this.
#[test]
fn a_commit_of_a_replaced_producer_is_detected() {
    let mut state = OWNERS.initial();
    state.broken = Some(Broken::NotFenced);
    assert_detects_in(&OWNERS, &state, FENCED);
}

#[test]
fn a_replaced_producer_that_aborts_the_transaction_of_the_next_one_is_detected() {
    assert_detects(with_bug(Bug::FencedInitAborts, RECOVERY), OUTDATED);
}

/// An epoch is given out again if its record is lost.
const OWNERS_FAILOVER: TransactionModel = TransactionModel { clients: 2, ..FAILOVER };

#[test]
fn an_epoch_with_two_owners_is_detected() {
    assert_detects(with_bug(Bug::ReplyBeforeCommit, OWNERS_FAILOVER), UNIQUE);
}

#[test]
fn a_commit_that_is_repeated_for_aborted_records_is_detected() {
    assert_detects(with_bug(Bug::GuessLostCommit, BY_HAND), REPEATED);
}

#[test]
fn every_invariant_has_a_test() {
    let (declared, tests) = (include_str!("invariants.rs"), include_str!("negative_controls.rs"));
    let untested = untested(invariants_of(&CALM), declared, tests);
    assert!(untested.is_empty(), "{untested:?} have no test");
}
