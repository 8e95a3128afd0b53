//! The `share` models: members take the records of one partition, whose leaders store their progress at a coordinator.
//!
//! They run the share partition, the table of share sessions and the group coordinator. The log is a list of batches. The
//! invariants look only at what members get, and at what they are told.

mod actions;
mod config;
mod describe;
mod ghost;
mod invariants;
mod leader;
mod log;
#[cfg(test)]
mod negative_controls;
mod sessions;
mod state;

pub use actions::Action;
pub use config::{ShareModel, configurations, mutations};
pub use state::State;

use crate::frame::{model, properties};

model!(ShareModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before).then_some(state)
    },
    properties: |model| properties(invariants::INVARIANTS, invariants::witnesses(model)),
});
