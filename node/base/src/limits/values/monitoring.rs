//! Scrapes, probes and traces.

use std::time::Duration;

/// Connections to `metrics.listener`, and the time that each may take. A probe or a scrape needs a
/// few milliseconds.
pub const METRICS_CONNECTIONS: usize = 64;
pub const METRICS_TIME: Duration = Duration::from_secs(5);

/// Committed offsets in one response to a scrape: 10,000 groups with 10 partitions each, which take
/// some 25 MB of text.
pub const METRICS_OFFSETS: usize = 100_000;

/// Transactions that one response to a scrape lists as open for long, and partitions that they hold back. Healthy
/// clusters have none.
pub const METRICS_TRANSACTIONS: usize = 1_000;

/// How long a scrape or a probe waits for another node.
pub const METRICS_PEER_TIME: Duration = Duration::from_secs(1);

/// Scrapes within this time get the same committed offsets. Prometheus scrapes every 15 s or less
/// often.
pub const METRICS_REUSE: Duration = Duration::from_secs(1);

/// The pause between two checks for `/settled`. Each sends a request to the controller and looks at all
/// partitions, and probes need no login.
pub const SETTLED_PAUSE: Duration = Duration::from_millis(100);

/// Bytes of a trace that are collected within a turn before they are written: some thousand
/// entries.
pub(crate) const TRACE_BUFFER: usize = 256 * 1024;
