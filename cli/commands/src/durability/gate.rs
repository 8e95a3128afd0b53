//! What a CI job demands of the settings, and whether they meet it.

use std::collections::BTreeSet;

use kraft_durability::Doubt;
use kraft_output::{Gap, counted};

/// No loss may follow from so many of these.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Gate {
    /// `--survive-data-loss`
    DataLosses(u8),
    /// `--survive`
    Faults(u8),
}

/// What the faults of a gate can do. The worst comes last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Survival {
    NoLoss,
    Unknown(Doubt),
    Loses,
}

/// What is known about the fewest data losses, or faults, that lose a record.
#[derive(Clone, Copy)]
pub(super) struct Fewest {
    /// Fewer lose none.
    pub at_least: u8,
    /// So many do.
    pub found: Option<u8>,
}

impl Fewest {
    pub(super) fn exactly(self) -> Option<u8> {
        self.found.filter(|&found| found == self.at_least)
    }
}

impl Gate {
    /// `doubt` concerns the settings, and `gap` says why `fewest` may not be exact.
    pub(super) fn survival(self, fewest: Fewest, doubt: Option<Doubt>, gap: Doubt) -> Survival {
        let (Gate::DataLosses(count) | Gate::Faults(count)) = self;
        // Racks count only for faults.
        let concerns = |doubt: &Doubt| match self {
            Gate::DataLosses(_) => *doubt != Doubt::UnknownRack,
            Gate::Faults(_) => count > 0,
        };
        match doubt.filter(concerns) {
            _ if fewest.found.is_some_and(|found| found <= count) => Survival::Loses,
            Some(doubt) => Survival::Unknown(doubt),
            None if count < fewest.at_least => Survival::NoLoss,
            None => Survival::Unknown(gap),
        }
    }

    /// `1 broker that loses data`, `2 faults`
    pub(super) fn words(self) -> String {
        match self {
            Gate::DataLosses(0) => "cuts, crashes and restarts alone".to_owned(),
            Gate::DataLosses(count) => {
                format!("a loss of data on {}", counted(count.into(), "broker"))
            }
            Gate::Faults(0) => "planned restarts and elections alone".to_owned(),
            Gate::Faults(count) => counted(count.into(), "fault"),
        }
    }
}

impl Survival {
    /// For JSON, where `null` means that it is unknown.
    pub(super) fn known(self) -> Option<bool> {
        (!matches!(self, Survival::Unknown(_))).then_some(self == Survival::NoLoss)
    }
}

pub(super) fn reason(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::OutOfStates => "the search has reached its limit of states",
        Doubt::Disagreement => "the model disagrees with what the rules should withstand",
        Doubt::UnknownRack => "a replica's broker is down, so its rack is unknown",
        Doubt::UnknownMove => {
            "replicas are out of sync, and it is unknown whether they are being reassigned"
        }
    }
}

/// What the gates have met. `soundness` is the verdict of `--sound`.
pub(super) struct Met<'a> {
    pub verdicts: &'a [(Gate, Survival)],
    pub soundness: Option<Survival>,
}

impl Met<'_> {
    fn all(&self) -> impl Iterator<Item = Survival> {
        self.verdicts.iter().map(|(_, survival)| *survival).chain(self.soundness)
    }

    pub(super) fn loses(&self) -> bool {
        self.all().any(|survival| survival == Survival::Loses)
    }

    pub(super) fn gaps(&self) -> impl Iterator<Item = Gap> {
        let doubts = self.all().filter_map(|survival| match survival {
            Survival::Unknown(doubt) => Some(doubt),
            Survival::NoLoss | Survival::Loses => None,
        });
        BTreeSet::from_iter(doubts).into_iter().map(gap)
    }

    /// Begins the report of a check that is not judged.
    pub(super) fn question(&self) -> String {
        let worst = self.verdicts.iter().max_by_key(|(_, survival)| *survival);
        match worst.filter(|(_, survival)| Some(*survival) >= self.soundness) {
            Some((gate, _)) => format!("cannot tell whether {} can lose a record", gate.words()),
            None => "cannot tell whether the settings are sound".to_owned(),
        }
    }
}

fn gap(doubt: Doubt) -> Gap {
    let (name, next) = match doubt {
        Doubt::OutOfStates => ("states", "raise --states, or ask for less"),
        Doubt::Disagreement => {
            ("disagreement", "report this as a bug of kraft, with these settings")
        }
        Doubt::UnknownRack => ("racks", "run the command again when that broker is back"),
        Doubt::UnknownMove => (
            "moves",
            "ask with the permission Describe for the cluster, while a controller is active",
        ),
    };
    Gap::new(name, reason(doubt)).next(next)
}
