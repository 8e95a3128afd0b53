//! The `broker` model: broker processes with the same id, and a controller whose records are committed at once.
//!
//! Every timer can expire while it runs, requests and responses are steps of their own and can fail, and a process that
//! was replaced lives on. There are no partitions.

mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod process;
mod state;

pub use config::{ALONE, LifecycleModel, REPLACED, UNFINISHED};
pub use state::{Action, State};

use crate::frame::{model, properties};
use invariants::{INVARIANTS, witnesses};

model!(LifecycleModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        state.faults = state.faults.checked_sub(before.cost(action, &state))?;
        Some(state)
    },
    properties: |model| properties(INVARIANTS, witnesses(model)),
});
