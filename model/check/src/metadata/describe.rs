//! The model's name, its bounds and its steps in words.

use super::invariants::INVARIANTS;
use super::{Action, MetadataModel, State};
use crate::Checked;
use crate::frame::rule_of;

impl Checked for MetadataModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let kinds = if self.has_timeouts { ", timeouts or failovers" } else { "" };
        format!("{}, {}, {} changes{kinds}", self.brokers, self.about, self.steps)
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        after.broken.values().fold(words(action), |step, how| format!("{step}\n{how}"))
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

/// A huge request is cut off.
fn words(action: &Action) -> String {
    let mut words = match action {
        Action::Ask(request) => format!("the controller is asked: {request:?}"),
        Action::AskOlder(request) => format!("a controller is too old to be asked: {request:?}"),
        Action::Notify(notice) => format!("the controller learns: {notice:?}"),
        Action::Expire(timer) => format!("the timer {timer:?} expires"),
        Action::Failover => "a controller takes over from a snapshot".to_owned(),
        Action::Inherit(record) => format!("a controller takes over after the record {record:?}"),
        Action::Offer(record) => format!("a damaged log goes on with {record:?}"),
        Action::Skip(jump) => format!("much later, {}", jump.words),
        Action::Restore(epoch) => {
            format!("the metadata is restored from a copy of epoch {}", epoch.0)
        }
        Action::Probe(actions) => return actions.iter().map(words).collect::<Vec<_>>().join("\n"),
    };
    if let Some((at, _)) = words.char_indices().nth(1_000) {
        words.replace_range(at.., "...");
    }
    words
}
