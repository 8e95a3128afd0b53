//! A share group and its records.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::collect::CollectByInsert;
use crate::group::consumer::GroupEpoch;
use crate::group::description::GroupPhase;
use crate::share::Store;
use crate::shared_map::SharedMap;
use crate::{LeaderEpoch, TopicId, TopicPartition};

/// Each sets one value, which `None` deletes (G15).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum ShareRecord {
    Epoch(Option<GroupEpoch>),
    Member(String, Option<ShareMember>),
    /// S26: how many partitions the topic had when the group subscribed to it.
    Topic(TopicId, Option<i32>),
    /// S23: the whole state of a share partition.
    Partition(TopicPartition, Option<Granted>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ShareMember {
    pub rack: Option<String>,
    pub client_id: String,
    pub client_host: String,
    pub topics: BTreeSet<String>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Granted {
    /// That of the last load.
    pub leader_epoch: LeaderEpoch,
    pub store: Store,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareGroup {
    pub(super) epoch: Option<GroupEpoch>,
    pub(super) members: SharedMap<String, Arc<ShareMember>>,
    pub(super) topics: SharedMap<TopicId, i32>,
    pub(super) partitions: SharedMap<TopicPartition, Arc<Granted>>,
    /// Roughly the memory of the members.
    bytes: usize,
}

impl ShareMember {
    pub(in crate::group) fn size(&self, id: &str) -> usize {
        let texts =
            self.topics.iter().chain(&self.rack).chain([&self.client_id, &self.client_host]);
        512 + 3 * id.len() + texts.map(|text| text.len() + 32).sum::<usize>()
    }
}

impl ShareRecord {
    /// At least its bytes in the log.
    pub fn size(&self) -> usize {
        64 + match self {
            ShareRecord::Member(id, member) => member.as_ref().map_or(id.len(), |it| it.size(id)),
            ShareRecord::Partition(_, Some(granted)) => granted.store.progress.size(),
            _ => 0,
        }
    }

    pub(super) fn topic(&self) -> Option<TopicId> {
        match *self {
            ShareRecord::Topic(topic, _) => Some(topic),
            ShareRecord::Partition(partition, _) => Some(partition.topic),
            ShareRecord::Epoch(_) | ShareRecord::Member(..) => None,
        }
    }
}

impl ShareGroup {
    pub fn epoch(&self) -> i32 {
        self.epoch.unwrap_or_default().epoch
    }

    pub fn phase(&self) -> GroupPhase {
        if self.members.is_empty() { GroupPhase::Empty } else { GroupPhase::Stable }
    }

    pub fn partitions(&self) -> impl Iterator<Item = (TopicPartition, &Granted)> {
        self.partitions.iter().map(|(&partition, granted)| (partition, &**granted))
    }

    pub(in crate::group) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The topics of all members.
    pub(super) fn subscribed(&self) -> BTreeSet<&str> {
        self.members
            .values()
            .flat_map(|member| &member.topics)
            .map(String::as_str)
            .collect_by_insert()
    }

    pub(in crate::group) fn replay(&mut self, record: &ShareRecord) {
        fn set<K: Ord + Clone, V: Clone>(map: &mut SharedMap<K, V>, key: &K, value: Option<V>) {
            match value {
                Some(value) => map.insert(key.clone(), value),
                None => map.remove(key),
            };
        }
        match record {
            ShareRecord::Epoch(epoch) => self.epoch = *epoch,
            ShareRecord::Member(id, member) => {
                self.bytes -= self.members.get(id).map_or(0, |it| it.size(id));
                self.bytes += member.as_ref().map_or(0, |it| it.size(id));
                set(&mut self.members, id, member.clone().map(Arc::new));
            }
            ShareRecord::Topic(topic, partitions) => set(&mut self.topics, topic, *partitions),
            ShareRecord::Partition(partition, granted) => {
                set(&mut self.partitions, partition, granted.clone().map(Arc::new));
            }
        }
    }

    /// Records that lead to an equal group.
    pub(in crate::group) fn records(&self) -> Vec<ShareRecord> {
        let mut all = vec![ShareRecord::Epoch(self.epoch)];
        for (id, member) in &self.members {
            all.push(ShareRecord::Member(id.clone(), Some(ShareMember::clone(member))));
        }
        all.extend(self.topics.iter().map(|(&id, &count)| ShareRecord::Topic(id, Some(count))));
        all.extend(self.partitions().map(|(at, it)| ShareRecord::Partition(at, Some(it.clone()))));
        all
    }

    /// Deletes a group without members. If a failover cuts them off, the group still exists.
    pub(super) fn tombstones(&self) -> impl Iterator<Item = ShareRecord> {
        let partitions = self.partitions.keys().map(|&it| ShareRecord::Partition(it, None));
        let topics = self.topics.keys().map(|&it| ShareRecord::Topic(it, None));
        partitions.chain(topics).chain([ShareRecord::Epoch(None)])
    }
}
