//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::actions::Action;
use super::config::{NEW, UPGRADE};
use super::invariants::{BROKERS, OWN, RAISE, READABLE};
use super::state::{BROKER, Broken, State};
use crate::negative_control::{
    assert_detects_in, by_bug, in_state, invariants_of, negative_controls,
};

negative_controls! {
    invariants_of(&UPGRADE);

    /// No mutation leads there: the image accepts every record.
    a_violation_that_the_controller_reports_is_detected:
        OWN => in_state(UPGRADE, |state| state.broken = Some(Broken::Own)),
    a_raise_that_stops_a_linked_node_is_detected: READABLE => by_bug(Bug::RaiseWithoutVoters, UPGRADE),
    an_early_raise_is_detected: RAISE => by_bug(Bug::RaiseWithStoppedNode, UPGRADE),
    an_old_broker_in_a_raised_cluster_is_detected: BROKERS => raise_with_old_broker(),
}

fn raise_with_old_broker(invariant: &'static str) {
    let mut state = State::initial(&UPGRADE);
    [Action::Link(BROKER), Action::Register].into_iter().for_each(|it| state.apply(&UPGRADE, it));
    state.log.push(vec![NEW.record()]);
    state.lead(&UPGRADE, NEW);
    assert_detects_in(&UPGRADE, &state, invariant);
}
