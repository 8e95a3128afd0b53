//! Finding offsets by timestamp (ListOffsets).

use std::io;
use std::sync::{Mutex, PoisonError};

use kraft_model::{LeaderEpoch, Offset};

use crate::disk::open_files::FileKind;
use crate::log::SegmentedLog;
use crate::read::expected::{HOLE, not_a_batch};
use crate::read::valid_batch::ValidBatch;
use crate::segment::index::TimeEntry;
use crate::segment::{LogFiles, Segment};
use kraft_records::{InflateError, MAX_INFLATED, RecordError, RecordReader, USUAL_INFLATED};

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
        // Those before it are hidden.
        let first = self.segment_base(self.start);
        TimestampPlan {
            home: self.home.clone(),
            start: self.start,
            segments: self
                .segments()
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
    /// I/O errors, and `InvalidData` for a damaged batch that may have the record.
    pub fn run(self) -> io::Result<Option<TimestampHit>> {
        match self.query {
            Query::AtOrAfter(timestamp) => self.first_from(timestamp),
            Query::MaxTimestamp => {
                // Only if the latest record is deleted, the batches after the start must be read.
                let whole = |segment: &Segment| {
                    Ok(segment.largest(&self.home)?.map(|largest| largest.timestamp))
                };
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
        let mut batches = segment.batches(&self.home, &log, self.start)?;
        let mut largest = None;
        while let Some((_, batch)) = batches.next()? {
            if batch.base < self.start && !batch.has_append_time() {
                let note = |timestamp| {
                    largest = largest.max(Some(timestamp));
                    false
                };
                self.first_record(&batch, batches.bytes(&batch)?, note)
                    .map_err(io::Error::other)?;
            } else if batch.record_count > 0 {
                largest = largest.max(Some(batch.max_timestamp));
            }
        }
        Ok(largest)
    }

    fn first_from(&self, timestamp: i64) -> io::Result<Option<TimestampHit>> {
        for (index, segment) in self.segments.iter().enumerate() {
            if segment.largest.is_some_and(|largest| largest.timestamp < timestamp) {
                continue;
            }
            let floor = self.active_floor.filter(|_| index + 1 == self.segments.len());
            let from = self.search_from(segment, floor, timestamp)?;
            if let Some(hit) = self.search(segment, from, timestamp)? {
                return Ok(Some(hit));
            }
        }
        Ok(None)
    }

    /// An offset below which all batches are older than `timestamp`. Taken from the time index if
    /// that agrees with the log.
    fn search_from(
        &self,
        segment: &Segment,
        known: Option<TimeEntry>,
        timestamp: i64,
    ) -> io::Result<Offset> {
        let is_older = |entry: TimeEntry| entry.timestamp < timestamp;
        let indexed = || segment.last_entry(&self.home, FileKind::TimeIndex, is_older).ok()?;
        let entry = known.or_else(indexed);
        let older = entry.map_or(Ok(None), |entry| segment.confirm(&self.home, entry))?;
        Ok(older.map_or(self.start, |(_, batch)| batch.end().max(self.start)))
    }

    fn search(
        &self,
        segment: &Segment,
        from: Offset,
        timestamp: i64,
    ) -> io::Result<Option<TimestampHit>> {
        let log = self.home.open(FileKind::Log, segment.base);
        let log = log.inspect_err(|_| self.home.first_corrupt.note(segment.base))?;
        let mut batches = segment.batches(&self.home, &log, from)?;
        while let Some((_, batch)) = batches.next()? {
            if batch.is_hole() {
                self.home.first_corrupt.note(batch.base);
                return Err(not_a_batch(HOLE));
            }
            if batch.max_timestamp >= timestamp
                && batch.record_count > 0
                && let Some(hit) = self.in_batch(&batch, batches.bytes(&batch)?, timestamp)
            {
                return Ok(Some(hit));
            }
        }
        Ok(None)
    }

    fn in_batch(&self, batch: &ValidBatch, bytes: &[u8], timestamp: i64) -> Option<TimestampHit> {
        let leader_epoch = batch.leader_epoch;
        let hit = |offset, timestamp| Some(TimestampHit { offset, timestamp, leader_epoch });
        let first = batch.base.max(self.start);
        if batch.has_append_time() {
            return hit(first, batch.max_timestamp);
        }
        match self.first_record(batch, bytes, |time| time >= timestamp) {
            Ok(found) => found.and_then(|(offset, timestamp)| hit(offset, timestamp)),
            // Earlier versions accepted batches that cannot be decompressed. The result is then the
            // beginning of the batch.
            Err(_) => hit(first, batch.max_timestamp),
        }
    }

    /// Offset and timestamp of the first record that is not deleted and has a wanted timestamp.
    fn first_record(
        &self,
        batch: &ValidBatch,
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
        batch: &ValidBatch,
        bytes: &[u8],
        mut is_wanted: impl FnMut(i64) -> bool,
    ) -> Result<Option<(Offset, i64)>, RecordError> {
        let mut scratch = Vec::new();
        let mut reader = RecordReader::new(**batch, bytes, bound, &mut scratch)?;
        while let Some(record) = reader.next()? {
            if record.offset >= self.start && is_wanted(record.timestamp_ms) {
                return Ok(Some((record.offset, record.timestamp_ms)));
            }
        }
        Ok(None)
    }
}
