//! Work that all users share: the controller, the coordinators, compression and searches.

use std::time::Duration;

/// Open requests of one process to the controller.
pub const CONTROLLER_REQUESTS: usize = 4_096;

/// Requests of one user or address that a broker has at the controller. Heartbeats and the quorum's messages wait behind
/// them, and the largest take some ten milliseconds.
pub const CONTROLLER_TURNS: usize = 4;

/// The time for which a request that has timed out delays the next ones of its user.
pub(crate) const ABANDONED_REQUEST_PAUSE: Duration = Duration::from_millis(250);

/// Requests of one user or address that a broker's coordinators have not received yet. Further ones wait.
pub(crate) const COORDINATOR_REQUESTS: usize = 1_024;

/// A larger request counts as several, because it stays in the queue when its client disconnects and frees its budget.
pub(crate) const COORDINATOR_REQUEST_BYTES: usize = 64 * 1024;

/// Bytes of its partition that a coordinator reads at once. All partitions of a topic may be read
/// at the same time.
pub const COORDINATOR_READ: usize = 1024 * 1024;

/// Batches of one user or address that are compressed again, as `compression.type` requires. Each takes a thread.
pub const RECOMPRESSING: usize = 4;

/// A batch takes one more of the [`RECOMPRESSING`] permits for each multiple of this size that it has decompressed.
pub(crate) const RECOMPRESSING_BYTES: usize = 2 * 1024 * 1024;

/// Searches by timestamp that a broker does at once for clients: as many as a disk can use. Clients
/// beyond the limit wait.
pub const SEARCHES: usize = 16;
