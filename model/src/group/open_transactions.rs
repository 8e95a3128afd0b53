//! The state of transactions that change the offsets of groups.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::producer::{BatchHeader, BatchKind, Marker, Producer, ProducerBatch, Producers};
use crate::{LeaderEpoch, Offset, ProducerId};

use super::record::StoredOffset;

/// Group, topic and partition of an offset.
type Key = (String, String, i32);

/// The open transactions with offsets of this coordinator's groups.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct OpenTransactions {
    /// The state of the producers, from their batches and their transactions' markers in the log.
    pub(super) producers: Producers,
    pending: BTreeMap<ProducerId, BTreeMap<Key, Pending>>,
    /// The producers that have pending offsets of a group.
    by_group: BTreeMap<String, BTreeSet<ProducerId>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
struct Pending {
    /// The position of its record in the log.
    at: Offset,
    stored: StoredOffset,
}

impl OpenTransactions {
    /// O6: the offset counts when the transaction is committed.
    pub fn add(&mut self, at: Offset, producer: Producer, key: Key, stored: StoredOffset) {
        self.note(at, producer, BatchKind::Transactional);
        self.by_group.entry(key.0.clone()).or_default().insert(producer.id);
        self.pending.entry(producer.id).or_default().insert(key, Pending { at, stored });
    }

    /// The transaction has ended. Returns its offsets, which now count if it was committed.
    pub fn end(
        &mut self,
        at: Offset,
        producer: Producer,
        marker: Marker,
    ) -> Vec<(Key, StoredOffset)> {
        self.note(at, producer, BatchKind::Marker(marker));
        let ended = self.pending.remove(&producer.id).unwrap_or_default();
        for (group, _, _) in ended.keys() {
            if let Some(producers) = self.by_group.get_mut(group) {
                producers.remove(&producer.id);
                if producers.is_empty() {
                    self.by_group.remove(group);
                }
            }
        }
        if !marker.commits {
            return Vec::new();
        }
        let counted = ended.into_iter().map(|(key, Pending { at, stored })| {
            self.overtake(&key, at);
            (key, stored)
        });
        counted.collect()
    }

    /// O6: the order in the log decides. A record at this position replaces all earlier offsets of the
    /// partition, also those that are still pending.
    pub fn overtake(&mut self, key: &Key, at: Offset) {
        let group = &key.0;
        let Some(producers) = self.by_group.get_mut(group) else { return };
        producers.retain(|producer| {
            let Some(pending) = self.pending.get_mut(producer) else { return false };
            if pending.get(key).is_none_or(|pending| pending.at >= at) {
                return true;
            }
            pending.remove(key);
            let mut others = pending.range((group.clone(), String::new(), i32::MIN)..);
            others.next().is_some_and(|(other, _)| other.0 == *group)
        });
        if producers.is_empty() {
            self.by_group.remove(group);
        }
    }

    /// O7: whether a transaction may still change this offset.
    pub fn contains(&self, group: &str, topic: &str, partition: i32) -> bool {
        let Some(producers) = self.by_group.get(group) else { return false };
        let key = (group.to_owned(), topic.to_owned(), partition);
        producers.iter().any(|producer| {
            self.pending.get(producer).is_some_and(|pending| pending.contains_key(&key))
        })
    }

    /// Whether a transaction may still change an offset of the group.
    pub fn contains_group(&self, group: &str) -> bool {
        self.by_group.contains_key(group)
    }

    /// The groups with pending offsets.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        self.by_group.keys()
    }

    /// The pending offsets of a group, each with its topic and partition.
    pub(super) fn offsets(&self, group: &str) -> impl Iterator<Item = (&str, i32, &StoredOffset)> {
        let producers = self.by_group.get(group).into_iter().flatten();
        let all = producers.filter_map(|id| self.pending.get(id)).flatten();
        let own = all.filter(move |(key, _)| key.0 == group);
        own.map(|((_, topic, partition), it)| (topic.as_str(), *partition, &it.stored))
    }

    /// Each offset is like a batch with the first sequence number, because nothing recognises repeated
    /// ones.
    fn note(&mut self, at: Offset, producer: Producer, kind: BatchKind) {
        let producer = ProducerBatch {
            id: producer.id,
            epoch: producer.epoch,
            first_sequence: 0,
            last_sequence: 0,
            timestamp: -1,
            kind,
        };
        let epoch = LeaderEpoch::UNKNOWN;
        let (base, end) = (at, at.plus(1));
        self.producers.replay(&BatchHeader { base, end, epoch, producer: Some(producer) });
    }
}
