//! Writes a damaged segment again: its valid batches, and between them those of another replica.

use std::io;
use std::ops::Range;
use std::time::SystemTime;

use kraft_model::epochs::EpochCache;
use kraft_model::{LeaderEpoch, Offset};
use kraft_records::{RecordBatch, Records};

use super::survey::{Run, Survey, between};
use crate::cleaner::{Group, Output, Staging};
use crate::error::{Context, StorageError};
use crate::files::FileKind;
use crate::fs::{self, File};
use crate::hole::Hole;
use crate::lease::Lease;
use crate::limits::CLEANER_READ;
use crate::log::SegmentedLog;
use crate::read::not_a_batch;
use crate::scan::Window;
use crate::segment::{LogFiles, Segment};

/// A valid beginning of this size stays a segment of its own, and is not copied.
const LARGE_FRONT: u64 = 64 << 20;

/// Prepares a new segment, on a thread that may wait for the disk.
pub struct RepairJob {
    log: LogFiles,
    lease: Lease,
    segment: Segment,
    end: Offset,
    /// Records below the log's start need no repair.
    start: Offset,
    /// The holes that already have their files.
    bridged: Vec<Hole>,
    epochs: EpochCache,
    interval_bytes: u32,
    /// Committed records of other replicas, in order.
    pub patch: Vec<Records>,
    /// Records that are still missing are given up: they leave a gap, as compacted ones do.
    pub accepts_loss: bool,
}

/// The result of a [`RepairJob`], for [`PartitionLog::repaired`](crate::PartitionLog::repaired).
pub struct Repaired {
    group: Group,
    lease: Lease,
    /// The offsets of the old segment.
    old: Range<Offset>,
    /// The size of its beginning, if that stays.
    front: Option<u64>,
    /// The holes that are left.
    holes: Vec<Hole>,
    epochs: EpochCache,
}

/// A new segment while it is written.
struct Writer<'a> {
    job: &'a RepairJob,
    output: Output,
    /// The next offset.
    end: Offset,
    epochs: EpochCache,
    holes: Vec<Hole>,
}

impl RepairJob {
    /// # Errors
    /// I/O errors. The log is not changed.
    pub fn run(self) -> Result<Repaired, StorageError> {
        self.repair().context("repair", &self.log.path(FileKind::Log, self.segment.base))
    }

    fn repair(&self) -> io::Result<Repaired> {
        let Segment { base, size, .. } = self.segment;
        let file = match self.log.open(FileKind::Log, base) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return self.write(None, &[], None);
            }
            file => file?,
        };
        let mut front = Run { bytes: 0..0, offsets: base..base };
        let survey =
            Survey { file: &file, size, offsets: base..self.end, epochs: Some(&self.epochs) };
        let mut runs = survey.runs(&mut |position, batch| {
            if position == front.bytes.end && self.keeps(batch) {
                (front.bytes.end, front.offsets.end) = (position + batch.size as u64, batch.end());
            }
            Ok(())
        })?;
        let stays = front.bytes.end >= LARGE_FRONT
            && front.offsets.end < self.end
            && !self.log.is_detached(FileKind::Log, base, &file)?;
        if let Some(first) = runs.first_mut().filter(|_| stays) {
            (first.bytes.start, first.offsets.start) = (front.bytes.end, front.offsets.end);
        }
        self.write(Some(&file), &runs, stays.then_some(front))
    }

    /// A gap below the log's start may stand for the deleted part of a batch, which another replica sends whole.
    fn keeps(&self, batch: &RecordBatch) -> bool {
        !(batch.is_hole() || batch.is_gap() && batch.end() <= self.start)
    }

    /// F1: the log may start inside a batch. A lost first segment was replaced by one that begins at the start.
    fn base(&self) -> Offset {
        let first = self.patch.first().filter(|_| self.segment.base == self.start);
        first.map_or(self.segment.base, |records| records.base.min(self.segment.base))
    }

    fn write(&self, file: Option<&File>, runs: &[Run], front: Option<Run>) -> io::Result<Repaired> {
        let base = front.as_ref().map_or(self.base(), |front| front.offsets.end);
        let staging = Staging::new(&self.log, base)?;
        let output = Output::new(staging.files(), base, self.interval_bytes)?;
        let (epochs, holes) = (EpochCache::default(), Vec::new());
        let mut writer = Writer { job: self, output, end: base, epochs, holes };
        for (file, run) in file.into_iter().cycle().zip(runs) {
            writer.copy(file, run)?;
        }
        writer.fill(self.end, i32::MAX)?;
        let Writer { output, epochs, holes, .. } = writer;
        holes.iter().try_for_each(|hole| self.note(*hole, file, runs))?;
        self.log.place.sync()?;
        let modified =
            file.map_or(Ok(SystemTime::now()), |it| it.status().map(|it| it.modified))?;
        let (segment, aborted) = output.finish(modified)?;
        let group = Group { swap: staging.complete(&self.lease, self.end)?, segment, aborted };
        let (lease, old) = (self.lease.clone(), base.min(self.segment.base)..self.end);
        Ok(Repaired { group, lease, old, front: front.map(|it| it.bytes.end), holes, epochs })
    }

    /// Creates the file of a hole. It gets the damaged bytes, as far as they can be read and there is room.
    fn note(&self, hole: Hole, file: Option<&File>, runs: &[Run]) -> io::Result<()> {
        if self.bridged.contains(&hole) {
            return Ok(());
        }
        let note = self.log.place.within(|dir| fs::create(dir.join(hole.name())))?;
        let Some(file) = file else { return Ok(()) };
        let from = runs.iter().rfind(|run| run.offsets.start <= hole.from).map(|it| it.bytes.end);
        let to = runs.iter().find(|run| run.offsets.end >= hole.to).map(|it| it.bytes.start);
        let (from, to) = (from.unwrap_or(0), to.unwrap_or(file.size()?));
        let _ = (from..to).step_by(CLEANER_READ).try_for_each(|at| {
            note.write_all_at(&file.read_at(at, CLEANER_READ.min((to - at) as usize))?, at - from)
        });
        Ok(())
    }
}

impl Writer<'_> {
    fn copy(&mut self, file: &File, run: &Run) -> io::Result<()> {
        let mut window = Window::new(file, run.bytes.end);
        let (mut position, mut base) = (run.bytes.start, run.offsets.start);
        while position < run.bytes.end {
            let batch = window.batch(position, base, i32::MIN)?.map_err(not_a_batch)?;
            if self.job.keeps(&batch) {
                self.fill(batch.base, batch.leader_epoch.0)?;
                self.push(&batch, window.at(position, batch.size)?)?;
            }
            (position, base) = (position + batch.size as u64, batch.end());
        }
        Ok(())
    }

    fn push(&mut self, batch: &RecordBatch, bytes: &[u8]) -> io::Result<()> {
        self.epochs.note(batch.leader_epoch.0, batch.base);
        self.end = batch.end();
        self.output.push(bytes)
    }

    /// Writes the offsets below `to`, where a batch of `next_epoch` follows.
    fn fill(&mut self, to: Offset, next_epoch: i32) -> io::Result<()> {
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
                // C11: the gaps of two replicas need not have the same borders.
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
            let change = known.entries().iter().map(|it| it.1).find(|start| *start > self.end);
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

impl SegmentedLog {
    fn job(&self, lease: Lease, segment: Segment, end: Offset, epochs: EpochCache) -> RepairJob {
        let overlaps = |hole: &Hole| hole.within(segment.base, end).is_some();
        RepairJob {
            log: self.home.clone(),
            lease,
            segment,
            end,
            start: self.start,
            bridged: self.bridged.iter().copied().filter(overlaps).collect(),
            epochs,
            interval_bytes: self.config.index_interval_bytes,
            patch: Vec::new(),
            accepts_loss: false,
        }
    }

    /// The repair of the segment that contains `offset`. It takes the place of a cleaning.
    pub(crate) fn repair_job(&mut self, offset: Offset) -> Option<RepairJob> {
        self.end_cleaning();
        if offset >= self.active.base {
            self.roll();
        }
        let (segment, end) = self.segment_at(offset);
        if segment.base == self.active.base || self.failure().is_some() {
            return None;
        }
        let lease = Lease::default();
        self.cleaning = Some(lease.grant(end));
        Some(self.job(lease, segment, end, self.epochs.clone()))
    }

    /// Puts the new segment in place. False if the log has changed its segments meanwhile.
    pub(crate) fn repaired(&mut self, repaired: Repaired) -> bool {
        if !self.cleaning.as_ref().is_some_and(|it| it.is_of(&repaired.lease)) {
            return false;
        }
        if let Err(source) = self.replace_damaged(repaired) {
            let path = self.dir();
            self.fail(StorageError::Io { operation: "replace a segment in", path, source });
        }
        self.failure().is_none()
    }

    fn replace_damaged(&mut self, repaired: Repaired) -> io::Result<()> {
        let Repaired { group, old, front, holes, epochs, .. } = repaired;
        let base = group.segment.base;
        // C12: the other replica may have compacted less.
        self.forget_clean_points()?;
        self.put_in_place(group)?;
        self.stop_cleaning()?;
        if let Some(size) = front
            && let Some(front) = self.sealed.iter_mut().find(|it| it.base == old.start)
        {
            *front = Segment { base: old.start, size, largest: None, is_unsynced: true };
            self.home.open(FileKind::Log, old.start)?.set_len(size)?;
        }
        let known = std::mem::take(&mut self.epochs);
        let earlier = known.entries().iter().copied().filter(|(_, start)| *start < base);
        let next = known.epoch_at(old.end).filter(|_| old.end < self.end()).map(|it| (it, old.end));
        let later = known.entries().iter().copied().filter(|(_, start)| *start > old.end);
        for (epoch, start) in
            earlier.chain(epochs.entries().iter().copied()).chain(next).chain(later)
        {
            self.epochs.note(epoch, start);
        }
        self.epochs.advance_start(self.start);
        self.epochs_changed = true;
        self.rebuild_aborted_after_repair(old.clone());
        let is_here = |hole: Hole| hole.within(old.start, old.end).is_some();
        self.holes.retain(|hole| !is_here(*hole));
        self.remove_hole_files(|hole| is_here(hole) && !holes.contains(&hole));
        self.bridged.retain(|hole| !is_here(*hole));
        self.bridged.extend(holes);
        Ok(())
    }

    /// While the log is opened: replaces the damaged parts of a segment by gaps, if valid batches follow them.
    /// `next` is the base of the next segment, if there are records from there on. Nothing is kept behind damage at
    /// `torn_from` or later, where it is the result of a power failure. Returns whether the segment has changed.
    pub(crate) fn bridge_damage(
        &mut self,
        base: Offset,
        next: Option<Offset>,
        torn_from: Offset,
        epochs: EpochCache,
    ) -> io::Result<bool> {
        let file = self.home.open(FileKind::Log, base)?;
        let (size, offsets) = (file.size()?, base..next.unwrap_or(base.plus(1 << 31)));
        let mut runs =
            Survey { file: &file, size, offsets, epochs: None }.runs(&mut |_, _| Ok(()))?;
        let end = next.or(runs.last().map(|run| run.offsets.end)).unwrap_or(base);
        let missing = between(&runs, base..end);
        let end = missing.iter().find(|it| it.end > torn_from).map_or(end, |torn| torn.start);
        if missing.first().is_none_or(|first| first.start >= end) {
            return Ok(false);
        }
        runs.retain(|run| run.offsets.end <= end);
        let segment = Segment { base, size, largest: None, is_unsynced: false };
        let job = self.job(Lease::default(), segment, end, epochs);
        let Repaired { group, holes, .. } = job.write(Some(&file), &runs, None)?;
        self.finish_swap(&group.swap, &mut vec![base])?;
        self.bridged.retain(|hole| !holes.contains(hole));
        self.bridged.extend(holes);
        Ok(true)
    }
}
