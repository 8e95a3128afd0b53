//! What a CI job demands of the settings, and whether they meet it.

use kraft_durability::Doubt;
use kraft_output::{Failure, counted};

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

/// The exit code for the worst that the gates have met. `soundness` is the verdict of `--sound`.
pub(super) fn conclude(
    verdicts: &[(Gate, Survival)],
    soundness: Option<Survival>,
) -> Result<(), Failure> {
    let of_gates = verdicts
        .iter()
        .map(|&(gate, survival)| (survival, format!("{} can lose a record", gate.words())));
    let of_sound = soundness.map(|survival| (survival, "the settings are sound".to_owned()));
    match of_gates.chain(of_sound).max() {
        Some((Survival::Loses, _)) => Err(Failure::Violation),
        Some((Survival::Unknown(doubt), question)) => {
            let failure = Failure::new(format!("cannot tell whether {question}"));
            Err(failure.because(reason(doubt)).next(match doubt {
                Doubt::OutOfStates => "raise --states, or ask for less",
                Doubt::Disagreement => "report this as a bug of kraft, with these settings",
                Doubt::UnknownRack => "run the command again when that broker is back",
                Doubt::UnknownMove => {
                    "ask with the permission Describe for the cluster, while a controller is active"
                }
            }))
        }
        _ => Ok(()),
    }
}
