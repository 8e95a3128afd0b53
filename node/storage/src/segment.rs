//! Segments: sealed ones, which need little memory, and the active one at the log's end.

mod load;

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use kraft_model::Offset;

use super::files::{FileKey, FileKind, OpenFiles};
use super::index::{self, GrowingIndex, OffsetEntry, TimeEntry};
use super::log_path::LogPath;
use super::read::{Floor, HeaderWalk};
use super::recent::Recent;
use crate::clock::{now_ms, unix_ms};
use crate::fs::{self, File};
use kraft_records::RecordBatch;

/// The files of one log, and how they are opened.
#[derive(Clone, Debug)]
pub(super) struct LogFiles {
    pub place: Arc<LogPath>,
    pub files: Arc<OpenFiles>,
    /// The log's number among the open files.
    pub log: u64,
}

impl LogFiles {
    pub fn open(&self, kind: FileKind, base: Offset) -> io::Result<Arc<File>> {
        self.files.open(self.key(kind, base), &self.place, false)
    }

    pub fn create(&self, kind: FileKind, base: Offset) -> io::Result<Arc<File>> {
        self.files.open(self.key(kind, base), &self.place, true)
    }

    pub fn key(&self, kind: FileKind, base: Offset) -> FileKey {
        FileKey { log: self.log, base: base.0, kind }
    }

    /// The path, for messages only. To use it, call [`LogPath::within`].
    pub fn path(&self, kind: FileKind, base: Offset) -> std::path::PathBuf {
        kind.path(&self.place.dir(), base.0)
    }

    /// Whether something has removed the name of this open file, or given it to another one.
    pub fn is_detached(&self, kind: FileKind, base: Offset, file: &File) -> io::Result<bool> {
        match self.place.within(|dir| fs::status(kind.path(dir, base.0))) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(true),
            named => Ok(named?.inode != file.status()?.inode),
        }
    }

    /// Deletes a file if it exists.
    pub fn remove(&self, kind: FileKind, base: Offset) -> io::Result<()> {
        let removed = self.place.within(|dir| fs::remove_file(kind.path(dir, base.0)));
        self.files.forget(self.key(kind, base));
        match removed {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Deletes a segment's indexes. They can be rebuilt from the segment.
    pub fn remove_indexes(&self, base: Offset) -> io::Result<()> {
        [FileKind::OffsetIndex, FileKind::TimeIndex]
            .into_iter()
            .try_for_each(|kind| self.remove(kind, base))
    }

    /// The time of a segment's last modification, in milliseconds since the Unix epoch.
    pub fn modified_ms(&self, base: Offset) -> io::Result<i64> {
        Ok(unix_ms(self.open(FileKind::Log, base)?.status()?.modified))
    }

    pub fn set_modified_ms(&self, base: Offset, time_ms: i64) -> io::Result<()> {
        let since = std::time::Duration::from_millis(time_ms.unsigned_abs());
        self.open(FileKind::Log, base)?.set_modified(std::time::UNIX_EPOCH + since)
    }
}

/// The time that counts for `segment.ms`: the batch's largest timestamp, or the present time if its
/// records have none.
pub(super) fn roll_time(batch: &RecordBatch) -> i64 {
    if batch.max_timestamp < 0 { now_ms() } else { batch.max_timestamp }
}

/// A segment that is no longer appended to. It ends where the next one begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Segment {
    pub base: Offset,
    pub size: u64,
    /// The largest timestamp, if it was already determined.
    pub largest: Option<MaxTimestamp>,
    /// Whether no flush has included the last changes yet: a truncation, or the end of the indexes.
    pub is_unsynced: bool,
}

/// The largest timestamp, in milliseconds since the Unix epoch, and the last offset of its batch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct MaxTimestamp {
    pub timestamp: i64,
    pub offset: Offset,
}

impl Segment {
    /// The position at which to begin the search for `offset`. If the index cannot be read, the
    /// search is only slower.
    pub fn floor(&self, home: &LogFiles, offset: Offset) -> Floor {
        let search = || -> io::Result<Option<OffsetEntry>> {
            let file = home.open(FileKind::OffsetIndex, self.base)?;
            let count = index::entry_count::<OffsetEntry>(&file)?;
            index::last_where(&file, count, |entry| below(entry, self.base, offset))
        };
        floor(search(), self.base, self.size)
    }

    /// The largest timestamp, from the time index if that agrees with the log, otherwise from the
    /// log.
    pub fn largest(&self, home: &LogFiles) -> io::Result<Option<MaxTimestamp>> {
        if self.largest.is_some() {
            return Ok(self.largest);
        }
        let log = home.open(FileKind::Log, self.base)?;
        let indexed = || -> io::Result<Option<MaxTimestamp>> {
            let file = home.open(FileKind::TimeIndex, self.base)?;
            let count = index::entry_count::<TimeEntry>(&file)?;
            let Some(entry) = index::last_where(&file, count, |_: TimeEntry| true)? else {
                return Ok(None);
            };
            self.confirm(home, &log, entry)
        };
        match indexed() {
            // D7: the index may have lost its end.
            Ok(Some(largest)) => {
                let floor = self.floor(home, largest.offset);
                let position = super::read::locate(&log, self.size, floor, largest.offset)?;
                largest_from(&log, self.size, position, Some(largest))
            }
            _ => largest_from(&log, self.size, 0, None),
        }
    }

    /// The position behind the batch that ends at `offset`, if there is one.
    pub fn border(&self, home: &LogFiles, offset: Offset) -> io::Result<Option<u64>> {
        let (log, last) = (home.open(FileKind::Log, self.base)?, offset.plus(-1));
        let position = super::read::locate(&log, self.size, self.floor(home, last), last)?;
        let batch = HeaderWalk::new(&log, self.size).at(position)?;
        Ok((batch.end() == offset).then_some(position + batch.size as u64))
    }

    /// Checks a time entry against the log.
    pub fn confirm(
        &self,
        home: &LogFiles,
        log: &File,
        entry: TimeEntry,
    ) -> io::Result<Option<MaxTimestamp>> {
        let offset = self.base.plus(i64::from(entry.last));
        let position = super::read::locate(log, self.size, self.floor(home, offset), offset)?;
        if position >= self.size {
            return Ok(None);
        }
        let batch = HeaderWalk::new(log, self.size).at(position)?;
        let agrees = batch.last_offset() == offset && batch.max_timestamp == entry.timestamp;
        Ok(agrees.then_some(MaxTimestamp { timestamp: entry.timestamp, offset }))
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

/// The largest timestamp among `known` and the batches from `position` on.
fn largest_from(
    log: &File,
    size: u64,
    position: u64,
    known: Option<MaxTimestamp>,
) -> io::Result<Option<MaxTimestamp>> {
    let mut largest = known;
    HeaderWalk::new(log, size).visit(position, |_, batch| {
        raise(&mut largest, batch);
        ControlFlow::Continue(())
    })?;
    Ok(largest)
}

fn raise(largest: &mut Option<MaxTimestamp>, batch: &RecordBatch) {
    // A batch without records keeps its timestamp for its producer, but no search finds it.
    let has_records = batch.record_count > 0;
    if has_records && largest.is_none_or(|known| batch.max_timestamp > known.timestamp) {
        let offset = batch.last_offset();
        *largest = Some(MaxTimestamp { timestamp: batch.max_timestamp, offset });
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
    pub largest: Option<MaxTimestamp>,
    offsets: GrowingIndex<OffsetEntry>,
    times: GrowingIndex<TimeEntry>,
    last_indexed_time: Option<i64>,
    bytes_since_entry: u64,
    /// The offset and position of the last append, which followers and consumers at the log's end
    /// read.
    last_append: (Offset, u64),
    pub recent: Option<Box<Recent>>,
}

impl ActiveSegment {
    /// An empty segment. Its files are created by the first append.
    pub fn new(base: Offset) -> ActiveSegment {
        ActiveSegment {
            base,
            size: 0,
            end: base,
            batches: 0,
            first_timestamp: None,
            largest: None,
            offsets: GrowingIndex::default(),
            times: GrowingIndex::default(),
            last_indexed_time: None,
            bytes_since_entry: 0,
            last_append: (base, 0),
            recent: None,
        }
    }

    /// Updates the segment for a batch that was written or found at `position`.
    pub fn note(&mut self, position: u64, batch: &RecordBatch, interval_bytes: u32) {
        raise(&mut self.largest, batch);
        self.first_timestamp.get_or_insert_with(|| roll_time(batch));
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
        let Some(largest) = self.largest else { return };
        if self.last_indexed_time.is_none_or(|last| largest.timestamp > last) {
            let last = largest.offset.since(self.base) as u32;
            self.times.push(TimeEntry { timestamp: largest.timestamp, last });
            self.last_indexed_time = Some(largest.timestamp);
        }
    }

    pub fn note_append(&mut self, at: Offset, position: u64) {
        self.last_append = (at, position);
    }

    /// Writes the pending index entries if there are enough of them. If that fails, they stay
    /// pending.
    pub fn spill_if_due(&mut self, home: &LogFiles) {
        if self.offsets.is_due() || self.times.is_due() {
            let _ = self.spill(home);
        }
    }

    /// Times first: after a kill they must cover all batches that the offsets cover.
    pub fn spill(&mut self, home: &LogFiles) -> io::Result<()> {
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
    pub fn seal(mut self, home: &LogFiles) -> Segment {
        self.note_time();
        if self.spill(home).is_err() {
            let _ = home.remove_indexes(self.base);
        }
        Segment { base: self.base, size: self.size, largest: self.largest, is_unsynced: true }
    }

    /// The contents of the offset index and the time index of a complete segment of which no entry was written.
    pub fn into_indexes(mut self) -> [Vec<u8>; 2] {
        self.note_time();
        [self.offsets.pending_bytes(), self.times.pending_bytes()]
    }

    /// The offset of the last append.
    pub fn last_appended(&self) -> Offset {
        self.last_append.0
    }

    /// Writes the remaining index entries at a clean stop, so that the indexes are complete at the
    /// next start.
    pub fn finish(&mut self, home: &LogFiles) -> io::Result<()> {
        self.note_time();
        self.spill(home)
    }

    pub fn floor(&self, home: &LogFiles, offset: Offset) -> Floor {
        let (at, position) = self.last_append;
        if at <= offset {
            return Floor { position, last: None };
        }
        let open = || home.open(FileKind::OffsetIndex, self.base);
        let found = self.offsets.last_where(open, |entry| below(entry, self.base, offset));
        floor(found, self.base, self.size)
    }

    /// The same data in the form of a sealed segment.
    pub fn as_segment(&self) -> Segment {
        Segment { base: self.base, size: self.size, largest: self.largest, is_unsynced: false }
    }

    /// The last time entry below `timestamp`.
    pub fn time_floor(&self, home: &LogFiles, timestamp: i64) -> Option<TimeEntry> {
        let open = || home.open(FileKind::TimeIndex, self.base);
        self.times.last_where(open, |entry| entry.timestamp < timestamp).ok().flatten()
    }

    /// Removes the index entries of batches that end above `to`.
    pub fn truncate_indexes(&mut self, home: &LogFiles, to: Offset) -> io::Result<()> {
        let base = self.base;
        let open = |kind| move || home.open(kind, base);
        self.offsets
            .truncate(open(FileKind::OffsetIndex), |entry| base.plus(i64::from(entry.last)) < to)?;
        self.times
            .truncate(open(FileKind::TimeIndex), |entry| base.plus(i64::from(entry.last)) < to)
    }
}
