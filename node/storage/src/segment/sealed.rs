//! A segment to which nothing is appended, and what its batches say about it.

use std::io;
use std::ops::Range;

use kraft_model::{Bug, Offset};

use super::{LogFiles, MaxTimestamp, below, floor, raise};
use crate::disk::open_files::FileKind;
use crate::error::is_damage;
use crate::fs::File;
use crate::read::BatchBoundary;
use crate::read::headers::{Floor, Search};
use crate::read::valid_batch::{ValidBatch, ValidBatches};
use crate::segment::index::{self, Entry, OffsetEntry, TimeEntry};

/// A segment that is no longer appended to, or the active one at some moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Segment {
    pub base: Offset,
    /// Where the next one begins.
    pub end: Offset,
    pub size: u64,
    /// The size of its batches, if it was already determined. The file may have other bytes behind them.
    pub measured: Option<u64>,
    /// The largest timestamp, if it was already determined.
    pub largest: Option<MaxTimestamp>,
    /// Whether no flush has included the last changes yet: a truncation, or the end of the indexes.
    pub is_unsynced: bool,
}

impl Segment {
    /// A file of which only the name and the size are known.
    pub(crate) fn found(offsets: Range<Offset>, size: u64) -> Segment {
        let Range { start: base, end } = offsets;
        Segment { base, end, size, measured: None, largest: None, is_unsynced: false }
    }

    /// The position at which to begin the search for `offset`. If the index cannot be read, the
    /// search is only slower.
    pub(crate) fn floor(&self, home: &LogFiles, offset: Offset) -> Floor {
        let is_below = |entry| below(entry, self.base, offset);
        floor(self.last_entry(home, FileKind::OffsetIndex, is_below), self.base, self.size)
    }

    /// The last entry of an index that fulfils `pred`.
    pub(crate) fn last_entry<E: Entry>(
        &self,
        home: &LogFiles,
        kind: FileKind,
        pred: impl Fn(E) -> bool,
    ) -> io::Result<Option<E>> {
        let file = home.open(kind, self.base)?;
        index::last_where(&file, index::entry_count::<E>(&file)?, pred)
    }

    pub(crate) fn search<'a>(&self, home: &LogFiles, log: &'a File, offset: Offset) -> Search<'a> {
        let floor = if offset > self.base { self.floor(home, offset) } else { Floor::START };
        let base = self.base;
        Search { file: log, size: self.size, base, floor, floor_offset: base, offset }
    }

    /// The batches from the one that contains `offset` on. `log` is the segment's file.
    pub(crate) fn batches<'a>(
        &self,
        home: &'a LogFiles,
        log: &'a File,
        offset: Offset,
    ) -> io::Result<ValidBatches<'a>> {
        let from = match offset {
            _ if offset <= self.base => BatchBoundary { offset: self.base, position: 0 },
            _ if offset >= self.end => BatchBoundary { offset: self.end, position: self.size },
            _ => {
                let found = self.search(home, log, offset).run();
                let found = found.inspect_err(|_| home.first_corrupt.note(offset))?;
                BatchBoundary { offset: found.base, position: found.position }
            }
        };
        Ok(ValidBatches::new(log, self.size, from, Some(self.end), &home.first_corrupt))
    }

    /// The batch that contains `offset`, and its position.
    pub(crate) fn batch_at(
        &self,
        home: &LogFiles,
        offset: Offset,
    ) -> io::Result<Option<(u64, ValidBatch)>> {
        self.batches(home, &*home.open(FileKind::Log, self.base)?, offset)?.next()
    }

    /// The position behind the batch that ends at `offset`, if there is one.
    pub(crate) fn boundary(&self, home: &LogFiles, offset: Offset) -> io::Result<Option<u64>> {
        let last = self.batch_at(home, offset.plus(-1))?.filter(|(_, batch)| batch.end() == offset);
        Ok(last.map(|(position, batch)| position + batch.size as u64))
    }

    /// The size of its batches.
    pub(crate) fn measure(&self, home: &LogFiles) -> io::Result<Option<u64>> {
        let log = home.open(FileKind::Log, self.base)?;
        match self.search(home, &log, self.end.plus(-1)).is_last_of_file() {
            true => Ok(Some(self.size)),
            false => self.boundary(home, self.end),
        }
    }

    /// The largest timestamp. The time index only shows where to begin, because it may have lost its end.
    pub(crate) fn largest(&self, home: &LogFiles) -> io::Result<Option<MaxTimestamp>> {
        if self.largest.is_some() {
            return Ok(self.largest);
        }
        let entry = self.last_entry(home, FileKind::TimeIndex, |_| true).ok().flatten();
        let confirmed = entry.map_or(Ok(None), |entry| self.confirm(home, entry))?;
        let mut largest = confirmed.map(|(_, batch)| MaxTimestamp::of(&batch));
        let from = largest.map_or(self.base, |largest| largest.offset.plus(1));
        let log = home.open(FileKind::Log, self.base)?;
        let mut batches = self.batches(home, &log, from)?.unless(Bug::UncheckedTimestamp);
        while let Some((_, batch)) = batches.next()? {
            raise(&mut largest, &batch);
        }
        Ok(largest)
    }

    /// The batch of a time entry and its position, if it agrees with the entry.
    pub(crate) fn confirm(
        &self,
        home: &LogFiles,
        entry: TimeEntry,
    ) -> io::Result<Option<(u64, ValidBatch)>> {
        let named =
            MaxTimestamp { timestamp: entry.timestamp, offset: self.base.plus(entry.last.into()) };
        match self.batch_at(home, named.offset) {
            Err(error) if is_damage(&error) => Ok(None),
            found => Ok(found?.filter(|(_, batch)| MaxTimestamp::of(batch) == named)),
        }
    }

    /// Removes the index entries of batches beyond its end.
    pub(crate) fn fit_indexes(&self, home: &LogFiles) -> io::Result<()> {
        let is_inside = |last: u32| self.base.plus(last.into()) < self.end;
        self.cut_index(home, FileKind::OffsetIndex, |entry: OffsetEntry| is_inside(entry.last))?;
        self.cut_index(home, FileKind::TimeIndex, |entry: TimeEntry| is_inside(entry.last))
    }

    fn cut_index<E: Entry>(
        &self,
        home: &LogFiles,
        kind: FileKind,
        keep: impl Fn(E) -> bool,
    ) -> io::Result<()> {
        let file = match home.open(kind, self.base) {
            // A small segment has no index.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            file => file?,
        };
        index::truncate(&file, keep)
    }
}
