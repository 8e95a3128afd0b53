//! The follower's side: the messages of one shard's fetchers.

use std::time::Instant;

use kraft_config::NodeConfig;
use kraft_model::broker::SessionRequest;
use kraft_peer::{PartitionFetch, ReplicaFetch};

/// All fetchers of one shard.
pub(crate) type Fetchers = kraft_model::broker::Fetchers<Instant>;

/// The message for a request of this shard.
pub(crate) fn fetch_message(
    shard: u32,
    config: &NodeConfig,
    request: SessionRequest,
) -> ReplicaFetch {
    let SessionRequest { sequence, broker_epoch, positions, forgotten } = request;
    let partitions = positions.into_iter().map(|(id, position)| PartitionFetch { id, position });
    ReplicaFetch {
        fetcher: shard,
        sequence,
        broker_epoch,
        max_wait_ms: config.replica_fetch_wait_max.as_millis() as u32,
        max_bytes: u32::try_from(config.replica_fetch_response_max_bytes).unwrap_or(u32::MAX),
        partitions: partitions.collect(),
        forgotten,
    }
}
