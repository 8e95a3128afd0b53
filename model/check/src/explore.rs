//! Visits all states of a model.
//!
//! This uses stateright's depth-first search, which uses the least memory, or for endless runs its breadth-first one.
//! All invariants of the model are combined into one `always` property. The
//! `sometimes` properties are checked along the way: stateright itself would clone its path for
//! every state in which one of them holds.

use std::hash::{Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use stateright::{Checker, Expectation, HasDiscoveries, Model, Property};

use super::any_model::{AnyModel, AnyState};
use super::search::shortest_counterexample;
use super::shown::KraftModel;
use super::{Checked, Outcome, SearchLimits};

/// Visits every state of `model`.
pub fn explore<M: Checked>(model: &M) -> Outcome {
    explore_within(model, &SearchLimits::default())
}

/// Visits the states of `model` until a limit is reached or an invariant is violated. Then it also
/// searches for the shortest counterexample.
pub(crate) fn explore_within<M: Checked>(model: &M, limits: &SearchLimits) -> Outcome {
    explore_erased(KraftModel::of(model), limits)
}

pub(super) fn explore_erased(
    KraftModel { inner: model, .. }: KraftModel,
    limits: &SearchLimits,
) -> Outcome {
    let watched = Watched::new(Arc::clone(&model));
    let began = Instant::now();
    let mut builder =
        watched.checker().threads(limits.threads).finish_when(HasDiscoveries::AnyFailures);
    if limits.states < usize::MAX {
        builder = builder.target_state_count(limits.states);
    }
    let (mut outcome, violated) = if model.has_endless_runs() {
        finish(builder.spawn_bfs(), limits, began)
    } else {
        finish(builder.spawn_dfs(), limits, began)
    };
    if violated {
        let unbounded =
            SearchLimits { progress: Arc::clone(&limits.progress), ..SearchLimits::default() };
        outcome.violation = shortest_counterexample(&*model, &unbounded);
        outcome.seconds = began.elapsed().as_secs_f64();
    }
    outcome
}

/// Waits for the end of a search. Returns whether an invariant is violated, too.
fn finish(
    checker: impl Checker<Watched>,
    limits: &SearchLimits,
    began: Instant,
) -> (Outcome, bool) {
    while !checker.is_done() {
        limits.progress.set(checker.unique_state_count(), checker.max_depth());
        std::thread::sleep(UPDATE_INTERVAL);
    }
    let checker = checker.join();
    limits.progress.set(checker.unique_state_count(), checker.max_depth());
    let violated = checker.discovery(HOLDS).is_some();
    let generated = checker.state_count();
    let spent = limits.states < usize::MAX && generated >= limits.states;
    let Watched { model, witnesses } = checker.model();
    let outcome = Outcome {
        model: model.name(),
        bounds: model.bounds(),
        unique_states: checker.unique_state_count(),
        generated,
        max_depth: checker.max_depth(),
        seconds: began.elapsed().as_secs_f64(),
        complete: checker.is_done() && !violated && !spent,
        reached: witnesses.iter().map(|w| (w.name, w.seen.load(Ordering::Relaxed))).collect(),
        violation: None,
    };
    (outcome, violated)
}

/// How often the progress is updated. Short, because the smallest models take milliseconds.
const UPDATE_INTERVAL: Duration = Duration::from_millis(2);

const HOLDS: &str = "every invariant holds";

/// A `sometimes` property, and whether some state has met it.
struct Witness {
    name: &'static str,
    /// Its place among the model's properties.
    index: usize,
    seen: AtomicBool,
}

/// A state that the search has reached. Stateright tells states apart by their hashes, so of the states that a
/// symmetry makes equal it visits only the first.
#[derive(Clone, PartialEq, Debug)]
struct Reached {
    state: AnyState,
    fingerprint: u64,
}

impl Hash for Reached {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.fingerprint);
    }
}

/// The model with its invariants combined into one, and its `sometimes` properties checked by this
/// type.
struct Watched {
    model: Arc<dyn AnyModel>,
    witnesses: Vec<Witness>,
}

impl Watched {
    fn new(model: Arc<dyn AnyModel>) -> Self {
        let mut witnesses = Vec::new();
        for (index, (expectation, name)) in model.properties().into_iter().enumerate() {
            match expectation {
                Expectation::Always => {}
                Expectation::Sometimes => {
                    witnesses.push(Witness { name, index, seen: AtomicBool::new(false) });
                }
                Expectation::Eventually => {
                    panic!("{name}: `eventually` overlooks cycles and is not used")
                }
            }
        }
        Watched { model, witnesses }
    }

    fn reached(&self, state: AnyState) -> Reached {
        let representative = self.model.representative(&state);
        let fingerprint = representative.as_ref().unwrap_or(&state).fingerprint();
        // Representatives have fewer different parts, so more of their steps are cached.
        let state = representative.filter(|_| self.model.has_endless_runs()).unwrap_or(state);
        Reached { state, fingerprint }
    }

    /// Called once for every visited state.
    fn holds(&self, Reached { state, .. }: &Reached) -> bool {
        for witness in &self.witnesses {
            if !witness.seen.load(Ordering::Relaxed) && self.model.meets(witness.index, state) {
                witness.seen.store(true, Ordering::Relaxed);
            }
        }
        self.model.violated(state).is_none()
    }
}

impl Model for Watched {
    type State = Reached;
    /// An action is the state to which it leads, which saves an allocation for each step.
    type Action = Reached;

    fn init_states(&self) -> Vec<Reached> {
        let states = self.model.init_states().into_iter();
        states
            .filter(|state| self.model.within_boundary(state))
            .map(|state| self.reached(state))
            .collect()
    }

    fn actions(&self, before: &Reached, successors: &mut Vec<Reached>) {
        self.model.for_each_successor(&before.state, &mut |_, after| {
            if self.model.within_boundary(&after) {
                successors.push(self.reached(after));
            }
        });
    }

    fn next_state(&self, _: &Reached, after: Reached) -> Option<Reached> {
        Some(after)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![Property::always(HOLDS, Self::holds)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::counterexample;

    /// Counts up to `most` in steps of one or three, and should stay below `limit`.
    #[derive(Clone)]
    struct Counter {
        most: u32,
        limit: u32,
    }

    const BELOW_LIMIT: &str = "the count stays below its limit";

    impl Model for Counter {
        type State = u32;
        type Action = u32;

        fn init_states(&self) -> Vec<u32> {
            vec![0]
        }

        fn actions(&self, _: &u32, actions: &mut Vec<u32>) {
            actions.extend([1, 3]);
        }

        fn next_state(&self, state: &u32, by: u32) -> Option<u32> {
            Some(state + by)
        }

        fn within_boundary(&self, state: &u32) -> bool {
            *state <= self.most
        }

        fn properties(&self) -> Vec<Property<Self>> {
            vec![
                Property::always(BELOW_LIMIT, |model, state| *state < model.limit),
                Property::sometimes("the count is five", |_, state| *state == 5),
            ]
        }
    }

    impl Checked for Counter {
        fn name(&self) -> &'static str {
            "counter"
        }

        fn bounds(&self) -> String {
            format!("to {}", self.most)
        }

        fn describe_step(&self, before: &u32, _: &u32, after: &u32) -> String {
            format!("{before} becomes {after}")
        }

        fn rule_of(&self, _: &str) -> &'static str {
            "seven is too many"
        }
    }

    #[test]
    fn a_model_that_holds_is_explored_to_completion() {
        let outcome = explore(&Counter { most: 6, limit: 7 });
        assert!(outcome.holds(), "{outcome:?}");
        assert_eq!(outcome.unique_states, 7);
    }

    #[test]
    fn a_model_that_misses_a_sometimes_property_does_not_hold() {
        let outcome = explore(&Counter { most: 4, limit: 7 });
        assert!(outcome.complete && !outcome.holds());
        assert_eq!(outcome.reached, [("the count is five", false)]);
    }

    #[test]
    fn a_counterexample_is_the_shortest_and_has_its_steps_in_words() {
        let found = explore(&Counter { most: 20, limit: 7 }).violation;
        assert_eq!(found, counterexample(&Counter { most: 20, limit: 7 }));
        let found = found.expect("seven is reached");
        assert_eq!(found.property, BELOW_LIMIT);
        assert_eq!(found.steps.len(), 3, "{found}");
        assert!(found.to_string().contains("rule:     seven is too many"), "{found}");
    }

    #[test]
    fn a_search_that_reaches_a_limit_is_not_complete() {
        let limits = SearchLimits { states: 3, ..SearchLimits::default() };
        let outcome = explore_within(&Counter { most: 1_000_000, limit: u32::MAX }, &limits);
        assert!(!outcome.complete && outcome.violation.is_none());
    }
}
