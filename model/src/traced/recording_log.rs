//! A log that records what it returns to its machine.

use std::cell::RefCell;

use super::{Answer, BatchSummary, LogState, Mark};
use crate::epochs::EpochCache;
use crate::log::{DataLog, Extent, Log, LogFacts, RaftLog, SnapshotId, Voters, VotersRecord};
use crate::producer::{BatchHeader, EndedTransaction, Producers};
use crate::{Epoch, EpochEnd, LeaderEpoch, NodeId, Offset};

/// The methods that a recording needs from a log, in addition to its machine's interface.
pub trait RecordedLog: Log<Batch: Extent> {
    /// A batch without its records.
    fn extents(batch: &Self::Batch) -> BatchSummary;

    /// A chunk of a snapshot from [`RaftLog::read_snapshot`], without its bytes.
    fn chunk(bytes: &Self::Batch) -> BatchSummary;

    /// The first offset of each epoch.
    fn epochs(&self) -> EpochCache;

    /// The latest snapshot; a data log has none.
    fn latest_snapshot(&self) -> Option<SnapshotId>;

    fn mark(&self) -> Mark {
        Mark {
            start: self.start(),
            end: self.end(),
            flushed: self.flushed(),
            last_epoch: self.last_epoch(),
            snapshot: self.latest_snapshot(),
        }
    }

    /// The state of the log, for the beginning of a recording.
    fn state(&self) -> LogState {
        LogState {
            start: self.start(),
            end: self.end(),
            flushed: self.flushed(),
            epochs: self.epochs(),
            snapshot: self.latest_snapshot(),
        }
    }
}

/// The log of a machine, or `()` if it has none.
pub trait OptionalLog {
    fn mark(&self) -> Mark;

    fn state(&self) -> LogState;

    fn has_failed(&self) -> bool;
}

impl OptionalLog for () {
    fn mark(&self) -> Mark {
        Mark::default()
    }

    fn state(&self) -> LogState {
        LogState::default()
    }

    fn has_failed(&self) -> bool {
        false
    }
}

impl<L: RecordedLog> OptionalLog for L {
    fn mark(&self) -> Mark {
        RecordedLog::mark(self)
    }

    fn state(&self) -> LogState {
        RecordedLog::state(self)
    }

    fn has_failed(&self) -> bool {
        Log::has_failed(self)
    }
}

/// `log`, and the results that do not follow from its state.
pub(crate) struct RecordingLog<'a, L> {
    log: &'a mut L,
    answers: RefCell<Vec<Answer>>,
}

impl<'a, L> RecordingLog<'a, L> {
    pub(crate) fn new(log: &'a mut L) -> Self {
        RecordingLog { log, answers: RefCell::default() }
    }

    pub(crate) fn answers(self) -> Vec<Answer> {
        self.answers.into_inner()
    }

    fn note(&self, answer: Answer) {
        self.answers.borrow_mut().push(answer);
    }
}

impl<L: RecordedLog> Log for RecordingLog<'_, L> {
    type Batch = L::Batch;

    fn start(&self) -> Offset {
        self.log.start()
    }

    fn end(&self) -> Offset {
        self.log.end()
    }

    fn flushed(&self) -> Offset {
        self.log.flushed()
    }

    fn last_epoch(&self) -> i32 {
        self.log.last_epoch()
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        self.log.end_of_epoch(epoch)
    }

    fn append(&mut self, batch: L::Batch) {
        self.log.append(batch);
    }

    fn has_failed(&self) -> bool {
        self.log.has_failed()
    }

    fn truncate(&mut self, to: Offset) {
        let cuts = to < self.log.end();
        self.log.truncate(to);
        if cuts {
            self.note(Answer::Truncated(self.log.end()));
        }
    }

    fn restart_at(&mut self, start: Offset) {
        self.log.restart_at(start);
    }
}

impl<L: RecordedLog> RecordedLog for RecordingLog<'_, L> {
    fn extents(batch: &L::Batch) -> BatchSummary {
        L::extents(batch)
    }

    fn chunk(bytes: &L::Batch) -> BatchSummary {
        L::chunk(bytes)
    }

    fn epochs(&self) -> EpochCache {
        self.log.epochs()
    }

    fn latest_snapshot(&self) -> Option<SnapshotId> {
        self.log.latest_snapshot()
    }
}

impl<L: RecordedLog + DataLog> DataLog for RecordingLog<'_, L> {
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batch: L::Batch) {
        DataLog::append_as_leader(self.log, epoch, batch);
    }

    fn headers(batch: &L::Batch) -> impl Iterator<Item = BatchHeader> + '_ {
        L::headers(batch)
    }

    fn producers_at(&self, to: Offset) -> Producers {
        let producers = self.log.producers_at(to);
        self.note(Answer::Producers(producers.clone()));
        producers
    }

    fn restart_with(&mut self, start: Offset, producers: &Producers) {
        self.log.restart_with(start, producers);
    }

    fn note_aborted(&mut self, aborted: &EndedTransaction, stable: Offset) {
        self.log.note_aborted(aborted, stable);
    }

    fn advance_start(&mut self, start: Offset) {
        self.log.advance_start(start);
    }
}

impl<L: RecordedLog + RaftLog> RaftLog for RecordingLog<'_, L> {
    fn read(&self, from: Offset) -> L::Batch {
        let batch = self.log.read(from);
        self.note(Answer::Read(L::extents(&batch)));
        batch
    }

    fn append_as_leader(&mut self, epoch: Epoch, batch: L::Batch) {
        RaftLog::append_as_leader(self.log, epoch, batch);
    }

    fn append_leader_change(&mut self, epoch: Epoch, leader: NodeId) {
        self.log.append_leader_change(epoch, leader);
    }

    fn voters_below(&self, end: Offset) -> Option<VotersRecord> {
        let record = self.log.voters_below(end);
        self.note(Answer::Voters(record));
        record
    }

    fn append_voters(&mut self, epoch: Epoch, voters: &Voters) {
        self.log.append_voters(epoch, voters);
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        self.log.snapshot()
    }

    fn read_snapshot(&self, snapshot: SnapshotId, position: u64) -> Option<(L::Batch, bool)> {
        let chunk = self.log.read_snapshot(snapshot, position);
        let noted = chunk.as_ref().map(|(bytes, last)| (L::chunk(bytes), *last));
        self.note(Answer::Chunk(noted));
        chunk
    }

    fn is_damaged(&self) -> bool {
        let is_damaged = self.log.is_damaged();
        if is_damaged {
            self.note(Answer::Damaged);
        }
        is_damaged
    }

    fn facts(&self) -> LogFacts {
        self.log.facts()
    }

    fn cut_to_snapshot(&mut self, snapshot: SnapshotId) {
        self.log.cut_to_snapshot(snapshot);
    }
}
