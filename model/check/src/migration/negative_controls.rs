//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use super::config::EAGER;
use super::invariants::{JOINS, OWN, OWNER};
use super::state::Broken;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};
use kraft_model::Bug;

negative_controls! {
    invariants_of(&EAGER);

    /// No mutation leads there: the state accepts every record.
    a_violation_that_the_coordinator_reports_is_detected:
        OWN => in_state(EAGER, |state| state.broken = Some(Broken::Own)),
    a_client_that_cannot_join_is_detected: JOINS => by_bug(Bug::UpgradeNeedsAssignment, EAGER),
    two_readers_of_a_partition_are_detected: OWNER => by_bug(Bug::AdvanceWithoutRevocation, EAGER),
}
