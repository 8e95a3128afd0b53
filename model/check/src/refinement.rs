//! Adds the [check of steps](kraft_model::proof) to any model, as one more invariant.
//!
//! An action that breaks a condition of a proof leads to a [`Stranded`] state, which violates that invariant.

use std::sync::Arc;

use kraft_model::proof::{Findings, REFINES};
use stateright::Expectation;

use super::any_model::{AnyAction, AnyModel, AnyState};
use super::scene::Scene;

/// What a model demands of the steps of its machines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StepCheck {
    /// Nothing: no proof is about its machines, or it sends them events that cannot happen.
    Off,
    /// Each one is a step of a proof.
    Strict,
    /// Each one is, or leaves the proof on purpose: the model has more faults than the theorem allows.
    MayDepart,
}

const RULE: &str = "the theorems in model/proofs hold for runs whose steps meet their conditions";

pub(super) fn with_step_check(model: Arc<dyn AnyModel>, check: StepCheck) -> Arc<dyn AnyModel> {
    match check {
        StepCheck::Off => model,
        _ => Arc::new(Refining { own_properties: model.properties().len(), model, check }),
    }
}

struct Refining {
    model: Arc<dyn AnyModel>,
    check: StepCheck,
    own_properties: usize,
}

/// The state after a step that the proofs do not have.
#[derive(PartialEq, Hash, Debug)]
struct Stranded {
    state: AnyState,
    findings: Findings,
}

impl Stranded {
    fn finding(&self) -> Option<String> {
        let Findings { broken, departure } = self.findings;
        let broken = broken.map(|condition| format!("breaks the condition: {condition}"));
        broken.or(departure.map(|departure| format!("leaves the proof: {}", departure.describe())))
    }
}

fn own(state: &AnyState) -> &AnyState {
    state.downcast::<Stranded>().map_or(state, |stranded| &stranded.state)
}

fn is_stranded(state: &AnyState) -> bool {
    state.downcast::<Stranded>().is_some()
}

impl Refining {
    /// The state that the steps with the pending findings have led to.
    fn judged(&self, state: AnyState) -> AnyState {
        let findings = Findings::take();
        let departs = findings.departure.is_some() && self.check == StepCheck::Strict;
        if findings.broken.is_some() || departs {
            return AnyState::of(Stranded { state, findings });
        }
        state
    }
}

impl AnyModel for Refining {
    fn name(&self) -> &'static str {
        self.model.name()
    }

    fn bounds(&self) -> String {
        self.model.bounds()
    }

    fn init_states(&self) -> Vec<AnyState> {
        Findings::take();
        self.model.init_states().into_iter().map(|state| self.judged(state)).collect()
    }

    fn actions(&self, state: &AnyState) -> Vec<AnyAction> {
        if is_stranded(state) { Vec::new() } else { self.model.actions(state) }
    }

    fn next_state(&self, state: &AnyState, action: &AnyAction) -> Option<AnyState> {
        Some(self.judged(self.model.next_state(own(state), action)?))
    }

    fn for_each_successor(&self, state: &AnyState, visit: &mut dyn FnMut(usize, AnyState)) {
        if !is_stranded(state) {
            self.model.for_each_successor(state, &mut |at, after| visit(at, self.judged(after)));
        }
    }

    fn within_boundary(&self, state: &AnyState) -> bool {
        self.model.within_boundary(own(state))
    }

    fn representative(&self, state: &AnyState) -> Option<AnyState> {
        if is_stranded(state) { None } else { self.model.representative(state) }
    }

    fn has_endless_runs(&self) -> bool {
        self.model.has_endless_runs()
    }

    fn properties(&self) -> Vec<(Expectation, &'static str)> {
        let mut properties = self.model.properties();
        properties.push((Expectation::Always, REFINES));
        properties
    }

    fn meets(&self, index: usize, state: &AnyState) -> bool {
        if index == self.own_properties {
            return !is_stranded(state);
        }
        self.model.meets(index, own(state))
    }

    fn violated(&self, state: &AnyState) -> Option<&'static str> {
        if is_stranded(state) { Some(REFINES) } else { self.model.violated(state) }
    }

    fn rule_of(&self, property: &str) -> &'static str {
        if property == REFINES { RULE } else { self.model.rule_of(property) }
    }

    fn kind_of(&self, state: &AnyState, action: &AnyAction) -> String {
        self.model.kind_of(own(state), action)
    }

    fn describe_step(&self, before: &AnyState, action: &AnyAction, after: &AnyState) -> String {
        let text = self.model.describe_step(own(before), action, own(after));
        match after.downcast::<Stranded>().and_then(Stranded::finding) {
            Some(finding) => format!("{text}\nthis {finding}"),
            None => text,
        }
    }

    fn given_steps(&self) -> Vec<String> {
        self.model.given_steps()
    }

    fn scene(&self, state: &AnyState) -> Scene {
        self.model.scene(own(state))
    }

    fn evidence(&self, state: &AnyState) -> Vec<String> {
        // The wrong step may be one of the given ones, which are not described.
        let finding = state.downcast::<Stranded>().and_then(Stranded::finding);
        finding.map_or_else(|| self.model.evidence(state), |it| vec![format!("a step {it}")])
    }
}
