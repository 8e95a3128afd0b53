//! The table of guarantees: alone, or at the end of a whole tier with what the models of each have shown.

use kraft_check::{Basis, GUARANTEES, Guarantee, PROOFS_COMMAND};
use kraft_output::{grouped, table};
use serde::Serialize;

use super::outcome::{Outcome, Verdict};

/// The JSON of `--guarantees`.
#[derive(Serialize)]
pub(super) struct Listing {
    guarantees: Vec<Listed>,
    proofs_command: &'static str,
}

#[derive(Serialize)]
struct Listed {
    statement: &'static str,
    proved: bool,
    /// `None` if it is proved.
    bounds: Option<&'static str>,
    assumptions: &'static str,
    function: &'static str,
    file: String,
    families: &'static [&'static str],
}

impl Listing {
    pub(super) fn of_all() -> Listing {
        Listing {
            guarantees: GUARANTEES.iter().map(Listed::of).collect(),
            proofs_command: PROOFS_COMMAND,
        }
    }
}

impl Listed {
    fn of(guarantee: &Guarantee) -> Listed {
        Listed {
            statement: guarantee.statement,
            proved: guarantee.basis == Basis::Proved,
            bounds: match guarantee.basis {
                Basis::Proved => None,
                Basis::Bounded(bounds) => Some(bounds),
            },
            assumptions: guarantee.assumptions,
            function: guarantee.function,
            file: format!("model/src/{}", guarantee.file),
            families: guarantee.families,
        }
    }
}

pub(super) fn unexplored_text() -> String {
    let mut rows = Vec::new();
    for guarantee in GUARANTEES {
        let basis = if guarantee.basis == Basis::Proved { "proved" } else { "bounded" };
        rows.push(vec![basis.to_owned(), guarantee.statement.to_owned()]);
        for note in notes(guarantee) {
            rows.push(vec![String::new(), format!("  {note}")]);
        }
    }
    let table = table(&["basis", "guarantee"], rows);
    format!("{table}\nNothing was explored. 'kraft check' explores the models.\n{}", how_to_prove())
}

fn how_to_prove() -> String {
    format!(
        "This program does not run the proofs. In a clone of kraft's source, '{PROOFS_COMMAND}' installs Z3 and checks them.\n"
    )
}

fn notes(guarantee: &Guarantee) -> [String; 3] {
    let Guarantee { basis, assumptions, function, file, .. } = guarantee;
    let basis = match basis {
        Basis::Proved => {
            "the protocol is proved; the code's steps are checked against the proof within bounds"
                .to_owned()
        }
        Basis::Bounded(bounds) => format!("only within bounds, in the quick tier up to {bounds}"),
    };
    [basis, format!("assumes: {assumptions}"), format!("code: {function} in model/src/{file}")]
}

pub(super) fn text(outcomes: &[Outcome]) -> String {
    let mut rows = Vec::new();
    for guarantee in GUARANTEES {
        let own: Vec<&Outcome> =
            outcomes.iter().filter(|outcome| guarantee.is_checked_by(&outcome.model)).collect();
        rows.extend(entry(guarantee.statement, notes(guarantee), &own));
    }
    let has_guarantee = |model: &str| GUARANTEES.iter().any(|it| it.is_checked_by(model));
    let others = Vec::from_iter(outcomes.iter().filter(|it| !has_guarantee(&it.model)));
    let mut families = Vec::from_iter(others.iter().filter_map(|it| it.model.split('-').next()));
    families.dedup();
    rows.extend(entry("The other rules.", [format!("families: {}", families.join(", "))], &others));
    table(&["verdict", "models", "states", "guarantee"], rows) + "\n" + &how_to_prove()
}

/// A row with the verdict of these models, and one for each note.
fn entry(
    statement: &str,
    notes: impl IntoIterator<Item = String>,
    outcomes: &[&Outcome],
) -> Vec<Vec<String>> {
    let states = grouped(outcomes.iter().map(|it| it.unique as u64).sum());
    let first = vec![
        verdict(outcomes).to_owned(),
        outcomes.len().to_string(),
        states,
        statement.to_owned(),
    ];
    let below = |note| vec![String::new(), String::new(), String::new(), format!("  {note}")];
    [first].into_iter().chain(notes.into_iter().map(below)).collect()
}

/// A search ends at its first violation, of whichever invariant. So such a model counts against each of its guarantees.
fn verdict(outcomes: &[&Outcome]) -> &'static str {
    let any = |verdict| outcomes.iter().any(|it| it.verdict == verdict);
    if outcomes.is_empty() {
        "not checked"
    } else if any(Verdict::Violated) {
        "FAILED"
    } else if any(Verdict::Vacuous) {
        "VACUOUS"
    } else if any(Verdict::Unfinished) {
        "UNFINISHED"
    } else {
        "holds"
    }
}
