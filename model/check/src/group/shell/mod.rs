//! The model `group-shell`: the shell around a coordinator loads its log, appends and responds,
//! while the leadership of the partition comes and goes. All kinds of coordinators have this shell.
//!
//! Clients commit and fetch one offset. A job reads one record, and an append is committed when it
//! is written. The model has no timers, and does not reach the limits of the queues.

#[cfg(test)]
mod negative_controls;
mod state;

use crate::frame::{Invariant, Witness, model, properties, rule_of};
use crate::{Checked, Configuration, Mutated, Tier, configuration};
use state::{Action, State};

#[derive(Clone, Debug)]
struct ShellModel {
    rules: Mutated,
    requests: u8,
    /// Changes of the leader, refused appends, and records that a client writes to the topic.
    faults: u8,
}

const SHELL: ShellModel = ShellModel { rules: Mutated::SHIPPED, requests: 3, faults: 2 };

pub(super) fn configuration() -> Configuration {
    configuration!(SHELL, Tier::Quick)
}

const STORED: &str = "an offset whose commit is acknowledged is in the log";
const CURRENT: &str =
    "a client reads an offset of the log, and none before the last acknowledged one";
const ANSWERED: &str =
    "when the faults end, each request has one response, and the coordinator loads";

const INVARIANTS: &[Invariant<ShellModel>] = &[
    (STORED, |_, state| state.world.broken != Some(STORED), "K1: a response waits for the commit"),
    (
        CURRENT,
        |_, state| state.world.broken != Some(CURRENT),
        "K2, K3: a coordinator first replays all that earlier leaders have written",
    ),
    (ANSWERED, |_, state| state.settles(), "K2: what is not decided or not appended is refused"),
];

const WITNESSES: &[Witness<ShellModel>] = &[
    ("a request waits while the log is read", |_, state| {
        state.world.leads && !state.is_active() && !state.world.open.is_empty()
    }),
    ("a commit is acknowledged after the last fault", |_, state| {
        state.faults == 0 && state.world.acknowledged > 3
    }),
];

model!(ShellModel {
    initial: State::initial,
    actions: |_, state, actions| state.list_actions(actions),
    next: |_, before, action| {
        let mut state = before.clone();
        state.apply(action);
        (state != *before).then_some(state)
    },
    properties: |_| properties(INVARIANTS, WITNESSES.iter().copied()),
});

impl Checked for ShellModel {
    fn name(&self) -> &'static str {
        "group-shell"
    }

    fn bounds(&self) -> String {
        format!("1 offset, {} requests, {} faults", self.requests, self.faults)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let sentence = match *action {
            Action::Commit => format!("a client commits the offset {}", before.next_offset),
            Action::Fetch => "a client fetches the offset".to_owned(),
            Action::Lose => "the broker loses the leadership".to_owned(),
            Action::Lead { is_behind: false } => "the broker leads a new epoch".to_owned(),
            Action::Lead { is_behind: true } => {
                "the broker leads again, after another leader has acknowledged a commit".to_owned()
            }
            Action::Intrude => "a client writes an offset to the topic".to_owned(),
            Action::Write => "the append is committed".to_owned(),
            Action::Refuse => "the append is refused".to_owned(),
            Action::Report(at) => format!("the shell learns the result of its job {at}"),
            Action::Tick => "a second passes".to_owned(),
        };
        let world = &after.world;
        format!("{sentence}\nthe log has {:?}, and {:?} wait", world.offsets(), world.open)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
