//! The `damage` models: one of three replicas has a wrong state. Its log is missing or an older copy, or its clock says
//! that everything has expired.
//!
//! The brokers run the replica machine, and the controller is the functions with which the real one changes partitions.
//! A second partition has only its metadata: no log of it is ever damaged. Requests and their responses are one step,
//! and brokers replay the metadata at any later time. The `replica` models have late messages and power failures.

mod actions;
mod config;
mod controller;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod repair;
mod state;

pub use actions::{Action, Harm};
pub use config::{configurations, mutations};
pub use state::State;

use crate::Mutated;
use crate::frame::{model, properties};
use invariants::INVARIANTS;
use state::Budget;

pub type Condition = fn(&DamageModel, &State) -> bool;

/// One configuration of the model.
#[derive(Clone, Debug)]
pub struct DamageModel {
    pub name: &'static str,
    pub rules: Mutated,
    pub min_isr: i32,
    pub leader_epochs: i32,
    pub left: Budget,
    /// One of them can happen to one stopped broker.
    pub harms: &'static [Harm],
    /// These actions come before all others.
    pub prelude: &'static [Action],
    /// The conditions that some state must meet.
    pub witnesses: &'static [(&'static str, Condition)],
}

model!(DamageModel {
    initial: |model| {
        let mut state = State::initial(model);
        model.prelude.iter().for_each(|action| state.apply(*action));
        state
    },
    actions: |model, state, actions| state.list_actions(model, actions),
    next: |model, before, action| {
        let mut state = before.clone();
        state.apply(action);
        let is_within = state.controller.partition.leader_epoch.0 < model.leader_epochs;
        (is_within && state != *before).then_some(state)
    },
    properties: |model| properties(INVARIANTS, model.witnesses.iter().copied()),
});
