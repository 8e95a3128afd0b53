//! Finding offsets by timestamp (ListOffsets).

use std::io;
use std::ops::ControlFlow;
use std::sync::{Mutex, PoisonError};

use kraft_model::{LeaderEpoch, Offset};

use super::files::FileKind;
use super::index::{self, TimeEntry};
use super::log::SegmentedLog;
use super::read::{HeaderWalk, locate};
use super::segment::{LogFiles, Segment};
use crate::fs::File;
use kraft_records::{
    InflateError, MAX_INFLATED, RecordBatch, RecordError, RecordReader, USUAL_INFLATED,
};

/// Searches decompress one batch above [`USUAL_INFLATED`] at a time, because each may take [`MAX_INFLATED`] bytes.
static INFLATING: Mutex<()> = Mutex::new(());

/// A record that was found by its timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimestampHit {
    pub offset: Offset,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
    pub leader_epoch: LeaderEpoch,
}

/// A planned search by timestamp, to be run by a thread that may wait for the disk.
#[derive(Debug)]
pub struct TimestampPlan {
    home: LogFiles,
    start: Offset,
    segments: Vec<Segment>,
    active_floor: Option<TimeEntry>,
    query: Query,
}

#[derive(Clone, Copy, Debug)]
enum Query {
    AtOrAfter(i64),
    MaxTimestamp,
}

impl SegmentedLog {
    /// Finds the first record at or after `timestamp`.
    pub fn offset_for_timestamp(&self, timestamp: i64) -> TimestampPlan {
        let active_floor = self.active.time_floor(&self.home, timestamp);
        TimestampPlan { active_floor, ..self.timestamp_plan(Query::AtOrAfter(timestamp)) }
    }

    /// Finds the first record with the largest timestamp of the log.
    pub fn largest_timestamp(&self) -> TimestampPlan {
        self.timestamp_plan(Query::MaxTimestamp)
    }

    fn timestamp_plan(&self, query: Query) -> TimestampPlan {
        let segments = self.sealed.iter().copied().chain([self.active.as_segment()]);
        // Those before it are hidden.
        let first = self.segment_base(self.start);
        TimestampPlan {
            home: self.home.clone(),
            start: self.start,
            segments: segments
                .filter(|segment| segment.size > 0 && segment.base >= first)
                .collect(),
            active_floor: None,
            query,
        }
    }
}

impl TimestampPlan {
    /// The record, if there is one.
    ///
    /// # Errors
    ///
    /// I/O errors, and `InvalidData` if a segment does not contain record batches.
    pub fn run(self) -> io::Result<Option<TimestampHit>> {
        match self.query {
            Query::AtOrAfter(timestamp) => self.first_from(timestamp),
            Query::MaxTimestamp => {
                // Only if the latest record is deleted, the batches after the start must be read.
                let whole =
                    |segment: &Segment| Ok(segment.largest(&self.home)?.map(|it| it.timestamp));
                match self.latest(whole)? {
                    None => self.latest(|segment| match segment.base < self.start {
                        true => self.largest_after_start(segment),
                        false => whole(segment),
                    }),
                    found => Ok(found),
                }
            }
        }
    }

    /// The first record with the largest of the segments' timestamps.
    fn latest(
        &self,
        largest_of: impl Fn(&Segment) -> io::Result<Option<i64>>,
    ) -> io::Result<Option<TimestampHit>> {
        let mut largest = None;
        for segment in &self.segments {
            largest = largest.max(largest_of(segment)?);
        }
        // -1 means that no record has a timestamp. A search for it would decompress every batch.
        let largest = largest.filter(|&timestamp| timestamp >= 0);
        largest.map_or(Ok(None), |timestamp| self.first_from(timestamp))
    }

    /// The largest timestamp of the segment's records that are not deleted.
    fn largest_after_start(&self, segment: &Segment) -> io::Result<Option<i64>> {
        let log = self.home.open(FileKind::Log, segment.base)?;
        let from = locate(&log, segment.size, segment.floor(&self.home, self.start), self.start)?;
        let (mut largest, mut cut) = (None, None);
        HeaderWalk::new(&log, segment.size).visit(from, |position, batch| {
            if batch.base < self.start && !batch.has_append_time() {
                cut = Some((position, *batch));
            } else if batch.record_count > 0 {
                largest = largest.max(Some(batch.max_timestamp));
            }
            ControlFlow::Continue(())
        })?;
        if let Some((position, batch)) = cut {
            let note = |timestamp| {
                largest = largest.max(Some(timestamp));
                false
            };
            let bytes = log.read_at(position, batch.size)?;
            self.first_record(&batch, &bytes, note).map_err(io::Error::other)?;
        }
        Ok(largest)
    }

    fn first_from(&self, timestamp: i64) -> io::Result<Option<TimestampHit>> {
        for (index, segment) in self.segments.iter().enumerate() {
            let reaches = |largest: super::segment::MaxTimestamp| largest.timestamp >= timestamp;
            if !segment.largest(&self.home)?.is_some_and(reaches) {
                continue;
            }
            let log = self.home.open(FileKind::Log, segment.base)?;
            let is_active = index + 1 == self.segments.len();
            let floor = if is_active { self.active_floor } else { None };
            let from = self.search_from(segment, &log, floor, timestamp)?;
            if let Some(hit) = self.search(segment, &log, from, timestamp)? {
                return Ok(Some(hit));
            }
        }
        Ok(None)
    }

    /// A position before which all batches are older than `timestamp`. Taken from the time index if
    /// that agrees with the log.
    fn search_from(
        &self,
        segment: &Segment,
        log: &File,
        known: Option<TimeEntry>,
        timestamp: i64,
    ) -> io::Result<u64> {
        let indexed = || -> io::Result<Option<TimeEntry>> {
            let file = self.home.open(FileKind::TimeIndex, segment.base)?;
            let count = index::entry_count::<TimeEntry>(&file)?;
            index::last_where(&file, count, |entry: TimeEntry| entry.timestamp < timestamp)
        };
        let entry = known.or_else(|| indexed().ok().flatten());
        let confirmed = match entry {
            Some(entry) => segment.confirm(&self.home, log, entry)?,
            None => None,
        };
        let offset = confirmed.map_or(self.start, |older| older.offset.plus(1).max(self.start));
        locate(log, segment.size, segment.floor(&self.home, offset), offset)
    }

    fn search(
        &self,
        segment: &Segment,
        log: &File,
        from: u64,
        timestamp: i64,
    ) -> io::Result<Option<TimestampHit>> {
        let mut found = None;
        HeaderWalk::new(log, segment.size).visit(from, |position, batch| {
            if batch.max_timestamp < timestamp || batch.record_count == 0 {
                return ControlFlow::Continue(());
            }
            match self.in_batch(log, position, batch, timestamp) {
                Ok(None) => ControlFlow::Continue(()),
                result => {
                    found = Some(result);
                    ControlFlow::Break(())
                }
            }
        })?;
        found.unwrap_or(Ok(None))
    }

    fn in_batch(
        &self,
        log: &File,
        position: u64,
        batch: &RecordBatch,
        timestamp: i64,
    ) -> io::Result<Option<TimestampHit>> {
        let leader_epoch = batch.leader_epoch;
        let hit = |offset, timestamp| Some(TimestampHit { offset, timestamp, leader_epoch });
        let first = batch.base.max(self.start);
        if batch.has_append_time() {
            return Ok(hit(first, batch.max_timestamp));
        }
        let bytes = log.read_at(position, batch.size)?;
        match self.first_record(batch, &bytes, |time| time >= timestamp) {
            Ok(found) => Ok(found.and_then(|(offset, timestamp)| hit(offset, timestamp))),
            // Earlier versions accepted batches that cannot be decompressed. The result is then the
            // beginning of the batch.
            Err(_) => Ok(hit(first, batch.max_timestamp)),
        }
    }

    /// Offset and timestamp of the first record that is not deleted and has a wanted timestamp.
    fn first_record(
        &self,
        batch: &RecordBatch,
        bytes: &[u8],
        mut is_wanted: impl FnMut(i64) -> bool,
    ) -> Result<Option<(Offset, i64)>, RecordError> {
        match self.first_within(USUAL_INFLATED, batch, bytes, &mut is_wanted) {
            Err(RecordError::Inflate { reason: InflateError::TooLarge, .. }) => {
                let _turn = INFLATING.lock().unwrap_or_else(PoisonError::into_inner);
                self.first_within(MAX_INFLATED, batch, bytes, is_wanted)
            }
            found => found,
        }
    }

    /// The same, in a batch that decompresses to at most `bound` bytes.
    fn first_within(
        &self,
        bound: usize,
        batch: &RecordBatch,
        bytes: &[u8],
        mut is_wanted: impl FnMut(i64) -> bool,
    ) -> Result<Option<(Offset, i64)>, RecordError> {
        let mut scratch = Vec::new();
        let mut reader = RecordReader::new(*batch, bytes, bound, &mut scratch)?;
        while let Some(record) = reader.next()? {
            if record.offset >= self.start && is_wanted(record.timestamp_ms) {
                return Ok(Some((record.offset, record.timestamp_ms)));
            }
        }
        Ok(None)
    }
}
