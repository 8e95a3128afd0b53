//! The result of checking one model.

use kraft_check::{Counterexample, Outcome as Explored, Subject, about};
use serde::Serialize;

use super::explanation::Explanation;

/// One model's result.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Outcome {
    pub model: String,
    pub about: &'static str,
    /// The conditions that each visited state was checked for.
    pub invariants: Vec<&'static str>,
    pub bounds: String,
    /// The tier of the model: quick, full or deep. `None` for a mutation.
    pub tier: Option<&'static str>,
    pub mutation: Option<&'static str>,
    pub unique: usize,
    pub generated: usize,
    pub depth: usize,
    pub seconds: f64,
    /// The probability that two states had the same fingerprint, so that one of them was skipped.
    pub collision_chance: f64,
    pub verdict: Verdict,
    pub reached: Vec<&'static str>,
    pub missed: Vec<&'static str>,
    /// The violated invariant, and the rule for which it was written.
    pub violated: Option<&'static str>,
    pub rule: Option<&'static str>,
    /// The steps of a shortest counterexample.
    pub trace: Vec<String>,
    /// The same steps in the notation of the model, for `--replay`.
    pub actions: Vec<String>,
    /// The behaviour in the first steps of a quick model, in numbers, for a report.
    pub first_steps: Vec<String>,
    pub explanation: Option<Explanation>,
    /// Whether the verdict is the expected one.
    pub as_expected: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Verdict {
    Holds,
    Violated,
    Vacuous,
    Unfinished,
}

impl Outcome {
    pub(super) fn new(
        model: &str,
        subject: &Subject,
        tier: Option<&'static str>,
        mutation: Option<&'static str>,
        explored: &Explored,
        as_expected: bool,
    ) -> Outcome {
        let verdict = match (&explored.violation, explored.complete) {
            (Some(_), _) => Verdict::Violated,
            (None, false) => Verdict::Unfinished,
            (None, true) if explored.holds() || tier.is_none() => Verdict::Holds,
            (None, true) => Verdict::Vacuous,
        };
        let names = |reached: bool| {
            let all = explored.reached.iter().filter(|(_, hit)| *hit == reached);
            all.map(|(name, _)| *name).collect()
        };
        let violation: Option<&Counterexample> = explored.violation.as_ref();
        let steps = violation.map_or(&[][..], |violation| &violation.steps);
        let actions = Vec::from_iter(steps.iter().map(|step| step.action.clone()));
        Outcome {
            about: match tier.or(mutation) {
                Some(_) => about(model).unwrap_or_default().subject,
                None => {
                    "This is the configuration of a search for a bug, without the bug. It has bounds of its own."
                }
            },
            invariants: subject.invariants(),
            explanation: violation.map(|_| {
                Explanation::new(
                    model,
                    mutation,
                    explored.bounds.clone(),
                    &(subject.replay)(&actions),
                )
            }),
            model: model.to_owned(),
            bounds: explored.bounds.clone(),
            tier,
            mutation,
            unique: explored.unique_states,
            generated: explored.generated,
            depth: explored.max_depth,
            seconds: explored.seconds,
            collision_chance: explored.collision_chance(),
            verdict,
            reached: names(true),
            missed: names(false),
            violated: violation.map(|violation| violation.property),
            rule: violation.map(|violation| violation.rule),
            trace: steps.iter().map(|step| step.text.clone()).collect(),
            actions,
            first_steps: Vec::new(),
            as_expected,
        }
    }

    /// The verdict in words.
    pub(super) fn verdict_text(&self) -> String {
        match (self.verdict, self.violated) {
            (Verdict::Violated, Some(property)) => {
                let evidence =
                    self.explanation.as_ref().map_or(&[][..], |explained| &explained.evidence);
                format!("VIOLATED: {}", kraft_check::verdict(property, evidence))
            }
            (Verdict::Violated, None) => "VIOLATED".to_owned(),
            (Verdict::Holds, _) => "holds".to_owned(),
            (Verdict::Unfinished, _) => "unfinished".to_owned(),
            (Verdict::Vacuous, _) => format!("VACUOUS: never {}", self.missed.join(", ")),
        }
    }
}
