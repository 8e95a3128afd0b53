//! D10: the boundary between the bytes of a segment and facts.
//!
//! A log's end, the age of a segment, the result of a search, the epochs and the state of producers are built from
//! [`ValidBatch`]es, and only this file makes them. A bare header ([`crate::read::headers`]) may show where to read, or confirm what
//! is known from elsewhere.

use std::io;
use std::ops::{Deref, Range};
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use kraft_model::{Bug, LeaderEpoch, Offset, Rules, Shipped};
use kraft_records::{BatchError, HEADER, RecordBatch, Records};

use crate::fs::File;
use crate::read::BatchBoundary;
use crate::read::chunk_reader::ChunkReader;
use crate::read::expected::{OUT_OF_ORDER, not_a_batch};

/// A batch whose checksum is right, and which begins where the one before it ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ValidBatch {
    batch: RecordBatch,
}

impl ValidBatch {
    /// Checks the batch at the start of `bytes`, which must begin at `base`.
    pub(crate) fn read(bytes: &[u8], base: Offset) -> Result<ValidBatch, BatchError> {
        let batch = RecordBatch::read(bytes)?;
        if batch.base != base {
            return Err(OUT_OF_ORDER);
        }
        batch.verify(bytes).map(|()| ValidBatch { batch })
    }

    /// The batches of an append, with their positions. They were checked when they came from the network.
    pub(crate) fn appended(records: &Records) -> impl Iterator<Item = (usize, ValidBatch)> + '_ {
        records.batches().map(|(at, batch)| (at, ValidBatch { batch }))
    }

    /// The same batch with other values in the two fields that a leader sets.
    pub(crate) fn placed(self, base: Offset, epoch: i32) -> ValidBatch {
        ValidBatch { batch: RecordBatch { base, leader_epoch: LeaderEpoch(epoch), ..self.batch } }
    }
}

impl Deref for ValidBatch {
    type Target = RecordBatch;

    fn deref(&self) -> &RecordBatch {
        &self.batch
    }
}

impl ChunkReader<'_> {
    /// The batch at `position`, if it is valid, begins at `base`, and has at least this epoch.
    pub(crate) fn batch(
        &mut self,
        position: u64,
        base: Offset,
        epoch: i32,
    ) -> io::Result<Result<ValidBatch, BatchError>> {
        let header = match self.header(position)? {
            Ok(header) => header,
            Err(error) => return Ok(Err(error)),
        };
        if header.base != base {
            return Ok(Err(OUT_OF_ORDER));
        }
        if header.leader_epoch.0 < epoch {
            return Ok(Err(BatchError::Malformed("the leader epoch goes back")));
        }
        if header.size as u64 > self.size - position {
            return Ok(Err(BatchError::Short { have: (self.size - position) as usize }));
        }
        Ok(ValidBatch::read(self.at(position, header.size)?, base))
    }

    /// The batch at `position`, if it is valid and begins at one of these offsets.
    pub(crate) fn valid_batch(
        &mut self,
        position: u64,
        bases: Range<Offset>,
    ) -> io::Result<Option<ValidBatch>> {
        match RecordBatch::read_header(self.at(position, HEADER)?) {
            Ok(header) if bases.contains(&header.base) => {
                Ok(self.batch(position, header.base, i32::MIN)?.ok())
            }
            _ => Ok(None),
        }
    }
}

/// The lowest offset at which any thread has met damage in a log, until its shard has that checked (D9).
#[derive(Debug)]
pub(crate) struct FirstCorruptOffset {
    /// This is `i64::MAX` while no damage is noted.
    lowest: AtomicI64,
}

impl Default for FirstCorruptOffset {
    fn default() -> FirstCorruptOffset {
        FirstCorruptOffset { lowest: AtomicI64::new(i64::MAX) }
    }
}

impl FirstCorruptOffset {
    pub(crate) fn note(&self, offset: Offset) {
        self.lowest.fetch_min(offset.0, Relaxed);
    }

    pub(crate) fn take(&self) -> Option<Offset> {
        match self.lowest.swap(i64::MAX, Relaxed) {
            i64::MAX => None,
            offset => Some(Offset(offset)),
        }
    }
}

/// Reads the batches of a segment in order. Damage is an error of the kind `InvalidData` or `UnexpectedEof`.
pub(crate) struct ValidBatches<'a> {
    reader: ChunkReader<'a>,
    size: u64,
    position: u64,
    offset: Offset,
    /// Where the segment must end. `None`: with its file.
    end: Option<Offset>,
    first_corrupt: &'a FirstCorruptOffset,
    has_bug: bool,
}

impl<'a> ValidBatches<'a> {
    /// Reads from the batch at `from` on, within the first `size` bytes of the file.
    pub(crate) fn new(
        file: &'a File,
        size: u64,
        from: BatchBoundary,
        end: Option<Offset>,
        first_corrupt: &'a FirstCorruptOffset,
    ) -> ValidBatches<'a> {
        let reader = ChunkReader::new(file, size);
        let BatchBoundary { offset, position } = from;
        ValidBatches { reader, size, position, offset, end, first_corrupt, has_bug: false }
    }

    /// If the simulator injects this bug, headers are believed.
    pub(crate) fn unless(self, bug: Bug) -> ValidBatches<'a> {
        ValidBatches { has_bug: self.has_bug || Shipped.injects(bug), ..self }
    }

    /// The next batch and its position.
    pub(crate) fn next(&mut self) -> io::Result<Option<(u64, ValidBatch)>> {
        let position = self.position;
        if self.end.map_or(position == self.size, |end| self.offset == end) {
            return Ok(None);
        }
        let batch = self.read().inspect_err(|_| self.first_corrupt.note(self.offset))?;
        (self.position, self.offset) = (position + batch.size as u64, batch.end());
        Ok(Some((position, batch)))
    }

    fn read(&mut self) -> io::Result<ValidBatch> {
        let batch = match self.has_bug {
            false => self.reader.batch(self.position, self.offset, i32::MIN)?,
            true => self.reader.header(self.position)?.map(|batch| ValidBatch { batch }),
        };
        let batch = batch.map_err(not_a_batch)?;
        if self.end.is_some_and(|end| batch.end() > end) {
            return Err(not_a_batch(OUT_OF_ORDER));
        }
        Ok(batch)
    }

    /// The bytes of the batch that was read last.
    pub(crate) fn bytes(&mut self, batch: &ValidBatch) -> io::Result<&[u8]> {
        self.reader.at(self.position - batch.size as u64, batch.size)
    }
}
