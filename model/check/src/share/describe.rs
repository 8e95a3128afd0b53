//! The model's name, its bounds and its steps in words.

use kraft_model::share::Settings;

use super::actions::Action;
use super::config::{Fault, ShareModel};
use super::invariants::INVARIANTS;
use super::state::{NAMES, State};
use crate::Checked;
use crate::frame::rule_of;

impl Checked for ShareModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let (members, batches, faults) = (self.members.len(), self.batches.len(), self.faults);
        let offsets: i64 = self.batches.iter().map(|(records, _)| records).sum();
        let Settings { window, delivery_limit, .. } = self.settings;
        let network = if self.has_network { ", late stores" } else { "" };
        let faults = faults.iter().map(|it| format!(", {it:?}")).collect::<Vec<_>>().concat();
        format!(
            "{members} members, {offsets} offsets in {batches} batches, window {window}, limit {delivery_limit}{network}{faults}"
        )
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let text = match *action {
            Action::Fetch { member, .. } => {
                format!("{} fetches, and has {:?}", NAMES[member], after.members[member].held)
            }
            Action::Acknowledge { member, offset, verdict } => {
                format!("{} acknowledges offset {offset}: {verdict:?}", NAMES[member])
            }
            Action::Append => format!("the log grows to offset {}", after.log.end()),
            Action::Carry(broker) => {
                match before.brokers[broker].as_ref().and_then(|it| it.question.as_ref()) {
                    Some((question, None)) => format!("the coordinator gets {question:?}"),
                    _ => format!("leader {broker} gets the coordinator's answer"),
                }
            }
            Action::Late(at) => format!("the coordinator gets, late, {:?}", before.late[at]),
            Action::Fault(fault) => sentence(fault).to_owned(),
        };
        match after.stored_start().filter(|&start| before.stored_start() != Some(start)) {
            Some(start) => format!("{text}\nthe stored start offset is {start}"),
            None => text,
        }
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(fault: Fault) -> &'static str {
    match fault {
        Fault::Tick => "half of a lock's time passes",
        Fault::Reconnect => "A replaces its share session on a new connection",
        Fault::Close => "A ends its share session",
        Fault::Disconnect => "the first connection of A closes",
        Fault::Compact => "compaction empties the first batch",
        Fault::Trim => "retention deletes the first batch",
        Fault::Configure => "the delivery limit falls, and renewals are forbidden",
        Fault::Shorten => "new locks last half as long",
        Fault::Elect => "leader 1 is elected; leader 0 does not know it",
        Fault::ElectUnclean => "leader 0 dies; leader 1 has another record at the last offset",
        Fault::Restart => "leader 0 restarts",
        Fault::Reset => "an administrator resets the group to offset 0",
        Fault::Repeat => "leader 0 sends its question again",
        Fault::NextCoordinator => "another coordinator takes over",
    }
}
