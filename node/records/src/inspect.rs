//! The checks of a client's batch, record by record, as in Kafka's `LogValidator`. They make sure
//! that every consumer can read the log, and that retention works.
//!
//! Kafka accepts some batches that only its own clients can read (gzip streams of several members,
//! offsets that are not consecutive). They are refused here.

use std::ops::Range;

use kraft_model::Offset;

use super::batch::{HEADER, RecordBatch};
use super::codec::{Codec, InflateError, lz4};
use super::read::{MAX_INFLATED, RecordError, RecordReader, Step};

#[cfg(test)]
mod tests;

/// A batch may always decompress to this size.
const FREE_INFLATED: usize = 4 * 1024 * 1024;
/// And to so many times its topic's `max.message.bytes`.
const MAX_GROWTH: usize = 30;

/// How much is checked without a pause: about a millisecond's work.
const PIECES: usize = 4;
const RECORDS: usize = 100_000;

/// A topic's requirements for the records of its producers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecordRules {
    /// Records must have a key, because the topic is compacted.
    pub needs_keys: bool,
    /// The earliest and the latest timestamp that a record may have. A record without one is valid.
    pub times: (i64, i64),
    /// `max.message.bytes`.
    pub max_bytes: usize,
}

/// Why a batch is refused.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Refused {
    #[error("{0}")]
    Malformed(#[from] RecordError),
    #[error("{0}")]
    Unreadable(&'static str),
    #[error("the batch decompresses to more than {0} bytes")]
    TooLarge(usize),
    /// The first invalid records, the number of all, and the most important reason: timestamps
    /// before keys.
    #[error("{count} records of the batch are invalid: {worst}")]
    Records { faults: Vec<Fault>, count: usize, worst: Reason },
}

/// A record that does not meet the topic's requirements.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    /// Its index in the batch.
    pub index: i32,
    pub reason: Reason,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Reason {
    #[error("records of a compacted topic need a key")]
    NoKey,
    #[error("the timestamp {timestamp} is not between {first} and {last}")]
    Time { timestamp: i64, first: i64, last: i64 },
}

/// A check of all records in a batch, which can pause.
pub struct Inspection<'a> {
    rules: RecordRules,
    base: Offset,
    reader: RecordReader<'a>,
    bound: usize,
    largest_timestamp: i64,
    faults: Vec<Fault>,
    /// The largest number of faults to list.
    room: usize,
    count: usize,
    worst: Option<Reason>,
}

impl<'a> Inspection<'a> {
    /// Begins with the batch at the start of `bytes`, whose header is `batch`. At most `room`
    /// invalid records are listed. Compressed records are decompressed in `scratch`.
    ///
    /// # Errors
    /// If the batch cannot be decompressed.
    pub fn new(
        batch: RecordBatch,
        bytes: &'a [u8],
        rules: RecordRules,
        room: usize,
        scratch: &'a mut Vec<u8>,
    ) -> Result<Inspection<'a>, Refused> {
        Inspection::up_to(0, batch, bytes, rules, room, scratch)
    }

    /// The same for a batch that may decompress to `allowed` bytes, if that is more than its topic allows.
    ///
    /// # Errors
    /// As [`Inspection::new`].
    pub fn up_to(
        allowed: usize,
        batch: RecordBatch,
        bytes: &'a [u8],
        rules: RecordRules,
        room: usize,
        scratch: &'a mut Vec<u8>,
    ) -> Result<Inspection<'a>, Refused> {
        let packed = &bytes[HEADER..batch.size];
        if batch.codec()? == Codec::Lz4 && !lz4::is_plain_frame(packed) {
            return Err(Refused::Unreadable("not one whole LZ4 frame of independent blocks"));
        }
        let by_topic = rules.max_bytes.saturating_mul(MAX_GROWTH).max(FREE_INFLATED);
        let bound = by_topic.max(allowed).min(MAX_INFLATED);
        let reader = RecordReader::new(batch, bytes, bound, scratch)?;
        Ok(Inspection {
            rules,
            base: batch.base,
            reader,
            bound,
            largest_timestamp: -1,
            faults: Vec::new(),
            room,
            count: 0,
            worst: None,
        })
    }

    /// Checks records for about a millisecond. Returns the batch's largest timestamp when all are
    /// checked; -1 if no record has one.
    ///
    /// # Errors
    /// If the batch must not be appended.
    pub fn advance(&mut self) -> Result<Option<i64>, Refused> {
        let mut pieces = 0;
        for _ in 0..RECORDS {
            match self.step()? {
                Step::Record(body) => self.look_at(body)?,
                Step::Piece if pieces == PIECES => return Ok(None),
                Step::Piece => pieces += 1,
                Step::End => return self.judge().map(Some),
            }
        }
        Ok(None)
    }

    /// The bytes that were decompressed so far, or all if the batch is not compressed.
    pub fn inflated(&self) -> usize {
        self.reader.inflated()
    }

    #[inline]
    fn step(&mut self) -> Result<Step, Refused> {
        let step = match self.reader.step() {
            Ok(Step::End) => {
                self.reader.read_beyond().map(|more| if more { Step::Piece } else { Step::End })
            }
            other => other,
        };
        step.map_err(|error| refused(error, self.bound))
    }

    #[inline]
    fn look_at(&mut self, body: Range<usize>) -> Result<(), Refused> {
        let index = self.reader.count() - 1;
        let record = self.reader.record(body)?;
        if !record.headers_fit() {
            return Err(Refused::Unreadable("a record's headers do not match its length"));
        }
        if record.offset != self.base.plus(i64::from(index)) {
            return Err(Refused::Unreadable("the records' offsets are not consecutive"));
        }
        let (timestamp, has_key) = (record.timestamp_ms, record.key.is_some());
        self.largest_timestamp = self.largest_timestamp.max(timestamp);
        let (first, last) = self.rules.times;
        if self.rules.needs_keys && !has_key {
            self.note(Fault { index, reason: Reason::NoKey });
        } else if timestamp != -1 && !(first..=last).contains(&timestamp) {
            self.note(Fault { index, reason: Reason::Time { timestamp, first, last } });
        }
        Ok(())
    }

    #[cold]
    fn note(&mut self, fault: Fault) {
        self.count += 1;
        if !matches!(self.worst, Some(Reason::Time { .. })) {
            self.worst = Some(fault.reason);
        }
        if self.faults.len() < self.room {
            self.faults.push(fault);
        }
    }

    fn judge(&mut self) -> Result<i64, Refused> {
        if !self.reader.is_at_end() {
            return Err(Refused::Unreadable("there is data after the last record of the batch"));
        }
        match self.worst {
            None => Ok(self.largest_timestamp),
            Some(worst) => {
                let faults = std::mem::take(&mut self.faults);
                Err(Refused::Records { faults, count: self.count, worst })
            }
        }
    }
}

fn refused(error: RecordError, bound: usize) -> Refused {
    match error {
        RecordError::Inflate { reason: InflateError::TooLarge, .. } => Refused::TooLarge(bound),
        error => Refused::Malformed(error),
    }
}
