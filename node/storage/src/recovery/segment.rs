//! Scans one segment of a log that is opened, and decides what its end means: an incomplete write, or damage.

use kraft_model::Offset;

use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::read::scan::{ScanStart, Verdict, former_end, scan_below};
use crate::segment::ActiveSegment;

use super::epochs::EpochReader;
use super::{Opening, resume};

impl Opening<'_> {
    /// Scans the rest of the active segment, or the next one if that is empty. False if the log ends in it; later
    /// segments must then be removed.
    pub(super) fn recover_segment(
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
            log.holes.extend(epochs.note(&mut log.epochs, batch));
            log.header_digests.note(base, position, batch);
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
            self.log.header_digests.truncate(base);
            self.log.drop_compaction_markers(|marker| {
                marker.base == base && !self.outdated.contains(marker)
            });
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
}
