//! The `levels` model: an operator upgrades a cluster node by node, goes back and forth, and raises its format level at any
//! moment, while clients ask for things that only the new release has.
//!
//! There are two voters and a broker. The first voter is the active controller whenever it runs, and its records are
//! committed in a later step. The models `controller` and `quorum` have failovers, sessions and lost messages. An old
//! release is this controller with a lower newest level, which receives no request that it could not read.

mod actions;
mod config;
mod describe;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;

pub use actions::{Action, Wish};
pub use config::{LevelsModel, configurations, mutations};
pub use state::State;

use stateright::{Model, Property};

impl Model for LevelsModel {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::initial(self)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        state.list_actions(self, actions);
    }

    fn next_state(&self, before: &State, action: Action) -> Option<State> {
        let mut state = before.clone();
        state.apply(self, action);
        (state != *before && state.log.len() <= self.batches).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let invariants = invariants::INVARIANTS.iter();
        let invariants = invariants.map(|&(name, holds, _)| Property::always(name, holds));
        let reached = invariants::WITNESSES.iter();
        let reached = reached.map(|&(name, holds)| Property::sometimes(name, holds));
        invariants.chain(reached).collect()
    }
}
