//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::metadata::FormatLevel;

use super::actions::Action;
use super::config::{FIRST, PREVIOUS};
use super::invariants::{BROKERS, OWN, RAISE, READABLE, WAY_BACK};
use super::state::{BROKER, Broken, State};
use crate::negative_control::{
    assert_detects_in, by_bug, in_state, invariants_of, negative_controls,
};

negative_controls! {
    invariants_of(&PREVIOUS);

    /// No mutation leads there: the image accepts every record.
    a_violation_that_the_controller_reports_is_detected:
        OWN => in_state(PREVIOUS, |state| state.broken = Some(Broken::Own)),
    a_quota_that_stops_a_node_of_the_first_release_is_detected:
        READABLE => by_bug(Bug::RecordAboveLevel, FIRST),
    an_early_raise_is_detected: RAISE => by_bug(Bug::RaiseWithStoppedNode, PREVIOUS),
    a_record_that_prevents_a_rollback_is_detected:
        WAY_BACK => by_bug(Bug::RecordAboveLevel, PREVIOUS),
    an_old_broker_in_a_raised_cluster_is_detected: BROKERS => raise_with_old_broker(),
}

fn raise_with_old_broker(invariant: &'static str) {
    let mut state = State::initial(&PREVIOUS);
    [Action::Link(BROKER), Action::Register].into_iter().for_each(|it| state.apply(&PREVIOUS, it));
    state.log.push(vec![FormatLevel::NEWEST.record()]);
    state.lead(&PREVIOUS, FormatLevel::NEWEST);
    assert_detects_in(&PREVIOUS, &state, invariant);
}
