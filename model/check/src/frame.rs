//! What all models have in common: their implementation of stateright's [`Model`], and their tables of properties.

use kraft_model::limits::LOWERED;
use stateright::{Model, Property};

/// Whether a state of the model meets a condition.
pub(crate) type Condition<M> = fn(&M, &<M as Model>::State) -> bool;

/// A condition that every state must meet, between its name and its rule in words.
pub(crate) type Invariant<M> = (&'static str, Condition<M>, &'static str);

/// A condition that some state must meet, after its name.
pub(crate) type Witness<M> = (&'static str, Condition<M>);

/// Implements [`Model`] for a configuration with the field `rules`. `State` and `Action` must be in scope.
///
/// | function | arguments after the model | returns |
/// |---|---|---|
/// | `initial` | | the only initial state |
/// | `actions` | a state, and the list for its possible actions | |
/// | `next` | a state, an action | the next state, or `None` if it is of no interest |
/// | `properties` | | the invariants and witnesses, usually from [`properties`] |
macro_rules! model {
    ($model:ident {
        initial: $initial:expr,
        actions: $actions:expr,
        next: $next:expr,
        properties: $properties:expr $(,)?
    }) => {
        impl stateright::Model for $model {
            type State = State;
            type Action = Action;

            fn init_states(&self) -> Vec<State> {
                let initial: fn(&Self) -> State = $initial;
                vec![initial(self)]
            }

            fn actions(&self, state: &State, actions: &mut Vec<Action>) {
                let list: fn(&Self, &State, &mut Vec<Action>) = $actions;
                list(self, state, actions);
            }

            fn next_state(&self, before: &State, action: Action) -> Option<State> {
                let next: fn(&Self, &State, Action) -> Option<State> = $next;
                next(self, before, action)
            }

            fn properties(&self) -> Vec<stateright::Property<Self>> {
                let properties: fn(&Self) -> Vec<stateright::Property<Self>> = $properties;
                properties(self)
            }
        }

        #[cfg(test)]
        impl $crate::negative_control::HasRules for $model {
            fn with_bug(mut self, bug: kraft_model::Bug) -> Self {
                self.rules.bug = Some(bug);
                self
            }
        }
    };
}
pub(crate) use model;

/// The properties of a model, for stateright.
pub(crate) fn properties<M: Model>(
    invariants: &[Invariant<M>],
    witnesses: impl IntoIterator<Item = Witness<M>>,
) -> Vec<Property<M>> {
    let always = invariants.iter().map(|&(name, holds, _)| Property::always(name, holds));
    let sometimes = witnesses.into_iter().map(|(name, holds)| Property::sometimes(name, holds));
    always.chain(sometimes).collect()
}

/// The rule of the invariant with this name.
pub(crate) fn rule_of<M: Model>(invariants: &[Invariant<M>], property: &str) -> &'static str {
    invariants.iter().find(|(name, ..)| *name == property).map_or("", |(.., rule)| rule)
}

/// The end of the bounds of a model that begins after these actions.
pub(crate) fn after_given<A>(prelude: &[A]) -> String {
    match prelude.len() {
        0 => String::new(),
        count => format!(", after {count} given steps"),
    }
}

/// The end of the bounds of a model that lowers a limit.
pub(crate) fn lowered_limit(rules: crate::Mutated) -> String {
    match rules.lowered {
        Some(limit) => format!(", at most {LOWERED} {}", limit.items()),
        None => String::new(),
    }
}

/// The end of a model's bounds: nothing for the shipped rules.
pub(crate) fn other_rules(rules: crate::Mutated) -> &'static str {
    if rules.is_kafka { ", no comparison of logs" } else { "" }
}
