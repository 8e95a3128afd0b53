//! Opening a log. After a clean stop the indexes and the last batches are enough; otherwise the unflushed part is
//! scanned, after a kill only from the last resume point on.

mod damage;
mod epochs;
mod found;
mod misnamed;
mod names;
mod resume;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::Offset;

use crate::error::{Context, StorageError, is_damage};
use crate::files::{DAMAGED, FileKind, OpenFiles};
use crate::fs::{self, File};
use crate::imprint::Imprint;
use crate::index;
use crate::log::{LogConfig, SegmentedLog};
use crate::scan::{ScanStart, Verdict, former_end, scan_below};
use crate::segment::{ActiveSegment, Segment};

use damage::{missing, remembered};
use epochs::EpochReader;
pub use found::{Damage, OpenState, Recovery, mark_as_reported};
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
        SegmentedLog::empty(dir, config, files, state.log_start).load(state)
    }

    /// As [`SegmentedLog::open`], for a log that has not read its directory yet.
    pub(crate) fn load(self, state: OpenState) -> Result<(SegmentedLog, Recovery), StorageError> {
        let (dir, mut log) = (&self.dir(), self);
        let (names, mut state) = log.recover_names(state)?;
        let Names { mut bases, damaged: set_aside, snapshots, has_aborted, indexed, .. } = names;
        log.correct_names(&mut bases, &indexed).context("check the names of segments in", dir)?;
        log.start = state.log_start.max(log.start);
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
        if recovery.damage.is_none() && !set_aside.is_empty() {
            recovery.damage = Some(remembered(&log, state, set_aside));
        }
        log.remove_void_snapshots(snapshots, state);
        outdated.into_iter().for_each(|imprint| log.note_outdated(imprint));
        log.fit_holes();
        // A compacted segment must keep its size, and an operator may put a damaged one back.
        if log.imprint_of(log.active.base).is_some() || log.has_hole_in(log.active.base, log.end())
        {
            log.roll();
        }
        if has_aborted || recovery.with_markers.is_some() {
            recovery.indexes_rebuilt += log.load_aborted(recovery.with_markers)?;
        }
        if log.end() < log.start {
            // The records below were deleted, and their offsets must not be used again.
            log.restart_at(log.start);
        }
        let is_whole = state.clean && recovery.scanned_bytes == 0 && recovery.damage.is_none();
        log.flushed = if is_whole { log.end() } else { state.recovery_point.min(log.end()) };
        log.flushed = log.flushed.max(log.start);
        // A killed process may not have synced the names of its segments, and the next flush counts for them.
        log.names_changed |= !is_whole;
        if log.config.sync_on_open || recovery.damage.is_some() {
            log.names_changed = true;
            let flushed = log.flush_job().run()?;
            log.flushed_up_to(flushed);
        }
        // The scan has dealt with it.
        log.home.suspicion.take();
        recovery.high_watermark = state.high_watermark.min(log.end());
        Ok((log, recovery))
    }
}

struct Opening<'a> {
    log: &'a mut SegmentedLog,
    recovery: &'a mut Recovery,
    state: OpenState,
    /// The base offsets of the segments; at least one.
    bases: Vec<Offset>,
    has_snapshots: bool,
    outdated: &'a [Imprint],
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

    /// Scans the rest of the active segment, or the next one if that is empty. False if the log ends in it; later
    /// segments must then be removed.
    fn recover_segment(
        &mut self,
        base: Offset,
        next: Option<Offset>,
        epochs: &mut EpochReader,
    ) -> Result<bool, StorageError> {
        let path = self.path(base);
        let file = self.file(base)?;
        let from = self.begin_scan(base)?;
        let log = &mut *self.log;
        let interval = log.config.index_interval_bytes;
        let mut has_marker = false;
        let scan = scan_below(&file, from, next, |position, batch| {
            has_marker |= batch.marker.is_some();
            epochs.note(&mut log.epochs, batch);
            log.appended.note(base, position, batch);
            log.active.note(position, batch, interval);
            log.active.spill_if_due(&log.home);
        })
        .context("read", &path)?;
        let is_whole = scan.verdict == Verdict::Whole && next.is_none_or(|next| next == scan.end);
        // A kill can interrupt a write. That is no reason to read the part below the resume point.
        let is_interrupted = from.position > 0
            && next.is_none()
            && resume::is_last_write(&file, &scan).context("read", &path)?;
        if !is_whole && !is_interrupted && self.bridge(base, next)? {
            self.log.active = ActiveSegment::new(base);
            self.log.epochs.truncate(base);
            self.log.appended.truncate(base);
            self.log.drop_imprints(|it| it.base == base && !self.outdated.contains(it));
            return self.recover_segment(base, next, epochs);
        }
        let log = &mut *self.log;
        // The marker of a transaction may be in a hole, or the index may have the entry of one.
        if has_marker || log.has_holes() {
            self.recovery.with_markers.get_or_insert(from.offset);
        }
        log.epochs_changed = true;
        log.active.note_append(scan.end, scan.valid_bytes);
        self.recovery.scanned_bytes += scan.size - from.position;
        let point = self.state.recovery_point;
        match scan.verdict {
            Verdict::Whole => match next {
                // After a power failure, a later segment may have reached the disk before this one.
                Some(next) if next > scan.end && scan.end >= point && !self.state.intact => {
                    Ok(false)
                }
                Some(next) if next != scan.end => {
                    let reason =
                        format!("it ends at {}, the next segment begins at {next}", scan.end);
                    self.keep_valid_front(base, scan.end, scan.valid_bytes, reason, scan.end)?;
                    Ok(false)
                }
                _ => {
                    self.cut(&file, base, scan.valid_bytes)?;
                    Ok(true)
                }
            },
            Verdict::Torn if scan.end >= point => {
                self.cut(&file, base, scan.valid_bytes)?;
                self.recovery.truncated_bytes += scan.size - scan.valid_bytes;
                Ok(false)
            }
            Verdict::Torn => {
                let reason = "it ends inside a batch that was flushed".to_owned();
                self.keep_valid_front(base, scan.end, scan.valid_bytes, reason, point)?;
                Ok(false)
            }
            Verdict::Damaged(error) => {
                let at_least = scan.end.plus(1);
                let former =
                    former_end(&file, scan.valid_bytes + 1, at_least).context("read", &path)?;
                self.keep_valid_front(base, scan.end, scan.valid_bytes, error.to_string(), former)?;
                Ok(false)
            }
        }
    }

    /// Removes the files that the scan of a whole segment rebuilds, unless the scan continues at a resume point.
    fn begin_scan(&mut self, base: Offset) -> Result<ScanStart, StorageError> {
        let ActiveSegment { size: position, end: offset, .. } = self.log.active;
        if position > 0 {
            return Ok(ScanStart {
                position,
                offset,
                epoch: self.log.last_epoch().unwrap_or(i32::MIN),
            });
        }
        self.remove_indexes(base)?;
        self.log
            .home
            .remove(FileKind::Aborted, base)
            .context("delete the index of", &self.path(base))?;
        self.log.active = ActiveSegment::new(base);
        Ok(ScanStart::of_segment(base))
    }

    /// D9: keeps the records behind damage, as far as there are any.
    fn bridge(&mut self, base: Offset, next: Option<Offset>) -> Result<bool, StorageError> {
        if !self.log.may_repair {
            return Ok(false);
        }
        let mut later = self.bases.iter().filter(|later| **later > base);
        let goes_on = later.any(|later| self.size(*later).is_ok_and(|size| size > 0));
        let torn_from =
            if self.state.intact { Offset(i64::MAX) } else { self.state.recovery_point };
        let epochs = self.stored_epochs()?.unwrap_or_else(|| self.log.epochs.clone());
        let bridged = self.log.bridge_damage(base, next.filter(|_| goes_on), torn_from, epochs);
        bridged.context("save the valid parts of", &self.path(base))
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
