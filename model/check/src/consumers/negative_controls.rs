//! Tests that each invariant of the consumers model can fail: see
//! [`crate::negative_control`].

use super::config::{CALM, COMMITS, MEMBERS};
use super::invariants::{EPOCHS, GRANTED, KEPT, OWN, OWNER, PLACE};
use super::state::Broken;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};
use kraft_model::Bug;

negative_controls! {
    invariants_of(&CALM);

    /// No mutation leads there: the state accepts every record.
    a_violation_that_the_coordinator_reports_is_detected:
        OWN => in_state(CALM, |state| state.broken = Some(Broken::Own)),
    /// The unit tests of the group have a member that would lose its place with a stricter rule.
    a_member_that_loses_its_place_is_detected:
        PLACE => in_state(CALM, |state| state.broken = Some(Broken::Fenced)),
    an_offset_that_is_taken_back_is_detected: KEPT => by_bug(Bug::CommitAnyEpoch, COMMITS),
    two_readers_of_a_partition_are_detected:
        OWNER => by_bug(Bug::AdvanceWithoutRevocation, MEMBERS),
    a_partition_that_is_assigned_twice_is_detected: GRANTED => by_bug(Bug::PendingIsFree, MEMBERS),
    an_empty_group_that_waits_for_its_targets_is_detected:
        EPOCHS => by_bug(Bug::EmptyGroupBehind, MEMBERS),
}
