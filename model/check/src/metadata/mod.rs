//! The `metadata` models: operators and brokers send right and wrong requests to the controller, and a ghost says
//! what they must be told. Records are committed at once, except in [`Action::Overlap`].

mod batches;
mod config;
mod describe;
mod ghost;
mod images;
mod invariants;
mod log;
mod mixed;
#[cfg(test)]
mod negative_controls;
mod of_brokers;
mod of_clients;
mod of_defaults;
mod of_history;
mod of_limits;
mod of_operators;
mod of_partitions;
mod state;
mod words;

pub use config::configurations;
pub use state::{Action, State};

use crate::Mutated;
use crate::frame::{model, properties};

type Actions = fn(&State) -> Vec<Action>;

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct MetadataModel {
    pub name: &'static str,
    pub rules: Mutated,
    /// The brokers of `start`, in words.
    pub brokers: &'static str,
    /// What `actions` and `probes` are about, in words.
    pub about: &'static str,
    pub start: fn() -> State,
    /// The requests and notices in a state.
    pub actions: Actions,
    /// What is tried on a copy of each state, also after the last step.
    pub probes: Actions,
    /// Timers expire, and the controller fails over.
    pub has_timeouts: bool,
    /// The number of steps that change something.
    pub steps: u8,
}

model!(MetadataModel {
    initial: |model| {
        let mut state = (model.start)();
        state.machine.set_rules(model.rules);
        state
    },
    actions: |model, state, actions| {
        if state.is_stopped || !state.broken.is_empty() {
            return;
        }
        if state.steps < model.steps {
            actions.extend((model.actions)(state));
            if model.has_timeouts {
                actions.extend(state.timers.iter().copied().map(Action::Expire));
                actions.push(Action::Failover);
            }
        }
        let probe = |action| match action {
            Action::Probe(_) => action,
            _ => Action::Probe(vec![action]),
        };
        actions.extend((model.probes)(state).into_iter().map(probe));
    },
    next: |_, before, action| {
        let is_probe = matches!(action, Action::Probe(_));
        let mut state = before.clone().after([action.clone()]);
        state.judge_idleness(before, &action);
        let is_new = if is_probe { !state.broken.is_empty() } else { state != *before };
        is_new.then(|| State { steps: before.steps + 1, ..state })
    },
    properties: |model| properties(invariants::INVARIANTS, invariants::witnesses(model)),
});
