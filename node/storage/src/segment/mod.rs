//! One segment and its indexes. A sealed segment needs little memory, and the active one is at the log's end.
//!
//! This file has [`ActiveSegment`], and [`LogFiles`], through which a log opens the files of its segments.
//!
//! | file | job |
//! |---|---|
//! | `sealed` | [`Segment`]: one to which nothing is appended, and what its batches say about it |
//! | `load` | makes a segment on disk the active one |
//! | `index` | the offset index and the time index, in Kafka's format |
//! | `tail_cache` | the last batches of the active segment, in memory |
//! | `survey` | finds all valid parts of a damaged segment |
//! | `hole` | a range of offsets whose records are damaged or missing |
//! | `compaction_marker` | the file which shows that a compacted segment is no older copy |

pub(crate) mod compaction_marker;
pub(crate) mod hole;
pub(crate) mod index;
mod load;
mod sealed;
pub(crate) mod survey;
pub(crate) mod tail_cache;

use std::io;
use std::sync::Arc;

use kraft_model::Offset;

use crate::clock::{now_ms, unix_ms};
use crate::disk::log_path::LogPath;
use crate::disk::open_files::{FileKey, FileKind, OpenFiles};
use crate::fs::{self, File};
use crate::read::BatchBoundary;
use crate::read::headers::Floor;
use crate::read::valid_batch::{FirstCorruptOffset, ValidBatch};
use crate::segment::index::{GrowingIndex, OffsetEntry, TimeEntry};
use crate::segment::tail_cache::TailCache;

pub(super) use sealed::Segment;

/// The files of one log, and how they are opened.
#[derive(Clone, Debug)]
pub(super) struct LogFiles {
    pub place: Arc<LogPath>,
    pub files: Arc<OpenFiles>,
    /// The log's number among the open files.
    pub log: u64,
    pub first_corrupt: Arc<FirstCorruptOffset>,
}

impl LogFiles {
    pub(crate) fn new(place: Arc<LogPath>, files: Arc<OpenFiles>) -> LogFiles {
        LogFiles { place, log: files.new_log(), files, first_corrupt: Arc::default() }
    }

    pub(crate) fn open(&self, kind: FileKind, base: Offset) -> io::Result<Arc<File>> {
        self.files.open(self.key(kind, base), &self.place, false)
    }

    pub(crate) fn create(&self, kind: FileKind, base: Offset) -> io::Result<Arc<File>> {
        self.files.open(self.key(kind, base), &self.place, true)
    }

    pub(crate) fn key(&self, kind: FileKind, base: Offset) -> FileKey {
        FileKey { log: self.log, base: base.0, kind }
    }

    /// The path, for messages only. To use it, call [`LogPath::within`].
    pub(crate) fn path(&self, kind: FileKind, base: Offset) -> std::path::PathBuf {
        kind.path(&self.place.dir(), base.0)
    }

    /// Whether something has removed the name of this open file, or given it to another one.
    pub(crate) fn is_detached(
        &self,
        kind: FileKind,
        base: Offset,
        file: &File,
    ) -> io::Result<bool> {
        match self.place.within(|dir| fs::status(kind.path(dir, base.0))) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
            named => Ok(named?.inode != file.status()?.inode),
        }
    }

    /// Deletes a file if it exists.
    pub(crate) fn remove(&self, kind: FileKind, base: Offset) -> io::Result<()> {
        let removed = self.place.within(|dir| fs::remove_file(kind.path(dir, base.0)));
        self.files.forget(self.key(kind, base));
        match removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Deletes a segment's indexes. They can be rebuilt from the segment.
    pub(crate) fn remove_indexes(&self, base: Offset) -> io::Result<()> {
        [FileKind::OffsetIndex, FileKind::TimeIndex]
            .into_iter()
            .try_for_each(|kind| self.remove(kind, base))
    }

    /// The time of a segment's last modification, in milliseconds since the Unix epoch.
    pub(crate) fn modified_ms(&self, base: Offset) -> io::Result<i64> {
        Ok(unix_ms(self.open(FileKind::Log, base)?.status()?.modified))
    }

    pub(crate) fn set_modified_ms(&self, base: Offset, time_ms: i64) -> io::Result<()> {
        let since = std::time::Duration::from_millis(time_ms.unsigned_abs());
        self.open(FileKind::Log, base)?.set_modified(std::time::UNIX_EPOCH + since)
    }
}

/// The time that counts for `segment.ms`: the batch's largest timestamp, or the present time if its
/// records have none.
pub(super) fn roll_time(max_timestamp: i64) -> i64 {
    if max_timestamp < 0 { now_ms() } else { max_timestamp }
}

/// The largest timestamp, in milliseconds since the Unix epoch, and the last offset of its batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct MaxTimestamp {
    pub timestamp: i64,
    pub offset: Offset,
}

impl MaxTimestamp {
    fn of(batch: &ValidBatch) -> MaxTimestamp {
        MaxTimestamp { timestamp: batch.max_timestamp, offset: batch.last_offset() }
    }
}

fn below(entry: OffsetEntry, base: Offset, offset: Offset) -> bool {
    base.plus(i64::from(entry.last)) <= offset
}

/// The beginning of the segment if there is no entry, or a damaged one that points outside.
fn floor(found: io::Result<Option<OffsetEntry>>, base: Offset, size: u64) -> Floor {
    let is_inside = |entry: &OffsetEntry| u64::from(entry.position) < size;
    found.ok().flatten().filter(is_inside).map_or(Floor::START, |entry| {
        let last = Some(base.plus(i64::from(entry.last)));
        Floor { position: u64::from(entry.position), last }
    })
}

fn raise(largest: &mut Option<MaxTimestamp>, batch: &ValidBatch) {
    // A batch without records keeps its timestamp for its producer, but no search finds it.
    let has_records = batch.record_count > 0;
    if has_records && largest.is_none_or(|known| batch.max_timestamp > known.timestamp) {
        *largest = Some(MaxTimestamp::of(batch));
    }
}

/// The last segment, to which batches are appended.
#[derive(Debug)]
pub(super) struct ActiveSegment {
    pub base: Offset,
    pub size: u64,
    pub end: Offset,
    /// The batches that this process has written to it or read at its start.
    pub batches: u32,
    /// [`roll_time`] of the first batch, from which `segment.ms` is counted.
    pub first_timestamp: Option<i64>,
    /// Among the batches that were read.
    pub largest: Option<MaxTimestamp>,
    /// The start has left out batches behind the last entry of the time index. That gets no more entries until they are read.
    pub has_unread: bool,
    offsets: GrowingIndex<OffsetEntry>,
    times: GrowingIndex<TimeEntry>,
    last_indexed_time: Option<i64>,
    bytes_since_entry: u64,
    /// The offset and position of the last append, which followers and consumers at the log's end
    /// read.
    last_append: BatchBoundary,
    pub tail_cache: Option<Box<TailCache>>,
}

impl ActiveSegment {
    /// An empty segment. Its files are created by the first append.
    pub(crate) fn new(base: Offset) -> ActiveSegment {
        ActiveSegment {
            base,
            size: 0,
            end: base,
            batches: 0,
            first_timestamp: None,
            largest: None,
            has_unread: false,
            offsets: GrowingIndex::default(),
            times: GrowingIndex::default(),
            last_indexed_time: None,
            bytes_since_entry: 0,
            last_append: BatchBoundary { offset: base, position: 0 },
            tail_cache: None,
        }
    }

    /// Updates the segment for a batch that was written or found at `position`.
    pub(crate) fn note(&mut self, position: u64, batch: &ValidBatch, interval_bytes: u32) {
        raise(&mut self.largest, batch);
        self.first_timestamp.get_or_insert_with(|| roll_time(batch.max_timestamp));
        if self.bytes_since_entry > u64::from(interval_bytes) {
            let last = batch.last_offset().since(self.base) as u32;
            self.offsets.push(OffsetEntry { last, position: position as u32 });
            self.note_time();
            self.bytes_since_entry = 0;
        }
        self.bytes_since_entry += batch.size as u64;
        self.batches += 1;
        self.size = position + batch.size as u64;
        self.end = batch.end();
    }

    fn note_time(&mut self) {
        let Some(largest) = self.largest.filter(|_| !self.has_unread) else { return };
        if self.last_indexed_time.is_none_or(|last| largest.timestamp > last) {
            let last = largest.offset.since(self.base) as u32;
            self.times.push(TimeEntry { timestamp: largest.timestamp, last });
            self.last_indexed_time = Some(largest.timestamp);
        }
    }

    /// All batches up to some offset were read, with this result. The later ones were appended by this process.
    pub(crate) fn was_read(&mut self, largest: Option<MaxTimestamp>) {
        let both = [self.largest, largest].into_iter().flatten();
        self.largest =
            both.max_by_key(|largest| (largest.timestamp, std::cmp::Reverse(largest.offset)));
        self.has_unread = false;
    }

    pub(crate) fn note_append(&mut self, at: Offset, position: u64) {
        self.last_append = BatchBoundary { offset: at, position };
    }

    /// Writes the pending index entries if there are enough of them. If that fails, they stay
    /// pending.
    pub(crate) fn spill_if_due(&mut self, home: &LogFiles) {
        if self.offsets.is_due() || self.times.is_due() {
            let _ = self.spill(home);
        }
    }

    /// Times first: after a kill they must cover all batches that the offsets cover.
    pub(crate) fn spill(&mut self, home: &LogFiles) -> io::Result<()> {
        if self.times.has_pending() {
            self.times.spill(&*home.create(FileKind::TimeIndex, self.base)?)?;
        }
        if self.offsets.has_pending() {
            self.offsets.spill(&*home.create(FileKind::OffsetIndex, self.base)?)?;
        }
        Ok(())
    }

    /// Ends the segment and writes its indexes, the largest timestamp last. An index that cannot be
    /// written is rebuilt at the next start.
    pub(crate) fn seal(mut self, home: &LogFiles) -> Segment {
        self.note_time();
        if self.spill(home).is_err() {
            let _ = home.remove_indexes(self.base);
        }
        Segment { is_unsynced: true, ..self.as_segment() }
    }

    /// The contents of the offset index and the time index of a complete segment of which no entry was written.
    pub(crate) fn into_indexes(mut self) -> [Vec<u8>; 2] {
        self.note_time();
        [self.offsets.pending_bytes(), self.times.pending_bytes()]
    }

    /// The offset of the last append.
    pub(crate) fn last_appended(&self) -> Offset {
        self.last_append.offset
    }

    /// Writes the remaining index entries at a clean stop, so that the indexes are complete at the
    /// next start.
    pub(crate) fn finish(&mut self, home: &LogFiles) -> io::Result<()> {
        self.note_time();
        self.spill(home)
    }

    pub(crate) fn floor(&self, home: &LogFiles, offset: Offset) -> Floor {
        let BatchBoundary { offset: at, position } = self.last_append;
        if at <= offset {
            return Floor { position, last: None };
        }
        let open = || home.open(FileKind::OffsetIndex, self.base);
        let found = self.offsets.last_where(open, |entry| below(entry, self.base, offset));
        floor(found, self.base, self.size)
    }

    /// The same data in the form of a sealed segment.
    pub(crate) fn as_segment(&self) -> Segment {
        let largest = self.largest.filter(|_| !self.has_unread);
        let found = Segment::found(self.base..self.end, self.size);
        Segment { measured: Some(self.size), largest, ..found }
    }

    /// The last time entry below `timestamp`.
    pub(crate) fn time_floor(&self, home: &LogFiles, timestamp: i64) -> Option<TimeEntry> {
        let open = || home.open(FileKind::TimeIndex, self.base);
        self.times.last_where(open, |entry| entry.timestamp < timestamp).ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size of a read is computed from its floor, before the entry is compared with the file.
    #[test]
    fn an_index_entry_that_points_outside_its_segment_is_not_used() {
        let at = |position| floor(Ok(Some(OffsetEntry { last: 1, position })), Offset::ZERO, 100);
        assert_eq!([at(99).position, at(100).position], [99, 0]);
    }
}
