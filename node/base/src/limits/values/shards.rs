//! The queue of a shard, and its work on logs.

use std::time::Duration;

/// Bytes of client requests that wait for one shard. Clients beyond the limit wait.
pub const SHARD_MEMORY: usize = 64 * 1024 * 1024;

/// Bytes of follower requests that wait for one shard, in addition to those of clients: the
/// positions of 100,000 partitions, or some ten thousand small requests. Followers beyond the limit
/// start their session again.
pub const SHARD_PEER_MEMORY: usize = 16 * 1024 * 1024;

/// Waiting consumer fetches in one shard. Beyond the limit, fetches get a response at once.
pub const HELD_FETCHES_PER_SHARD: usize = 20_000;

/// Bytes that waiting fetches may read in one turn of a shard only to find that they are too few. Further ones get a
/// response with less than their `min_bytes`.
pub const DISCARDED_READS_PER_TURN: usize = 4 * 1024 * 1024;

/// The largest effective `index.interval.bytes`. Each read walks the batches from an index entry to its offset.
pub const INDEX_INTERVAL: i64 = 64 * 1024;

/// The least memory for the keys of a log that is compacted: Kafka's figure.
pub const CLEANER_MEMORY: usize = 1024 * 1024;

/// A log that could not be compacted is left alone for this time. The reason, such as a full disk,
/// may be gone then, and a damaged log does not keep others waiting.
pub const CLEANER_REST: Duration = Duration::from_secs(300);

/// A fetch session reads its idle partitions this often, although their shards report each change.
pub const SESSION_REFRESH: Duration = Duration::from_secs(5);

/// The ranges of files that wait to be sent to consumers, unless a quarter of `open.files` is less. Each keeps its file open.
/// Further records are copied.
pub const FILE_RANGES: usize = 1_024;

/// The largest of these ranges. A consumer gets the rest with its next fetch.
pub const FILE_RANGE_BYTES: usize = 64 * 1024 * 1024;

/// The logs of one shard that keep their last batches in memory, up to 128 KiB each, and for how long. Followers and
/// consumers that are not behind come much sooner.
pub const RECENT_LOGS: usize = 256;
pub const RECENT_TIME: Duration = Duration::from_millis(100);
