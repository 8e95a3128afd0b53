//! Fetch sessions between brokers, and the pauses before a replica tries again.

use std::time::Duration;

/// Partitions that one fetcher of a follower may have on one shard of its leader.
pub const SESSION_PARTITIONS: usize = 100_000;

/// Bytes of records in an answer to a follower, unless a single batch is larger: both fit in [`PEER_FRAME`](super::PEER_FRAME).
pub const REPLICA_ANSWER: usize = 16 * 1024 * 1024;

/// Fetch sessions of one follower: one for each of its shards, and so one for each of its cores.
pub const FETCHERS_PER_PEER: usize = 256;

/// The pause after a leader has refused a fetch. Kafka's default of `replica.fetch.backoff.ms` is
/// 1000, because nothing wakes its fetcher. Here new metadata does.
pub const REFUSED_FETCH_BACKOFF: Duration = Duration::from_millis(50);

/// The pause before a fetcher starts again on a link whose queue was full.
pub const LINK_FULL_BACKOFF: Duration = Duration::from_millis(20);

/// The pause before an ISR proposal is sent again.
pub const ALTER_PARTITION_BACKOFF: Duration = Duration::from_millis(100);

/// A replica repeats its report to the controller after this time. An election may wait for it.
pub const REPORT_INTERVAL: Duration = Duration::from_millis(500);
