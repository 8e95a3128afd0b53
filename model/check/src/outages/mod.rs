//! The `outages` model: brokers, their links and their disks break and recover, and three seconds pass after each change.
//!
//! The active controller and three brokers run their real monitors, and the controller its real machine. A leader only proposes
//! the followers that its view allows, because the other models have the replicas. No writes arrive, so a follower with a
//! hanging disk could join at any time. All nodes tick together. The simulator's healthy core has the rest.

mod actions;
mod config;
mod describe;
mod faults;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;
mod time;

pub(crate) use actions::Action;
pub(crate) use config::{OutagesModel, configurations, mutations};
pub(crate) use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, witnesses};

model!(OutagesModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        Some(state)
    },
    properties: |model| properties(INVARIANTS, witnesses(model)),
});
