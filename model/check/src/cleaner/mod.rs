//! The `cleaner` models: clients write a short log, and its replicas compact it in every way.
//!
//! A cleaning can end at any batch, run out of memory for keys, or be interrupted. Any batch can be a segment of its
//! own. The invariants compare what is left with what was written. One tick of the clock is `delete.retention.ms`;
//! [`times`] has finer times.
//!
//! All records are written before the first cleaning: one that ends earlier is the same as that of a shorter log.

mod action;
mod config;
mod describe;
mod invariants;
mod log;
#[cfg(test)]
mod negative_controls;
mod state;
pub mod times;
mod written;

pub use action::Action;
pub use config::{CleanerModel, configurations, mutations};
pub use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, witness};

model!(CleanerModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before).then_some(state)
    },
    properties: |model| properties(INVARIANTS, [witness(model)]),
});
