//! Reads of whole batches, which a log plans and any thread can run.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use kraft_model::Offset;
use kraft_records::{BatchError, HEADER, RecordBatch};

use crate::fs::File;
use crate::read::BatchBoundary;
use crate::read::expected::{ExpectedBatches, OTHER_SIZE, not_a_batch};
use crate::read::file_range::FileRange;
use crate::read::headers::{Floor, Located, Search, locate};
use crate::read::verified_ranges::BOUNDARY_BYTES;

/// A planned read of whole batches. It is made by the log, and run by a thread that may wait for
/// the disk.
#[derive(Debug)]
pub struct ReadPlan {
    source: Option<Source>,
    /// The result, if it needs no file.
    cached: Vec<Bytes>,
    /// With those that do not fit.
    cached_bytes: usize,
    from: Offset,
    below: Offset,
    max_bytes: usize,
    is_tail: bool,
    /// The log has no batch at or above `below`.
    is_to_end: bool,
    expected: Option<Box<ExpectedBatches>>,
}

#[derive(Debug)]
struct Source {
    file: Arc<File>,
    floor: Floor,
    size: u64,
}

impl ReadPlan {
    /// A plan that reads nothing.
    pub(crate) fn nothing(at: Offset) -> ReadPlan {
        ReadPlan {
            source: None,
            cached: Vec::new(),
            cached_bytes: 0,
            from: at,
            below: at,
            max_bytes: 0,
            is_tail: true,
            is_to_end: true,
            expected: None,
        }
    }

    pub(crate) fn new(file: Arc<File>, size: u64, floor: Floor, from: Offset) -> ReadPlan {
        let source = Some(Source { file, floor, size });
        ReadPlan { source, is_tail: false, is_to_end: false, ..ReadPlan::nothing(from) }
    }

    pub(crate) fn from_tail_cache(
        (cached, cached_bytes): (Vec<Bytes>, usize),
        from: Offset,
        max_bytes: usize,
    ) -> ReadPlan {
        ReadPlan { cached, cached_bytes, max_bytes, ..ReadPlan::nothing(from) }
    }

    pub(crate) fn bounded(
        self,
        below: Offset,
        end: Offset,
        max_bytes: usize,
        is_tail: bool,
    ) -> ReadPlan {
        ReadPlan { below, max_bytes, is_tail, is_to_end: below >= end, ..self }
    }

    pub(crate) fn expecting(self, expected: ExpectedBatches) -> ReadPlan {
        ReadPlan { expected: Some(Box::new(expected)), ..self }
    }

    /// For a receiver that checks the checksums itself.
    pub fn skip_checksums(&mut self) {
        self.expected.iter_mut().for_each(|expected| expected.verified = None);
    }

    /// The read ends before the first batch of a transaction.
    pub fn refuse_transactions(&mut self) {
        self.expected.iter_mut().for_each(|expected| expected.refuses_transactions = true);
    }

    pub fn is_empty(&self) -> bool {
        self.source.is_none() && self.cached.is_empty()
    }

    /// An upper limit for the bytes to read. It may be too high by a few batches, because not every
    /// batch has an index entry.
    pub fn at_most(&self) -> usize {
        match &self.source {
            Some(source) => (source.size - source.floor.position) as usize,
            None => self.cached_bytes,
        }
    }

    /// Whether the data was written recently and is therefore in the page cache, so that running
    /// the plan does not wait.
    pub fn is_tail(&self) -> bool {
        self.is_tail
    }

    /// Whole batches, beginning with the one that contains the offset: as many as fit, at least
    /// one, and none that begins at or above the limit. Empty if they were truncated since.
    ///
    /// # Errors
    ///
    /// I/O errors, and `InvalidData` if the file does not contain record batches.
    pub fn run(self) -> io::Result<Bytes> {
        Ok(self.run_within(|_| true)?.unwrap_or_default())
    }

    /// As [`ReadPlan::run`], but returns `None` if the first batch is larger than the limit and
    /// `has_room` refuses memory for its size.
    ///
    /// # Errors
    ///
    /// As [`ReadPlan::run`].
    pub fn run_within(self, has_room: impl FnOnce(usize) -> bool) -> io::Result<Option<Bytes>> {
        let Some(Source { file, floor, size }) = &self.source else {
            return Ok(match &self.cached[..] {
                [one] => (one.len() <= self.max_bytes || has_room(one.len())).then(|| one.clone()),
                several => Some(several.concat().into()),
            });
        };
        let status = file.status()?;
        let size = status.size.min(*size);
        let Some(expected) = &self.expected else {
            return self.read_at(file, size, locate(file, size, *floor, self.from)?, has_room);
        };
        if expected.size.is_some_and(|size| size != status.size) {
            return Err(not_a_batch(OTHER_SIZE));
        }
        let Located { position, .. } = self.locate(file, size, *floor, expected)?;
        let Some(bytes) = self.read_at(file, size, position, has_room)? else { return Ok(None) };
        Ok(Some(bytes.slice(..expected.valid_part(status, position, &bytes)?)))
    }

    /// The batches as a range of their file of at most `max_bytes`, if an earlier read has checked them and they are still in
    /// the page cache. It may end before the result of [`ReadPlan::run`]: see [`ReadPlan::reads_beyond`]. Fewer bytes are cheaper to copy.
    pub fn range(&self, max_bytes: usize) -> Option<FileRange> {
        let Source { file, floor, size } = self.source.as_ref()?;
        let max_bytes = max_bytes.min(self.max_bytes).min(self.at_most()) as u64;
        let expected = self.expected.as_ref().filter(|expected| !expected.refuses_transactions)?;
        let verified = expected.verified.as_ref().filter(|_| max_bytes >= BOUNDARY_BYTES)?;
        let status = file.status().ok()?;
        let reach = |start: u64| {
            let limit =
                BatchBoundary { offset: self.below, position: (start + max_bytes).min(*size) };
            let end = verified.reach(status, start, limit);
            end.filter(|end| end.position >= start + BOUNDARY_BYTES)
        };
        reach(floor.position)?;
        // The kernel evicts the pages first that were read first.
        if !file.is_cached(floor.position) {
            verified.forget(status, floor.position);
            return None;
        }
        let Located { position, base, is_gap } = self.locate(file, *size, *floor, expected).ok()?;
        let end = reach(position).filter(|_| !is_gap || base == self.from)?;
        let size = (end.position - position) as usize;
        Some(FileRange { file: Arc::clone(file), position, size, end: end.offset })
    }

    /// Whether [`ReadPlan::run`] returns much more than this range, because no earlier read has checked the next batch.
    pub fn reads_beyond(&self, range: &FileRange) -> bool {
        let next = range.position + range.size as u64;
        if range.end >= self.below || self.source.as_ref().is_none_or(|source| next >= source.size)
        {
            return false;
        }
        // A range ends at a boundary, and those of small batches are so far apart.
        let room = self.max_bytes.saturating_sub(range.size + BOUNDARY_BYTES as usize);
        let Ok(header) = range.file.read_at(next, HEADER) else { return true };
        RecordBatch::read_header(&header).ok().is_none_or(|batch| batch.size <= room)
    }

    fn locate(
        &self,
        file: &File,
        size: u64,
        floor: Floor,
        of: &ExpectedBatches,
    ) -> io::Result<Located> {
        let (base, floor_offset) = (of.segment.start, of.floor);
        Search { file, size, base, floor, floor_offset, offset: self.from }.run()
    }

    fn read_at(
        &self,
        file: &File,
        size: u64,
        position: u64,
        has_room: impl FnOnce(usize) -> bool,
    ) -> io::Result<Option<Bytes>> {
        let nothing = Ok(Some(Bytes::new()));
        if position >= size {
            return nothing;
        }
        let left = (size - position) as usize;
        let limit = self.max_bytes.max(HEADER).min(left);
        let is_all_wanted = self.is_to_end && limit == left;
        let mut bytes =
            file.read_at(position, if is_all_wanted { limit } else { step(0, limit) })?;
        let first = RecordBatch::read_header(&bytes).map_err(not_a_batch)?;
        // C11: where another replica has a boundary between batches, this one may have a gap. A
        // follower that ends there gets the rest of the gap.
        if let Some(rest) = first.gap_from(self.from) {
            bytes[..HEADER].copy_from_slice(&rest);
        }
        if first.base >= self.below {
            return nothing;
        }
        if first.size > limit {
            if first.size > left {
                return Err(not_a_batch(BatchError::Short { have: left }));
            }
            if !has_room(first.size) {
                return Ok(None);
            }
            return Ok(Some(file.read_at(position, first.size)?.into()));
        }
        let mut end = 0;
        loop {
            end += whole_batches(&bytes[end..], self.below);
            let needed = match RecordBatch::read_header(&bytes[end..]) {
                Ok(next) if next.base < self.below => end + next.size,
                Err(BatchError::Short { .. }) => end + HEADER,
                _ => break,
            };
            if needed > limit || needed <= bytes.len() {
                break;
            }
            file.read_on(&mut bytes, position, step(needed, limit))?;
        }
        bytes.truncate(end);
        // Budgets count only the length.
        if bytes.capacity() > 2 * end {
            bytes.shrink_to_fit();
        }
        Ok(Some(bytes.into()))
    }
}

/// How far to read if `needed` bytes are certain to be returned. Records are read in growing steps, because an open
/// transaction or a large batch can end the result anywhere: otherwise a client could cause large reads for tiny responses.
fn step(needed: usize, limit: usize) -> usize {
    const GROWTH: usize = 8;
    let mut size = limit;
    while size / GROWTH >= needed.max(2048) {
        size /= GROWTH;
    }
    size
}

/// The end of the last whole batch in `bytes` that begins below `below`.
fn whole_batches(bytes: &[u8], below: Offset) -> usize {
    let mut end = 0;
    while let Ok(batch) = RecordBatch::read(&bytes[end..])
        && batch.base < below
    {
        end += batch.size;
    }
    end
}
