//! The outcomes and counterexamples as text.

use kraft_output::{grouped, or_dash, table};

use super::explanation::Explanation;
use super::guarantees;
use super::outcome::{Outcome, Verdict};

/// The models that get lines of their own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lines {
    OfAll,
    OfFailures,
}

impl Lines {
    pub(super) fn include(self, outcome: &Outcome) -> bool {
        self == Lines::OfAll || !outcome.as_expected
    }
}

/// The outcomes of all models of a tier.
pub(super) fn tier(all: &[Outcome], lines: Lines) -> String {
    let shown = Vec::from_iter(all.iter().filter(|outcome| lines.include(outcome)).cloned());
    let models = if shown.is_empty() { String::new() } else { outcomes(&shown) + "\n" };
    models + &guarantees::text(all)
}

pub(super) fn outcomes(outcomes: &[Outcome]) -> String {
    summary(outcomes) + &String::from_iter(outcomes.iter().map(counterexample))
}

/// A row for each outcome, and what each model is about and has shown.
pub(super) fn summary(outcomes: &[Outcome]) -> String {
    let rows = outcomes.iter().map(|outcome| {
        let expected = if outcome.as_expected { "yes" } else { "NO" };
        vec![
            outcome.model.clone(),
            or_dash(outcome.mutation),
            grouped(outcome.unique as u64),
            outcome.depth.to_string(),
            format!("{:.1}", outcome.seconds),
            outcome.verdict_text(),
            expected.to_owned(),
        ]
    });
    let header = ["model", "mutation", "states", "depth", "seconds", "verdict", "as expected"];
    let mut text = table(&header, rows);
    if outcomes.iter().any(|outcome| outcome.verdict == Verdict::Unfinished) {
        text += "unfinished: --states has stopped the search. It counts a state each time that a step leads to it.\n";
    }
    // The models of a family have the same invariants, so only the first of them lists these.
    let mut listed: Vec<&Outcome> = Vec::new();
    for outcome in outcomes.iter().filter(|outcome| outcome.mutation.is_none()) {
        let Outcome { model, about, bounds, collision_chance, invariants, .. } = outcome;
        text += &format!(
            "\n{model}: {about}\n  bounds: {bounds}; collision chance {collision_chance:.0e}\n"
        );
        if outcome.verdict != Verdict::Holds {
            continue;
        }
        text += "  holds in every state within these bounds:";
        match listed.iter().find(|earlier| earlier.invariants == *invariants) {
            Some(earlier) => text += &format!(" the invariants of {}\n", earlier.model),
            None => {
                text += &format!("\n    {}\n", invariants.join("\n    "));
                listed.push(outcome);
            }
        }
    }
    text
}

/// Empty if no invariant is violated.
pub(super) fn counterexample(outcome: &Outcome) -> String {
    outcome.explanation.as_ref().map(Explanation::text).unwrap_or_default()
}
