//! What a log does on a full disk, where whole segments are too coarse: one has up to `segment.bytes`.

use std::io;

use kraft_model::Offset;

use crate::disk::log_path::LogPath;
use crate::disk::open_files::FileKind;
use crate::fs;
use crate::limits::{CLEANER_LEAVES, WORTH_FREEING};
use crate::log::SegmentedLog;
use crate::segment::Segment;
use crate::segment::index::{OffsetEntry, TimeEntry};

/// The bytes that a job may write beside a log.
pub(crate) fn spare_bytes(place: &LogPath) -> u64 {
    // Some network file systems have a size of 0.
    let space = place.within(|dir| fs::space(dir)).ok().filter(|space| space.total > 0);
    space.map_or(u64::MAX, |space| space.free.saturating_sub(CLEANER_LEAVES))
}

impl SegmentedLog {
    /// Ends the active segment, so that retention and compaction reach it. Its flush writes a few small files.
    pub(crate) fn roll_for_room(&mut self) {
        if self.active.size >= WORTH_FREEING && spare_bytes(&self.home.place) > 0 {
            self.roll();
        }
    }

    /// Whether the first segment begins with deleted records that are worth copying the others. It must be flushed, because
    /// the snapshot at its end then has their producers.
    pub(crate) fn has_deleted_beginning(&self) -> bool {
        self.sealed.first().is_some_and(|first| {
            (first.base.plus(1)..first.end).contains(&self.start)
                && first.end <= self.flushed
                && self.cleaning.is_none()
                && !self.has_holes()
                && first.floor(&self.home, self.start).position >= WORTH_FREEING
        })
    }

    /// How far `retention.ms` and `retention.bytes` reach into the first segment.
    pub(crate) fn expired_in_first(&self, now_ms: i64) -> io::Result<Offset> {
        let Some(&first) = self.sealed.first().filter(|_| !self.has_holes()) else {
            return Ok(self.start);
        };
        let expired = self.too_old_in(first, now_ms)?.max(self.too_much_in(first)?);
        Ok(expired.unwrap_or(self.start).max(self.start))
    }

    fn too_old_in(&self, first: Segment, now_ms: i64) -> io::Result<Option<Offset>> {
        let retention_ms = self.config.retention_ms;
        let is_old = |entry: TimeEntry| entry.timestamp < now_ms.saturating_sub(retention_ms);
        let entry = first.last_entry(&self.home, FileKind::TimeIndex, is_old).ok().flatten();
        let Some(entry) = entry.filter(|entry| entry.timestamp >= 0 && retention_ms >= 0) else {
            return Ok(None);
        };
        Ok(first.confirm(&self.home, entry)?.map(|(_, batch)| batch.end()))
    }

    fn too_much_in(&self, first: Segment) -> io::Result<Option<Offset>> {
        let size: u64 = self.segments().filter_map(|segment| segment.measured).sum();
        let limit = u64::try_from(self.config.retention_bytes).ok();
        let Some(excess) = limit.and_then(|limit| size.checked_sub(limit)) else { return Ok(None) };
        let is_within = |entry: OffsetEntry| u64::from(entry.position) <= excess;
        let entry = first.last_entry(&self.home, FileKind::OffsetIndex, is_within).ok().flatten();
        let Some(entry) = entry else { return Ok(None) };
        let found = first.batch_at(&self.home, first.base.plus(entry.last.into()))?;
        Ok(found.filter(|(position, _)| *position <= excess).map(|(_, batch)| batch.base))
    }
}
