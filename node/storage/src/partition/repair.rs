//! The checks and repairs of a partition's log (D9).

use kraft_model::replica::Producers;
use kraft_model::{LeaderEpoch, Offset};

use super::PartitionLog;
use crate::error::{Context, StorageError};
use crate::repair::{CheckJob, Checked, Findings, RepairJob, Repaired};
use crate::segment::hole::Hole;

impl PartitionLog {
    /// The offsets whose records are damaged or missing, in order.
    pub fn holes(&self) -> Vec<Hole> {
        self.log.holes()
    }

    /// The first offset from `from` on that is neither deleted nor in a hole. It may be beyond the
    /// log's end.
    pub fn first_outside_holes(&self, from: Offset) -> Offset {
        let mut first = from.max(self.log.start);
        for hole in self.holes() {
            if (hole.from..hole.to).contains(&first) {
                first = hole.to;
            }
        }
        first
    }

    pub fn has_holes(&self) -> bool {
        self.log.has_holes()
    }

    /// Where a search, a snapshot, retention or a truncation has met damage since the last call.
    pub fn take_suspicion(&self) -> Option<Offset> {
        self.log.home.first_corrupt.take()
    }

    /// Whether the segment with this offset has batches that [`RepairJob::corrects_epochs`] would save.
    pub fn has_wrong_epochs(&self, offset: Offset) -> bool {
        self.log.with_wrong_epochs.contains(&self.log.segment_base(offset))
    }

    /// Whether the segment with this offset may be an older copy of one that compaction has written (C15).
    pub fn is_outdated(&self, offset: Offset) -> bool {
        self.log.outdated.iter().any(|hole| (hole.from..hole.to).contains(&offset))
    }

    /// D10: no batch can have an epoch that its partition has not reached. If only the last one has, and no checkpoint
    /// confirms it, it counts as damaged. Returns its offset.
    pub fn doubt_epoch_above(&mut self, reached: LeaderEpoch, committed: Offset) -> Option<Offset> {
        let log = &mut self.log;
        let &(epoch, start) = log.epochs.entries().last()?;
        if epoch <= reached.0 || start < committed {
            return None;
        }
        let (_, batch) = log.segment_containing(start).batch_at(&log.home, start).ok()??;
        (batch.end() == log.end()).then(|| {
            log.epochs.truncate(start);
            log.epochs.note(log.epochs.last().unwrap_or(0), start);
            start
        })
    }

    /// The end of the segment that contains `offset`.
    pub fn segment_end(&self, offset: Offset) -> Offset {
        self.log.segment_end(offset)
    }

    /// A check of the segment that contains `offset`. Report its result to [`PartitionLog::checked`].
    pub fn check_job(&self, offset: Offset) -> CheckJob {
        self.log.check_job(self.topic, offset)
    }

    /// Notes the holes, and replaces wrong indexes. `None` if the check must be repeated, because segments have changed.
    pub fn checked(&mut self, checked: Checked) -> Option<Findings> {
        self.log.checked(checked)
    }

    /// Changes whenever segments are cut or replaced, which voids the result of a check.
    pub fn version(&self) -> u64 {
        self.log.version
    }

    /// Rebuilds the wrong indexes of aborted transactions from `offset` on. Returns whether there were any.
    pub fn restore_aborted(&mut self, offset: Offset) -> bool {
        let first = self.log.segment_base(offset);
        let bases: Vec<_> = self.log.with_aborted.range(first..).map(|(base, _)| *base).collect();
        bases.into_iter().filter(|base| self.log.restore_aborted(*base, 0)).count() > 0
    }

    /// The repair of the segment that contains `offset`. Report its result to [`PartitionLog::repaired`], or its
    /// failure to [`PartitionLog::end_cleaning`].
    pub fn repair_job(&mut self, offset: Offset) -> Option<RepairJob> {
        self.log.repair_job(offset)
    }

    /// Puts the new segment in place. False if the repair must be repeated, because segments have changed.
    pub fn repaired(&mut self, repaired: Repaired) -> bool {
        self.log.repaired(repaired)
    }

    /// The producer state at the log's end.
    ///
    /// # Errors
    /// If the batches since the last snapshot cannot be read.
    pub fn producers(&self) -> Result<Producers, StorageError> {
        self.log.try_producers_at(self.log.end()).context("read the batches in", &self.dir())
    }

    /// The first offset of the epoch that the record at `offset` has.
    pub(crate) fn epoch_start(&self, offset: Offset) -> Option<Offset> {
        self.log.epochs().entries().iter().map(|&(_, start)| start).rfind(|start| *start <= offset)
    }
}
