//! The `streams` models: the threads of two processes run active and standby tasks.
//!
//! A thread takes its time to start and stop tasks, and sends heartbeats meanwhile. The models `consumers` have late and
//! overtaken messages, for the same code.

mod config;
mod invariants;
#[cfg(test)]
mod negative_controls;
mod state;

pub use config::{StreamsModel, configurations, mutations};
pub use state::{Action, State};

use crate::Checked;
use crate::frame::{model, properties, rule_of};
use invariants::{INVARIANTS, WITNESSES};

model!(StreamsModel {
    initial: State::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        (state != *before).then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});

impl Checked for StreamsModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let changes =
            self.changes.iter().map(|it| format!("{it:?}")).collect::<Vec<_>>().join(", ");
        format!("2 processes, 2 tasks with 1 standby each; in any order: {changes}")
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        let text = match action {
            Action::Beat(thread) => format!("thread {thread} sends a heartbeat"),
            Action::Apply(thread) => format!("thread {thread} has started and stopped its tasks"),
            Action::Change(change) => format!("{change:?}"),
        };
        let threads =
            after.threads.iter().map(|(at, it)| format!("\nthread {at} runs {:?}", it.running));
        text + &threads.collect::<Vec<_>>().concat()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
