//! Opening a log. After a clean stop the indexes and the last batches are enough; otherwise the unflushed part is
//! scanned, after a kill only from the last resume point on.

mod damage;
mod epochs;
mod found;
mod lost_cache;
mod misnamed;
mod names;
mod resume;
mod segment;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::Offset;

use crate::disk::open_files::{DAMAGED, FileKind, OpenFiles};
use crate::error::{Context, StorageError, is_damage};
use crate::fs::{self, File};
use crate::journal::Appended;
use crate::log::retention::UNDATED_MS;
use crate::log::{LogConfig, SegmentedLog};
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::index;
use crate::segment::{ActiveSegment, Segment};

use damage::{missing, remembered};
use epochs::EpochReader;
pub use found::{Damage, OpenState, Recovery, mark_as_reported};
pub(crate) use lost_cache::has_lost_cache;
use names::Names;

pub(super) use names::segment_base;

impl SegmentedLog {
    /// Opens the log in `dir` and recovers it if necessary. Waits for the disk, so do not call it
    /// on an arbiter.
    ///
    /// # Errors
    ///
    /// I/O errors. Damaged content is not an error; it is reported in [`Recovery`].
    pub fn open(
        dir: &Path,
        config: LogConfig,
        files: Arc<OpenFiles>,
        state: OpenState,
    ) -> Result<(SegmentedLog, Recovery), StorageError> {
        let log = SegmentedLog::empty(dir, config, files, state.log_start);
        let (mut log, recovery) = log.load(state, &[])?;
        if config.flushes_before_ack || recovery.damage.is_some() {
            log.names_changed = true;
            let flushed = log.flush_job().run()?;
            log.flushed_up_to(flushed);
        }
        Ok((log, recovery))
    }

    /// As [`SegmentedLog::open`], for a log that has not read its directory yet, and without a flush. `journaled` are the records
    /// that the journal has of it.
    pub(crate) fn load(
        self,
        state: OpenState,
        journaled: &[Appended],
    ) -> Result<(SegmentedLog, Recovery), StorageError> {
        let (dir, mut log) = (&self.dir(), self);
        let (names, mut state) = log.recover_names(state)?;
        let Names { mut bases, damaged: set_aside, snapshots, has_aborted, indexed, .. } = names;
        log.correct_names(&mut bases, &indexed).context("check the names of segments in", dir)?;
        // Notes can lower the checkpointed start, which may be that of an earlier topic with this name.
        log.start = state.log_start;
        log.active = ActiveSegment::new(log.start.min(log.end()));
        if log.lacks_first_segment(&bases, state) {
            // With an empty one, the missing records are found like others that are missing in the middle.
            let path = log.home.path(FileKind::Log, state.log_start);
            fs::create(&path).context("create", &path)?;
            bases.insert(0, state.log_start);
            (state.clean, state.scan_all) = (false, true);
        }
        let outdated = log.find_outdated(&bases).context("look at the segments in", dir)?;
        let state = state.distrust_deleted_recovery_point();
        let mut recovery = Recovery::default();
        if let Some(&last) = bases.last() {
            log.start = state.log_start.max(bases[0]);
            let has_snapshots = !snapshots.is_empty();
            let (log, recovery, outdated) = (&mut log, &mut recovery, &outdated[..]);
            let mut opening = Opening { log, recovery, state, bases, has_snapshots, outdated };
            if !(state.clean && opening.open_clean()?) {
                opening.recover(last)?;
            }
            opening.compare_with_checkpoints();
        } else if state.known_end() > state.log_start {
            recovery.damage = Some(missing(dir, state));
        }
        let has_earlier_damage = !set_aside.is_empty();
        if recovery.damage.is_none() && has_earlier_damage {
            recovery.damage = Some(remembered(&log, state, set_aside));
        }
        log.remove_void_snapshots(snapshots, state);
        outdated.into_iter().for_each(|marker| log.note_outdated(marker));
        log.fit_holes();
        // A compacted segment must keep its size, and an operator may put a damaged one back.
        if log.compaction_marker_of(log.active.base).is_some()
            || log.has_hole_in(log.active.base, log.end())
        {
            log.roll();
        }
        let synced = state.recovery_point.min(log.end());
        log.replay(journaled, &mut recovery)?;
        if !has_earlier_damage {
            log.forget_repaired_damage(state, &mut recovery)?;
        }
        if has_aborted || recovery.with_markers.is_some() {
            recovery.indexes_rebuilt += log.load_aborted(recovery.with_markers)?;
        }
        if log.end() < log.start {
            // The records below were deleted, and their offsets must not be used again.
            log.restart_at(log.start);
        }
        let is_whole = state.clean && recovery.scanned_bytes == 0 && recovery.damage.is_none();
        log.flushed = if is_whole { log.end() } else { synced };
        log.flushed = log.flushed.max(log.start);
        // A killed process may not have synced the names of its segments, and the next flush counts for them.
        log.names_changed |= !is_whole;
        // The scan has dealt with it.
        log.home.first_corrupt.take();
        recovery.high_watermark = state.high_watermark.min(log.end());
        Ok((log, recovery))
    }

    /// Appends those of the journal's records that continue the log.
    fn replay(
        &mut self,
        journaled: &[Appended],
        recovery: &mut Recovery,
    ) -> Result<(), StorageError> {
        for appended in journaled {
            let Some(records) = appended.continuing(self.end(), self.last_epoch()) else {
                continue;
            };
            if records.batches().any(|(_, batch)| batch.marker.is_some()) {
                recovery.with_markers.get_or_insert(self.active.base);
            }
            self.append(&records);
            if let Some(failure) = self.take_failure() {
                return Err(failure);
            }
            if records.batches().any(|(_, batch)| batch.max_timestamp < 0) {
                let undated = self.home.set_modified_ms(self.active.base, UNDATED_MS);
                undated.context("date a segment in", &self.dir())?;
            }
            recovery.replayed_bytes += records.bytes.len() as u64;
        }
        Ok(())
    }

    /// Damage is no loss if the journal had all that it has taken, as after a write that was torn inside a sector.
    fn forget_repaired_damage(
        &self,
        state: OpenState,
        recovery: &mut Recovery,
    ) -> Result<(), StorageError> {
        let Some(damage) = &recovery.damage else { return Ok(()) };
        let is_repaired = recovery.replayed_bytes > 0
            && self.end() >= damage.former_end.max(state.high_watermark)
            && !self.has_holes();
        if is_repaired {
            mark_as_reported(&damage.set_aside).context("rename files in", &self.dir())?;
            recovery.damage = None;
        }
        Ok(())
    }
}

struct Opening<'a> {
    log: &'a mut SegmentedLog,
    recovery: &'a mut Recovery,
    state: OpenState,
    /// The base offsets of the segments; at least one.
    bases: Vec<Offset>,
    has_snapshots: bool,
    outdated: &'a [CompactionMarker],
}

impl Opening<'_> {
    fn path(&self, base: Offset) -> PathBuf {
        self.log.home.path(FileKind::Log, base)
    }

    fn file(&self, base: Offset) -> Result<Arc<File>, StorageError> {
        self.log.home.open(FileKind::Log, base).context("open", &self.path(base))
    }

    fn size(&self, base: Offset) -> Result<u64, StorageError> {
        let path = self.path(base);
        Ok(fs::status(&path).context("look at", &path)?.size)
    }

    /// Opens the files without a scan. False if the last segment is not as a clean stop leaves it;
    /// nothing was changed then.
    fn open_clean(&mut self) -> Result<bool, StorageError> {
        for pair in self.bases.windows(2) {
            let size = self.size(pair[0])?;
            self.log.sealed.push(Segment::found(pair[0]..pair[1], size));
        }
        let last = &self.bases[self.bases.len() - 1..];
        let size = self.size(last[0])?;
        let interval = self.log.config.index_interval_bytes;
        match ActiveSegment::load(&self.log.home, last[0], size, interval) {
            Ok((active, rebuilt)) => {
                self.log.active = active;
                self.recovery.indexes_rebuilt += u32::from(rebuilt);
            }
            Err(error) if is_damage(&error) => {
                self.log.sealed.clear();
                return Ok(false);
            }
            Err(error) => return Err(error).context("read", &self.path(last[0])),
        }
        match self.load_epochs(self.log.end()) {
            Err(error) if error.is_damage() => {
                self.log.sealed.clear();
                Ok(false)
            }
            loaded => loaded.map(|_| true),
        }
    }

    /// If the part that was flushed turns out to be damaged, all of the log is scanned, which finds
    /// where the damage begins.
    fn recover(&mut self, last: Offset) -> Result<(), StorageError> {
        match self.recover_from_point(last) {
            Err(error) if error.is_damage() && !self.state.scan_all => {
                self.log.sealed.clear();
                self.state.scan_all = true;
                self.recover_from_point(last)
            }
            recovered => recovered,
        }
    }

    /// Scans from the resume point on, or else from the recovery point's segment. That is at least the last one, because
    /// a truncation may have made it the last one after the checkpoint was written.
    fn recover_from_point(&mut self, last: Offset) -> Result<(), StorageError> {
        let bases = self.bases.clone();
        let point = self.state.recovery_point;
        // A flush of the whole log does not include the indexes of the last segment. If that has become full
        // since, they are complete after a kill, but not after a power failure.
        let has_indexes = |base: &Offset| *base < point || self.state.intact && *base == point;
        let mut first = bases.partition_point(has_indexes).saturating_sub(1);
        if self.state.scan_all {
            first = 0;
        }
        let resume_point = self.resume_point();
        first = resume_point.map_or(first, |(index, _)| index.max(first));
        for index in 0..first {
            if !self.open_sealed(bases[index], bases[index + 1])? {
                first = index;
                break;
            }
        }
        // If an error is more than a wrong index, the scan meets it again.
        let resumes =
            |(index, at)| index == first && self.resume(bases[first], at).unwrap_or(false);
        let mut reader = None;
        if !resume_point.is_some_and(resumes) {
            self.log.active = ActiveSegment::new(bases[first]);
            reader = self.load_epochs(bases[first])?;
        }
        let mut epochs = match reader {
            Some(reader) => reader,
            None => EpochReader::new(self.stored_epochs()?, self.log.may_repair),
        };
        for (index, &base) in bases.iter().enumerate().skip(first) {
            let next = bases.get(index + 1).copied();
            if !self.recover_segment(base, next, &mut epochs)? {
                return self.drop_segments(&bases[index + 1..]);
            }
            if base != last {
                self.log.roll();
            }
        }
        Ok(())
    }

    /// If the log is shorter than the checkpoints say, records are lost, even if its end looks
    /// valid.
    fn compare_with_checkpoints(&mut self) {
        let (end, known_end) = (self.log.end(), self.state.known_end());
        if end < known_end && self.recovery.damage.is_none() {
            let position = self.log.active.size;
            let reason = format!("it ends at {end}, but reached at least {known_end}");
            self.report(self.log.active.base, end, position, reason, known_end);
        }
    }

    /// Opens a segment below the recovery point. False if it does not reach the next one.
    fn open_sealed(&mut self, base: Offset, next: Offset) -> Result<bool, StorageError> {
        let size = self.size(base)?;
        let mut segment = Segment::found(base..next, size);
        let file = self.file(base)?;
        let home = &self.log.home;
        let is_sane = |kind| -> io::Result<bool> {
            let file = match home.open(kind, base) {
                Ok(file) => file,
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
                Err(error) => return Err(error),
            };
            match kind {
                FileKind::TimeIndex => index::times_are_sane(&file),
                _ => index::offsets_are_sane(&file, size),
            }
        };
        let looked = is_sane(FileKind::OffsetIndex)
            .and_then(|offsets| Ok(offsets && is_sane(FileKind::TimeIndex)?));
        if !looked.context("read the indexes of", &self.path(base))? {
            let Some(rebuilt) = self.rebuild_indexes(base, size)? else { return Ok(false) };
            segment = Segment { end: next, ..rebuilt };
        }
        let Ok(Some(size)) = segment.measure(&self.log.home) else { return Ok(false) };
        self.cut(&file, base, size)?;
        self.log.sealed.push(Segment { size, measured: Some(size), ..segment });
        Ok(true)
    }

    fn rebuild_indexes(
        &mut self,
        base: Offset,
        size: u64,
    ) -> Result<Option<Segment>, StorageError> {
        self.recovery.indexes_rebuilt += 1;
        self.remove_indexes(base)?;
        let interval = self.log.config.index_interval_bytes;
        match ActiveSegment::load(&self.log.home, base, size, interval) {
            Ok((active, _)) => Ok(Some(active.seal(&self.log.home))),
            Err(error) if is_damage(&error) => Ok(None),
            Err(error) => Err(error).context("read", &self.path(base)),
        }
    }

    fn remove_indexes(&self, base: Offset) -> Result<(), StorageError> {
        let home = &self.log.home;
        home.remove_indexes(base).context("delete the indexes of", &self.path(base))
    }

    /// Cuts a segment to `size` bytes, if it is longer: a write was incomplete, or a truncation has
    /// not reached the disk. This is synced before anything is written there again.
    fn cut(&self, file: &File, base: Offset, size: u64) -> Result<(), StorageError> {
        let cut = || {
            if file.size()? > size {
                file.set_len(size)?;
                file.sync_all()
            } else {
                Ok(())
            }
        };
        cut().context("truncate", &self.path(base))
    }
}
