//! Makes a segment on disk the active one, from its indexes.

use std::io;
use std::ops::ControlFlow;

use kraft_model::Offset;

use super::{ActiveSegment, LogFiles, Segment, roll_time};
use crate::files::FileKind;
use crate::fs::{self, File};
use crate::index::{self, GrowingIndex, OffsetEntry, TimeEntry};
use crate::read::HeaderWalk;

impl ActiveSegment {
    /// Opens a segment of `size` bytes with its index files, at a start or after a truncation,
    /// and adds index entries for the batches beyond the last entry. If the indexes do not agree
    /// with the log, they are rebuilt; the result is then true.
    pub fn load(
        home: &LogFiles,
        base: Offset,
        size: u64,
        interval_bytes: u32,
    ) -> io::Result<(ActiveSegment, bool)> {
        let mut active = ActiveSegment::new(base);
        if size == 0 {
            home.remove_indexes(base)?;
            return Ok((active, false));
        }
        let log = home.open(FileKind::Log, base)?;
        let first = HeaderWalk::new(&log, size).at(0)?;
        let resumed = active.resume(home, &log, size)?;
        let had_indexes = fs::exists(home.path(FileKind::OffsetIndex, base))?;
        if resumed.is_none() {
            home.remove_indexes(base)?;
            active = ActiveSegment::new(base);
        }
        let position = resumed.unwrap_or(0);
        HeaderWalk::new(&log, size).visit(position, |at, batch| {
            active.note(at, batch, interval_bytes);
            ControlFlow::Continue(())
        })?;
        active.first_timestamp = Some(roll_time(&first));
        active.note_append(active.end, active.size);
        Ok((active, resumed.is_none() && had_indexes))
    }

    /// Checks the index files against the log. Returns the position from which batches must still
    /// be indexed, or `None` if the indexes must be rebuilt.
    fn resume(&mut self, home: &LogFiles, log: &File, size: u64) -> io::Result<Option<u64>> {
        let open = |kind| match home.open(kind, self.base) {
            Ok(file) => Ok(Some(file)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        };
        let (Some(offsets), Some(times)) =
            (open(FileKind::OffsetIndex)?, open(FileKind::TimeIndex)?)
        else {
            return Ok(None);
        };
        if !index::offsets_are_sane(&offsets, size)? || !index::times_are_sane(&times)? {
            return Ok(None);
        }
        let offset_count = index::entry_count::<OffsetEntry>(&offsets)?;
        let time_count = index::entry_count::<TimeEntry>(&times)?;
        if offset_count == 0 || time_count == 0 {
            return Ok(None);
        }
        let entry: OffsetEntry = index::entry_at(&offsets, offset_count - 1)?;
        let time: TimeEntry = index::entry_at(&times, time_count - 1)?;
        let position = u64::from(entry.position);
        let Ok(batch) = HeaderWalk::new(log, size).at(position) else { return Ok(None) };
        if batch.last_offset() != self.base.plus(i64::from(entry.last)) {
            return Ok(None);
        }
        let segment = Segment { base: self.base, size, largest: None, is_unsynced: false };
        let Some(largest) = segment.confirm(home, log, time)? else { return Ok(None) };
        // D7: the time index has lost its end.
        if batch.record_count > 0 && batch.max_timestamp > largest.timestamp {
            return Ok(None);
        }
        self.largest = Some(largest);
        self.last_indexed_time = Some(largest.timestamp);
        self.offsets = GrowingIndex::after(offset_count);
        self.times = GrowingIndex::after(time_count);
        // The indexed batch itself is already counted; continue after it.
        self.bytes_since_entry = batch.size as u64;
        self.size = position + batch.size as u64;
        self.end = batch.end();
        Ok(Some(self.size))
    }
}
