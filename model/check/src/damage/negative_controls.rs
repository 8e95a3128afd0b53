//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::DamageModel;
use super::config::{LOSS, ROLLBACK, STARTS};
use super::invariants::{CHOSEN, CONFIRMED, KEPT, OTHER, TRUNCATED};
use crate::Mutated;
use crate::negative_control::{assert_detects, invariants_of, untested};

fn with_bug(model: DamageModel, bug: Bug) -> DamageModel {
    DamageModel { rules: Mutated(Some(bug)), ..model }
}

#[test]
fn a_leader_without_its_log_is_detected() {
    assert_detects(with_bug(LOSS, Bug::MissingLogCounts), KEPT);
}

#[test]
fn a_truncation_to_an_older_copy_is_detected() {
    assert_detects(with_bug(ROLLBACK, Bug::ShorterLogLeads), TRUNCATED);
}

#[test]
fn a_partition_that_suffers_for_another_one_is_detected() {
    assert_detects(with_bug(LOSS, Bug::LossOfWholeBroker), OTHER);
}

#[test]
fn retention_on_a_follower_is_detected() {
    assert_detects(with_bug(STARTS, Bug::FollowerDeletes), CHOSEN);
}

#[test]
fn a_deletion_that_can_be_undone_is_detected() {
    assert_detects(with_bug(STARTS, Bug::ConfirmDeletionAtOnce), CONFIRMED);
}

#[test]
fn every_invariant_has_a_test() {
    let (declared, tests) = (include_str!("invariants.rs"), include_str!("negative_controls.rs"));
    let untested = untested(invariants_of(&LOSS), declared, tests);
    assert!(untested.is_empty(), "{untested:?} have no test");
}
