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
use crate::group::words::listed;
use config::Change;
use invariants::{INVARIANTS, WITNESSES};
use state::Thread;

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

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = match action {
            Action::Beat(thread) => format!("thread {thread} sends a heartbeat"),
            Action::Apply(thread) => format!("thread {thread} has started and stopped its tasks"),
            Action::Change(change) => sentence(*change),
        };
        for (&at, thread) in &after.threads {
            if before.threads.get(&at).is_none_or(|was| was.running != thread.running) {
                text += &format!("\n{}", running(at, thread));
            }
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        state.threads.iter().map(|(&at, thread)| running(at, thread)).collect()
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn running(at: usize, thread: &Thread) -> String {
    let tasks = &thread.running;
    let active = tasks.active.values().flatten().map(|task| format!("active task {task}"));
    let standby = tasks.standby.values().flatten().map(|task| format!("standby task {task}"));
    format!("thread {at} of process {} runs {}", at / 2, listed(active.chain(standby)))
}

fn sentence(change: Change) -> String {
    match change {
        Change::Join(at) => format!("thread {at} joins"),
        Change::Rejoin(at) => format!("thread {at} drops its tasks, and joins again"),
        Change::Retag(at) => format!("thread {at} drops its tasks, and joins with other tags"),
        Change::Leave(at) => format!("thread {at} leaves"),
        Change::Crash(at) => format!("thread {at} crashes, and its session expires"),
        Change::Stop(at) => format!("thread {at} leaves, and asks all others to stop"),
        Change::LoseResponse(at) => format!("the response to a heartbeat of thread {at} is lost"),
        Change::NextCoordinator => "another broker coordinates the group".to_owned(),
        Change::CreateSource => "the source topic is created".to_owned(),
        Change::CreateChangelog => "the changelog topic is created".to_owned(),
        Change::Grow => "the source topic gets more partitions than the changelog has".to_owned(),
        Change::NoStandbys => "streams.num.standby.replicas is set to 0".to_owned(),
    }
}
