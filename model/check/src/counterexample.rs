//! A counterexample in words.

use std::fmt;

use kraft_model::proof::REFINES;
use stateright::{Expectation, Model};

use super::any_model::{AnyAction, AnyModel, AnyState};

/// The way from an initial state to a violated invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    pub model: &'static str,
    pub bounds: String,
    /// The invariant that is violated in the last state.
    pub property: &'static str,
    /// What is wrong there: see [`verdict`].
    pub verdict: String,
    /// The rule of the protocol that the invariant checks.
    pub rule: &'static str,
    pub steps: Vec<Step>,
    /// The number of states that were visited before the violation was found.
    pub unique_states: usize,
}

/// One step of a counterexample.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The action in `Debug` form, for replaying it.
    pub action: String,
    /// The step in words: the action, and what it has changed.
    pub text: String,
}

/// What is wrong in the last state of a counterexample with this `evidence`. All conditions of the proofs are one invariant,
/// so that one gives way to the condition.
pub fn verdict(property: &str, evidence: &[String]) -> String {
    match evidence.first() {
        Some(finding) if property == REFINES => finding.clone(),
        _ => property.to_owned(),
    }
}

/// The first invariant that is violated in `state`.
pub(super) fn violated<M: Model>(model: &M, state: &M::State) -> Option<&'static str> {
    let mut properties = model.properties().into_iter();
    properties
        .find(|p| p.expectation == Expectation::Always && !(p.condition)(model, state))
        .map(|p| p.name)
}

impl Counterexample {
    /// Describes `actions` from `start` on. They must lead to a violation of `property`.
    pub(super) fn of(
        model: &dyn AnyModel,
        start: &AnyState,
        actions: &[AnyAction],
        property: &'static str,
        unique_states: usize,
    ) -> Counterexample {
        let mut steps = Vec::with_capacity(actions.len());
        let mut state = start.clone();
        for action in actions {
            let after = model.next_state(&state, action).expect("the action is possible again");
            let text = model.describe_step(&state, action, &after);
            steps.push(Step { action: format!("{action:?}"), text });
            state = after;
        }
        assert!(
            model.violated(&state) == Some(property),
            "the last state of a counterexample violates its property",
        );
        Counterexample {
            model: model.name(),
            bounds: model.bounds(),
            property,
            verdict: verdict(property, &model.evidence(&state)),
            rule: model.rule_of(property),
            steps,
            unique_states,
        }
    }
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{} ({})", self.model, self.bounds)?;
        for (index, step) in self.steps.iter().enumerate() {
            let mut lines = step.text.lines();
            writeln!(f, "{:>4}. {}", index + 1, lines.next().unwrap_or(&step.action))?;
            for line in lines {
                writeln!(f, "      {line}")?;
            }
        }
        writeln!(f, "   => violated: {}", self.verdict)?;
        writeln!(f, "      rule:     {}", self.rule)
    }
}
