//! After a kill, takes the part of a log below its [resume point](crate::log::producers::resume_point) from the files beside it.
//!
//! That part is checked as after an orderly stop. If anything disagrees, its whole segment is scanned.

use std::io;

use kraft_model::Offset;

use super::{OpenState, Opening};
use crate::disk::open_files::FileKind;
use crate::fs::File;
use crate::log::SegmentedLog;
use crate::log::producers::snapshots::{latest_snapshot, remove_snapshots_at};
use crate::read::chunk_reader::ChunkReader;
use crate::read::scan::{Scan, Verdict};
use crate::segment::{ActiveSegment, Segment};

impl Opening<'_> {
    /// The latest resume point, and the number of its segment.
    ///
    /// Damage below it is found only later, so the log must be able to repair it (D9). The records from the high watermark
    /// on are always scanned, because the start replays them.
    pub(super) fn resume_point(&self) -> Option<(usize, Offset)> {
        let OpenState { intact, clean, scan_all, high_watermark, .. } = self.state;
        // After an orderly stop, only a log with signs of damage is scanned.
        let is_suspect = clean || scan_all || self.log.has_holes();
        if !intact || is_suspect || !self.log.may_repair || !self.has_snapshots {
            return None;
        }
        let (at, _) = latest_snapshot(&self.log.home.place, high_watermark);
        Some((self.bases.binary_search(&at).err()?.checked_sub(1)?, at))
    }

    /// Makes the part of a segment below `at` the active one. Unless the result is true, the caller scans all of it.
    pub(super) fn resume(&mut self, base: Offset, at: Offset) -> io::Result<bool> {
        let home = &self.log.home;
        let whole = Segment::found(base..at, home.open(FileKind::Log, base)?.size()?);
        let Some(position) = whole.boundary(home, at)? else { return Ok(false) };
        whole.fit_indexes(home)?;
        let interval = self.log.config.index_interval_bytes;
        let (active, was_rebuilt) = ActiveSegment::load(home, base, position, interval)?;
        if was_rebuilt || active.end != at {
            return Ok(false);
        }
        self.log.active = active;
        Ok(self.take_stored_epochs(at).map_err(io::Error::other)?
            && self.log.keep_aborted_below(base, at)?)
    }
}

/// Whether a scan has ended at an incomplete write, with no batch behind it.
pub(super) fn is_last_write(file: &File, scan: &Scan) -> io::Result<bool> {
    let (mut rest, any) = (ChunkReader::new(file, scan.size), Some(Offset(i64::MAX)));
    Ok(scan.verdict == Verdict::Torn && rest.next_batch(scan.valid_bytes, scan.end, any)?.is_none())
}

impl SegmentedLog {
    /// Deletes the snapshots outside the log. After a power failure also those of unflushed records: a resume point may
    /// have reached the disk, and a truncation before it may not.
    pub(super) fn remove_void_snapshots(&self, mut snapshots: Vec<Offset>, state: OpenState) {
        let last = match self.may_repair && !state.intact && !state.clean {
            true => state.recovery_point.max(self.first_base()).min(self.end()),
            false => self.end(),
        };
        snapshots.retain(|at| !(self.first_base()..=last).contains(at));
        remove_snapshots_at(&self.home.place, &snapshots);
    }
}
