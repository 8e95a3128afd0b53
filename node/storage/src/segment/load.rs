//! Makes a segment on disk the active one, from its indexes and its last batches.

use std::io;

use kraft_model::{Bug, Offset};

use super::{ActiveSegment, LogFiles, MaxTimestamp, Segment, raise, roll_time};
use crate::disk::open_files::FileKind;
use crate::error::is_damage;
use crate::fs::{self, File};
use crate::limits::TIMES_READ_AT_START;
use crate::read::BatchBoundary;
use crate::read::headers::first_timestamps;
use crate::read::valid_batch::ValidBatches;
use crate::segment::index::{self, GrowingIndex, OffsetEntry, TimeEntry};

impl ActiveSegment {
    /// Opens a segment of `size` bytes with its index files, and adds index entries for the batches beyond the last entry. If
    /// the indexes do not agree with the log, they are rebuilt; the result is then true.
    pub(crate) fn load(
        home: &LogFiles,
        base: Offset,
        size: u64,
        interval_bytes: u32,
    ) -> io::Result<(ActiveSegment, bool)> {
        if size == 0 {
            home.remove_indexes(base)?;
            return Ok((ActiveSegment::new(base), false));
        }
        let log = home.open(FileKind::Log, base)?;
        let resumed = match resume(home, &log, Segment::found(base..Offset(i64::MAX), size)) {
            Err(error) if is_damage(&error) || error.kind() == io::ErrorKind::NotFound => None,
            resumed => resumed?,
        };
        let is_rebuilt = resumed.is_none() && fs::exists(home.path(FileKind::OffsetIndex, base))?;
        if resumed.is_none() {
            home.remove_indexes(base)?;
        }
        let mut active = resumed.unwrap_or_else(|| ActiveSegment::new(base));
        let from = BatchBoundary { offset: active.end, position: active.size };
        let mut rest = ValidBatches::new(&log, size, from, None, &home.first_corrupt)
            .unless(Bug::UncheckedEnd);
        while let Some((position, batch)) = rest.next()? {
            active.note(position, &batch, interval_bytes);
        }
        if from.position > 0 {
            active.first_timestamp = Some(roll_time(first_timestamps(&log, size)?.end));
        }
        active.note_append(active.end, active.size);
        Ok((active, is_rebuilt))
    }
}

/// The segment up to the last batch in its offset index. `None` if the indexes disagree with the log.
fn resume(home: &LogFiles, log: &File, whole: Segment) -> io::Result<Option<ActiveSegment>> {
    let offsets = home.open(FileKind::OffsetIndex, whole.base)?;
    let times = home.open(FileKind::TimeIndex, whole.base)?;
    if !index::offsets_are_sane(&offsets, whole.size)? || !index::times_are_sane(&times)? {
        return Ok(None);
    }
    let offset_count = index::entry_count::<OffsetEntry>(&offsets)?;
    let time_count = index::entry_count::<TimeEntry>(&times)?;
    if offset_count == 0 || time_count == 0 {
        return Ok(None);
    }
    let entry: OffsetEntry = index::entry_at(&offsets, offset_count - 1)?;
    let (indexed_at, indexed) = (u64::from(entry.position), whole.base.plus(entry.last.into()));
    let time = index::entry_at(&times, time_count - 1)?;
    let Some((mut position, mut batch)) = whole.confirm(home, time)? else { return Ok(None) };
    let newest = MaxTimestamp::of(&batch);
    let mut largest = Some(newest);
    // D7: the time index may have lost its end. Only the batches behind its last entry show that.
    let has_unread = indexed_at.saturating_sub(position) > TIMES_READ_AT_START;
    if position != indexed_at {
        let from = if has_unread { indexed } else { indexed.min(batch.end()) };
        let mut batches = whole.batches(home, log, from)?;
        while let Some(next) = batches.next()? {
            (position, batch) = next;
            raise(&mut largest, &batch);
            if position >= indexed_at {
                break;
            }
        }
    }
    let agrees = (position, batch.last_offset()) == (indexed_at, indexed)
        && (has_unread || largest == Some(newest));
    Ok(agrees.then(|| ActiveSegment {
        largest,
        has_unread,
        last_indexed_time: Some(newest.timestamp),
        offsets: GrowingIndex::after(offset_count),
        times: GrowingIndex::after(time_count),
        // The indexed batch itself is already counted; continue after it.
        bytes_since_entry: batch.size as u64,
        size: position + batch.size as u64,
        end: batch.end(),
        ..ActiveSegment::new(whole.base)
    }))
}
