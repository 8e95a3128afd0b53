//! The table with which a check of a whole tier ends: each guarantee, and what its models have shown.

use kraft_check::{Basis, GUARANTEES, Guarantee};
use kraft_output::{grouped, table};

use super::outcome::{Outcome, Verdict};

pub(super) fn text(outcomes: &[Outcome]) -> String {
    let mut rows = Vec::new();
    for guarantee in GUARANTEES {
        let own = Vec::from_iter(outcomes.iter().filter(|it| guarantee.is_checked_by(&it.model)));
        let Guarantee { statement, basis, assumptions, function, file, .. } = guarantee;
        let basis = match basis {
            Basis::Proved => {
                "the protocol is proved; the code's steps are checked against the proof within bounds"
                    .to_owned()
            }
            Basis::Bounded(bounds) => {
                format!("only within bounds, in the quick tier up to {bounds}")
            }
        };
        let notes = [
            basis,
            format!("assumes: {assumptions}"),
            format!("code: {function} in model/src/{file}"),
        ];
        rows.extend(entry(statement, notes, &own));
    }
    let has_guarantee = |model: &str| GUARANTEES.iter().any(|it| it.is_checked_by(model));
    let others = Vec::from_iter(outcomes.iter().filter(|it| !has_guarantee(&it.model)));
    let mut families = Vec::from_iter(others.iter().filter_map(|it| it.model.split('-').next()));
    families.dedup();
    rows.extend(entry("The other rules.", [format!("families: {}", families.join(", "))], &others));
    table(&["verdict", "models", "states", "guarantee"], rows)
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
