//! A breadth-first search for the shortest counterexample.
//!
//! Stateright's own breadth-first search stores the whole path of each waiting state. This one
//! stores states only for the current level. For earlier states it has a table of fingerprints,
//! each with the parent's row and the number of the action. A counterexample is replayed from the
//! initial state.

use std::time::Instant;

use super::any_model::{AnyModel, AnyState};
use super::fingerprints::Fingerprints;
use super::shown::KraftModel;
use super::{Checked, Counterexample, Outcome, SearchLimits};

/// The first way to a state: the parent's row in the table, and the number of the action.
#[derive(Clone, Copy)]
struct Origin {
    parent: u32,
    action: u16,
}

/// The shortest way to a violated invariant, or `None` if all invariants hold in all states.
pub fn counterexample<M: Checked>(model: &M) -> Option<Counterexample> {
    counterexample_within(model, &SearchLimits::default())
}

/// As [`counterexample`], within limits.
pub(crate) fn counterexample_within<M: Checked>(
    model: &M,
    limits: &SearchLimits,
) -> Option<Counterexample> {
    shortest_counterexample(&*KraftModel::of(model).inner, limits)
}

pub(super) fn shortest_counterexample(
    model: &dyn AnyModel,
    limits: &SearchLimits,
) -> Option<Counterexample> {
    Search::new(model).run(limits)
}

/// As [`counterexample_within`]. Returns also the numbers of the search.
#[cfg(test)]
pub(crate) fn search_within<M: Checked>(model: &M, limits: &SearchLimits) -> Outcome {
    search_erased(KraftModel::of(model), limits)
}

pub(super) fn search_erased(
    KraftModel { inner: model, .. }: KraftModel,
    limits: &SearchLimits,
) -> Outcome {
    let began = Instant::now();
    let mut search = Search::new(&*model);
    let violation = search.run(limits);
    let spent = search.origins.len() >= limits.states;
    Outcome {
        model: model.name(),
        bounds: model.bounds(),
        unique_states: search.origins.len(),
        generated: search.generated,
        max_depth: violation.as_ref().map_or(search.depth, |found| found.steps.len()),
        seconds: began.elapsed().as_secs_f64(),
        complete: violation.is_none() && !spent,
        reached: Vec::new(),
        violation,
    }
}

struct Search<'a> {
    model: &'a dyn AnyModel,
    seen: Fingerprints,
    /// One row for each state, in the order in which they were found.
    origins: Vec<Origin>,
    generated: usize,
    depth: usize,
}

impl<'a> Search<'a> {
    fn new(model: &'a dyn AnyModel) -> Self {
        Search { model, seen: Fingerprints::new(), origins: Vec::new(), generated: 0, depth: 0 }
    }

    fn run(&mut self, limits: &SearchLimits) -> Option<Counterexample> {
        let mut level = Vec::new();
        let starts = self.model.init_states();
        for state in &starts {
            if let Some(row) = self.add(state, Origin { parent: u32::MAX, action: 0 }) {
                level.push((row, state.clone()));
            }
        }
        while !level.is_empty() && self.origins.len() < limits.states {
            if let Some((row, property)) = self.first_violated(&level) {
                return Some(self.counterexample_to(&starts, row, property));
            }
            level = self.next_level(&level);
            self.depth += 1;
            limits.progress.set(self.origins.len(), self.depth);
        }
        None
    }

    fn first_violated(&self, level: &[(u32, AnyState)]) -> Option<(u32, &'static str)> {
        level.iter().find_map(|(row, state)| self.model.violated(state).map(|name| (*row, name)))
    }

    fn next_level(&mut self, level: &[(u32, AnyState)]) -> Vec<(u32, AnyState)> {
        let mut next = Vec::new();
        let model = self.model;
        for (parent, state) in level {
            model.for_each_successor(state, &mut |index, after| {
                self.generated += 1;
                let action = u16::try_from(index).expect("fewer than 65536 actions in a state");
                if model.within_boundary(&after)
                    && let Some(row) = self.add(&after, Origin { parent: *parent, action })
                {
                    next.push((row, after));
                }
            });
        }
        next
    }

    /// The new row of `state`, or `None` if the state is known.
    fn add(&mut self, state: &AnyState, origin: Origin) -> Option<u32> {
        // The other searches are too short for a symmetry to pay.
        let same =
            self.model.has_endless_runs().then(|| self.model.representative(state)).flatten();
        if !self.seen.insert(same.as_ref().unwrap_or(state).fingerprint()) {
            return None;
        }
        self.origins.push(origin);
        Some(u32::try_from(self.origins.len() - 1).expect("fewer than 2^32 states"))
    }

    /// Follows the parents from `row` back to the initial state, and replays the actions from
    /// there.
    fn counterexample_to(
        &self,
        starts: &[AnyState],
        row: u32,
        property: &'static str,
    ) -> Counterexample {
        let mut numbers = Vec::new();
        let mut at = row;
        while self.origins[at as usize].parent != u32::MAX {
            numbers.push(self.origins[at as usize].action);
            at = self.origins[at as usize].parent;
        }
        numbers.reverse();
        let start = &starts[at as usize];
        let mut state = start.clone();
        let mut path = Vec::with_capacity(numbers.len());
        for number in numbers {
            let action = self.model.actions(&state).swap_remove(number as usize);
            state = self.model.next_state(&state, &action).expect("a step that was taken before");
            path.push(action);
        }
        Counterexample::of(self.model, start, &path, property, self.origins.len())
    }
}
