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
use super::theorem::{counts_losses_anew, is_proved};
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
    /// The most brokers that rare faults have hit in one walk.
    pub most_victims: usize,
    /// The walks end with the first loss.
    pub loss: Option<Story>,
    /// What the check of steps has found in them.
    pub findings: Findings,
}

/// Takes a walk for each seed. In each, the faults from `rare` on hit only so many `brokers`, but as often as chance has it.
/// Where the theorem lets the count of losses begin again, chance chooses these brokers anew.
pub fn walk(settings: &Settings, rare: FaultKind, brokers: u8, seeds: Range<u64>) -> Walked {
    let (model, mut walked) = (DurabilityModel::new(settings, SCOPE), Walked::default());
    for seed in seeds {
        let mut walker = Walker::new(&model, rare, brokers.into(), seed);
        let (steps, has_lost) = walker.run();
        let is_harmless = |step: &&Step| step.action.fault().is_some_and(|kind| !kind.loses_data());
        walked.walks += 1;
        walked.most_victims = walked.most_victims.max(walker.all_hit.len());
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
    /// Those that they have hit since the victims were chosen.
    recently_hit: Nodes,
    /// Those that they have ever hit.
    all_hit: Nodes,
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
        let mut walker = Walker {
            model,
            random,
            rare,
            victims: Nodes::new(),
            recently_hit: Nodes::new(),
            all_hit: Nodes::new(),
            races: 0,
            healing: 0,
        };
        walker.choose_victims(victims);
        walker.races = walker.below(4);
        walker.healing = 2 << walker.below(3);
        walker
    }

    fn choose_victims(&mut self, count: usize) {
        self.recently_hit = Nodes::new();
        self.victims = self.model.settings.brokers();
        while self.victims.len() > count {
            let spared = self.below(self.victims.len() as u64);
            self.victims.remove(spared as usize);
        }
    }

    /// `action` has led to `state`.
    fn count_losses(&mut self, action: Action, state: &State) {
        if let Action::Fault(kind, hit) = action
            && kind >= self.rare
        {
            for &broker in hit.iter() {
                self.recently_hit.insert(broker);
                self.all_hit.insert(broker);
            }
        }
        let settings = self.model.settings;
        if is_proved(settings)
            && !self.recently_hit.is_empty()
            && counts_losses_anew(settings, state, self.recently_hit)
        {
            self.choose_victims(self.victims.len());
        }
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
                self.count_losses(step.action, &state);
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
