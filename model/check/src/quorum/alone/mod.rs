//! The `quorum-alone` models: one controller, with what the others and its shell can send it. See [`crate::judged`].
//!
//! The other `quorum` models show that the rules keep records. These show that the machine follows the rules in each
//! step, also where a whole quorum would have too many states: among five voters, with a damaged log, or with a snapshot
//! that is installed long after it was fetched.

mod apply;
mod config;
mod elections;
mod events;
mod following;
mod invariants;
mod known;
mod leading;
#[cfg(test)]
mod negative_controls;
mod state;

pub(super) use config::configurations;

use kraft_model::raft::{Effect, Effects, ElectionDelay, Timer};

use super::record::Run;
use crate::first_steps::kind;
use crate::frame::{model, properties, rule_of};
use crate::judged::{Move, list_moves};
use crate::{Checked, StepCheck};
use config::AloneModel;
use invariants::{INVARIANTS, judge};
use state::{Input, State, Step};

type Action = Move<Input>;

model!(AloneModel {
    initial: AloneModel::initial,
    actions: |model, state, moves| {
        if state.findings.is_empty() {
            list_moves(state, model.steps, model.probes, moves);
        }
    },
    next: |model, before, action| {
        let (after, effects) = judged_step(model, before, action.event());
        // A second lost election in a row differs only in the length of a timer.
        let has_lost_again = effects
            .iter()
            .any(|it| matches!(it, Effect::SetTimer(Timer::Election(ElectionDelay::Backoff(1..)))));
        let is_new = model.allows(&after) && !has_lost_again && after != *before;
        let continues = matches!(action, Move::Step(_)) && is_new;
        (continues || !after.findings.is_empty()).then_some(after)
    },
    properties: |model| properties(INVARIANTS, model.witnesses.iter().copied()),
});

fn judged_step(model: &AloneModel, before: &State, input: &Input) -> (State, Effects<Run>) {
    let mut after = before.clone();
    let effects = after.step(model, input);
    after.findings = judge(&Step { before, input, effects: &effects, after: &after });
    (after, effects)
}

impl Checked for AloneModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let AloneModel { about, records, epoch, .. } = self;
        format!("1 controller, {records} records, up to epoch {epoch}; {about}")
    }

    fn describe_step(&self, before: &State, action: &Action, _: &State) -> String {
        let (State { machine, log, findings, .. }, effects) =
            judged_step(self, before, action.event());
        format!(
            "node {} gets {:?}\nit asks for {effects:?}\nit is {} in epoch {} with the log {log:?}, \
             high watermark {}{}",
            machine.me().id,
            action.event(),
            machine.role(),
            machine.epoch(),
            machine.high_watermark(),
            findings.in_words()
        )
    }

    fn step_check(&self) -> StepCheck {
        StepCheck::Strict
    }

    fn kind_of(&self, _: &State, action: &Action) -> String {
        let words = kind(action);
        let is_telling = |word: &&str| !matches!(*word, "Event" | "Received" | "NodeId");
        words.split(' ').filter(is_telling).take(2).collect::<Vec<_>>().join(" ")
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
