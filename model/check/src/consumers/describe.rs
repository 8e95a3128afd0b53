//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;
use crate::group::words::double_readers;

use super::actions::Action;
use super::client::{bits, partitions};
use super::config::ConsumerModel;
use super::invariants::INVARIANTS;
use super::state::{Bits, Client, HeartbeatAnswer, IDS, Sent, State};

impl Checked for ConsumerModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let mut text = format!(
            "{} consumers, {} partitions, {} group epochs",
            self.clients, self.partitions, self.epochs
        );
        let left = &self.left;
        let counters = [
            (left.silences, "sessions run out"),
            (left.leaves, "members leave"),
            (left.breaks, "lost responses"),
            (left.late, "late heartbeats"),
            (left.commits, "offsets"),
            (left.failovers, "failovers"),
        ];
        for (count, what) in counters.into_iter().filter(|(count, _)| *count > 0) {
            let _ = write!(text, ", {count} {what}");
        }
        if self.has_callbacks {
            text += ", slow callbacks";
        }
        let _ = match self.lag {
            0 => write!(text, ", committed at once"),
            lag => write!(text, ", at most {lag} batches uncommitted"),
        };
        if !self.given.is_empty() {
            let _ = write!(text, ", after {} given steps", self.given.len());
        }
        text
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(before, *action);
        let (was, is) = (group(before), group(after));
        if was != is {
            let _ = write!(text, "\ngroup: {was} -> {is}");
        }
        for (at, id) in IDS.iter().enumerate() {
            let (was, is) = (client(&before.clients[at]), client(&after.clients[at]));
            if was != is {
                let _ = write!(text, "\n{id}: {was} -> {is}");
            }
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let readers = state.members().map(|(at, client)| (IDS[at], client.member.owns));
        double_readers(&readers.collect::<Vec<_>>())
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(state: &State, action: Action) -> String {
    let name = |client: u8| IDS[usize::from(client)];
    let of = |client: u8| &state.clients[usize::from(client)];
    match action {
        Action::Start { client } => format!("{} starts", name(client)),
        Action::Beat { client } => {
            format!("{} sends {}", name(client), sent(of(client).member.next()))
        }
        Action::Receive { client } => {
            format!("{} receives {}", name(client), received(of(client).response))
        }
        Action::Adopt { client } => format!("{} reads its new partitions", name(client)),
        Action::Leave { client } => format!("{} leaves", name(client)),
        Action::Break { client } => format!("the response to {} is lost", name(client)),
        Action::BeatLate { client } => {
            let sent = sent(of(client).member.next());
            format!("{} sends {sent}, and its connection breaks", name(client))
        }
        Action::Arrive { client } => {
            let sent = of(client).late.map(|(_, it)| sent(it)).unwrap_or_default();
            format!("what {} has sent before arrives: {sent}", name(client))
        }
        Action::SessionEnds { client } => format!("the session of {} ends", name(client)),
        Action::Commit { client, partition } => {
            format!("{} sends an offset of partition {partition}", name(client))
        }
        Action::CommitArrives => "the offset arrives".to_owned(),
        Action::Committed => "the log commits the next batch".to_owned(),
        Action::Failover { kept } => {
            format!("another broker coordinates the group; {kept} uncommitted batches survive")
        }
    }
}

fn sent(Sent { epoch, owned, is_full }: Sent) -> String {
    let kind = if is_full { "a full heartbeat" } else { "a heartbeat" };
    let owned = owned.map_or(String::new(), |owned| format!(", owns {}", numbers(owned)));
    format!("{kind}, epoch {epoch}{owned}")
}

pub(crate) fn received(response: Option<HeartbeatAnswer>) -> String {
    match response {
        Some(HeartbeatAnswer::Beat { epoch, assigned: Some(assigned) }) => {
            format!("epoch {epoch} and the partitions {}", numbers(assigned))
        }
        Some(HeartbeatAnswer::Beat { epoch, .. }) => format!("epoch {epoch} and no new assignment"),
        Some(HeartbeatAnswer::Lost) => {
            "an error: it is fenced or unknown, and must join again".to_owned()
        }
        Some(HeartbeatAnswer::NotCoordinator) => "NOT_COORDINATOR".to_owned(),
        None => "nothing".to_owned(),
    }
}

pub(crate) fn numbers(all: Bits) -> String {
    let all = partitions(all);
    let numbers: Vec<_> = all.iter().map(|it| it.partition).collect();
    format!("{numbers:?}")
}

fn group(state: &State) -> String {
    let Some(group) = state.group() else { return "nothing".to_owned() };
    let mut text = format!("epoch {}, targets {}", group.epoch().epoch, group.assignment_epoch());
    for (id, member) in group.members() {
        let (current, target) = (member.current, numbers(bits(member.target)));
        let (assigned, revoking) = (bits(current.assigned.keys()), bits(current.revoking.keys()));
        let (epoch, phase) = (current.epoch, current.phase);
        let _ = write!(
            text,
            ", {id} ({phase:?}, epoch {epoch}) has {} gives up {} wants {target}",
            numbers(assigned),
            numbers(revoking)
        );
    }
    text
}

fn client(client: &Client) -> String {
    if !client.is_on {
        return "off".to_owned();
    }
    let waits = if client.waits { ", waits" } else { "" };
    let removed = if client.is_removed { ", removed" } else { "" };
    format!("epoch {}, reads {}{waits}{removed}", client.member.epoch, numbers(client.member.owns))
}
