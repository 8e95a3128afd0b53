//! The clock for all that expires, and for the times from which its age is counted (W1).

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Instant;

use kraft_model::Shipped;
use kraft_model::time::{ClusterTime, Reading, Time};

/// The time of the cluster on this node. Clones share it. The quorum actor sets it.
#[derive(Clone, Debug)]
pub struct ClusterClock {
    origin: Instant,
    /// A [`ClusterTime`] in one number, because all threads read it for each batch.
    known: Arc<AtomicI64>,
}

impl ClusterClock {
    /// The clock of a node that starts.
    pub fn unconfirmed() -> ClusterClock {
        let clock = ClusterClock { origin: Instant::now(), known: Arc::default() };
        clock.store(ClusterTime::start(clock.read()));
        clock
    }

    /// For parts of a node that run without a quorum.
    pub fn of_this_host() -> ClusterClock {
        let clock = ClusterClock::unconfirmed();
        clock.store(ClusterTime { is_confirmed: true, ..clock.load() });
        clock
    }

    pub fn now(&self) -> Time {
        self.load().now(Shipped, self.read())
    }

    /// By how many milliseconds this host's wall clock is ahead; 0 within the tolerance.
    pub fn error_ms(&self) -> i64 {
        let own = self.read();
        own.wall_ms.saturating_sub(self.load().now(Shipped, own).ms)
    }

    /// The clocks of this host.
    pub fn read(&self) -> Reading {
        let steady_ms = self.origin.elapsed().as_millis() as i64;
        Reading { wall_ms: kraft_storage::clock::now_ms(), steady_ms }
    }

    /// See [`ClusterTime::learn`].
    pub fn learn(&self, time: Time, asked_ms: i64) {
        let mut known = self.load();
        known.learn(time, asked_ms, self.read().steady_ms);
        self.store(known);
    }

    fn load(&self) -> ClusterTime {
        let packed = self.known.load(Relaxed);
        ClusterTime { offset_ms: packed >> 1, is_confirmed: packed & 1 == 1 }
    }

    fn store(&self, ClusterTime { offset_ms, is_confirmed }: ClusterTime) {
        self.known.store(offset_ms.saturating_mul(2) & !1 | i64::from(is_confirmed), Relaxed);
    }
}
