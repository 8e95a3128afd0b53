//! The state of a log in a trace: its offsets and epochs, and a few results.

use serde::{Deserialize, Serialize};

use super::BatchSummary;
use crate::Offset;
use crate::epochs::EpochCache;
use crate::log::{SnapshotId, VotersRecord};
use crate::producer::Producers;

/// The state of a log, from which all its offsets and epochs follow, but not the records.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct LogState {
    pub start: Offset,
    pub end: Offset,
    /// All records below are flushed.
    pub flushed: Offset,
    /// Each epoch with the first offset that the log still has.
    pub epochs: EpochCache,
    /// The latest durable snapshot. Only a metadata log has one.
    pub snapshot: Option<SnapshotId>,
}

/// The position of a log: enough to see whether it changed between two steps.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Mark {
    pub start: Offset,
    pub end: Offset,
    pub flushed: Offset,
    pub last_epoch: i32,
    pub snapshot: Option<SnapshotId>,
}

/// Something that a log returned and that does not follow from its [`LogState`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The log's end after a truncation. It can be below the requested offset, because batches are
    /// removed whole.
    Truncated(Offset),
    /// Records for a follower, as many as fit into a response.
    Read(BatchSummary),
    /// A chunk of a snapshot.
    Chunk(Option<(BatchSummary, bool)>),
    /// Producer state that was rebuilt from records.
    Producers(Producers),
    /// The Voters record below some offset (Q12).
    Voters(Option<VotersRecord>),
    /// The metadata log is damaged (Q3). That it is not, is not recorded.
    Damaged,
}

impl LogState {
    pub fn mark(&self) -> Mark {
        let LogState { start, end, flushed, snapshot, .. } = *self;
        Mark { start, end, flushed, last_epoch: self.last_epoch(), snapshot }
    }

    /// The epoch of the last record, or of the snapshot below the start.
    pub fn last_epoch(&self) -> i32 {
        let below = self.snapshot.filter(|snapshot| snapshot.end >= self.start);
        self.epochs.last().or(below.map(|snapshot| snapshot.epoch.0)).unwrap_or(0)
    }

    /// Applies what the shell did to the log between two steps: it moved the start, or flushed.
    pub(super) fn move_to(&mut self, mark: &Mark) {
        if mark.start > self.start {
            self.advance_start(mark.start);
        }
        self.flushed = mark.flushed;
        self.snapshot = mark.snapshot;
    }

    pub(super) fn note(&mut self, epoch: i32, base: Offset, end: Offset) {
        self.epochs.note(epoch, base);
        self.end = end;
    }

    pub(super) fn cut(&mut self, end: Offset) {
        self.end = end;
        self.flushed = self.flushed.min(end);
        self.epochs.truncate(end);
    }

    pub(super) fn begin_at(&mut self, start: Offset) {
        (self.start, self.end, self.flushed) = (start, start, start);
        self.epochs.clear();
    }

    pub(super) fn advance_start(&mut self, start: Offset) {
        let start = start.min(self.end);
        if start > self.start {
            self.start = start;
            self.flushed = self.flushed.max(start);
            self.epochs.advance_start(start);
        }
    }

    /// Whether the log ends before the snapshot, or has a record of another epoch at its end.
    pub(super) fn differs_from(&self, snapshot: SnapshotId) -> bool {
        let below = Offset(snapshot.end.0 - 1);
        self.end < snapshot.end
            || below >= self.start && self.epochs.epoch_at(below) != Some(snapshot.epoch.0)
    }
}
