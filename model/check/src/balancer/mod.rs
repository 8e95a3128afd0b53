//! The `balancer` models: the controller heals and balances by itself, while brokers die, return
//! and join, disks fill, replicas lag, an operator reassigns partitions, and controllers fail.
//!
//! Records are committed at once, and a replica is copied in one step. The models `controller` and
//! `cluster` have uncommitted decisions, and the records of partitions. The judges see what an
//! operator sees: the metadata, the brokers that are down, and the disks.

mod actions;
mod bounds;
mod config;
mod describe;
mod invariants;
mod judge;
#[cfg(test)]
mod negative_controls;
mod rest;
mod state;
mod view;

pub(crate) use actions::Action;
pub(crate) use bounds::BalancerModel;
pub(crate) use config::{configurations, mutations};
pub(crate) use state::State;

use crate::frame::{model, properties};
use invariants::{INVARIANTS, witnesses};

model!(BalancerModel {
    initial: State::initial,
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.after(model, action);
        state.forget_history();
        (state != *before).then_some(state)
    },
    properties: |model| properties(INVARIANTS, witnesses(model)),
});
