//! Reading a segment: batch headers, and plans for reads on another thread.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use bytes::Bytes;
use kraft_model::Offset;

use crate::fs::File;
pub(super) use crate::verify::not_a_batch;
use crate::verify::{Expected, OUT_OF_ORDER};
use kraft_records::{BatchError, HEADER, MARKER_BATCH, RecordBatch};

/// Bytes read at once when reading headers: the distance between two index entries, and one header with a
/// marker.
const WALK_BUFFER: usize = 4096 + MARKER_BATCH;

/// Reads the batch headers of a file, at rising positions.
pub(super) struct HeaderWalk<'a> {
    file: &'a File,
    /// No batch ends beyond this position.
    size: u64,
    buffer: Vec<u8>,
    buffer_at: u64,
}

impl<'a> HeaderWalk<'a> {
    pub fn new(file: &'a File, size: u64) -> HeaderWalk<'a> {
        HeaderWalk { file, size, buffer: Vec::new(), buffer_at: 0 }
    }

    /// The batch header at `position`. The batch must end within the file.
    pub fn at(&mut self, position: u64) -> io::Result<RecordBatch> {
        let left = self.size.saturating_sub(position);
        if left < HEADER as u64 {
            return Err(not_a_batch(BatchError::Short { have: left as usize }));
        }
        let offset = position.checked_sub(self.buffer_at).map(|offset| offset as usize);
        let needed = MARKER_BATCH.min(left as usize);
        let start = match offset {
            Some(offset) if offset + needed <= self.buffer.len() => offset,
            _ => {
                self.buffer.resize(WALK_BUFFER.min(left as usize), 0);
                self.file.read_exact_at(&mut self.buffer, position)?;
                self.buffer_at = position;
                0
            }
        };
        let batch = RecordBatch::read_header(&self.buffer[start..]).map_err(not_a_batch)?;
        if batch.size as u64 > left {
            return Err(not_a_batch(BatchError::Short { have: left as usize }));
        }
        Ok(batch)
    }

    /// Calls `visit` for the batches from `position` on until it breaks. Returns the position of
    /// that batch, or the end.
    pub fn visit(
        &mut self,
        mut position: u64,
        mut visit: impl FnMut(u64, &RecordBatch) -> ControlFlow<()>,
    ) -> io::Result<u64> {
        while position < self.size {
            let batch = self.at(position)?;
            if visit(position, &batch).is_break() {
                break;
            }
            position += batch.size as u64;
        }
        Ok(position)
    }
}

/// The position from which to search for an offset.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Floor {
    pub position: u64,
    /// The last offset of the batch at this position, according to the index. `None` if no index
    /// entry was used.
    pub last: Option<Offset>,
}

impl Floor {
    pub const START: Floor = Floor { position: 0, last: None };
}

/// The position of the first batch that ends above `offset`, or `size` if there is none. If the
/// batch at the floor is not the one in the index entry, the search begins at the segment's start.
pub(super) fn locate(file: &File, size: u64, floor: Floor, offset: Offset) -> io::Result<u64> {
    let mut walk = HeaderWalk::new(file, size);
    let start = match floor.last {
        Some(last) => match walk.at(floor.position) {
            Ok(batch) if batch.last_offset() == last && batch.base <= offset => floor.position,
            Ok(_) => 0,
            Err(error) if error.kind() == io::ErrorKind::InvalidData => 0,
            Err(error) => return Err(error),
        },
        None => floor.position,
    };
    walk.visit(start, |_, batch| {
        if batch.end() > offset { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })
}

/// As [`locate`], but each batch on the way must begin where the one before it ends, and there must be one with `offset`.
fn locate_exactly(
    file: &File,
    size: u64,
    floor: Floor,
    offset: Offset,
    expected: &Expected,
) -> io::Result<u64> {
    let mut walk = HeaderWalk::new(file, size);
    let (mut position, mut base) = match floor.last.map(|last| (last, walk.at(floor.position))) {
        None => (floor.position, expected.floor),
        Some((last, Ok(batch))) if batch.last_offset() == last && batch.base <= offset => {
            (floor.position, batch.base)
        }
        Some(_) => (0, expected.segment.start),
    };
    loop {
        let batch = walk.at(position)?;
        if batch.base != base {
            return Err(not_a_batch(OUT_OF_ORDER));
        }
        if batch.end() > offset {
            return Ok(position);
        }
        (position, base) = (position + batch.size as u64, batch.end());
    }
}

/// A planned read of whole batches. It is made by the log, and run by a thread that may wait for
/// the disk.
#[derive(Debug)]
pub struct ReadPlan {
    source: Option<Source>,
    from: Offset,
    below: Offset,
    max_bytes: usize,
    is_tail: bool,
    /// The log has no batch at or above `below`.
    is_to_end: bool,
    expected: Option<Box<Expected>>,
}

#[derive(Debug)]
struct Source {
    file: Arc<File>,
    floor: Floor,
    size: u64,
}

impl ReadPlan {
    /// A plan that reads nothing.
    pub(super) fn nothing(at: Offset) -> ReadPlan {
        ReadPlan {
            source: None,
            from: at,
            below: at,
            max_bytes: 0,
            is_tail: true,
            is_to_end: true,
            expected: None,
        }
    }

    pub(super) fn new(file: Arc<File>, size: u64, floor: Floor, from: Offset) -> ReadPlan {
        let source = Some(Source { file, floor, size });
        ReadPlan {
            source,
            from,
            below: from,
            max_bytes: 0,
            is_tail: false,
            is_to_end: false,
            expected: None,
        }
    }

    pub(super) fn bounded(
        self,
        below: Offset,
        end: Offset,
        max_bytes: usize,
        is_tail: bool,
    ) -> ReadPlan {
        ReadPlan { below, max_bytes, is_tail, is_to_end: below >= end, ..self }
    }

    pub(super) fn expecting(self, expected: impl FnOnce(Floor) -> Expected) -> ReadPlan {
        let expected = self.source.as_ref().map(|source| Box::new(expected(source.floor)));
        ReadPlan { expected, ..self }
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
        self.source.is_none()
    }

    /// An upper limit for the bytes to read. It may be too high by a few batches, because not every
    /// batch has an index entry.
    pub fn at_most(&self) -> usize {
        self.source.as_ref().map_or(0, |source| (source.size - source.floor.position) as usize)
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
            return Ok(Some(Bytes::new()));
        };
        let status = file.status()?;
        let size = status.size.min(*size);
        let Some(expected) = &self.expected else {
            return self.read_at(file, size, locate(file, size, *floor, self.from)?, has_room);
        };
        let position = locate_exactly(file, size, *floor, self.from, expected)?;
        let Some(bytes) = self.read_at(file, size, position, has_room)? else { return Ok(None) };
        Ok(Some(bytes.slice(..expected.valid_part(status, position, &bytes)?)))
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
        // C11: where another replica has a border between batches, this one may have a gap. A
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
