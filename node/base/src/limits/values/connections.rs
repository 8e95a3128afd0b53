//! Clients' connections: their number, and how long each step may take.

use std::time::Duration;

/// Client connections in total and per address, if there are enough descriptors.
pub const CONNECTIONS: usize = 10_000;
pub const CONNECTIONS_PER_IP: usize = 4_000;

/// Connections that have not yet sent the bytes that show whether they are a client's or a peer's.
/// Both send them at once. Beyond the limit the connection that has been silent for the longest
/// time is closed.
pub const UNIDENTIFIED_CONNECTIONS: usize = 1_024;

/// How long to wait for a connection's first four bytes.
pub const FIRST_BYTES_TIME: Duration = Duration::from_secs(30);

/// The time for a client's whole TLS handshake. Until its end the connection is an unidentified one.
pub const TLS_HANDSHAKE_TIME: Duration = Duration::from_secs(10);

/// The longest message of a login, and the time for all of them. Those of SCRAM have some 200 bytes and take
/// milliseconds, but a client may wait for its user.
pub const LOGIN_BYTES: usize = 64 * 1024;
pub const LOGIN_TIME: Duration = Duration::from_secs(30);

/// A broker that has just started accepts clients and lets them wait until it has the metadata,
/// which saves them a second connection. If it has no metadata after this time, because there is no
/// quorum, it closes them at once: a starting client tries the next broker only then.
pub const CLIENT_START_WAIT: Duration = Duration::from_secs(5);

/// When there is no place for another client, a connection that has sent nothing for this time is
/// closed. Kafka, too, closes the least recently used one.
pub const CLIENT_SILENCE: Duration = Duration::from_secs(30);

/// An idle connection is closed after this time: Kafka's default of `connections.max.idle.ms`.
pub const CLIENT_IDLE: Duration = Duration::from_secs(600);

/// A client that has closed its sending side may still wait for acknowledgements. It is
/// indistinguishable from one that is dead, so its connection is closed after this time.
pub const CLIENT_CLOSED_TIME: Duration = Duration::from_secs(30);

/// Requests that are read ahead on one client connection. A client with more requests in flight
/// waits.
pub const REQUESTS_IN_FLIGHT: usize = 64;

/// The read buffer of a connection. It grows only as a longer frame arrives.
pub const CLIENT_READ: usize = 64 * 1024;

/// The longest pause that a client may make within a request, or while it receives a response.
pub const CLIENT_FRAME_TIME: Duration = Duration::from_secs(50);

/// How much of a large request a client must send, or of a large response it must receive, in each
/// such time while others wait for the memory. That is 64 KiB a second, less than any link that is
/// used for such requests.
pub const CLIENT_PACE_BYTES: usize = 128 * 1024;
pub const CLIENT_PACE_TIME: Duration = Duration::from_secs(2);

/// The bytes that a connection encrypts before the other tasks of its thread run. They take about
/// half a millisecond.
pub const ENCRYPTED_TURN: usize = 256 * 1024;

/// The unanswered requests that an encrypted connection reads in one turn. Java's clients have at
/// most five.
pub const ENCRYPTED_TURN_REQUESTS: usize = 8;

/// Finished responses that are combined into one write.
pub const RESPONSE_COALESCE: usize = 1024 * 1024;
