//! The log as the replica machine and its trace use it.

use kraft_model::epochs::EpochCache;
use kraft_model::log::{Log, flushed_after_restart};
use kraft_model::raft::SnapshotId;
use kraft_model::replica::{BatchHeader, DataLog, EndedTransaction, Producers};
use kraft_model::trace::{BatchSummary, RecordedLog};
use kraft_model::{EpochEnd, LeaderEpoch, Offset};
use kraft_records::Records;

use super::PartitionLog;
use crate::journal::Journaled;
use crate::log::producers::resume_point::ResumePoints;
use crate::state_files::truncation_notes::TruncationNote;

impl Log for PartitionLog {
    type Batch = Records;

    fn start(&self) -> Offset {
        self.log.start()
    }

    fn end(&self) -> Offset {
        self.log.end()
    }

    fn flushed(&self) -> Offset {
        let committed = self.log.journaled.as_deref().map_or(Offset::ZERO, Journaled::committed);
        let durable = self.log.flushed().max(committed).max(self.log.start());
        self.unsynced_start.map_or(durable, flushed_after_restart)
    }

    fn last_epoch(&self) -> i32 {
        self.log.last_epoch().unwrap_or(0)
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        self.log.end_of_epoch(epoch)
    }

    fn append(&mut self, batch: Records) {
        self.log.append(&batch);
    }

    fn has_failed(&self) -> bool {
        self.log.failure().is_some()
    }

    fn truncate(&mut self, to: Offset) {
        if to < self.log.end() {
            // The batch is removed whole, so the log may end below `to`, but in the same segment.
            let recovery_point = self.log.segment_base(to.max(self.log.start()));
            self.log
                .note_truncation(TruncationNote { recovery_point, log_start: Offset(i64::MAX) });
        }
        self.log.truncate(to);
        (self.expired, self.resume_points) = Default::default();
    }

    fn restart_at(&mut self, start: Offset) {
        self.restart_with(start, &Producers::default());
    }
}

impl RecordedLog for PartitionLog {
    fn extents(batch: &Records) -> BatchSummary {
        batch.extents()
    }

    fn chunk(bytes: &Records) -> BatchSummary {
        bytes.chunk_extents()
    }

    fn epochs(&self) -> EpochCache {
        self.log.epochs().clone()
    }

    fn latest_snapshot(&self) -> Option<SnapshotId> {
        None
    }
}

impl DataLog for PartitionLog {
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batch: Records) {
        self.log.append_as_leader(epoch.0, &batch);
    }

    fn headers(batch: &Records) -> impl Iterator<Item = BatchHeader> + '_ {
        batch.batches().map(|(_, batch)| batch.header())
    }

    fn producers_at(&self, to: Offset) -> Producers {
        self.log.producers_at(to)
    }

    fn restart_with(&mut self, start: Offset, producers: &Producers) {
        self.log.note_truncation(TruncationNote { recovery_point: start, log_start: start });
        // First, because the leader sends them only to a log that has not restarted yet.
        self.log.write_first_snapshot(start, producers);
        self.log.restart_at(start);
        self.unsynced_start = Some(start);
        self.expired = None;
        self.resume_points = ResumePoints::default();
    }

    fn note_aborted(&mut self, aborted: &EndedTransaction, stable: Offset) {
        self.log.note_aborted(aborted, stable);
    }

    fn advance_start(&mut self, start: Offset) {
        if start >= self.log.end() && start > self.log.start() {
            // Otherwise the last segment of a follower would stay until the next records come.
            self.log.roll();
        }
        if start > self.log.start() {
            self.log.keep_producers_below(self.log.segment_base(start), self.expired);
        }
        self.log.advance_start(start);
        self.unsynced_start.take_if(|restart| *restart < self.log.start());
    }
}
