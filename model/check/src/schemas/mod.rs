//! The `schemas` model: clients register and delete schemas, while the leader of `_schemas` changes, another registry
//! writes to the topic, and the log is compacted.
//!
//! A client's change takes the steps of the node: a verdict on what it has read, the decision, the append, the commit.
//! It is repeated if the leader changes. The log is one list; the model `replica` has its replication.
//!
//! The script `model/tests/machines/schemas/registry.txt` has the other kinds of requests: imports, modes, settings and contexts.

mod actions;
mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod standing;
mod state;
mod wish;

pub use actions::Action;
pub use config::{SchemasModel, configurations, mutations};
pub use state::State;
pub use wish::Wish;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, witnesses};

model!(SchemasModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before).then_some(state)
    },
    properties: |model| properties(INVARIANTS, witnesses(model)),
});
