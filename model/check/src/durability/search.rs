//! Visits the states in the order of the faults that lead to them, the mildest first. Among equals, fewer steps come first.
//!
//! This is Dijkstra's algorithm. So the first loss is a mildest one, and a search that stops early has covered all milder faults.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hash::{BuildHasher, BuildHasherDefault};

use stateright::Model;

use super::fault::Severity;
use super::model::{Action, DurabilityModel};
use super::state::State;
use super::story::Story;
use crate::SearchLimits;
use crate::fingerprints::Fingerprints;
use crate::shared::Digest;

pub(super) struct Searched {
    pub end: End,
    pub states: usize,
}

pub(super) enum End {
    Loss(Story),
    NoLoss,
    /// The search has stopped among the states with so many faults.
    OutOfStates {
        faults: u8,
    },
}

impl End {
    pub(super) fn story(self) -> Option<Story> {
        if let End::Loss(story) = self { Some(story) } else { None }
    }
}

/// A step that leads to a state. It is taken when its turn comes, because most steps with a further fault never are.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Way {
    severity: Severity,
    steps: u16,
    /// The number of the visit from which it begins.
    from: u32,
    /// The number of the action among those that are possible there.
    action: u16,
}

struct Visit {
    way: Way,
    state: State,
}

/// Searches for a loss by faults that are at most as severe as `most`.
pub(super) fn search(
    model: &DurabilityModel<'_>,
    most: Severity,
    limits: &SearchLimits,
) -> Searched {
    let (visits, seen, waiting) = (Vec::new(), Fingerprints::new(), BinaryHeap::new());
    let mut search = Search { model, most, visits, seen, waiting };
    let end = search.run(limits);
    Searched { end, states: search.visits.len() }
}

struct Search<'a> {
    model: &'a DurabilityModel<'a>,
    most: Severity,
    visits: Vec<Visit>,
    seen: Fingerprints,
    waiting: BinaryHeap<Reverse<Way>>,
}

impl Search<'_> {
    fn run(&mut self, limits: &SearchLimits) -> End {
        self.visit(Way::default(), self.model.initial());
        while let Some(Reverse(way)) = self.waiting.pop() {
            if self.visits.len() >= limits.states {
                return End::OutOfStates { faults: way.severity.faults };
            }
            let before = &self.visits[way.from as usize].state;
            let Some(state) = self.model.next_state(before, self.action_of(way)) else { continue };
            if state.lost().is_some() {
                return End::Loss(Story::tell(self.model, &self.actions_to(way), way.severity));
            }
            self.visit(way, state);
            limits.progress.set(self.visits.len(), way.severity.faults.into());
        }
        End::NoLoss
    }

    /// Notes the steps from a state, unless a milder or shorter way has led to it.
    fn visit(&mut self, way: Way, state: State) {
        if !self.seen.insert(BuildHasherDefault::<Digest>::default().hash_one(&state)) {
            return;
        }
        let from = u32::try_from(self.visits.len()).expect("fewer than 2^32 states fit in memory");
        for (action, possible) in (0..).zip(self.actions_in(&state)) {
            let severity = match possible {
                Action::Fault(kind, _) => way.severity.and(kind),
                _ => way.severity,
            };
            if severity <= self.most {
                self.waiting.push(Reverse(Way { severity, steps: way.steps + 1, from, action }));
            }
        }
        self.visits.push(Visit { way, state });
    }

    fn actions_in(&self, state: &State) -> Vec<Action> {
        let mut actions = Vec::with_capacity(32);
        self.model.actions(state, &mut actions);
        actions
    }

    fn action_of(&self, way: Way) -> Action {
        self.actions_in(&self.visits[way.from as usize].state)[usize::from(way.action)]
    }

    fn actions_to(&self, mut way: Way) -> Vec<Action> {
        let mut actions = Vec::new();
        while way.steps > 0 {
            actions.push(self.action_of(way));
            way = self.visits[way.from as usize].way;
        }
        actions.reverse();
        actions
    }
}
