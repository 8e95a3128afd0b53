//! The schema registry.

use std::time::Duration;

/// Connections to one broker's listener. Each has one request, and a client asks once for each schema.
pub const REGISTRY_CONNECTIONS: usize = 512;

/// How long a request waits for a leader and its commit. A leader that hangs is replaced after
/// `broker.session.timeout.ms`, by default 9 s. Python's client waits 15 s.
pub const REGISTRY_TIME: Duration = Duration::from_secs(13);

/// The time for a whole connection, with the transfer of its request and its response.
pub const REGISTRY_CONNECTION_TIME: Duration = Duration::from_secs(60);

/// The body of a request: a schema as a string of JSON.
pub const REGISTRY_BODY: usize = 8 << 20;

/// Bodies of all requests to one broker together. Others wait.
pub const REGISTRY_BODIES: usize = 8 * REGISTRY_BODY;

/// Requests that parse or compare schemas at once. They share the blocking pool with the disks' work.
pub const REGISTRY_JOBS: usize = 2;

/// Batches that wait for a check of their records for `kraft report`.
pub const REGISTRY_OBSERVED: usize = 64;
