//! The `balancer` models: the controller heals and balances by itself, while brokers die and return, disks fill, an operator
//! reassigns partitions, and controllers fail.
//!
//! Records are committed at once, and a replica is copied in one step. The models `controller` and `cluster` have
//! uncommitted decisions, and the records of partitions. All partitions have the size 1.

mod actions;
mod config;
mod describe;
mod invariants;
mod judge;
#[cfg(test)]
mod negative_controls;
mod state;

pub use actions::Action;
pub use config::{BalancerModel, Incident, configurations, mutations};
pub use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, WITNESSES};

model!(BalancerModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(model, action);
        (state != *before && before.broken.is_none()).then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});
