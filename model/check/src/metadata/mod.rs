//! The `metadata` models: operators and brokers send right and wrong requests to the controller, and a ghost says
//! what they must be told. Records are committed at once; the `controller` models have uncommitted ones.

mod config;
mod describe;
mod ghost;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod of_brokers;
mod of_operators;
mod state;

pub use config::{MetadataModel, configurations};
pub use state::{Action, State};

use crate::frame::{model, properties};

model!(MetadataModel {
    initial: |model| {
        let mut state = State::fresh();
        of_brokers::set_up(&mut state);
        state.machine.set_rules(model.rules);
        state
    },
    actions: |model, state, actions| {
        if state.steps < model.steps {
            actions.extend((model.actions)(state));
            actions.extend(state.timers.iter().copied().map(Action::Expire));
            actions.push(Action::Failover);
        }
    },
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        (state != *before).then(|| State { steps: before.steps + 1, ..state })
    },
    properties: |_| properties(invariants::INVARIANTS, invariants::WITNESSES.iter().copied()),
});
