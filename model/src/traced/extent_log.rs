//! A log without records, which takes the place of the real log when a machine is replayed.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use super::{Answer, BatchSummary, LogState, Mark, RecordedLog};
use crate::epochs::EpochCache;
use crate::log::{
    DataLog, Log, LogFacts, RaftLog, SnapshotId, Voters, VotersRecord, flushed_after_restart,
};
use crate::producer::{BatchHeader, Producers};
use crate::{Epoch, EpochEnd, LeaderEpoch, NodeId, Offset};

/// A log that changes its offsets and epochs as the recorded log did. Answers that do not follow from
/// them come from the recording.
#[derive(Clone, Debug, Default)]
pub struct ExtentLog {
    pub state: LogState,
    answers: RefCell<VecDeque<Answer>>,
    /// Whether the machine has called the log in another way than in the recording.
    is_lost: Cell<bool>,
    /// The last answer about the voters, for the check of steps. The machine asks after each change of the log.
    pub(crate) voters: Cell<Option<VotersRecord>>,
}

impl ExtentLog {
    pub fn new(state: LogState) -> ExtentLog {
        ExtentLog { state, ..ExtentLog::default() }
    }

    /// Prepares a step: applies the log's recorded position, and takes what the log returned in the
    /// recording.
    pub fn prepare(&mut self, moved: Option<&Mark>, answers: Vec<Answer>) {
        if let Some(mark) = moved {
            self.state.move_to(mark);
        }
        self.answers = RefCell::new(answers.into());
        self.is_lost = Cell::new(false);
    }

    /// Whether the machine has made exactly the calls that are in the recording.
    pub(crate) fn is_in_step(&self) -> bool {
        !self.is_lost.get() && self.answers.borrow().is_empty()
    }

    fn next<T>(&self, wanted: impl FnOnce(Answer) -> Option<T>) -> Option<T> {
        let answer = self.answers.borrow_mut().pop_front().and_then(wanted);
        if answer.is_none() {
            self.is_lost.set(true);
        }
        answer
    }
}

impl Log for ExtentLog {
    type Batch = BatchSummary;

    fn start(&self) -> Offset {
        self.state.start
    }

    fn end(&self) -> Offset {
        self.state.end
    }

    fn flushed(&self) -> Offset {
        self.state.flushed
    }

    fn last_epoch(&self) -> i32 {
        self.state.last_epoch()
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let state = &self.state;
        let known = state.epochs.end_of(epoch, state.start, state.end);
        match state.snapshot {
            // The records of the snapshot's epoch are deleted, but their end is known.
            Some(snapshot)
                if known.end == state.start
                    && snapshot.end == known.end
                    && snapshot.epoch.0 <= epoch =>
            {
                EpochEnd { epoch: snapshot.epoch.0, end: snapshot.end }
            }
            _ => known,
        }
    }

    fn append(&mut self, batch: BatchSummary) {
        for header in &batch.batches {
            self.state.note(header.epoch.0, header.base, header.end);
        }
    }

    fn truncate(&mut self, to: Offset) {
        if to >= self.state.end {
            return;
        }
        let end = self.next(|answer| match answer {
            Answer::Truncated(end) => Some(end),
            _ => None,
        });
        self.state.cut(end.unwrap_or(to));
    }

    fn restart_at(&mut self, start: Offset) {
        self.state.begin_at(start);
        self.state.flushed = flushed_after_restart(start);
    }
}

impl RecordedLog for ExtentLog {
    fn extents(batch: &BatchSummary) -> BatchSummary {
        batch.clone()
    }

    fn chunk(bytes: &BatchSummary) -> BatchSummary {
        bytes.clone()
    }

    fn epochs(&self) -> EpochCache {
        self.state.epochs.clone()
    }

    fn latest_snapshot(&self) -> Option<SnapshotId> {
        self.state.snapshot
    }
}

impl DataLog for ExtentLog {
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batch: BatchSummary) {
        for header in &batch.batches {
            let base = self.state.end;
            self.state.note(epoch.0, base, base.plus(header.end.since(header.base)));
        }
    }

    fn headers(batch: &BatchSummary) -> impl Iterator<Item = BatchHeader> + '_ {
        batch.batches.iter().copied()
    }

    fn producers_at(&self, _: Offset) -> Producers {
        let known = self.next(|answer| match answer {
            Answer::Producers(producers) => Some(producers),
            _ => None,
        });
        known.unwrap_or_default()
    }

    fn advance_start(&mut self, start: Offset) {
        self.state.advance_start(start);
    }
}

impl RaftLog for ExtentLog {
    fn read(&self, from: Offset) -> BatchSummary {
        let read = self.next(|answer| match answer {
            Answer::Read(extents) => Some(extents),
            _ => None,
        });
        read.unwrap_or_else(|| BatchSummary::of_batches((from, from, 0), std::iter::empty()))
    }

    fn append_as_leader(&mut self, epoch: Epoch, batch: BatchSummary) {
        DataLog::append_as_leader(self, LeaderEpoch(epoch.0), batch);
    }

    fn append_leader_change(&mut self, epoch: Epoch, _: NodeId) {
        let base = self.state.end;
        self.state.note(epoch.0, base, base.plus(1));
    }

    fn voters_below(&self, _: Offset) -> Option<VotersRecord> {
        let record = self.next(|answer| match answer {
            Answer::Voters(record) => Some(record),
            _ => None,
        });
        self.voters.set(record.flatten());
        self.voters.get()
    }

    fn append_voters(&mut self, epoch: Epoch, _: &Voters) {
        let base = self.state.end;
        self.state.note(epoch.0, base, base.plus(1));
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        self.state.snapshot
    }

    fn read_snapshot(&self, _: SnapshotId, _: u64) -> Option<(BatchSummary, bool)> {
        self.next(|answer| match answer {
            Answer::Chunk(chunk) => Some(chunk),
            _ => None,
        })
        .flatten()
    }

    fn is_damaged(&self) -> bool {
        let is_damaged = self.answers.borrow().front() == Some(&Answer::Damaged);
        is_damaged && self.next(Some).is_some()
    }

    fn facts(&self) -> LogFacts {
        let is_damaged = self.answers.borrow().contains(&Answer::Damaged);
        LogFacts { voters: self.voters.get(), is_damaged }
    }

    fn cut_to_snapshot(&mut self, snapshot: SnapshotId) {
        self.state.snapshot = self.state.snapshot.max(Some(snapshot));
        if self.state.differs_from(snapshot) {
            self.state.begin_at(snapshot.end);
        } else {
            self.state.advance_start(snapshot.end);
        }
    }
}
