//! The log's part of a repair: it starts the job, and puts the new segment in place.

use std::io;

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;

use super::RepairJob;
use super::rewrite::{Change, Repaired};
use crate::disk::open_files::FileKind;
use crate::error::StorageError;
use crate::log::SegmentedLog;
use crate::log::lease::Lease;
use crate::segment::Segment;
use crate::segment::hole::Hole;
use crate::segment::survey::{Epochs, Survey, between};

impl SegmentedLog {
    fn job(&self, lease: Lease, segment: Segment, epochs: EpochCache) -> RepairJob {
        let overlaps = |hole: &Hole| hole.within(segment.base, segment.end).is_some();
        // A compaction marker would outrank that of the other outdated segments.
        let is_purged = segment.base < self.purge_point.0 && self.outdated.iter().all(overlaps);
        RepairJob {
            log: self.home.clone(),
            lease,
            segment,
            start: self.start,
            bridged: self.bridged.iter().copied().filter(overlaps).collect(),
            epochs,
            interval_bytes: self.config.index_interval_bytes,
            aborted: self.with_aborted.get(&segment.base).map(|index| index.checksum),
            is_outdated: self.outdated.iter().any(overlaps),
            compaction_marker: is_purged.then(|| self.next_compaction_marker()),
            divides_at_start: false,
            patch: Vec::new(),
            accepts_loss: false,
            corrects_epochs: false,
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
        let job = self.job(lease, segment, self.epochs.clone());
        // Otherwise the new segment would look outdated after a kill.
        self.drop_compaction_markers(|marker| {
            marker.overlaps(&(segment.base..end)) && !job.is_outdated
        });
        Some(job)
    }

    /// The job that lets the deleted beginning of the first segment go, if that is worth it.
    pub(crate) fn trim_job(&mut self) -> Option<RepairJob> {
        let job = self.has_deleted_beginning().then(|| self.repair_job(self.start))??;
        Some(RepairJob { divides_at_start: true, ..job })
    }

    /// Puts the new segment in place. False if the log has changed its segments meanwhile.
    pub(crate) fn repaired(&mut self, repaired: Repaired) -> bool {
        if !self.cleaning.as_ref().is_some_and(|grant| grant.is_of(&repaired.lease)) {
            return false;
        }
        if let Err(source) = self.replace_damaged(repaired) {
            let path = self.dir();
            self.fail(StorageError::Io { operation: "replace a segment in", path, source });
        }
        self.failure().is_none()
    }

    fn replace_damaged(&mut self, repaired: Repaired) -> io::Result<()> {
        let Repaired { group, old, front, holes, epochs, change, .. } = repaired;
        let (base, was_compacted) = (group.segment.base, old.start < self.clean_points.end());
        if change != Change::Divided {
            // C12: the other replica may have compacted less.
            self.forget_clean_points()?;
        }
        self.put_in_place(group)?;
        self.stop_cleaning()?;
        if let Some(size) = front
            && let Some(at) = self.sealed.iter().position(|segment| segment.base == old.start)
        {
            self.sealed[at] = self.cut(old.start..base, size)?;
        }
        self.replace_epochs(base, old.end, &epochs);
        // The damage of a divided segment may be in its beginning.
        let is_here = |hole: Hole| hole.within(base, old.end).is_some();
        self.holes.retain(|hole| !is_here(*hole));
        self.outdated.retain(|hole| !is_here(*hole));
        self.with_wrong_epochs.retain(|at| *at != old.start || change == Change::Divided);
        self.remove_hole_files(|hole| is_here(hole) && !holes.contains(&hole));
        self.bridged.retain(|hole| !is_here(*hole));
        self.bridged.extend(holes);
        self.fit_compaction_markers();
        if change != Change::Divided {
            self.rebuild_derived(old, change == Change::Patched && !was_compacted);
        }
        Ok(())
    }

    /// The offsets from `base` to `end` have these epochs now.
    fn replace_epochs(&mut self, base: Offset, end: Offset, new: &EpochCache) {
        let known = std::mem::take(&mut self.epochs);
        let earlier = known.entries().iter().copied().filter(|(_, start)| *start < base);
        let next = known.epoch_at(end).filter(|_| end < self.end()).map(|epoch| (epoch, end));
        let later = known.entries().iter().copied().filter(|(_, start)| *start > end);
        for (epoch, start) in earlier.chain(new.entries().iter().copied()).chain(next).chain(later)
        {
            self.epochs.note(epoch, start);
        }
        self.epochs.advance_start(self.start);
        self.epochs_changed = true;
    }

    /// While the log is opened: replaces the damaged parts of a segment by gaps, if valid batches follow them.
    /// `next` is the base of the next segment, if there are records from there on. Nothing is kept behind damage at
    /// `torn_from` or later, where it is the result of a power failure. Returns whether the segment has changed.
    ///
    /// # Errors
    /// `Interrupted` if the disk had only room to divide the segment. The log must then be opened again.
    pub(crate) fn bridge_damage(
        &mut self,
        base: Offset,
        next: Option<Offset>,
        torn_from: Offset,
        epochs: EpochCache,
    ) -> io::Result<bool> {
        let file = self.home.open(FileKind::Log, base)?;
        let whole = Segment::found(base..next.unwrap_or(base.plus(1 << 31)), file.size()?);
        let mut runs = Survey::of(&file, whole, Epochs::Rising).runs(&mut |_, _| Ok(()))?;
        let end = next.or(runs.last().map(|run| run.offsets.end)).unwrap_or(base);
        let missing = between(&runs, base..end);
        let end = missing.iter().find(|gap| gap.end > torn_from).map_or(end, |torn| torn.start);
        if missing.first().is_none_or(|first| first.start >= end) {
            return Ok(false);
        }
        runs.retain(|run| run.offsets.end <= end);
        let mut job = self.job(Lease::default(), Segment { end, ..whole }, epochs);
        let Repaired { group, holes, front, .. } = job.rewrite(&file, runs, None)?;
        self.finish_swap(&group.swap, &mut vec![base])?;
        if let Some(size) = front {
            file.set_len(size)?;
            return Err(io::ErrorKind::Interrupted.into());
        }
        self.bridged.retain(|hole| !holes.contains(hole));
        self.bridged.extend(holes);
        Ok(true)
    }
}
