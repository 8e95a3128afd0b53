//! The records that a log may contain after a crash, and those that it must.

use std::sync::Arc;

use kraft_model::Offset;
use kraft_records::Records;

/// A batch of a log.
#[derive(Clone, PartialEq, Debug)]
pub struct Batch {
    pub base: i64,
    pub end: i64,
    pub epoch: i32,
    pub crc: u32,
}

/// A log as a process sees it.
#[derive(Clone, PartialEq, Default, Debug)]
pub struct Content {
    pub start: i64,
    pub end: i64,
    pub batches: Vec<Arc<Batch>>,
}

impl Content {
    pub fn append(&mut self, records: &Records) {
        self.batches.extend(records.batches().map(|(_, batch)| {
            let (base, end, epoch) = (batch.base.0, batch.end().0, batch.leader_epoch.0);
            Arc::new(Batch { base, end, epoch, crc: batch.crc })
        }));
        self.end = records.end.0;
    }

    pub fn truncate(&mut self, to: Offset) {
        self.batches.retain(|batch| batch.end <= to.0);
        self.end = self.batches.last().map_or(self.start, |last| last.end);
    }

    /// Whether this can be the beginning of `other`, with older records before it.
    fn begins(&self, other: &Content) -> bool {
        let first = other.batches.first().map_or(other.end, |first| first.base);
        let own = self.batches.iter().filter(|batch| batch.base >= first);
        let others = other
            .batches
            .iter()
            .filter(|batch| batch.end <= self.end && batch.end > self.start.max(first));
        self.end <= other.end && self.end >= other.start.min(first) && own.eq(others)
    }
}

/// All that is promised of one log.
#[derive(Clone)]
pub struct LogPromise {
    /// Every content that the log has had, the present one last. A change is added before it
    /// begins.
    versions: Vec<Arc<Content>>,
    /// The version that the last complete operation has left.
    settled: usize,
    /// A version that was flushed, and the offset up to which it was. The first is the last flush
    /// of a whole log.
    flushes: Vec<(usize, i64)>,
    pub high_watermark: i64,
    /// D6: the records below do not come back.
    pub least_start: i64,
    /// Whether the log can be missing: it is being created or deleted, or was deleted.
    pub can_be_missing: bool,
    /// Whether the log must be missing after a kill.
    pub is_deleted: bool,
    /// A replay may undo a truncation that no flush has followed, also after a kill.
    pub is_journaled: bool,
}

impl LogPromise {
    pub fn new() -> LogPromise {
        LogPromise {
            versions: vec![Arc::default()],
            settled: 0,
            flushes: Vec::new(),
            high_watermark: 0,
            least_start: 0,
            can_be_missing: true,
            is_deleted: false,
            is_journaled: false,
        }
    }

    /// After a restart: the log has this content, and all of it is on disk or will be lost again.
    pub fn found(content: Content, high_watermark: i64) -> LogPromise {
        let versions = vec![Arc::new(content)];
        LogPromise { versions, high_watermark, can_be_missing: false, ..LogPromise::new() }
    }

    pub fn present(&self) -> Content {
        self.versions.last().map(|last| (**last).clone()).unwrap_or_default()
    }

    /// The log is going to change.
    pub fn change(&mut self, change: impl FnOnce(&mut Content)) {
        let mut next = self.present();
        change(&mut next);
        self.versions.push(Arc::new(next));
    }

    /// The change is complete.
    pub fn settle(&mut self) {
        self.settled = self.versions.len() - 1;
    }

    /// The present version, for [`LogPromise::flushed`].
    pub fn version(&self) -> usize {
        self.versions.len() - 1
    }

    /// Up to this offset the log has only grown since that version.
    pub fn kept_since(&self, version: usize) -> i64 {
        let ends = self.versions[version..].iter().map(|version| version.end);
        ends.min().unwrap_or(0)
    }

    /// A flush of that version up to `end` was successful.
    pub fn flushed(&mut self, version: usize, end: i64) {
        if self.flushes.first().is_some_and(|(later, _)| *later > version) {
            // A flush that began later and is complete has included it.
            return;
        }
        if end >= self.versions[version].end {
            self.flushes.clear();
        }
        self.flushes.push((version, end));
    }

    /// Whether the log has a batch of another epoch at this offset now.
    pub fn has_replaced(&self, batch: &Batch) -> bool {
        let mut present = self.versions.last().into_iter().flat_map(|last| &last.batches);
        present.any(|other| other.base == batch.base && other.epoch != batch.epoch)
    }

    /// Whether nothing was written yet. Such a log is created again.
    pub fn is_new(&self) -> bool {
        self.versions[self.settled].end == 0
    }

    /// Whether some of its records must survive a power failure.
    pub fn is_flushed(&self) -> bool {
        self.flushes.iter().any(|&(version, end)| end.min(self.versions[version].end) > 0)
    }

    /// Whether `found` is allowed. If it `is_complete`, nothing that was written may be missing.
    pub fn check(&self, found: &Content, is_complete: bool) -> Result<(), String> {
        let whole = [(self.settled, i64::MAX)];
        let required = if is_complete { &whole[..] } else { &self.flushes };
        let last_flushed = self.flushes.first().map_or(0, |(version, _)| *version);
        let since = if is_complete && !self.is_journaled { self.settled } else { last_flushed };
        let possible = &self.versions[since..];
        let latest_start = possible.iter().map(|version| version.start).max().unwrap_or(0);
        // Deleted records may return, and they may be compacted.
        let is_known = |batch: &Arc<Batch>| {
            let has_it = |version: &Arc<Content>| version.batches.contains(batch);
            batch.end <= latest_start || self.versions.iter().any(has_it)
        };
        if let Some(invented) = found.batches.iter().find(|batch| !is_known(batch)) {
            return Err(format!("nobody has written {invented:?}"));
        }
        if !possible.iter().any(|version| found.begins(version)) {
            return Err(format!("the log never had this content: {found:?}; it had {possible:?}"));
        }
        for &(version, below) in required {
            let later = &self.versions[version + 1..];
            let is_required = |batch: &&Arc<Batch>| {
                let is_kept = later.iter().all(|version| version.batches.contains(batch));
                is_kept && batch.end <= below && batch.end > latest_start
            };
            let mut all = self.versions[version].batches.iter().filter(is_required);
            if let Some(lost) = all.find(|batch| !found.batches.contains(batch)) {
                return Err(format!("the log has lost {lost:?}; it has {found:?}"));
            }
        }
        if found.start < self.least_start {
            return Err(format!("deleted records are back, from {} on", found.start));
        }
        if found.start > latest_start {
            return Err(format!("the log starts at {}, not at {latest_start}", found.start));
        }
        Ok(())
    }
}
