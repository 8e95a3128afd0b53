//! Negative controls: tests that each invariant can fail.
//!
//! An invariant that holds by mistake in every state proves nothing, and all checks still pass. So
//! for each invariant a test injects a bug that violates it. The invariant must find the bug, and a
//! weakened copy of it must not:
//!
//! ```text
//!   bug ── checked with the invariant alone ────▶ found
//!            └─ checked with a weakened copy ────────▶ not found
//! ```

use std::fmt;
use std::hash::{Hash, Hasher};

use kraft_model::Bug;
use stateright::{Expectation, Model, Property};

use super::{Checked, Outcome, SearchLimits, search_within};

/// Defines a test for each row, and one that fails if one of the invariants in the first line has no row.
///
/// The row `name: INVARIANT => control(arguments),` calls `control(INVARIANT, arguments)`. Usually that is
/// [`by_bug`], [`in_model`] or [`in_state`].
macro_rules! negative_controls {
    (
        $invariants:expr;
        $($(#[$comment:meta])* $name:ident: $invariant:path => $control:ident($($argument:expr),*),)*
    ) => {
        $(
            $(#[$comment])*
            #[test]
            fn $name() {
                $control($invariant, $($argument),*);
            }
        )*

        #[test]
        fn every_invariant_has_a_test() {
            let untested = $crate::negative_control::untested($invariants, &[$($invariant),*]);
            assert!(untested.is_empty(), "{untested:?} have no test");
        }
    };
}
pub(crate) use negative_controls;

/// A model whose rules can get a bug.
pub(crate) trait HasRules {
    fn with_bug(self, bug: Bug) -> Self;
}

pub(crate) fn with_bug<M: HasRules>(bug: Bug, model: M) -> M {
    model.with_bug(bug)
}

/// The property that a search checks instead of all the model's invariants.
pub(crate) enum Check<M: Model> {
    /// Only this invariant of the model.
    Invariant(&'static str),
    /// This function.
    Weakened(fn(&M, &M::State) -> bool),
    /// This invariant, but states that differ only in what the function removes count as equal. It
    /// shows that the fingerprint covers everything that the invariant reads.
    Without(&'static str, fn(&M::State) -> M::State),
}

impl<M: Model> Clone for Check<M> {
    fn clone(&self) -> Self {
        match *self {
            Check::Invariant(name) => Check::Invariant(name),
            Check::Weakened(passes) => Check::Weakened(passes),
            Check::Without(name, remove) => Check::Without(name, remove),
        }
    }
}

/// Whether `check` finds a violation in `model`. Visits every state if there is none.
pub(crate) fn finds_violation<M: Checked>(model: M, check: Check<M>) -> bool {
    let outcome = search(model, check, usize::MAX);
    assert!(outcome.complete || outcome.violation.is_some(), "{outcome:?}");
    outcome.violation.is_some()
}

/// Asserts that the invariant finds the model's bug, and that the same states contain no violation
/// for a check that always passes.
pub(crate) fn in_model<M: Checked>(invariant: &'static str, model: M) {
    let found = search(model.clone(), Check::Invariant(invariant), usize::MAX);
    assert!(found.violation.is_some(), "'{invariant}' finds nothing in {}", found.unique_states);
    let weakened = search(model, Check::Weakened(|_, _| true), found.unique_states);
    assert!(weakened.violation.is_none() && weakened.unique_states >= found.unique_states);
}

/// As [`in_model`], for the model with this bug.
pub(crate) fn by_bug<M: Checked + HasRules>(invariant: &'static str, bug: Bug, model: M) {
    in_model(invariant, with_bug(bug, model));
}

/// Asserts that the invariant finds the model's bug, and that `weaker` misses it.
pub(crate) fn assert_misses<M: Checked>(model: M, invariant: &'static str, weaker: Check<M>) {
    assert!(finds_violation(model.clone(), Check::Invariant(invariant)));
    assert!(!finds_violation(model, weaker));
}

/// Asserts that the invariant no longer holds after `change` of the initial state. For violations
/// that no single bug of a machine causes.
pub(crate) fn in_state<M: Checked>(
    invariant: &'static str,
    model: M,
    change: impl FnOnce(&mut M::State),
) {
    let mut state = model.init_states().swap_remove(0);
    change(&mut state);
    assert_detects_in(&model, &state, invariant);
}

/// Asserts that the invariant holds at the start, but not in this state.
pub(crate) fn assert_detects_in<M: Checked>(model: &M, state: &M::State, invariant: &'static str) {
    let checked = CheckedBy { model: model.clone(), check: Check::Invariant(invariant) };
    assert!(!checked.holds(state), "'{invariant}' holds in {state:?}");
    let initial = model.init_states();
    assert!(initial.iter().all(|state| checked.holds(state)), "'{invariant}' fails at the start");
}

/// The names of the model's invariants.
pub(crate) fn invariants_of<M: Model>(model: &M) -> impl Iterator<Item = &'static str> {
    let kept = |it: &Property<M>| it.expectation == Expectation::Always;
    model.properties().into_iter().filter(kept).map(|invariant| invariant.name)
}

/// The invariants that are not among the tested ones.
pub(crate) fn untested(
    invariants: impl IntoIterator<Item = &'static str>,
    tested: &[&str],
) -> Vec<&'static str> {
    invariants.into_iter().filter(|invariant| !tested.contains(invariant)).collect()
}

fn search<M: Checked>(model: M, check: Check<M>, states: usize) -> Outcome {
    search_within(&CheckedBy { model, check }, &SearchLimits { states, ..SearchLimits::default() })
}

#[derive(Clone)]
struct CheckedBy<M: Checked> {
    model: M,
    check: Check<M>,
}

/// A state that is compared and hashed without the part that `remove` takes out.
#[derive(Clone)]
struct Compared<S> {
    state: S,
    remove: Option<fn(&S) -> S>,
}

impl<S: Clone> Compared<S> {
    fn compared_part(&self) -> S {
        self.remove.map_or_else(|| self.state.clone(), |remove| remove(&self.state))
    }
}

impl<S: Clone + PartialEq> PartialEq for Compared<S> {
    fn eq(&self, other: &Self) -> bool {
        self.compared_part() == other.compared_part()
    }
}

impl<S: Clone + Eq> Eq for Compared<S> {}

impl<S: Clone + Hash> Hash for Compared<S> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.compared_part().hash(state);
    }
}

impl<S: fmt::Debug> fmt::Debug for Compared<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.fmt(f)
    }
}

impl<M: Checked> CheckedBy<M> {
    fn compared(&self, state: M::State) -> Compared<M::State> {
        let remove = match self.check {
            Check::Without(_, remove) => Some(remove),
            Check::Invariant(_) | Check::Weakened(_) => None,
        };
        Compared { state, remove }
    }

    fn holds(&self, state: &M::State) -> bool {
        match self.check {
            Check::Weakened(passes) => passes(&self.model, state),
            Check::Invariant(name) | Check::Without(name, _) => {
                let invariant = self.model.properties().into_iter().find(|it| it.name == name);
                let invariant = invariant.expect("an invariant of the model");
                assert!(invariant.expectation == Expectation::Always);
                (invariant.condition)(&self.model, state)
            }
        }
    }
}

impl<M: Checked> Model for CheckedBy<M> {
    type State = Compared<M::State>;
    type Action = M::Action;

    fn init_states(&self) -> Vec<Self::State> {
        self.model.init_states().into_iter().map(|state| self.compared(state)).collect()
    }

    fn actions(&self, compared: &Self::State, actions: &mut Vec<M::Action>) {
        self.model.actions(&compared.state, actions);
    }

    fn next_state(&self, compared: &Self::State, action: M::Action) -> Option<Self::State> {
        self.model.next_state(&compared.state, action).map(|state| self.compared(state))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always("the check passes", |checked: &Self, compared: &Self::State| {
            checked.holds(&compared.state)
        })]
    }

    fn within_boundary(&self, compared: &Self::State) -> bool {
        self.model.within_boundary(&compared.state)
    }
}

impl<M: Checked> Checked for CheckedBy<M> {
    fn name(&self) -> &'static str {
        self.model.name()
    }

    fn bounds(&self) -> String {
        self.model.bounds()
    }

    fn describe_step(
        &self,
        before: &Self::State,
        action: &M::Action,
        after: &Self::State,
    ) -> String {
        self.model.describe_step(&before.state, action, &after.state)
    }

    fn rule_of(&self, _: &str) -> &'static str {
        "the check has failed"
    }
}

mod tests {
    use super::*;

    /// Has one step with two variants, and forbids the left one.
    #[derive(Clone)]
    struct Fork;

    const RIGHT: &str = "the step goes to the right";

    impl Model for Fork {
        type State = (u8, bool);
        type Action = bool;

        fn init_states(&self) -> Vec<Self::State> {
            vec![(0, false)]
        }

        fn actions(&self, &(at, _): &Self::State, actions: &mut Vec<bool>) {
            if at == 0 {
                actions.extend([false, true]);
            }
        }

        fn next_state(&self, &(at, _): &Self::State, left: bool) -> Option<Self::State> {
            Some((at + 1, left))
        }

        fn properties(&self) -> Vec<Property<Self>> {
            vec![Property::always(RIGHT, |_, &(_, left): &(u8, bool)| !left)]
        }
    }

    impl Checked for Fork {
        fn name(&self) -> &'static str {
            "fork"
        }

        fn bounds(&self) -> String {
            "one step".to_owned()
        }

        fn describe_step(&self, _: &(u8, bool), _: &bool, after: &(u8, bool)) -> String {
            format!("{after:?}")
        }

        fn rule_of(&self, _: &str) -> &'static str {
            "only the right step is allowed"
        }
    }

    #[test]
    fn an_invariant_finds_what_a_weakened_copy_does_not() {
        in_model(RIGHT, Fork);
        assert!(!finds_violation(
            Fork,
            Check::Weakened(|_, &(at, left): &(u8, bool)| !left || at == 1)
        ));
    }

    #[test]
    fn an_invariant_without_a_test_is_reported() {
        assert!(untested(["left", "right"], &["right", "left"]).is_empty());
        assert_eq!(untested(["left", "right"], &["right"]), ["left"]);
    }

    #[test]
    fn a_field_that_is_missing_in_the_fingerprint_hides_a_violation() {
        assert!(finds_violation(Fork, Check::Invariant(RIGHT)));
        assert!(!finds_violation(Fork, Check::Without(RIGHT, |&(at, _)| (at, false))));
    }
}
