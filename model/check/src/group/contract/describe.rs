//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use crate::Checked;
use crate::frame::rule_of;
use crate::group::names;
use crate::group::words::listed;

use super::actions::Action;
use super::bounds::{Contract, Fault, START};
use super::invariants::INVARIANTS;
use super::spec::{Spec, Step};
use super::state::State;
use super::terms::{
    Commit, Id, Input, Metadata, Offer, Plan, Position, Sender, Time, Timer, Topic,
};

impl Checked for Contract {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let (members, last) = (self.roles.len(), self.generations.1);
        let mut text = format!("{}; {members} members, up to generation {last}", self.subject);
        for fault in self.faults {
            text += match fault {
                Fault::Leaves => ", members leave",
                Fault::Timeouts => ", timeouts",
                Fault::Breaks => ", broken connections",
                Fault::Failovers => ", failovers",
                Fault::ControlRecords => ", control records",
            };
        }
        match self.lag {
            0 => text + ", committed at once",
            lag => format!("{text}, at most {lag} batches uncommitted"),
        }
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = sentence(*action);
        let (was, is) = (groups(&before.spec), groups(&after.spec));
        if was != is {
            let _ = write!(text, "\nby the rules: [{was}] -> [{is}]");
        }
        after.faults.iter().fold(text, |text, (_, fault)| text + "\n" + fault)
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

pub(super) fn sentence(action: Action) -> String {
    match action {
        Action::Input(input) => words(input),
        Action::Committed => "the log commits the next batch".to_owned(),
        Action::ControlRecord => "the log gets a control record".to_owned(),
        Action::Failover { kept, is_another } => {
            let who = if is_another { "another broker leads" } else { "the broker leads again" };
            format!("{who}; {kept} uncommitted batches survive")
        }
        Action::Probes => "on a copy of this state:".to_owned(),
    }
}

fn words(input: Input) -> String {
    match input {
        Input::Join(from, offer) => format!("{} joins with {}", sender(from), offered(offer)),
        Input::Sync(from, None, plan) => {
            format!("{} sends SyncGroup with {}", sender(from), planned(plan))
        }
        Input::Sync(from, Some((kind, protocol)), _) => format!(
            "{} sends SyncGroup for the protocol {protocol:?} of type {kind:?}",
            sender(from)
        ),
        Input::Heartbeat(from) => format!("{} sends a heartbeat", sender(from)),
        Input::Leave(one, None) => format!("{} leaves", sender(one)),
        Input::Leave(one, Some(other)) => format!("{} and {} leave", sender(one), sender(other)),
        Input::Commit(from, commit) => format!("{} commits {}", sender(from), committed(commit)),
        Input::Fetch(group, None) => format!("all offsets of {group} are fetched"),
        Input::Fetch(group, Some(topics)) => {
            format!("offsets of {group} are fetched: {}", listed(topics.iter().map(topic)))
        }
        Input::DeleteOffsets(group, which) => {
            let partitions = which.iter().map(|(topic, partition)| format!("{topic}-{partition}"));
            format!("offsets of {group} are deleted: {}", listed(partitions))
        }
        Input::DeleteGroup(group) => format!("the group {group} is deleted"),
        Input::Describe(group) => format!("the group {group} is described"),
        Input::DescribeConsumers(group) => format!("{group} is described as a consumer group"),
        Input::List => "the groups are listed".to_owned(),
        Input::Disconnect(_, request) => format!("the connection of request {request} closes"),
        Input::Timeout(Timer::Session(_, id)) => format!("the session of {} expires", member(id)),
        Input::Timeout(Timer::Join(group)) => format!("the time for joining {group} is over"),
        Input::Timeout(Timer::Quiet(group)) => format!("{group} waits for no further members"),
        Input::Timeout(Timer::Sync(group)) => format!("the time for SyncGroup in {group} is over"),
        Input::Timeout(Timer::Expiry) => "the coordinator looks for expired offsets".to_owned(),
        Input::Clock(time) => format!("the clock shows {}", clock(time)),
        Input::Housekeeping(time) => format!("expired offsets are deleted at {}", clock(time)),
        Input::TopicsDeleted(topics) => {
            format!("topics are deleted: {}", listed(topics.iter().map(topic)))
        }
        Input::News(group) => format!("a topic grows, and {group} is configured"),
    }
}

fn offered(offer: Offer) -> String {
    let Offer { protocol_type, protocols, session_timeout, rebalance_timeout, host, .. } = offer;
    let subscription = match offer.metadata {
        Metadata::Topics(topics) => format!("a subscription to {}", listed(topics)),
        Metadata::Large(bytes) => format!("{bytes} bytes for the assignor"),
        Metadata::Countless => "a subscription to very many topics".to_owned(),
        Metadata::Garbled(_) => "a malformed subscription".to_owned(),
    };
    format!(
        "{subscription} (protocols of type {protocol_type:?}: {}; host {host}, \
         session timeout {session_timeout} ms, rebalance timeout {rebalance_timeout} ms)",
        listed(protocols)
    )
}

fn planned(plan: Plan) -> String {
    match plan {
        Plan::Everybody => "assignments for all members".to_owned(),
        Plan::Without(client) => format!("assignments for all but {}", names::name(client.into())),
        Plan::Large(bytes) => format!("assignments that are {bytes} bytes longer"),
    }
}

fn committed(commit: Commit) -> String {
    let offsets = commit.positions.iter().map(|position| {
        let Position { partition, offset, text, .. } = position;
        let (topic, bytes) = (topic(&position.topic), text.len());
        format!("offset {offset} in partition {partition} of {topic} with {bytes} bytes of text")
    });
    let retention = commit.retention.map(|ms| format!(", retention {ms} ms")).unwrap_or_default();
    format!("{} (version {}{retention})", listed(offsets), commit.version)
}

fn topic(topic: &Topic) -> String {
    format!("{} (id {})", topic.name, topic.id)
}

fn member(id: Id) -> String {
    format!("{}-{}", names::name(id.client.into()), id.number)
}

fn sender(from: Sender) -> String {
    let mut text = from.member.map_or(format!("{} without an id", from.client_id()), member);
    let _ = write!(text, " (group {:?}, generation {}", from.group, from.generation);
    if let Some(instance) = from.instance {
        let _ = write!(text, ", instance {}", names::name(instance.into()));
    }
    if from.connection > 0 {
        let _ = write!(text, ", connection {}", from.connection);
    }
    text + ")"
}

fn clock(time: Time) -> String {
    format!("{} ms{}", time.ms - START.ms, if time.is_confirmed { "" } else { ", unconfirmed" })
}

fn groups(spec: &Spec) -> String {
    let groups = spec.groups.iter().map(|(name, group)| {
        let members = group.members.iter().map(|(&id, known)| match known.step {
            Step::Idle => format!(", {}", member(id)),
            Step::Joins(request) => format!(", {} joins in request {request}", member(id)),
            Step::Told => format!(", {} must send SyncGroup", member(id)),
            Step::Syncs(request) => format!(", {} syncs in request {request}", member(id)),
        });
        let promised = group.promised.keys().map(|&id| format!(", {} expected", member(id)));
        let all: String = members.chain(promised).collect();
        format!("{name}: {:?} in generation {}{all}", group.phase, group.terms.generation)
    });
    groups.collect::<Vec<_>>().join("; ")
}
