//! D8: the parts of a log that reads have checked a short time ago.
//!
//! They need no second check, so they can go to a socket without a copy. Their boundaries between batches are also an
//! index in memory: a consumer continues where its last read has ended.

use std::ops::Range;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::Offset;

use crate::fs::{File, Status};
use crate::read::BatchBoundary;

/// Checked bytes are probably still in the page cache after this time. Later they may come from the device again.
const TRUSTED_FOR: Duration = Duration::from_secs(60);

/// The runs of one log that are remembered: one for each place at which consumers read.
const RUNS: usize = 16;

/// The least distance between two boundaries of a run, except for its end. A gigabyte then takes 512 KiB.
pub(crate) const BOUNDARY_BYTES: u64 = 32 * 1024;

/// Valid batches that follow each other.
#[derive(Debug)]
struct Run {
    /// Any write but an append of the log itself ends the run.
    file: Status,
    /// The first one is its start.
    boundaries: Vec<BatchBoundary>,
    end: BatchBoundary,
    since: Instant,
}

impl Run {
    fn touches(&self, file: Status, position: u64) -> bool {
        self.file == file && (self.boundaries[0].position..=self.end.position).contains(&position)
    }

    fn last_boundary(&self, fits: impl Fn(&BatchBoundary) -> bool) -> Option<BatchBoundary> {
        let inner = || self.boundaries[..self.boundaries.partition_point(&fits)].last().copied();
        Some(self.end).filter(&fits).or_else(inner)
    }

    fn extend(&mut self, to: BatchBoundary) {
        if to.position > self.end.position {
            self.end = to;
            if self
                .boundaries
                .last()
                .is_some_and(|last| last.position + BOUNDARY_BYTES <= to.position)
            {
                self.boundaries.push(to);
            }
        }
    }
}

/// The verified ranges of one log, which all its reads share.
#[derive(Debug, Default)]
pub(crate) struct VerifiedRanges {
    runs: Mutex<Vec<Run>>,
}

impl VerifiedRanges {
    fn runs(&self) -> MutexGuard<'_, Vec<Run>> {
        let mut runs = self.runs.lock().unwrap_or_else(PoisonError::into_inner);
        if !runs.is_empty() {
            let now = Instant::now();
            runs.retain(|run| now.saturating_duration_since(run.since) < TRUSTED_FOR);
        }
        runs
    }

    pub(crate) fn expire(&self) {
        drop(self.runs());
    }

    pub(crate) fn contains(&self, file: Status, bytes: &Range<u64>) -> bool {
        self.runs().iter().any(|run| run.touches(file, bytes.start) && run.touches(file, bytes.end))
    }

    /// The batches between these boundaries are valid.
    pub(crate) fn add(&self, file: Status, boundaries: &[BatchBoundary]) {
        let Some(&start) = boundaries.first() else { return };
        let mut runs = self.runs();
        let touching = runs.iter().enumerate().filter(|(_, run)| run.touches(file, start.position));
        let mut run = match touching.max_by_key(|(_, run)| run.end.position) {
            Some((at, _)) => runs.remove(at),
            None => Run { file, boundaries: vec![start], end: start, since: Instant::now() },
        };
        boundaries.iter().for_each(|&boundary| run.extend(boundary));
        runs.push(run);
        if runs.len() > RUNS {
            runs.remove(0);
        }
    }

    /// The nearest boundary at or before `offset`, if that is in a run or at its end.
    pub(crate) fn floor(&self, file: &File, offset: Offset) -> Option<BatchBoundary> {
        let runs = self.runs();
        let has_offset = |run: &&Run| (run.boundaries[0].offset..=run.end.offset).contains(&offset);
        let mut around = runs.iter().filter(has_offset).peekable();
        let status = around.peek().and_then(|_| file.status().ok())?;
        let around = around.filter(|run| run.file == status);
        let found =
            around.filter_map(|run| run.last_boundary(|boundary| boundary.offset <= offset));
        found.max_by_key(|boundary| boundary.position)
    }

    /// The last boundary within `limit` up to which everything from `position` on is valid.
    pub(crate) fn reach(
        &self,
        file: Status,
        position: u64,
        limit: BatchBoundary,
    ) -> Option<BatchBoundary> {
        let fits = |boundary: &BatchBoundary| {
            boundary.position <= limit.position && boundary.offset <= limit.offset
        };
        let runs = self.runs();
        let touching = runs.iter().filter(|run| run.touches(file, position));
        touching.filter_map(|run| run.last_boundary(fits)).max_by_key(|boundary| boundary.position)
    }

    /// These bytes will come from the device again.
    pub(crate) fn forget(&self, file: Status, position: u64) {
        self.runs().retain(|run| !run.touches(file, position));
    }

    /// Keeps the runs of the segment that begins at `base` while `append` writes behind them. Short ones are not worth the
    /// two system calls.
    pub(crate) fn keep_during<T>(
        &self,
        file: &File,
        base: Offset,
        append: impl FnOnce() -> T,
    ) -> T {
        let is_worth_it = |run: &Run| run.end.offset > base && run.boundaries.len() > 1;
        if !self.runs().iter().any(is_worth_it) {
            return append();
        }
        let (before, appended, after) = (file.status(), append(), file.status());
        if let (Ok(before), Ok(after)) = (before, after) {
            let mut runs = self.runs();
            runs.iter_mut().filter(|run| run.file == before).for_each(|run| run.file = after);
        }
        appended
    }
}
