//! Tasks, as clients name them and as the consumer protocol moves them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::topology::Topology;
use crate::{TopicId, TopicPartition};

/// Partitions by the ids of subtopologies.
pub type TaskIds = BTreeMap<String, BTreeSet<i32>>;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Tasks {
    pub active: TaskIds,
    pub standby: TaskIds,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Task {
    /// Its position in the topology.
    pub subtopology: usize,
    pub partition: i32,
}

/// Subtopology n has the imaginary topics 2n for its active tasks, and 2n + 1 for the standby ones. Records contain them.
impl Task {
    pub fn of(role: TopicPartition) -> Task {
        Task { subtopology: (role.topic.0 / 2) as usize, partition: role.partition }
    }

    pub fn is_standby(role: TopicPartition) -> bool {
        role.topic.0 % 2 == 1
    }

    pub fn role(self, is_standby: bool) -> TopicPartition {
        let topic = TopicId(2 * self.subtopology as u128 + u128::from(is_standby));
        TopicPartition { topic, partition: self.partition }
    }
}

impl Topology {
    /// The active task that reads a partition.
    pub(in crate::group) fn reader(&self, topic: &str, partition: i32) -> Option<TopicPartition> {
        let mut all = self.subtopologies.iter();
        let subtopology = all.position(|it| it.inputs().any(|input| input == topic))?;
        Some(Task { subtopology, partition }.role(false))
    }

    /// `None` if a subtopology is unknown.
    pub(super) fn roles(&self, tasks: &Tasks) -> Option<BTreeSet<TopicPartition>> {
        let mut roles = BTreeSet::new();
        for (ids, is_standby) in [(&tasks.active, false), (&tasks.standby, true)] {
            for (id, partitions) in ids {
                let subtopology = self.subtopologies.binary_search_by(|it| it.id.cmp(id)).ok()?;
                let tasks = partitions.iter().map(|&partition| Task { subtopology, partition });
                roles.extend(tasks.map(|task| task.role(is_standby)));
            }
        }
        Some(roles)
    }

    pub(super) fn tasks<'a>(&self, roles: impl IntoIterator<Item = &'a TopicPartition>) -> Tasks {
        let mut tasks = Tasks::default();
        let known = roles
            .into_iter()
            .filter_map(|&role| Some((role, self.subtopologies.get(Task::of(role).subtopology)?)));
        for (role, subtopology) in known {
            let ids = if Task::is_standby(role) { &mut tasks.standby } else { &mut tasks.active };
            ids.entry(subtopology.id.clone()).or_default().insert(role.partition);
        }
        tasks
    }
}
