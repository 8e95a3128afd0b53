//! Finds the place of a batch by headers alone. No checksum is checked here, so the results are positions, and answers to
//! whether a header agrees with something that is known. Facts come from [`crate::read::valid_batch`].

use std::io;
use std::ops::{ControlFlow, Range};

use kraft_model::Offset;

use crate::fs::File;
use crate::read::expected::OUT_OF_ORDER;
pub(crate) use crate::read::expected::not_a_batch;
use kraft_records::{BatchError, HEADER, LONGEST_MARKER_BATCH, RecordBatch};

/// Bytes read at once when reading headers: the distance between two index entries, and one header with a
/// marker.
const WALK_BUFFER: usize = 4096 + LONGEST_MARKER_BATCH;

/// Reads the batch headers of a file, at rising positions.
pub(crate) struct HeaderWalk<'a> {
    file: &'a File,
    /// No batch ends beyond this position.
    size: u64,
    buffer: Vec<u8>,
    buffer_at: u64,
    /// The size of the next read. After a large batch, a full buffer would probably hold only one header.
    ahead: usize,
}

impl<'a> HeaderWalk<'a> {
    pub(crate) fn new(file: &'a File, size: u64) -> HeaderWalk<'a> {
        HeaderWalk { file, size, buffer: Vec::new(), buffer_at: 0, ahead: WALK_BUFFER }
    }

    /// The batch header at `position`. The batch must end within the file.
    pub(crate) fn at(&mut self, position: u64) -> io::Result<RecordBatch> {
        let left = self.size.saturating_sub(position);
        if left < HEADER as u64 {
            return Err(not_a_batch(BatchError::Short { have: left as usize }));
        }
        let offset = position.checked_sub(self.buffer_at).map(|offset| offset as usize);
        let needed = LONGEST_MARKER_BATCH.min(left as usize);
        let start = match offset {
            Some(offset) if offset + needed <= self.buffer.len() => offset,
            _ => {
                self.buffer.resize(self.ahead.min(left as usize), 0);
                self.file.read_exact_at(&mut self.buffer, position)?;
                self.buffer_at = position;
                0
            }
        };
        let batch = RecordBatch::read_header(&self.buffer[start..]).map_err(not_a_batch)?;
        if batch.size as u64 > left {
            return Err(not_a_batch(BatchError::Short { have: left as usize }));
        }
        self.ahead = if batch.size > WALK_BUFFER { LONGEST_MARKER_BATCH } else { WALK_BUFFER };
        Ok(batch)
    }

    /// Calls `visit` for the batches from `position` on until it breaks. Returns the position of
    /// that batch, or the end.
    pub(crate) fn visit(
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
pub(crate) struct Floor {
    pub position: u64,
    /// The last offset of the batch at this position, according to the index. `None` if no index
    /// entry was used.
    pub last: Option<Offset>,
}

impl Floor {
    pub(crate) const START: Floor = Floor { position: 0, last: None };
}

/// The position of the first batch that ends above `offset`, or `size` if there is none. If the
/// batch at the floor is not the one in the index entry, the search begins at the segment's start.
pub(crate) fn locate(file: &File, size: u64, floor: Floor, offset: Offset) -> io::Result<u64> {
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
pub(crate) struct Search<'a> {
    pub file: &'a File,
    pub size: u64,
    /// That of the segment.
    pub base: Offset,
    pub floor: Floor,
    /// The offset of the batch at the floor, unless that is an entry of the index.
    pub floor_offset: Offset,
    pub offset: Offset,
}

/// Where to read. The index or the batch before it confirms its base.
#[derive(Clone, Copy)]
pub(crate) struct Located {
    pub position: u64,
    pub base: Offset,
    pub is_gap: bool,
}

impl Search<'_> {
    pub(crate) fn run(self) -> io::Result<Located> {
        let (position, header) = self.header()?;
        Ok(Located { position, base: header.base, is_gap: header.is_gap() })
    }

    /// Whether the batch ends with the offset, and the file with the batch.
    pub(crate) fn is_last_of_file(&self) -> bool {
        self.header().is_ok_and(|(position, header)| {
            (header.last_offset(), position + header.size as u64) == (self.offset, self.size)
        })
    }

    pub(crate) fn has_epoch(self, epoch: Option<i32>) -> io::Result<bool> {
        let (_, header) = self.header()?;
        Ok(Some(header.leader_epoch.0) == epoch)
    }

    fn header(&self) -> io::Result<(u64, RecordBatch)> {
        let Search { floor, offset, .. } = *self;
        let mut walk = HeaderWalk::new(self.file, self.size);
        let indexed = floor.last.map(|last| (last, walk.at(floor.position)));
        let (mut position, mut base) = match indexed {
            None => (floor.position, self.floor_offset),
            Some((last, Ok(batch))) if batch.last_offset() == last && batch.base <= offset => {
                (floor.position, batch.base)
            }
            Some(_) => (0, self.base),
        };
        loop {
            let batch = walk.at(position)?;
            if batch.base != base {
                return Err(not_a_batch(OUT_OF_ORDER));
            }
            if batch.end() > offset {
                return Ok((position, batch));
            }
            (position, base) = (position + batch.size as u64, batch.end());
        }
    }
}

/// The first and the largest timestamp in a segment's first header. They may only decide when work is due.
pub(crate) fn first_timestamps(file: &File, size: u64) -> io::Result<Range<i64>> {
    HeaderWalk::new(file, size).at(0).map(|first| first.base_timestamp..first.max_timestamp)
}
