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
mod state;

pub use actions::{Action, Harm};
pub use config::{configurations, mutations};
pub use state::State;

use stateright::{Model, Property};

use crate::Mutated;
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

impl Model for DamageModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let mut state = State::initial(self);
        self.prelude.iter().for_each(|action| state.apply(*action));
        vec![state]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        state.list_actions(self, actions);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        state.apply(action);
        let is_within = state.controller.partition.leader_epoch.0 < self.leader_epochs;
        (is_within && state != *before).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let invariants = invariants::INVARIANTS.iter();
        let invariants = invariants.map(|&(name, holds, _)| Property::always(name, holds));
        let reached = self.witnesses.iter().map(|&(name, holds)| Property::sometimes(name, holds));
        invariants.chain(reached).collect()
    }
}
