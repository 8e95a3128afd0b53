//! A repaired segment while it is written: valid batches, fetched ones between them, and gaps for the rest.

use std::io;

use kraft_model::epochs::EpochCache;
use kraft_model::{LeaderEpoch, Offset};
use kraft_records::{RecordBatch, STAMP};

use super::RepairJob;
use crate::cleaner::Output;
use crate::fs::File;
use crate::read::BatchBoundary;
use crate::read::valid_batch::ValidBatches;
use crate::segment::hole::Hole;
use crate::segment::survey::Run;

pub(super) struct Writer<'a> {
    pub job: &'a RepairJob,
    pub output: Output,
    /// The next offset.
    pub end: Offset,
    pub epochs: EpochCache,
    pub holes: Vec<Hole>,
}

impl Writer<'_> {
    pub(super) fn copy(&mut self, file: &File, run: &Run) -> io::Result<()> {
        let job = self.job;
        let from = BatchBoundary { offset: run.offsets.start, position: run.bytes.start };
        let mut batches =
            ValidBatches::new(file, run.bytes.end, from, None, &job.log.first_corrupt);
        while let Some((_, batch)) = batches.next()? {
            if !job.keeps(&batch) {
                continue;
            }
            let known = job.epochs.epoch_at(batch.last_offset()).filter(|_| job.corrects_epochs);
            let epoch = known.unwrap_or(batch.leader_epoch.0);
            self.fill(batch.base, epoch)?;
            let bytes = batches.bytes(&batch)?;
            if epoch == batch.leader_epoch.0 {
                self.push(&batch, bytes)?;
            } else {
                let corrected = [&batch.stamped(batch.base, epoch), &bytes[STAMP..]].concat();
                self.push(&batch.placed(batch.base, epoch), &corrected)?;
            }
        }
        Ok(())
    }

    fn push(&mut self, batch: &RecordBatch, bytes: &[u8]) -> io::Result<()> {
        self.epochs.note(batch.leader_epoch.0, batch.base);
        self.end = batch.end();
        self.output.push(bytes)
    }

    /// Writes the offsets below `to`, where a batch of `next_epoch` follows.
    pub(super) fn fill(&mut self, to: Offset, next_epoch: i32) -> io::Result<()> {
        let job = self.job;
        for records in &job.patch {
            if self.end >= to {
                break;
            }
            for (at, batch) in records.batches().take_while(|(_, batch)| batch.base < to) {
                let epoch = batch.leader_epoch;
                if !(self.epochs.last().unwrap_or(0)..=next_epoch).contains(&epoch.0) {
                    continue;
                }
                // C11: the gaps of two replicas need not have the same boundaries.
                let (base, end) = (batch.base.max(self.end), batch.end().min(to));
                if batch.is_gap() && base < end {
                    self.bridge(base, epoch.0)?;
                    self.push_empty(RecordBatch::gap(self.end, end, epoch))?;
                } else if (base, end) == (batch.base, batch.end()) {
                    self.bridge(base, epoch.0)?;
                    self.push(&batch, &records.bytes[at..at + batch.size])?;
                }
            }
        }
        self.bridge(to, next_epoch)
    }

    /// Writes gaps for offsets whose records are missing.
    fn bridge(&mut self, to: Offset, next_epoch: i32) -> io::Result<()> {
        let hole = Hole { from: self.end, to }.within(self.job.start, to);
        self.holes.extend(hole.filter(|_| !self.job.accepts_loss));
        while self.end < to {
            let known = &self.job.epochs;
            let change =
                known.entries().iter().map(|&(_, start)| start).find(|start| *start > self.end);
            let epoch = known.epoch_at(self.end.max(self.job.start)).unwrap_or(0).min(next_epoch);
            let end = change.unwrap_or(to).min(to).min(self.end.plus(i32::MAX.into()));
            let epoch = LeaderEpoch(epoch.max(self.epochs.last().unwrap_or(0)));
            let is_given_up = self.job.accepts_loss || end <= self.job.start;
            let empty = if is_given_up { RecordBatch::gap } else { RecordBatch::hole };
            self.push_empty(empty(self.end, end, epoch))?;
        }
        Ok(())
    }

    fn push_empty(&mut self, batch: RecordBatch) -> io::Result<()> {
        self.push(&batch, &batch.without_records())
    }
}
