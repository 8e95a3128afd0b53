//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::TOPICS;
use super::state::{ANSWER, CHANGES, PLACED, REPORTED, SNAPSHOT, TIMERS, TOLD};
use super::{Action, State};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&TOPICS);

    a_topic_on_a_fenced_broker_is_detected: ANSWER => by_bug(Bug::InactiveInNewIsr, TOPICS),
    two_fencings_at_once_are_detected: TOLD => by_bug(Bug::FenceTwoAtOnce, TOPICS),
    a_timer_that_is_not_cancelled_is_detected: TIMERS => in_state(TOPICS, leave_a_timer),
    bad_replicas_are_detected: PLACED => marked(),
    a_missing_report_is_detected: REPORTED => marked(),
    another_image_is_detected: SNAPSHOT => marked(),
    a_missing_change_is_detected: CHANGES => marked(),
}

fn leave_a_timer(state: &mut State) {
    state.timers.insert(kraft_model::metadata::Timer::SuspicionWindow);
    state.apply(Action::Failover);
}

/// No named bug leads there.
fn marked(invariant: &'static str) {
    in_state(invariant, TOPICS, |state| state.broken = Some((invariant, String::new())));
}
