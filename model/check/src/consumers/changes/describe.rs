//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::TopicPartition;

use super::actions::Action;
use super::bounds::{Change, ChangeModel, Probe, Wish};
use super::invariants::INVARIANTS;
use super::state::{Next, State};
use crate::Checked;
use crate::frame::rule_of;
use crate::group::words::{classic_state, listed};

impl Checked for ChangeModel {
    fn name(&self) -> &'static str {
        self.name
    }

    fn bounds(&self) -> String {
        let (roles, left) = (self.roles, &self.left);
        let counters = [
            (roles.len(), "processes"),
            (roles.iter().filter(|it| it.is_classic()).count(), "of them classic"),
            (roles.iter().filter(|it| it.instance.is_some()).count(), "static"),
            (self.given, "members at the start"),
            (self.topics.len(), "topics"),
            (self.changes.len(), "changes of topics, times or configuration"),
            (left.wishes.into(), "changes of members"),
            (left.stops.into(), "members stop"),
            (left.removals.into(), "members are removed"),
            (left.breaks.into(), "lost responses"),
            (left.commits.into(), "commits"),
            (left.failovers.into(), "failovers"),
        ];
        let mut text = String::new();
        for (count, what) in counters.into_iter().filter(|(count, _)| *count > 0) {
            let _ = write!(text, "{count} {what}, ");
        }
        text += if self.has_callbacks { "slow callbacks, " } else { "" };
        text + &format!("{} probes of each state", self.probes.len())
    }

    fn describe_step(&self, before: &State, action: &Action, after: &State) -> String {
        let mut text = self.sentence(before, *action);
        let lines = self.view(before).into_iter().zip(self.view(after));
        for ((name, was), (_, is)) in lines.filter(|(was, is)| was != is) {
            let _ = write!(text, "\n{name}: {was} -> {is}");
        }
        after.faults(self).fold(text, |text, fault| format!("{text}\nwrong: {}", fault.how))
    }

    fn rule_of(&self, property: &str) -> &'static str {
        rule_of(INVARIANTS, property)
    }
}

impl ChangeModel {
    fn sentence(&self, state: &State, action: Action) -> String {
        let name = |at: usize| self.roles[at].name;
        let change = || changed(self.changes[state.changed]);
        match action {
            Action::Send(at) if self.roles[at].is_classic() => {
                let request = match state.processes[at].classic.next {
                    Next::Join => "JoinGroup",
                    Next::Sync => "SyncGroup",
                    Next::Heartbeat => "a heartbeat",
                };
                format!("{} sends {request}", name(at))
            }
            Action::Send(at) => format!("{} sends a heartbeat", name(at)),
            Action::SendInVain(at) => {
                format!("the response to a heartbeat of {} is lost", name(at))
            }
            Action::SendTorn(at) => format!("a failover interrupts a heartbeat of {}", name(at)),
            Action::Adopt(at) => format!("{} reads its new partitions", name(at)),
            Action::Wish(at, wish) => {
                format!("{} subscribes to {}", name(at), subscription(&self.roles[at].wishes[wish]))
            }
            Action::Resolve(at) => format!("the topics for the pattern of {} arrive", name(at)),
            Action::Commit(at) => format!("{} commits its partitions", name(at)),
            Action::Leave(at) => format!("{} leaves", name(at)),
            Action::Pause(at) => format!("{} stops, and keeps its place", name(at)),
            Action::SessionEnds(at) => format!("the session of {} ends", name(at)),
            Action::RebalanceTimeout(at) => format!("the rebalance timeout of {} ends", name(at)),
            Action::Remove(at) => format!("an administrator removes {}", name(at)),
            Action::JoinEnds => "the new group waits for no further members".to_owned(),
            Action::Change => change(),
            Action::Failover => "another broker coordinates the group".to_owned(),
            Action::ChangeInFailover => format!("during a failover, {}", change()),
            Action::Probe(probe) => format!("on a copy of this state, {}", tried(probe)),
        }
    }

    /// The group, and for each process what it believes and what the group has stored for it.
    fn view(&self, state: &State) -> Vec<(&'static str, String)> {
        let broker = &state.broker;
        let group = match (broker.classic(), broker.group()) {
            (Some(it), _) => format!("classic, {}", classic_state(it)),
            (_, Some(it)) => {
                format!("epoch {}, targets {}", it.epoch().epoch, it.assignment_epoch())
            }
            _ => "nothing".to_owned(),
        };
        let processes = state.processes.iter().zip(self.roles).map(|(it, role)| {
            let mut text =
                format!("{:?}, epoch {}, reads {}", it.life, it.member.epoch, list(&it.reads()));
            if let Some(member) = broker.group().and_then(|group| group.member(&it.id)) {
                let (now, target) = (member.current, list(member.target));
                let (has, gives) = (list(now.assigned.keys()), list(now.revoking.keys()));
                let _ = write!(
                    text,
                    " (epoch {} has {has} gives up {gives} wants {target})",
                    now.epoch
                );
            }
            (role.name, text)
        });
        [("group", group)].into_iter().chain(processes).collect()
    }
}

fn subscription(wish: &Wish) -> String {
    let mut text = listed(wish.topics);
    if !wish.pattern.is_empty() {
        let _ = write!(text, " and the pattern {}", wish.pattern);
    }
    text.extend(wish.assignor.map(|assignor| format!(", with the assignor {assignor}")));
    text.extend(wish.rack.map(|rack| format!(", from the rack {rack}")));
    format!("{text}; its rebalance timeout is {} ms", wish.timeout)
}

fn changed(change: Change) -> String {
    match change {
        Change::Create(topic, count) => format!("topic {topic} is created with {count} partitions"),
        Change::Grow(topic) => format!("topic {topic} gets another partition"),
        Change::Delete(topic) => format!("topic {topic} is deleted"),
        Change::Configure(_) => {
            "the group gets its own session timeout and heartbeat interval".to_owned()
        }
        Change::Wait => "a part of the retention time of offsets passes".to_owned(),
    }
}

fn tried(probe: Probe) -> &'static str {
    match probe {
        Probe::Refusals => "outdated and malformed requests arrive",
        Probe::Commits => "each member commits with its recent epochs",
        Probe::Queries => "offsets are fetched, and the group is described",
        Probe::Housekeeping => "offsets expire, and an administrator tries to delete them",
        Probe::Variants => "the next request arrives as other clients would send it",
        Probe::Settling => "all clients take turns until nothing changes",
        Probe::Limits => "requests and groups become too large",
    }
}

/// Each partition as the id of its topic and its number.
fn list<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> String {
    let all = partitions.into_iter().map(|it| format!("{}-{}", it.topic.0, it.partition));
    format!("[{}]", all.collect::<Vec<_>>().join(" "))
}
