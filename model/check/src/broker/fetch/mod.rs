//! The `broker-fetch` model: a follower fetches two partitions from two leaders, while its broker registers again, links
//! break or fill up, and leaders end sessions.
//!
//! Messages on a link keep their order. Of a leader the model has the check of the sequences, and the positions that it
//! has received. Records and the replicas' decisions are in the `replica` models.

mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;

pub use config::{FetchModel, SESSIONS};
pub use state::{Action, State};

use crate::frame::{model, properties};
use invariants::{INVARIANTS, WITNESSES};

model!(FetchModel {
    initial: State::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        let has_changed = state != *before;
        state.left -= action.cost();
        has_changed.then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});
