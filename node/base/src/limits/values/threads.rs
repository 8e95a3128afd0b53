//! How long one kind of work may keep a thread.

use std::time::Duration;

/// If a thread is busy with one task or blocked for longer than this, the process ends. The
/// controller fences a whole broker after 9 s without heartbeats (`broker.session.timeout.ms`).
pub const LONGEST_TURN: Duration = Duration::from_secs(10);

/// Commands that a shard handles before it sends its responses.
pub const COMMANDS_PER_TURN: usize = 256;

/// After this time for its commands or its waiting requests, a shard leaves the rest for its next turn.
pub const TIME_SLICE: Duration = Duration::from_millis(100);

/// New metadata and retention get so many times shorter slices, because a request can meet several of them on its way.
pub const SHORT_SLICES: u32 = 20;

/// The pause between two slices of new metadata, in which the thread serves its sockets and timers.
pub const SLICE_PAUSE: Duration = Duration::from_millis(1);
