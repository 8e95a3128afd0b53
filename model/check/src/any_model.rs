//! Any model behind one type.
//!
//! Generic code is compiled once for each type of model, of which there are dozens. So the searches, replays and
//! stateright's Explorer know only [`AnyModel`]. They pay for that with one allocation for each state.

use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use kraft_model::proof::Findings;
use stateright::{Expectation, Property};

use super::Checked;
use super::bounds::in_plain_words;
use super::scene::Scene;
use super::shared::Digest;

/// A state of any model.
#[derive(Clone)]
pub(super) struct AnyState(Arc<dyn StateValue>);

/// An action of any model.
#[derive(Clone)]
pub(super) struct AnyAction(Arc<dyn AnyValue>);

trait AnyValue: Any + Debug + Send + Sync {
    fn equals(&self, other: &dyn Any) -> bool;
}

impl<T: Any + Debug + PartialEq + Send + Sync> AnyValue for T {
    fn equals(&self, other: &dyn Any) -> bool {
        other.downcast_ref() == Some(self)
    }
}

trait StateValue: AnyValue {
    fn fingerprint(&self) -> u64;
}

impl<T: AnyValue + Hash> StateValue for T {
    fn fingerprint(&self) -> u64 {
        let mut digest = Digest::default();
        self.hash(&mut digest);
        digest.finish()
    }
}

fn typed<T: Any>(value: &dyn Any) -> &T {
    value.downcast_ref().expect("a value of the same model")
}

impl AnyState {
    pub(super) fn of(state: impl Any + Debug + PartialEq + Hash + Send + Sync) -> AnyState {
        AnyState(Arc::new(state))
    }

    pub(super) fn downcast<T: Any>(&self) -> Option<&T> {
        (&*self.0 as &dyn Any).downcast_ref()
    }

    fn typed<T: Any>(&self) -> &T {
        typed(&*self.0)
    }

    pub(super) fn fingerprint(&self) -> u64 {
        StateValue::fingerprint(&*self.0)
    }
}

impl AnyAction {
    fn typed<T: Any>(&self) -> &T {
        typed(&*self.0)
    }
}

impl PartialEq for AnyState {
    fn eq(&self, other: &AnyState) -> bool {
        AnyValue::equals(&*self.0, &*other.0)
    }
}

impl PartialEq for AnyAction {
    fn eq(&self, other: &AnyAction) -> bool {
        AnyValue::equals(&*self.0, &*other.0)
    }
}

impl Hash for AnyState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.fingerprint());
    }
}

impl Debug for AnyState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Debug for AnyAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The methods of [`stateright::Model`] and [`Checked`], for erased values.
pub(super) trait AnyModel: Send + Sync {
    fn name(&self) -> &'static str;

    fn bounds(&self) -> String;

    fn init_states(&self) -> Vec<AnyState>;

    fn actions(&self, state: &AnyState) -> Vec<AnyAction>;

    /// The pending [`Findings`] are those of this action afterwards.
    fn next_state(&self, state: &AnyState, action: &AnyAction) -> Option<AnyState>;

    /// Visits the state after each action that has one, with the action's place in [`AnyModel::actions`] and its findings.
    fn for_each_successor(&self, state: &AnyState, visit: &mut dyn FnMut(usize, AnyState));

    fn within_boundary(&self, state: &AnyState) -> bool;

    /// The state that stands for all which a symmetry makes equal to this one. `None` if the model has no symmetry.
    fn representative(&self, state: &AnyState) -> Option<AnyState>;

    fn has_endless_runs(&self) -> bool;

    fn properties(&self) -> Vec<(Expectation, &'static str)>;

    /// Whether `state` meets the property at this place of [`AnyModel::properties`].
    fn meets(&self, index: usize, state: &AnyState) -> bool;

    /// The first invariant that is violated in `state`.
    fn violated(&self, state: &AnyState) -> Option<&'static str>;

    fn rule_of(&self, property: &str) -> &'static str;

    fn kind_of(&self, state: &AnyState, action: &AnyAction) -> String;

    fn describe_step(&self, before: &AnyState, action: &AnyAction, after: &AnyState) -> String;

    fn given_steps(&self) -> Vec<String>;

    fn scene(&self, state: &AnyState) -> Scene;

    fn evidence(&self, state: &AnyState) -> Vec<String>;
}

/// A model with its properties, which it would otherwise list again for each state.
struct Typed<M: Checked> {
    model: M,
    properties: Vec<Property<M>>,
}

pub(super) fn erase<M: Checked>(model: &M) -> Arc<dyn AnyModel> {
    Arc::new(Typed { model: model.clone(), properties: model.properties() })
}

impl<M: Checked> AnyModel for Typed<M> {
    fn name(&self) -> &'static str {
        self.model.name()
    }

    fn bounds(&self) -> String {
        in_plain_words(&self.model.bounds())
    }

    fn init_states(&self) -> Vec<AnyState> {
        let mut states = Vec::new();
        for state in self.model.init_states() {
            states.push(AnyState::of(state));
        }
        states
    }

    fn actions(&self, state: &AnyState) -> Vec<AnyAction> {
        let (mut actions, mut erased) = (Vec::new(), Vec::new());
        self.model.actions(state.typed(), &mut actions);
        for action in actions {
            erased.push(AnyAction(Arc::new(action)));
        }
        erased
    }

    fn next_state(&self, state: &AnyState, action: &AnyAction) -> Option<AnyState> {
        Findings::take();
        self.model.next_state(state.typed(), action.typed::<M::Action>().clone()).map(AnyState::of)
    }

    fn for_each_successor(&self, state: &AnyState, visit: &mut dyn FnMut(usize, AnyState)) {
        let (state, mut actions) = (state.typed(), Vec::with_capacity(USUAL_ACTIONS));
        self.model.actions(state, &mut actions);
        for (index, action) in actions.into_iter().enumerate() {
            Findings::take();
            if let Some(after) = self.model.next_state(state, action) {
                visit(index, AnyState::of(after));
            }
        }
    }

    fn within_boundary(&self, state: &AnyState) -> bool {
        self.model.within_boundary(state.typed())
    }

    fn representative(&self, state: &AnyState) -> Option<AnyState> {
        Some(AnyState::of(self.model.symmetry()?(state.typed())))
    }

    fn has_endless_runs(&self) -> bool {
        self.model.has_endless_runs()
    }

    fn properties(&self) -> Vec<(Expectation, &'static str)> {
        self.properties.iter().map(|one| (one.expectation.clone(), one.name)).collect()
    }

    fn meets(&self, index: usize, state: &AnyState) -> bool {
        (self.properties[index].condition)(&self.model, state.typed())
    }

    fn violated(&self, state: &AnyState) -> Option<&'static str> {
        let state = state.typed();
        let mut invariants =
            self.properties.iter().filter(|one| one.expectation == Expectation::Always);
        invariants.find(|one| !(one.condition)(&self.model, state)).map(|one| one.name)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        self.model.rule_of(property)
    }

    fn kind_of(&self, state: &AnyState, action: &AnyAction) -> String {
        self.model.kind_of(state.typed(), action.typed())
    }

    fn describe_step(&self, before: &AnyState, action: &AnyAction, after: &AnyState) -> String {
        self.model.describe_step(before.typed(), action.typed(), after.typed())
    }

    fn given_steps(&self) -> Vec<String> {
        self.model.given_steps()
    }

    fn scene(&self, state: &AnyState) -> Scene {
        self.model.scene(state.typed())
    }

    fn evidence(&self, state: &AnyState) -> Vec<String> {
        self.model.evidence(state.typed())
    }
}

/// Few states have more actions than this.
const USUAL_ACTIONS: usize = 16;
