//! Serves a model in stateright's Explorer: a browser shows the states step by step, each step in
//! words.

use std::net::SocketAddr;
use std::sync::Arc;

use stateright::{Model, Property};

use super::Checked;

/// Serves the Explorer for `model` at `address`, until the process ends.
pub fn serve<M: Checked>(model: &M, address: SocketAddr) {
    let described = Described(Arc::new(model.clone()));
    drop(described.checker().serve(address));
}

/// The model with its steps in words.
struct Described<M>(Arc<M>);

impl<M: Checked> Model for Described<M> {
    type State = M::State;
    type Action = M::Action;

    fn init_states(&self) -> Vec<M::State> {
        self.0.init_states()
    }

    fn actions(&self, state: &M::State, actions: &mut Vec<M::Action>) {
        self.0.actions(state, actions);
    }

    fn next_state(&self, state: &M::State, action: M::Action) -> Option<M::State> {
        self.0.next_state(state, action)
    }

    fn within_boundary(&self, state: &M::State) -> bool {
        self.0.within_boundary(state)
    }

    fn format_step(&self, before: &M::State, action: M::Action) -> Option<String> {
        let after = self.0.next_state(before, action.clone())?;
        let text = self.0.describe_step(before, &action, &after);
        Some(format!("{text}\n\n{after:#?}"))
    }

    /// One property for all invariants of the inner model. Stateright calls properties with the
    /// model that it serves, so the inner model's own properties have the wrong type.
    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("every invariant holds", |described: &Described<M>, state| {
            super::counterexample::violated(&*described.0, state).is_none()
        })]
    }
}
