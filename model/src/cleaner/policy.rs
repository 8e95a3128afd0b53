//! When a log is cleaned, and which of its records stay.

use super::CleanPoints;
use crate::Offset;

/// A topic's settings for compaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CleaningPolicy {
    /// `min.cleanable.dirty.ratio`, in millionths.
    pub min_dirty_ratio: u32,
    /// `min.compaction.lag.ms`.
    pub min_lag_ms: i64,
    /// `max.compaction.lag.ms`.
    pub max_lag_ms: i64,
    /// `delete.retention.ms`.
    pub delete_retention_ms: i64,
}

/// The parts of a log that a cleaning would read.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Dirt {
    pub clean_bytes: u64,
    pub dirty_bytes: u64,
}

impl Dirt {
    /// The dirty part of all bytes, in millionths.
    pub fn ratio(self) -> u32 {
        let all = u128::from(self.clean_bytes) + u128::from(self.dirty_bytes);
        (u128::from(self.dirty_bytes) * 1_000_000).checked_div(all).unwrap_or_default() as u32
    }
}

impl CleaningPolicy {
    /// C1: whether a log is cleaned now. `oldest_ms` is the time of its oldest dirty record, if
    /// known.
    pub fn is_due(&self, dirt: Dirt, oldest_ms: Option<i64>, now_ms: i64) -> bool {
        let waits_long = oldest_ms.is_some_and(|at| now_ms.saturating_sub(at) > self.max_lag_ms);
        dirt.dirty_bytes > 0 && (dirt.ratio() > self.min_dirty_ratio || waits_long)
    }

    /// C2: whether the records of a segment are old enough to be removed. `newest_ms` is the time of
    /// the newest one.
    pub fn is_old_enough(&self, newest_ms: i64, now_ms: i64) -> bool {
        self.min_lag_ms == 0 || newest_ms <= now_ms.saturating_sub(self.min_lag_ms)
    }

    /// C5, C12: the offset below which tombstones can be removed. `points` are those of this replica,
    /// and every replica of the partition has cleaned its log up to `everywhere`.
    pub fn removable_tombstones(
        &self,
        points: &CleanPoints,
        everywhere: Offset,
        now_ms: i64,
    ) -> Offset {
        points.end_at(now_ms.saturating_sub(self.delete_retention_ms)).min(everywhere)
    }
}

/// One cleaning of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Cleaning {
    /// The end of the dirty part. Records from here on stay.
    pub end: Offset,
    /// Tombstones below are removed.
    pub removable_tombstones: Offset,
}

impl Cleaning {
    /// C3, C4: whether a record stays. `newest` is the newest record of its key in the dirty part, if
    /// there is one.
    pub fn keeps(&self, offset: Offset, is_tombstone: bool, newest: Option<Offset>) -> bool {
        let is_replaced = newest.is_some_and(|newest| offset < newest);
        let is_over = is_tombstone && offset < self.removable_tombstones;
        offset >= self.end || !(is_replaced || is_over)
    }

    /// C4: whether a record without a key stays. The topic was not always compacted, if there is one.
    pub fn keeps_without_key(&self, offset: Offset) -> bool {
        offset >= self.end
    }
}

/// C2: whether a segment that ends here may be cleaned. Its records must be on disk, and their transactions ended.
pub fn is_cleanable(end: Offset, last_stable: Offset, flushed: Offset) -> bool {
    end <= last_stable.min(flushed)
}
