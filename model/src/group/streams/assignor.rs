//! S34: the target tasks of each member. Active tasks are spread evenly, and stay near their state.

use std::collections::{BTreeMap, BTreeSet};

use super::layout::Layout;
use super::task::Task;
use super::topology::Application;
use crate::TopicPartition;
use crate::collect::IndirectSort;
use crate::group::consumer::{ConsumerGroup, Partitions, Topics};

pub fn assign(
    group: &ConsumerGroup,
    application: &Application,
    topics: &Topics,
) -> Vec<(String, Partitions)> {
    let (topology, mut table) = (&application.topology, Table::of(group));
    if let Ok(layout) = Layout::ready(topology, topics) {
        let numbered = topology.subtopologies.iter().enumerate();
        let mut tasks = Vec::from_iter(numbered.flat_map(|(subtopology, it)| {
            (0..layout.tasks(it)).map(move |partition| Task { subtopology, partition })
        }));
        let active = tasks.len();
        table.deal_active(tasks.clone());
        tasks.retain(|task| !topology.subtopologies[task.subtopology].changelogs.is_empty());
        let others = BTreeSet::from_iter(&table.processes).len().saturating_sub(1);
        let copies = others.min(application.standbys.max(0) as usize);
        let most = (active + copies * tasks.len()).div_ceil(table.targets.len().max(1));
        (0..copies).for_each(|_| table.deal_standby(tasks.clone(), most));
    }
    group.members().map(|(id, _)| id.to_owned()).zip(table.targets).collect()
}

/// Members are positions in the group.
#[derive(Default)]
struct Table<'a> {
    processes: Vec<Option<&'a str>>,
    /// The members of each role in the last targets.
    before: BTreeMap<TopicPartition, Vec<usize>>,
    targets: Vec<Partitions>,
    by_load: BTreeSet<(usize, usize)>,
    /// The processes that have each task in any role.
    placed: BTreeSet<(Task, Option<&'a str>)>,
}

impl<'a> Table<'a> {
    fn of(group: &'a ConsumerGroup) -> Table<'a> {
        let mut table = Table::default();
        for (at, (_, member)) in group.members().enumerate() {
            table.processes.push(member.process.map(|process| process.id.as_str()));
            member.target.iter().for_each(|&role| table.before.entry(role).or_default().push(at));
            table.targets.push(Partitions::new());
            table.by_load.insert((0, at));
        }
        table
    }

    fn deal_active(&mut self, mut open: Vec<Task>) {
        let members = self.targets.len().max(1);
        let (each, mut spare) = (open.len() / members, open.len() % members);
        // A member that has too many keeps some of each subtopology.
        open.indirect_sort_by_key(|task| task.partition);
        for was_standby in [false, true] {
            open.retain(|&task| {
                let most = each + usize::from(spare > 0);
                let Some(member) = self.had(task, was_standby, most) else { return true };
                spare -= usize::from(self.targets[member].len() == each);
                self.give(member, task, false);
                false
            });
        }
        open.sort();
        open.into_iter().for_each(|task| self.give_to_idlest(task, false));
    }

    fn deal_standby(&mut self, mut open: Vec<Task>, most: usize) {
        open.retain(|&task| {
            let member = self.had(task, true, most).or_else(|| self.had(task, false, most));
            member.map(|member| self.give(member, task, true)).is_none()
        });
        open.into_iter().for_each(|task| self.give_to_idlest(task, true));
    }

    /// A member with the task's state, and with fewer than `most` tasks.
    fn had(&self, task: Task, as_standby: bool, most: usize) -> Option<usize> {
        let mut members = self.before.get(&task.role(as_standby))?.iter().copied();
        members.find(|&member| self.targets[member].len() < most && self.may_have(member, task))
    }

    fn may_have(&self, member: usize, task: Task) -> bool {
        !self.placed.contains(&(task, self.processes[member]))
    }

    fn give_to_idlest(&mut self, task: Task, is_standby: bool) {
        let mut members = self.by_load.iter().map(|&(_, member)| member);
        let idlest = members.find(|&member| self.may_have(member, task));
        idlest.into_iter().for_each(|member| self.give(member, task, is_standby));
    }

    fn give(&mut self, member: usize, task: Task, is_standby: bool) {
        let target = &mut self.targets[member];
        self.by_load.remove(&(target.len(), member));
        target.insert(task.role(is_standby));
        self.by_load.insert((target.len(), member));
        self.placed.insert((task, self.processes[member]));
    }
}
