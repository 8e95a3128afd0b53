//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::OUTAGES;
use super::invariants::{CALM, COMMITS, HARMLESS, NEEDED, OWN, PROBATION, REDIRECTS, STAYS_AWAY};
use super::state::Mistake;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&OUTAGES);

    /// No mutation leads there: the image accepts every record.
    a_violation_that_the_controller_reports_is_detected:
        OWN => in_state(OUTAGES, |state| state.mistake = Some(Mistake::Own)),
    an_outage_that_lasts_is_detected: COMMITS => by_bug(Bug::SuspectStaysLeader, OUTAGES),
    a_suspicion_on_a_slow_machine_is_detected: CALM => by_bug(Bug::SuspectWithoutWitnesses, OUTAGES),
    a_harmful_suspicion_is_detected: HARMLESS => by_bug(Bug::SpareBelowMinIsr, OUTAGES),
    a_needed_follower_that_stays_out_is_detected: NEEDED => by_bug(Bug::NeededSuspectStaysOut, OUTAGES),
    a_suspect_that_leads_again_is_detected: STAYS_AWAY => by_bug(Bug::ElectReluctant, OUTAGES),
    a_constant_probation_is_detected: PROBATION => by_bug(Bug::ProbationNeverGrows, OUTAGES),
    a_stale_leader_is_detected: REDIRECTS => by_bug(Bug::ReplacedLeaderStays, OUTAGES),
}
