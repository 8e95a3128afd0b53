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
        format!(
            "3 brokers in 2 racks, {}, {} changes, timeouts or failovers",
            self.about, self.steps
        )
    }

    fn describe_step(&self, _: &State, action: &Action, after: &State) -> String {
        let step = match action {
            Action::Ask(request) => format!("the controller is asked: {request:?}"),
            Action::Notify(notice) => format!("the controller learns: {notice:?}"),
            Action::Expire(timer) => format!("the timer {timer:?} expires"),
            Action::Failover => "a controller takes over from a snapshot".to_owned(),
        };
        after.broken.iter().fold(step, |step, (_, how)| format!("{step}\n{how}"))
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}
