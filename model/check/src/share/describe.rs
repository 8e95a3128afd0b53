//! The model's name, its bounds and its steps in words.

use kraft_model::group::share::ShareRequest;
use kraft_model::share::{Fate, Settings, Verdict};

use super::actions::Action;
use super::config::{Fault, ShareModel};
use super::invariants::INVARIANTS;
use super::state::{NAMES, State};
use crate::Checked;
use crate::frame::rule_of;
use crate::group::words::listed;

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
                let held = after.members[member].held.iter().map(|at| format!("offset {at}"));
                format!("{} fetches, and holds {}", NAMES[member], listed(held))
            }
            Action::Acknowledge { member, offset, verdict } => {
                let verb = match verdict {
                    Verdict::Gap => "reports a gap at",
                    Verdict::Accept => "accepts",
                    Verdict::Release => "releases",
                    Verdict::Reject => "rejects",
                    Verdict::Renew => "renews its lock on",
                };
                format!("{} {verb} offset {offset}", NAMES[member])
            }
            Action::Append => format!("the log grows to offset {}", after.log.end()),
            Action::Carry(broker) => {
                match before.brokers[broker].as_ref().and_then(|it| it.question.as_ref()) {
                    Some((question, None)) => format!("the coordinator gets {}", request(question)),
                    _ => format!("leader {broker} gets the coordinator's answer"),
                }
            }
            Action::Late(at) => {
                format!("the coordinator gets, late, {}", request(&before.late[at]))
            }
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

fn request(request: &ShareRequest) -> String {
    match request {
        ShareRequest::Load { epoch, .. } => {
            format!("a request of leader {epoch} for the stored progress")
        }
        ShareRequest::Store { store, .. } => {
            let (number, progress) = (store.number, &store.progress);
            let leader = progress.epoch.map(|at| format!(" of leader {at}")).unwrap_or_default();
            let mut text =
                format!("write {number}{leader}: the start offset is {}", progress.start);
            for span in &progress.spans {
                text.extend((span.first.0..span.end.0).map(|at| match span.fate {
                    Fate::Returned(count) => format!(", offset {at} has delivery count {count}"),
                    Fate::Finished => format!(", offset {at} is finished"),
                }));
            }
            text
        }
        _ => "a request".to_owned(),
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
