//! Tests that each invariant of the group model can fail: see [`crate::negative_control`].

use super::config::{BREAK, CALM, LAGGING, LATE, NOTHING, RESTARTS, SILENCE, STANDBY, aim};
use super::invariants::{
    ADMITTED, ANSWERED, GRANTED, IDLE, KEPT, LEADER, LOGGED, ONCE, OWN, OWNER, TIMED, UNFENCED,
};
use super::state::{Broken, Budget};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};
use kraft_model::Bug;

negative_controls! {
    invariants_of(&CALM);

    /// No mutation causes this, because the state accepts every record.
    a_violation_that_the_coordinator_reports_is_detected:
        OWN => in_state(CALM, |state| state.broken = Some(Broken::Own)),
    /// The coordinator forgets a request when it responds, and no rule is involved.
    a_second_response_is_detected:
        ONCE => in_state(CALM, |state| state.broken = Some(Broken::SecondResponse)),
    a_falling_committed_offset_is_detected:
        KEPT => by_bug(Bug::CommitAnyGeneration, aim(Budget { commits: 2, ..LATE })),
    a_request_without_any_response_is_detected: ANSWERED => by_bug(Bug::ParkedTwice, aim(BREAK)),
    two_readers_of_a_partition_are_detected: OWNER => by_bug(Bug::ReplyBeforeCommit, LAGGING),
    an_assignment_without_one_of_the_partitions_is_detected:
        GRANTED => by_bug(Bug::SyncAnyGeneration, aim(LATE)),
    a_member_that_is_not_in_the_log_is_detected: LOGGED => by_bug(Bug::StaticNotWritten, RESTARTS),
    a_complete_group_that_waits_is_detected:
        IDLE => by_bug(Bug::RemovalDoesNotComplete, aim(SILENCE)),
    a_wait_without_an_end_is_detected: TIMED => by_bug(Bug::NoSyncTimer, aim(NOTHING)),
    a_leader_that_does_not_know_its_role_is_detected:
        LEADER => by_bug(Bug::ReplacedLeaderBlind, RESTARTS),
    a_successor_that_is_refused_for_ever_is_detected:
        ADMITTED => by_bug(Bug::RepeatedJoinRefused, STANDBY),
    a_process_that_its_own_late_request_fences_is_detected:
        UNFENCED => by_bug(Bug::OvertakenJoin, STANDBY),
}
