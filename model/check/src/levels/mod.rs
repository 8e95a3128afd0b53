//! The `levels` model: an operator upgrades a cluster node by node, goes back and forth, and raises its format level at any
//! moment.
//!
//! There are two voters and a broker. The first voter is the active controller whenever it runs, and its records are
//! committed in a later step. The models `controller` and `quorum` have failovers, sessions and lost messages. An old
//! release is this controller with a lower newest level.

mod actions;
mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;

pub(crate) use actions::Action;
pub(crate) use config::{LevelsModel, configurations, mutations};
pub(crate) use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, WITNESSES};

model!(LevelsModel {
    initial: State::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before && state.log.len() <= model.batches).then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});
