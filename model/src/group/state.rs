//! The durable state of groups: members and committed offsets.

use std::convert::Infallible;
use std::sync::Arc;

use serde::de::Deserializer;
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};

use crate::Offset;
use crate::coordinator::Fold;
use crate::shared_map::SharedMap;

use super::consumer::{ConsumerGroup, ConsumerRecord};
use super::open_transactions::OpenTransactions;
use super::record::{GroupMetadata, Record, StoredOffset};
use super::share::{ShareGroup, ShareRecord};

/// The durable state of all groups of one partition of `__consumer_offsets` (G16).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct GroupState {
    end: Offset,
    /// Those of the classic protocol.
    groups: SharedMap<String, Arc<GroupMetadata>>,
    consumers: SharedMap<String, ConsumerGroup>,
    /// They have no offsets and never expire, so [`GroupState::groups`] and [`GroupState::contains`] leave them out.
    shares: SharedMap<String, ShareGroup>,
    offsets: SharedMap<String, GroupOffsets>,
    /// Roughly the bytes of all subscriptions outside the classic protocol.
    subscribed: usize,
    transactions: OpenTransactions,
}

/// The committed offsets of a group, by topic and partition.
pub type GroupOffsets = SharedMap<String, SharedMap<i32, StoredOffset>>;

impl GroupState {
    pub fn group(&self, group: &str) -> Option<&GroupMetadata> {
        self.groups.get(group).map(|metadata| &**metadata)
    }

    /// The group, if it is one of the consumer protocol.
    pub fn consumer_group(&self, group: &str) -> Option<&ConsumerGroup> {
        self.consumers.get(group)
    }

    pub fn consumer_groups(&self) -> impl Iterator<Item = (&str, &ConsumerGroup)> {
        self.consumers.iter().map(|(name, group)| (name.as_str(), group))
    }

    /// Roughly the bytes of all subscriptions outside the classic protocol.
    pub(crate) fn subscribed(&self) -> usize {
        self.subscribed
    }

    pub fn share_group(&self, group: &str) -> Option<&ShareGroup> {
        self.shares.get(group)
    }

    pub fn share_groups(&self) -> &SharedMap<String, ShareGroup> {
        &self.shares
    }

    pub fn transactions(&self) -> &OpenTransactions {
        &self.transactions
    }

    pub fn offsets(&self, group: &str) -> Option<&GroupOffsets> {
        self.offsets.get(group)
    }

    pub fn offset(&self, group: &str, topic: &str, partition: i32) -> Option<&StoredOffset> {
        self.offsets.get(group)?.get(topic)?.get(&partition)
    }

    /// Whether the group exists. A group that has only offsets has never had a member: its
    /// consumers assign partitions to themselves.
    pub fn contains(&self, group: &str) -> bool {
        self.groups.contains_key(group)
            || self.consumers.contains_key(group)
            || self.offsets.contains_key(group)
            || self.transactions.contains_group(group)
    }

    /// All groups by name. Those of the classic protocol have metadata.
    pub fn groups(&self) -> impl Iterator<Item = (&str, Option<&GroupMetadata>)> {
        let groups = self.groups.iter().map(|(name, metadata)| (name.as_str(), Some(&**metadata)));
        let pending = self.transactions.groups().filter(|&name| !self.offsets.contains_key(name));
        let with_offsets = self.offsets.keys().chain(pending);
        let only_offsets = with_offsets.filter(|&name| !self.consumers.contains_key(name));
        let others = self.consumers.keys().chain(only_offsets);
        let others = others.filter(|&name| !self.groups.contains_key(name));
        groups.chain(others.map(|name| (name.as_str(), None)))
    }

    fn set_offset(&mut self, group: &str, topic: &str, partition: i32, stored: &StoredOffset) {
        self.offsets.change(group, |topics| {
            topics.change(topic, |partitions| drop(partitions.insert(partition, stored.clone())));
        });
    }

    fn remove_offset(&mut self, group: &str, topic: &str, partition: i32) {
        let Some(topics) = self.offsets.get_mut(group) else { return };
        if let Some(partitions) = topics.get_mut(topic) {
            partitions.remove(&partition);
            if partitions.is_empty() {
                topics.remove(topic);
            }
        }
        if topics.is_empty() {
            self.offsets.remove(group);
        }
    }

    fn replay_consumer(&mut self, name: &str, record: &ConsumerRecord) {
        if !self.consumers.contains_key(name) {
            self.consumers.insert(name.to_owned(), ConsumerGroup::default());
        }
        let Some(group) = self.consumers.get_mut(name) else { return };
        let before = group.bytes();
        group.replay(record);
        self.subscribed = self.subscribed - before + group.bytes();
        if group.is_gone() {
            self.consumers.remove(name);
        }
    }

    fn replay_share(&mut self, name: &str, record: &ShareRecord) {
        let mut is_gone = false;
        self.shares.change(name, |group| {
            self.subscribed -= group.bytes();
            group.replay(record);
            self.subscribed += group.bytes();
            is_gone = *group == ShareGroup::default();
        });
        if is_gone {
            self.shares.remove(name);
        }
    }

    /// Records that lead to an equal state.
    fn records(&self) -> Vec<Record> {
        let groups = self.groups.iter().map(|(group, metadata)| Record::Group {
            group: group.clone(),
            metadata: Some(GroupMetadata::clone(metadata)),
        });
        let mut records: Vec<Record> = groups.collect();
        for (group, consumers) in &self.consumers {
            let own = consumers.records().into_iter();
            records.extend(own.map(|record| Record::Consumer { group: group.clone(), record }));
        }
        for (group, shared) in &self.shares {
            let own = shared.records().into_iter();
            records.extend(own.map(|record| Record::Share { group: group.clone(), record }));
        }
        for (group, topics) in &self.offsets {
            for (topic, partitions) in topics {
                records.extend(partitions.iter().map(|(&partition, stored)| Record::Offset {
                    group: group.clone(),
                    topic: topic.clone(),
                    partition,
                    stored: Some(stored.clone()),
                }));
            }
        }
        records
    }
}

/// G15: every record is valid, whatever compaction has removed before it. Only the order in the log
/// matters.
impl Fold for GroupState {
    type Record = Record;
    type Error = Infallible;

    fn end(&self) -> Offset {
        self.end
    }

    fn skip_to(&mut self, end: Offset) {
        self.end = end;
    }

    fn replay(&mut self, offset: Offset, record: &Record) -> Result<(), Infallible> {
        match record {
            Record::Group { group, metadata: Some(metadata) } => {
                self.groups.insert(group.clone(), Arc::new(metadata.clone()));
            }
            Record::Group { group, metadata: None } => {
                self.groups.remove(group);
            }
            Record::Offset { group, topic, partition, stored } => {
                self.transactions.overtake(&(group.clone(), topic.clone(), *partition), offset);
                match stored {
                    Some(stored) => self.set_offset(group, topic, *partition, stored),
                    None => self.remove_offset(group, topic, *partition),
                }
            }
            Record::PendingOffset { producer, group, topic, partition, stored } => {
                let key = (group.clone(), topic.clone(), *partition);
                self.transactions.add(offset, *producer, key, stored.clone());
            }
            Record::Ended { producer, marker } => {
                let counted = self.transactions.end(offset, *producer, *marker);
                for ((group, topic, partition), stored) in counted {
                    self.set_offset(&group, &topic, partition, &stored);
                }
            }
            Record::Other => {}
            Record::Share { group, record } => self.replay_share(group, record),
            Record::Consumer { group, record } => self.replay_consumer(group, record),
        }
        self.end = offset.plus(1);
        Ok(())
    }

    fn weight(&self) -> usize {
        self.groups.len() + self.consumers.len() + self.offsets.len() + self.shares.len()
    }
}

impl Serialize for GroupState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        (self.end, self.records(), &self.transactions).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for GroupState {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<GroupState, D::Error> {
        let (end, records, transactions) =
            <(Offset, Vec<Record>, OpenTransactions)>::deserialize(deserializer)?;
        let mut state = GroupState::default();
        for record in &records {
            match state.replay(state.end, record) {
                Ok(()) => {}
            }
        }
        (state.end, state.transactions) = (end, transactions);
        Ok(state)
    }
}
