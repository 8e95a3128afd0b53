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

/// Requests that parse nothing, and are answered at once. A list of all schemas can take long.
pub const REGISTRY_READS: usize = 2;

/// Requests that parse or compare schemas at once. Each has a thread of the blocking pool, and a worker process.
pub const REGISTRY_JOBS: usize = 2;

/// Produced batches that are validated at once, each with a thread and a worker process, too.
pub const REGISTRY_VALIDATIONS: usize = 2;

/// After this time the validation of a batch lets the batches that wait go first.
pub const REGISTRY_VALIDATION_TURN: Duration = Duration::from_millis(500);

/// After this time the validation of a batch is given up. Producers wait 30 s by default.
pub const REGISTRY_VALIDATION_TIME: Duration = Duration::from_secs(60);

/// How long a broker validates with its cached schemas before it asks whether the registry has
/// changed. A permanent deletion waits at most so long.
pub const REGISTRY_LEASE: Duration = Duration::from_millis(200);

/// How long producers wait for the answer to that question.
pub const REGISTRY_LEASE_PATIENCE: Duration = Duration::from_secs(2);

/// How long a broker does not ask a leader again that has not answered.
pub const REGISTRY_LEASE_PAUSE: Duration = Duration::from_secs(10);

/// The values of JSON in a request's body, where a schema is one. Each can take some hundred bytes of the broker's memory.
pub const REGISTRY_BODY_VALUES: usize = 50_000;

/// Batches that wait for a check of their records for `kraft report`.
pub const REGISTRY_OBSERVED: usize = 64;
