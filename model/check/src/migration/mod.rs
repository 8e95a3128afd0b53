//! The `migration` model: a rolling restart changes the protocol of a group. One client speaks the
//! classic protocol, the other one the consumer protocol, and both come and go.
//!
//! Everything is committed at once, and no connection breaks: the models `group` and `consumers`
//! have these faults, and the requests of both clients lead to the same steps as there. A member
//! that is too slow is removed, as when its session ends.

mod actions;
mod client;
mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
#[cfg(test)]
mod settles;
mod state;
mod turn;

pub(crate) use actions::Action;
pub(crate) use config::{MigrationModel, configurations, mutations};
pub(crate) use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, WITNESSES};

model!(MigrationModel {
    initial: Self::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: Self::act,
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});
