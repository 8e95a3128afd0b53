//! Seeded random walks. They have far more faults, restarts and records than a search can have, at any number of replicas.

use std::hash::Hasher;
use std::ops::Range;

use kraft_model::inline::Nodes;
use kraft_model::proof::Findings;

use super::fault::FaultKind;
use super::model::{Action, DurabilityModel, Pace, Scope};
use super::settings::Settings;
use super::state::State;
use super::story::{Step, Story};
use crate::shared::Digest;

const SCOPE: Scope = Scope { records: 4, restarts: u8::MAX, has_rack_faults: true };
const STEPS: usize = 100;
/// A record has one byte for its leader epoch, and a step can raise that several times.
const LAST_EPOCH: i32 = 200;

/// What some walks have met.
#[derive(Clone, Debug, Default)]
pub struct Walked {
    pub walks: usize,
    /// The harmless faults of all walks together.
    pub harmless_faults: usize,
    /// The walks end with the first loss.
    pub loss: Option<Story>,
    /// What the check of steps has found in them.
    pub findings: Findings,
}

/// Takes a walk for each seed. In each, the faults from `rare` on hit only so many `brokers`, but as often as chance has it.
pub fn walk(settings: &Settings, rare: FaultKind, brokers: u8, seeds: Range<u64>) -> Walked {
    let (model, mut walked) = (DurabilityModel::new(settings, SCOPE), Walked::default());
    for seed in seeds {
        let mut walker = Walker::new(&model, rare, brokers.into(), seed);
        let (steps, has_lost) = walker.run();
        let is_harmless = |step: &&Step| step.action.fault().is_some_and(|kind| !kind.loses_data());
        walked.walks += 1;
        walked.findings = model.findings();
        walked.harmless_faults += steps.iter().filter(is_harmless).count();
        if has_lost {
            walked.loss = Some(Story::shortened(&model, steps));
            break;
        }
    }
    walked
}

struct Walker<'a> {
    model: &'a DurabilityModel<'a>,
    random: Digest,
    rare: FaultKind,
    /// The brokers that rare faults may hit.
    victims: Nodes,
    /// Of four steps, so many race.
    races: u64,
    /// How strongly brokers tend to return. Some losses need a cluster that heals, and others one that does not.
    healing: u64,
}

impl<'a> Walker<'a> {
    fn new(
        model: &'a DurabilityModel<'a>,
        rare: FaultKind,
        victims: usize,
        seed: u64,
    ) -> Walker<'a> {
        let mut random = Digest::default();
        random.write_u64(seed);
        let brokers = model.settings.brokers();
        let mut walker = Walker { model, random, rare, victims: brokers, races: 0, healing: 0 };
        while walker.victims.len() > victims {
            let spared = walker.below(walker.victims.len() as u64);
            walker.victims.remove(spared as usize);
        }
        (walker.races, walker.healing) = (walker.below(4), 2 << walker.below(3));
        walker
    }

    /// The steps of the walk, and whether they have lost a record.
    fn run(&mut self) -> (Vec<Step>, bool) {
        let (mut state, mut steps) = (self.model.initial.clone(), Vec::new());
        for _ in 0..STEPS {
            if state.lost().is_some() || state.controller.partition.leader_epoch.0 > LAST_EPOCH {
                break;
            }
            let step = self.choose(&state);
            if let Some(after) = self.model.after(&state, step.action, step.pace) {
                state = after;
                steps.push(step);
            }
        }
        (steps, state.lost().is_some())
    }

    fn choose(&mut self, state: &State) -> Step {
        let pace = if self.below(4) < self.races { Pace::Racing } else { Pace::Calm };
        let actions = self.model.actions(state, pace);
        let mut ticket = self.below(actions.iter().map(|action| self.weight(action)).sum());
        for action in actions {
            match ticket.checked_sub(self.weight(&action)) {
                Some(rest) => ticket = rest,
                None => return Step { action, pace },
            }
        }
        unreachable!("the ticket is below the sum of the weights")
    }

    fn weight(&self, action: &Action) -> u64 {
        match *action {
            Action::Fault(kind, hit) if kind >= self.rare => hit.is_subset(&self.victims).into(),
            Action::Fault(FaultKind::CutOff | FaultKind::Crash, _) | Action::Write(_) => 2,
            Action::Return(_) => self.healing,
            _ => 4,
        }
    }

    fn below(&mut self, end: u64) -> u64 {
        self.random.write_u64(end);
        self.random.finish() % end
    }
}
