//! Invariants that send events to a copy of each node, and judge what it does. They add no states, but cost time in
//! each, so only small configurations have them.

mod changes;
mod messages;
#[cfg(test)]
mod negative_controls;
mod probe;
mod shell;
mod strangers;

use stateright::Property;

use super::describe::{CHANGES, LIMITS, REQUESTS, RESPONSES, TIMERS};
use super::{QuorumModel, State};
use probe::Probe;

pub(super) use shell::timers_fit;

pub(super) fn invariants<const N: usize>() -> [Property<QuorumModel<N>>; 5] {
    [
        Property::always(TIMERS, |model, state| all(model, state, shell::has_right_timers)),
        Property::always(CHANGES, |model, state| all(model, state, changes::are_decided_rightly)),
        Property::always(REQUESTS, |model, state| {
            all(model, state, messages::refuses_requests)
                && all(model, state, strangers::doubts_strangers)
        }),
        Property::always(RESPONSES, |model, state| all(model, state, messages::doubts_responses)),
        Property::always(LIMITS, |model, state| all(model, state, shell::stops_at_limits)),
    ]
}

/// The cheaper ones, for larger models in which the voters change.
pub(super) fn of_voter_changes<const N: usize>() -> [Property<QuorumModel<N>>; 2] {
    [
        Property::always(TIMERS, |model, state| all(model, state, shell::fit_the_role)),
        Property::always(CHANGES, |model, state| all(model, state, changes::are_decided_rightly)),
    ]
}

fn all<const N: usize>(
    model: &QuorumModel<N>,
    state: &State<N>,
    holds: fn(&Probe) -> bool,
) -> bool {
    state.nodes.iter().enumerate().all(|(at, node)| {
        let (log, timers, is_active) = (node.log, node.timers, node.active);
        holds(&Probe {
            machine: state.machine(model, at),
            log,
            timers,
            is_active,
            effects: Vec::new(),
        })
    })
}
