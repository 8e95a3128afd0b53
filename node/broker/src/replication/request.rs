//! The leader's side, before the shards: checks the sequence of requests, and splits them by shard.

use std::collections::HashMap;

use kraft_base::limits::FETCHERS_PER_PEER;
use kraft_model::{NodeId, TopicPartition};
use kraft_peer::ReplicaFetch;

use super::session::{SessionKey, SessionPart};

/// The next expected sequence of each session.
#[derive(Default)]
pub(crate) struct Sequences(HashMap<SessionKey, u64>);

impl Sequences {
    /// Whether the request has the expected sequence. If not, its session ends.
    pub fn advance(&mut self, key: SessionKey, sequence: u64) -> bool {
        if sequence == 0 {
            let of_peer = self.0.keys().filter(|known| known.peer == key.peer).count();
            if of_peer >= FETCHERS_PER_PEER && !self.0.contains_key(&key) {
                return false;
            }
            self.0.insert(key, 1);
            return true;
        }
        match self.0.get_mut(&key) {
            Some(expected) if *expected == sequence => {
                *expected += 1;
                true
            }
            _ => {
                self.0.remove(&key);
                false
            }
        }
    }

    pub fn end(&mut self, key: SessionKey) {
        self.0.remove(&key);
    }

    pub fn end_all_of(&mut self, peer: NodeId) {
        self.0.retain(|key, _| key.peer != peer);
    }
}

/// Splits a request of `peer` into a part for each shard, in order. `None` for shards that need no
/// part. `shard_of` returns the shard of a partition.
pub(crate) fn split(
    peer: NodeId,
    request: ReplicaFetch,
    shards: usize,
    shard_of: impl Fn(TopicPartition) -> usize,
) -> Vec<Option<SessionPart>> {
    let key = SessionKey { peer, fetcher: request.fetcher };
    let begins = request.sequence == 0;
    let part = || SessionPart {
        key,
        sequence: request.sequence,
        begins,
        broker_epoch: request.broker_epoch,
        max_bytes: request.max_bytes,
        partitions: Vec::new(),
        forgotten: Vec::new(),
    };
    // A new session replaces the previous one on every shard.
    let mut parts: Vec<_> = (0..shards).map(|_| begins.then(part)).collect();
    for fetch in request.partitions {
        parts[shard_of(fetch.id)].get_or_insert_with(part).partitions.push(fetch);
    }
    for id in request.forgotten {
        parts[shard_of(id)].get_or_insert_with(part).forgotten.push(id);
    }
    parts
}
