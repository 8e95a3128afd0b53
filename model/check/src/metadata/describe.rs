//! The model's name, its bounds and its steps in words.

use kraft_model::metadata::{Notice, Record, Timer};

use super::ghost::Told;
use super::invariants::INVARIANTS;
use super::of_operators::asked;
use super::words::{nodes, request};
use super::{Action, MetadataModel, State};
use crate::first_steps::kind;
use crate::frame::rule_of;
use crate::{Checked, StepCheck};

impl Checked for MetadataModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let kinds = if self.has_timeouts { ", timeouts or failovers" } else { "" };
        format!("{}, {}, {} changes{kinds}", self.brokers, self.about, self.steps)
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        after
            .broken
            .values()
            .fold(words(&before.ghost.told, action), |step, how| format!("{step}\n{how}"))
    }

    /// Its brokers lose more than the theorem allows.
    fn step_check(&self) -> StepCheck {
        StepCheck::MayDepart
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

/// A huge request is cut off.
fn words(told: &Told, action: &Action) -> String {
    let mut words = match action {
        Action::Ask(asked) => request(told, asked),
        Action::Notify(notice) => format!("the controller learns that {}", news(*notice)),
        Action::Expire(timer) => expiry(*timer),
        Action::Failover => "a controller takes over from a snapshot".to_owned(),
        Action::Inherit(record) => {
            format!("a controller takes over after a record of the kind {}", name(record))
        }
        Action::Offer(record) => {
            format!("a damaged log goes on with an invalid record of the kind {}", name(record))
        }
        Action::Skip(jump) => format!("much later, {}", jump.words),
        Action::Restore(epoch) => {
            format!("the metadata is restored from a copy of epoch {}", epoch.0)
        }
        Action::Probe(actions) => {
            return actions.iter().map(|action| words(told, action)).collect::<Vec<_>>().join("\n");
        }
        Action::Overlap(requests) => {
            let lines = words(told, &Action::Probe(asked(requests.clone())));
            return format!("these requests arrive before any of them is committed:\n{lines}");
        }
    };
    if let Some((at, _)) = words.char_indices().nth(1_000) {
        words.replace_range(at.., "...");
    }
    words
}

fn name(record: &Record) -> String {
    kind(record).split(' ').take(1).collect()
}

fn news(notice: Notice) -> String {
    match notice {
        Notice::PeerGone { broker, incarnation } => {
            format!("process {} of broker {broker} is dead", incarnation.0)
        }
        Notice::Connected { broker, incarnation } => {
            format!("it has a link to process {} of broker {broker}", incarnation.0)
        }
        Notice::Disconnected { broker } => format!("its link to broker {broker} has closed"),
        Notice::Linked { node, newest } => {
            format!("node {node} reads format levels up to {newest}")
        }
        Notice::Unlinked { node, is_member: true } => format!("node {node}, a member, is away"),
        Notice::Unlinked { node, .. } => format!("node {node}, which is no member, is away"),
        Notice::Voters { voters, .. } => format!("the voters are {}", nodes(&voters)),
        Notice::CheckBalance(_) => "the balancer is due".to_owned(),
        Notice::Suspect { broker, .. } => format!("broker {broker} is broken"),
        Notice::Recovered { broker } => format!("broker {broker} works again"),
    }
}

fn expiry(timer: Timer) -> String {
    match timer {
        Timer::Session(broker) => format!("the session of broker {broker} expires"),
        Timer::Balance => "it is time to elect the preferred leaders".to_owned(),
        Timer::UncleanSweep => "it is time to look for partitions without a leader".to_owned(),
        Timer::SuspicionWindow => "a second has passed since a link closed".to_owned(),
        Timer::Distrust(broker) => {
            format!("a minute has passed since broker {broker} was wrongly taken for dead")
        }
    }
}
