//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::{Bug, NodeId};

use super::config::{DEATHS, DISKS, OPERATOR, SINGLE};
use super::invariants::RESTS;
use super::judge::{FITS, IN_SYNC, ORDERED, OUTAGE, WAITS, WRITABLE};
use super::state::OWN;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&DEATHS);

    /// No mutation leads there: the image accepts every record.
    a_violation_that_the_controller_reports_is_detected: OWN => in_state(DEATHS, |state| state.broken = Some(OWN)),
    a_smaller_isr_is_detected: IN_SYNC => by_bug(Bug::CancelInSync, DEATHS),
    stopped_producers_are_detected: WRITABLE => by_bug(Bug::MoveBelowMinIsr, SINGLE),
    an_overridden_operator_is_detected: ORDERED => by_bug(Bug::OverrideOperator, OPERATOR),
    an_early_replacement_is_detected: WAITS => by_bug(Bug::HealAtOnce, DEATHS),
    a_move_in_an_outage_is_detected: OUTAGE => by_bug(Bug::HealInOutage, DEATHS),
    an_overfilled_broker_is_detected: FITS => by_bug(Bug::BalanceOnOldReport, DISKS),
    a_death_that_is_never_healed_is_detected: RESTS => in_state(DEATHS, |state| state.dead.extend([(NodeId(0), 0)])),
}
