//! The leader's side, before the shards: splits requests by shard.

use kraft_model::broker::SessionKey;
use kraft_model::{NodeId, TopicPartition};
use kraft_peer::ReplicaFetch;

use super::session::SessionPart;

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
