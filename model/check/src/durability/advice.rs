//! Which single change of the settings helps most. Each candidate gets a short search of its own.

use std::cmp::Reverse;

use kraft_model::NodeId;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::replica::Acks;

use super::answer::{Answer, answer};
use super::fault::Severity;
use super::settings::{Placement, RuleSet, Settings};
use crate::SearchLimits;

/// The states of one candidate's search. They find a loss by one cut, which the narrow search cannot.
const STATES: usize = 5_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change {
    AcksAll,
    CleanElections,
    MinIsr(i32),
    /// Each replica gets a rack of its own.
    SpreadOverRacks,
    EnableElr,
    /// Each new replica has a rack of its own.
    Replicas(usize),
    Flush,
}

/// A change, with the mildest loss that was found after it. Milder ones are not ruled out.
#[derive(Clone, Copy, Debug)]
pub struct Improvement {
    pub change: Change,
    pub severity: Severity,
    /// As [`Settings::copies`].
    pub copies: usize,
    /// As [`Answer::brokers_down`].
    pub brokers_down: usize,
}

/// How hard a loss is, by the order of the fields. Faults that destroy data come first, because they are far rarer than the others.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Strength {
    destructive: u8,
    copies: usize,
    severity: Severity,
}

impl Strength {
    fn of(severity: Severity, copies: usize) -> Strength {
        Strength { destructive: severity.destructive, copies, severity }
    }
}

/// The changes that make a loss harder than in `now`, the best one first. One after which a single broker newly stops all writes comes last.
pub fn improvements(settings: &Settings, now: &Answer) -> Vec<Improvement> {
    let Some(loss) = &now.loss else { return Vec::new() };
    let limits = SearchLimits { states: STATES, ..SearchLimits::default() };
    let mut found = Vec::new();
    for change in candidates(settings) {
        let changed = change.applied_to(settings);
        let Answer { loss: Some(story), brokers_down, .. } = answer(&changed, &limits) else {
            continue;
        };
        let (severity, copies) = (story.severity, changed.copies());
        if Strength::of(severity, copies) > Strength::of(loss.severity, settings.copies()) {
            found.push(Improvement { change, severity, copies, brokers_down });
        }
    }
    found.sort_by_key(|then| {
        (
            then.brokers_down == 0 && now.brokers_down > 0,
            Reverse(Strength::of(then.severity, then.copies)),
        )
    });
    found
}

fn candidates(settings: &Settings) -> impl Iterator<Item = Change> {
    let replicas = settings.replicas.len();
    let all = [
        (settings.acks != Acks::All).then_some(Change::AcksAll),
        settings.unclean.then_some(Change::CleanElections),
        ((settings.min_isr as usize) < replicas).then(|| Change::MinIsr(settings.min_isr + 1)),
        (settings.racks().len() < replicas).then_some(Change::SpreadOverRacks),
        (settings.rules == RuleSet::KafkaWithoutElr).then_some(Change::EnableElr),
        (replicas < MAX_REPLICAS).then_some(Change::Replicas((replicas + 1).max(3))),
        (!settings.flush).then_some(Change::Flush),
    ];
    all.into_iter().flatten()
}

impl Change {
    fn applied_to(self, settings: &Settings) -> Settings {
        let mut changed = settings.anonymous();
        let replicas = changed.replicas.len();
        match self {
            Change::AcksAll => changed.acks = Acks::All,
            Change::CleanElections => changed.unclean = false,
            Change::MinIsr(min_isr) => changed.min_isr = min_isr,
            Change::SpreadOverRacks => changed.replicas = Placement::numbered(replicas, &[]),
            Change::EnableElr => changed.rules = RuleSet::Kafka,
            Change::Replicas(count) => {
                let added = |id| Placement { broker: NodeId(id as i32), rack: None };
                changed.replicas.extend((replicas + 1..=count).map(added));
            }
            Change::Flush => changed.flush = true,
        }
        changed
    }
}
