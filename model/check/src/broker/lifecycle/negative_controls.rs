//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::broker::{Event, Timer};
use kraft_model::metadata::Request;
use kraft_model::{BrokerEpoch, Bug};

use super::config::{self, ALONE, UNFINISHED};
use super::invariants::{EXIT, LATE, REPLACED, REQUESTS, SERVICE, SETTLES, TIMERS};
use super::process::BROKER;
use super::state::State;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&ALONE);

    a_registration_without_the_previous_epoch_is_detected:
        REQUESTS => by_bug(Bug::ForgetRegistration, UNFINISHED),
    service_without_a_registration_is_detected:
        SERVICE => in_state(config::REPLACED, |state| state.processes[0].epoch = None),
    a_shutdown_that_never_ends_is_detected: EXIT => in_state(config::REPLACED, |state| {
        state.processes[0].step(Event::Timeout(Timer::Shutdown));
    }),
    a_broker_without_heartbeats_is_detected:
        TIMERS => in_state(config::REPLACED, |state| state.processes[0].timers.clear()),
    a_cancelled_timer_with_an_effect_is_detected:
        LATE => in_state(config::REPLACED, |state| state.processes[0].timers.clear()),
    an_accepted_epoch_that_is_not_committed_is_detected:
        REPLACED => in_state(config::REPLACED, register_without_commit),
    a_broker_that_never_serves_is_detected:
        SETTLES => in_state(config::REPLACED, |state| state.processes[0].serves = false),
}

/// The controller accepts an epoch that the committed metadata lacks.
fn register_without_commit(state: &mut State) {
    use kraft_model::metadata::Event;
    state.ask(Request::UnregisterBroker { broker: BROKER });
    state.processes[0].epoch = Some(BrokerEpoch(state.controller.latest().end.0));
    let request = super::state::registration(0, false);
    let event = Event::Request { id: 0, request, entropy: 0 };
    state.controller.change(|controller| controller.step(event, &mut Vec::new()));
}
