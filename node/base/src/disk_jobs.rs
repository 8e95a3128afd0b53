//! The work of a node that waits for its disks, so that the monitor can tell how long it has waited (H2).

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_model::monitor::Ticks;

/// Clones share the jobs.
#[derive(Clone, Default)]
pub struct DiskJobs(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    now: Ticks,
    started: u64,
    /// The tick before the beginning of each running job, by the job's number.
    running: BTreeMap<u64, Ticks>,
    /// With the count that each had at the last tick.
    shards: Vec<(TurnCounter, u64)>,
}

/// A sync for which somebody waits. It counts until it is dropped.
pub struct DiskJob {
    jobs: DiskJobs,
    number: u64,
}

/// Counts the beginnings and the ends of a shard's turns, so it is odd during one. A write to a frozen file system holds a turn up.
#[derive(Clone, Default)]
pub struct TurnCounter(Arc<AtomicU64>);

impl TurnCounter {
    pub fn count(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }
}

impl DiskJobs {
    pub fn begin(&self) -> DiskJob {
        let mut state = self.state();
        state.started += 1;
        let (number, now) = (state.started, state.now);
        state.running.insert(number, now);
        DiskJob { jobs: self.clone(), number }
    }

    pub fn add_shard(&self) -> TurnCounter {
        let counter = TurnCounter::default();
        self.state().shards.push((counter.clone(), 0));
        counter
    }

    /// Counts a tick. Returns the age of the oldest job.
    pub fn tick(&self) -> Ticks {
        let mut state = self.state();
        state.now += 1;
        state.running.values().next().map_or(0, |began| state.now - began)
    }

    /// Whether a shard has been in the same turn since the last call.
    pub fn has_long_turn(&self) -> bool {
        let mut has_long_turn = false;
        for (counter, seen) in &mut self.state().shards {
            let count = counter.0.load(Ordering::Relaxed);
            has_long_turn |= count == *seen && !count.is_multiple_of(2);
            *seen = count;
        }
        has_long_turn
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for DiskJob {
    fn drop(&mut self) {
        self.jobs.state().running.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_running_job_counts() {
        let jobs = DiskJobs::default();
        let first = jobs.begin();
        assert_eq!(jobs.tick(), 1);
        let second = jobs.begin();
        assert_eq!(jobs.tick(), 2);
        drop(first);
        assert_eq!(jobs.tick(), 2);
        drop(second);
        assert_eq!(jobs.tick(), 0);
    }

    #[test]
    fn a_shard_that_is_busy_or_idle_has_no_long_turn() {
        let jobs = DiskJobs::default();
        let turns = jobs.add_shard();
        assert!(!jobs.has_long_turn());
        turns.count();
        assert!(!jobs.has_long_turn(), "it has just begun");
        assert!(jobs.has_long_turn());
        turns.count();
        turns.count();
        assert!(!jobs.has_long_turn(), "it is another turn");
    }
}
