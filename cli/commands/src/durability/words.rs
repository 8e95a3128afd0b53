//! The labelled lines and the phrases that all parts of the output share.

use kraft_output::{Judgement, counted, visible};

use kraft_check::durability::Settings;

/// A line that begins with a word such as "writes".
pub(super) struct Fact {
    pub label: &'static str,
    pub text: String,
}

impl Fact {
    /// A gate has not passed while the check has a gap.
    pub(super) fn without_unearned_passes(facts: Vec<Fact>, judgement: &Judgement) -> Vec<Fact> {
        let Some(gap) = judgement.gaps().first() else { return facts };
        let unknown =
            || Fact::new("unknown", visible(&format!("whether a gate passes: {}", gap.what)));
        facts
            .into_iter()
            .map(|fact| if fact.label == "passed" { unknown() } else { fact })
            .collect()
    }

    pub(super) fn new(label: &'static str, text: String) -> Fact {
        Fact { label, text }
    }
}

pub(super) fn lines(facts: &[Fact]) -> String {
    facts
        .iter()
        .map(|Fact { label, text }| format!("{:<13}{text}\n", format!("{label}:")))
        .collect()
}

pub(super) fn has_racks(settings: &Settings) -> bool {
    settings.replicas.iter().any(|replica| replica.rack.is_some())
}

/// How many brokers may lose data, if a loss takes the `fewest`.
pub(super) fn tolerance(fewest: u8) -> String {
    match fewest {
        0 => "records can be lost although no broker loses data".to_owned(),
        more => format!("{} may lose data", counted(usize::from(more) - 1, "broker")),
    }
}
