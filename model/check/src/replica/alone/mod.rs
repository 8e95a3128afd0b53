//! The `replica-alone` models: one replica, with everything that clients, other replicas, the controller and its shell
//! can send it. See [`crate::judged`].
//!
//! The other `replica` models show that the rules keep records. These show that the machine follows the rules in each
//! step: its timers, the responses to producers and consumers, and what it does with late or impossible messages.

mod config;
mod events;
mod following;
mod invariants;
mod known;
mod leading;
#[cfg(test)]
mod negative_controls;
mod reads;
mod recovery;
mod shell;
mod state;

pub(super) use config::configurations;

use kraft_model::log::Log;
use kraft_model::replica::Effects;

use crate::Checked;
use crate::first_steps::kind;
use crate::frame::{model, properties, rule_of};
use crate::judged::{Move, list_moves};
use config::AloneModel;
use invariants::{INVARIANTS, judge};
use known::Input;
use state::{State, Step};

type Action = Move<Input>;

model!(AloneModel {
    initial: AloneModel::initial,
    actions: |model, state, moves| {
        if state.findings.is_empty() {
            list_moves(state, model.steps, model.probes, moves);
        }
    },
    next: |model, before, action| {
        let (after, _) = judged_step(before, action.event());
        let continues = matches!(action, Move::Step(_)) && model.allows(&after) && after != *before;
        (continues || !after.findings.is_empty()).then_some(after)
    },
    properties: |model| properties(INVARIANTS, model.witnesses.iter().copied()),
});

fn judged_step(before: &State, event: &Input) -> (State, Effects) {
    let mut after = before.clone();
    let effects = after.step(event);
    after.findings = judge(&Step { before, event, effects: &effects, after: &after });
    (after, effects)
}

impl Checked for AloneModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let AloneModel { about, replicas, records, leader_epoch, partition_epoch, .. } = self;
        format!(
            "1 of {replicas} replicas, {records} records, up to leader epoch {leader_epoch} and \
             partition epoch {partition_epoch}; {about}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, _: &State) -> String {
        let (State { replica, log, findings, .. }, effects) = judged_step(before, action.event());
        let epochs: Vec<_> = log.records().iter().map(|record| record.epoch).collect();
        format!(
            "the replica gets {:?}\nit asks for {effects:?}\nits log begins at {} with the epochs \
             {epochs:?}, high watermark {}{}",
            action.event(),
            log.start(),
            replica.high_watermark(),
            findings.in_words()
        )
    }

    fn kind_of(&self, _: &State, action: &Action) -> String {
        kind(action).split(' ').take(2).collect::<Vec<_>>().join(" ")
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
