//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;

use super::actions::{Action, bits};
use super::config::GroupModel;
use super::invariants::INVARIANTS;
use super::names;
use super::state::{Client, GROUP, Phase, Received, Sent, State};
use super::words::{classic_state, double_readers, joined};

impl Checked for GroupModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let kind = if self.are_static { "static members" } else { "consumers" };
        let mut text = format!("{} {kind}, {} generations", self.clients, self.generations);
        let left = &self.left;
        let counters = [
            (left.silences, "sessions run out"),
            (left.delays, "slow members"),
            (left.deaths, "deaths"),
            (left.hangs, "members that hang"),
            (left.restarts, "restarts"),
            (left.standbys, "successors with older connections"),
            (left.breaks, "broken connections"),
            (left.late, "late requests"),
            (left.commits, "offsets"),
            (left.failovers, "failovers"),
        ];
        for (count, what) in counters.into_iter().filter(|(count, _)| *count > 0) {
            let _ = write!(text, ", {count} {what}");
        }
        let _ = match self.lag {
            0 => write!(text, ", committed at once"),
            lag => write!(text, ", at most {lag} batches uncommitted"),
        };
        text
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(before, *action);
        let (was, is) = (group(before), group(after));
        if was != is {
            let _ = write!(text, "\ngroup: {was} -> {is}");
        }
        for at in 0..usize::from(self.clients) {
            let (was, is) = (client(&before.clients[at]), client(&after.clients[at]));
            if was != is {
                let _ = write!(text, "\n{}: {was} -> {is}", names::name(at));
            }
        }
        text
    }

    fn evidence(&self, state: &State) -> Vec<String> {
        let Some(group) = state.machine.live(GROUP) else { return Vec::new() };
        let members = group.members.keys().filter_map(|id| state.client_of(id));
        let readers: Vec<_> = members.map(|at| (names::name(at), state.clients[at].owns)).collect();
        double_readers(&readers)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

fn sentence(state: &State, action: Action) -> String {
    let name = |client: u8| names::name(client.into());
    let of = |client: u8| &state.clients[usize::from(client)];
    match action {
        Action::Start { client } => format!("{} starts", name(client)),
        Action::Send { client } => format!("{} sends {}", name(client), sent(of(client).next())),
        Action::Heartbeat { client } => format!("{} sends a heartbeat", name(client)),
        Action::Commit { client } => format!("{} commits an offset", name(client)),
        Action::Receive { client } => {
            format!("{} receives {}", name(client), received(of(client).response))
        }
        Action::SendLate { client } => {
            let sent = sent(of(client).next());
            format!("{} sends {sent}, and its connection breaks", name(client))
        }
        Action::CommitLate { client } => {
            format!("{} commits an offset, and its connection breaks", name(client))
        }
        Action::Arrive { client } => {
            let sent = of(client).lost.and_then(|(_, sent)| sent).map(sent).unwrap_or_default();
            format!("a late request of {} arrives: {sent}", name(client))
        }
        Action::Break { client } => format!("{}'s connection breaks", name(client)),
        Action::Notice { client } => {
            format!("the coordinator notices that a connection of {} has closed", name(client))
        }
        Action::Die { client } => format!("{} dies", name(client)),
        Action::Hang { client } => format!("{} hangs, but sends heartbeats", name(client)),
        Action::Restart { client } => format!("{} restarts", name(client)),
        Action::Standby { client } => {
            format!("a process that has connected earlier takes the place of {}", name(client))
        }
        Action::SessionEnds { member } => format!("the session of member {member} expires"),
        Action::JoinEnds => "the time for joining is over".to_owned(),
        Action::SyncEnds => "the time for SyncGroup is over".to_owned(),
        Action::Committed => "the log commits the next batch".to_owned(),
        Action::Failover { kept } => {
            format!("another broker coordinates the group; {kept} uncommitted batches survive")
        }
    }
}

fn sent(sent: Sent) -> String {
    match sent {
        Sent::Join { member: None } => "a join as a new member".to_owned(),
        Sent::Join { member: Some(member) } => format!("a join as member {member}"),
        Sent::Sync { leads: 0, .. } => "a request for its partitions".to_owned(),
        Sent::Sync { .. } => "the assignment of all partitions".to_owned(),
        Sent::Heartbeat { .. } => "a heartbeat".to_owned(),
        Sent::Commit { offset, .. } => format!("offset {offset}"),
    }
}

fn received(response: Option<Received>) -> String {
    let Some(response) = response else { return "nothing".to_owned() };
    match response {
        Received::Member(member) => format!("MEMBER_ID_REQUIRED: it must join as member {member}"),
        Received::Joined { generation, leads, .. } => joined(generation.into(), leads != 0),
        Received::Assigned(owns) => format!("the partitions {:?}", Vec::from_iter(bits(owns))),
        Received::Done => "a response without an error".to_owned(),
        Received::Rebalance => "REBALANCE_IN_PROGRESS".to_owned(),
        Received::IllegalGeneration => "ILLEGAL_GENERATION".to_owned(),
        Received::Unknown => "UNKNOWN_MEMBER_ID".to_owned(),
        Received::Fenced => "FENCED_INSTANCE_ID".to_owned(),
        Received::NotCoordinator => "NOT_COORDINATOR".to_owned(),
    }
}

fn group(state: &State) -> String {
    let Some(group) = state.machine.live(GROUP) else { return "empty".to_owned() };
    let members = bits(names::numbers(group.members.keys())).collect::<Vec<_>>();
    let pending = bits(names::numbers(&group.pending)).collect::<Vec<_>>();
    let mut text = format!("{}, members {members:?}", classic_state(group));
    if !pending.is_empty() {
        let _ = write!(text, ", about to join {pending:?}");
    }
    text
}

fn client(client: &Client) -> String {
    if matches!(client.phase, Phase::New | Phase::Dead) {
        return format!("{:?}", client.phase).to_lowercase();
    }
    let waits = if client.waits { ", waits" } else { "" };
    let owns = bits(client.owns).collect::<Vec<_>>();
    let member = client.member.map_or("no member".to_owned(), |member| format!("member {member}"));
    format!("{member}, generation {}, reads {owns:?}{waits}", client.generation)
}
