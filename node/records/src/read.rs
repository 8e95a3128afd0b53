//! Reading the records of a batch one by one, without copying them.

use std::ops::Range;

use kraft_varint as varint;

use super::batch::{BatchError, HEADER, RecordBatch};
use super::codec::{Codec, InflateError, Inflater};
use super::record::{Fields, Record, take_body};

/// The largest decompressed size of a batch: `receive.message.max.bytes` of librdkafka, whose
/// consumers accept no more.
pub const MAX_INFLATED: usize = 100_000_000;

/// Few batches decompress to more. Those that do take turns, because each may need [`MAX_INFLATED`] bytes.
pub const USUAL_INFLATED: usize = 8 * 1024 * 1024;

/// Why the records of a batch cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    #[error("{0}")]
    Batch(#[from] BatchError),
    #[error("compression type {0} is unknown")]
    Codec(i16),
    #[error("{codec} decompression failed: {reason}")]
    Inflate { codec: &'static str, reason: InflateError },
    #[error("record {index} of the batch at offset {base} is malformed")]
    Record { base: i64, index: i32 },
}

/// Reads the records of a batch one by one. Compressed records are decompressed piece by piece.
pub struct RecordReader<'a> {
    batch: RecordBatch,
    /// The number of records that were read.
    count: i32,
    source: Source<'a>,
    /// The position of the next record in the source's bytes.
    at: usize,
}

enum Source<'a> {
    Plain(&'a [u8]),
    /// `ready` contains decompressed bytes that were not read yet.
    Packed {
        inflater: Inflater<'a>,
        ready: &'a mut Vec<u8>,
    },
}

/// The result of one step towards the next record.
pub(super) enum Step {
    /// The next record, as the position of its bytes after the length.
    Record(Range<usize>),
    /// Another piece was decompressed.
    Piece,
    /// There are no more records.
    End,
}

impl<'a> RecordReader<'a> {
    /// Reads the batch at the start of `bytes`, whose header is `batch`. It is decompressed in
    /// `scratch`, to at most `bound` bytes.
    pub fn new(
        batch: RecordBatch,
        bytes: &'a [u8],
        bound: usize,
        scratch: &'a mut Vec<u8>,
    ) -> Result<RecordReader<'a>, RecordError> {
        let payload = &bytes[HEADER..batch.size];
        let codec = batch.codec()?;
        let source = if codec == Codec::None {
            Source::Plain(payload)
        } else {
            scratch.clear();
            let inflater = Inflater::new(codec, payload, bound).map_err(failed(codec))?;
            Source::Packed { inflater, ready: scratch }
        };
        Ok(RecordReader { batch, count: 0, source, at: 0 })
    }

    /// The next record; `None` after the last one.
    #[expect(clippy::should_implement_trait, reason = "a record is borrowed from the reader")]
    pub fn next(&mut self) -> Result<Option<Record<'_>>, RecordError> {
        loop {
            match self.step()? {
                Step::Record(body) => return self.record(body).map(Some),
                Step::Piece => {}
                Step::End => return Ok(None),
            }
        }
    }

    #[inline]
    pub(super) fn step(&mut self) -> Result<Step, RecordError> {
        if self.count >= self.batch.record_count {
            return Ok(Step::End);
        }
        let mut rest = &self.bytes()[self.at..];
        let before = rest.len();
        let length = varint::take_int(&mut rest);
        if let Some(Ok(length)) = length.map(usize::try_from)
            && length <= rest.len()
        {
            let begin = self.at + before - rest.len();
            self.at = begin + length;
            self.count += 1;
            return Ok(Step::Record(begin..begin + length));
        }
        // If the length is invalid, more bytes do not help.
        let is_open = length.is_some_and(|length| length >= 0) || before < 5;
        if is_open && self.more()? { Ok(Step::Piece) } else { Err(self.malformed()) }
    }

    /// The record that `step` has found.
    #[inline]
    pub(super) fn record(&self, body: Range<usize>) -> Result<Record<'_>, RecordError> {
        let fields = Fields::of(&self.bytes()[body]);
        fields.and_then(|fields| self.batch.record(&fields)).ok_or_else(|| self.malformed())
    }

    /// The number of records that were read.
    pub(super) fn count(&self) -> i32 {
        self.count
    }

    /// The bytes that were decompressed so far, or all if the batch is not compressed.
    pub(super) fn inflated(&self) -> usize {
        match &self.source {
            Source::Plain(bytes) => bytes.len(),
            Source::Packed { inflater, .. } => inflater.inflated(),
        }
    }

    /// Decompresses a piece behind the last record. False at the end of the stream, or if data has been found there.
    pub(super) fn read_beyond(&mut self) -> Result<bool, RecordError> {
        Ok(self.at == self.bytes().len() && self.more()?)
    }

    /// Whether there is no more data after the last record, compressed or not. Call [`Self::read_beyond`] before,
    /// until it returns false.
    pub(super) fn is_at_end(&self) -> bool {
        self.at == self.bytes().len()
            && match &self.source {
                Source::Plain(_) => true,
                Source::Packed { inflater, .. } => inflater.rest().is_empty(),
            }
    }

    #[inline]
    pub(super) fn bytes(&self) -> &[u8] {
        match &self.source {
            Source::Plain(bytes) => bytes,
            Source::Packed { ready, .. } => ready,
        }
    }

    /// Decompresses another piece. False if there was none.
    fn more(&mut self) -> Result<bool, RecordError> {
        let Source::Packed { inflater, ready } = &mut self.source else { return Ok(false) };
        ready.drain(..self.at);
        self.at = 0;
        inflater.read(ready).map_err(failed(self.batch.codec()?))
    }

    fn malformed(&self) -> RecordError {
        RecordError::Record { base: self.batch.base.0, index: self.count }
    }
}

fn failed(codec: Codec) -> impl FnOnce(InflateError) -> RecordError {
    move |reason| RecordError::Inflate { codec: codec.name(), reason }
}

/// The records of the uncompressed batch at the start of `bytes`. For a compressed batch the only
/// item is an error. After a malformed record the iterator ends.
pub fn records(bytes: &[u8]) -> impl Iterator<Item = Result<Record<'_>, BatchError>> {
    let mut state = RecordBatch::read(bytes).and_then(|batch| match batch.compression() {
        _ if batch.record_count < 0 => Err(BatchError::Malformed("the record count is negative")),
        0 => Ok((batch, &bytes[HEADER..batch.size])),
        _ => Err(BatchError::Malformed("the records are compressed")),
    });
    let mut left = state.as_ref().map_or(1, |(batch, _)| batch.record_count);
    std::iter::from_fn(move || {
        if left <= 0 {
            return None;
        }
        left -= 1;
        let record = state.as_mut().map_err(|error| error.clone()).and_then(|(batch, rest)| {
            let malformed = BatchError::Malformed("a record does not fit into its batch");
            take_body(rest).and_then(Fields::of).and_then(|it| batch.record(&it)).ok_or(malformed)
        });
        if record.is_err() {
            left = 0;
        }
        Some(record)
    })
}

/// The values of the uncompressed batch at the start of `bytes`. A null value counts as empty.
pub fn values(bytes: &[u8]) -> impl Iterator<Item = Result<&[u8], BatchError>> {
    records(bytes).map(|record| record.map(|record| record.value.unwrap_or_default()))
}

impl RecordBatch {
    pub fn codec(&self) -> Result<Codec, RecordError> {
        let id = self.compression();
        Codec::from_id(id).ok_or(RecordError::Codec(id))
    }
}
