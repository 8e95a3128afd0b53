//! The model's name, its bounds and its steps in words.

use std::fmt::Write;

use kraft_model::TopicPartition;

use super::actions::Action;
use super::bounds::ChangeModel;
use super::invariants::INVARIANTS;
use super::state::State;
use crate::Checked;
use crate::frame::rule_of;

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
        let change = || self.changes[state.changed];
        match action {
            Action::Send(at) if self.roles[at].is_classic() => {
                format!("{} sends {:?}", name(at), state.processes[at].classic.next)
            }
            Action::Send(at) => format!("{} sends a heartbeat", name(at)),
            Action::SendInVain(at) => {
                format!("the response to a heartbeat of {} is lost", name(at))
            }
            Action::SendTorn(at) => format!("a failover interrupts a heartbeat of {}", name(at)),
            Action::Adopt(at) => format!("{} reads its new partitions", name(at)),
            Action::Wish(at, wish) => format!("{} has {:?}", name(at), self.roles[at].wishes[wish]),
            Action::Resolve(at) => format!("the topics for the pattern of {} arrive", name(at)),
            Action::Commit(at) => format!("{} commits its partitions", name(at)),
            Action::Leave(at) => format!("{} leaves", name(at)),
            Action::Pause(at) => format!("{} stops, and keeps its place", name(at)),
            Action::SessionEnds(at) => format!("the session of {} ends", name(at)),
            Action::RebalanceTimeout(at) => format!("the rebalance timeout of {} ends", name(at)),
            Action::Remove(at) => format!("an administrator removes {}", name(at)),
            Action::JoinEnds => "the new group waits for no further members".to_owned(),
            Action::Change => format!("a change: {:?}", change()),
            Action::Failover => "another broker coordinates the group".to_owned(),
            Action::ChangeInFailover => format!("a change during a failover: {:?}", change()),
            Action::Probe(probe) => format!("a probe: {probe:?}"),
        }
    }

    /// The group, and for each process what it believes and what the group has stored for it.
    fn view(&self, state: &State) -> Vec<(&'static str, String)> {
        let broker = &state.broker;
        let group = match (broker.classic(), broker.group()) {
            (Some(it), _) => format!("classic, {:?} {}", it.phase, it.generation),
            (_, Some(it)) => {
                format!("epoch {}, targets {}", it.epoch().epoch, it.assignment_epoch())
            }
            _ => "nothing".to_owned(),
        };
        let processes = state.processes.iter().zip(self.roles).map(|(it, role)| {
            let mut text =
                format!("{:?} {}, reads {}", it.life, it.member.epoch, list(&it.reads()));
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

/// Each partition as the id of its topic and its number.
fn list<'a>(partitions: impl IntoIterator<Item = &'a TopicPartition>) -> String {
    let all = partitions.into_iter().map(|it| format!("{}-{}", it.topic.0, it.partition));
    format!("[{}]", all.collect::<Vec<_>>().join(" "))
}
