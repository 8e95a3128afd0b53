//! The time of the last event of a kind, shared between threads.

use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// Milliseconds since the first use in this process, plus one. 0 means never.
#[derive(Debug, Default)]
pub struct Moment(AtomicU64);

impl Moment {
    pub fn set(&self, now: Instant) {
        self.0.store(count(now), Ordering::Relaxed);
    }

    /// How long ago it happened. `None` if it never did.
    pub fn elapsed(&self) -> Option<Duration> {
        let at = self.0.load(Ordering::Relaxed);
        (at > 0).then(|| Duration::from_millis(count(Instant::now()).saturating_sub(at)))
    }
}

fn count(now: Instant) -> u64 {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    now.saturating_duration_since(*START).as_millis() as u64 + 1
}
