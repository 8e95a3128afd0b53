//! Reads a file in large pieces.

use std::io;

use kraft_records::{BatchError, LONGEST_MARKER_BATCH, RecordBatch};

use crate::fs::File;

/// Bytes read at once. A larger batch is read whole.
pub(crate) const CHUNK: usize = 1 << 20;

/// The first read of a file is this small, because often one batch is wanted. Each further one is four times as large.
const FIRST_CHUNK: usize = 1 << 12;

pub(crate) struct ChunkReader<'a> {
    file: &'a File,
    pub size: u64,
    bytes: Vec<u8>,
    start: u64,
    chunk: usize,
}

impl<'a> ChunkReader<'a> {
    pub(crate) fn new(file: &'a File, size: u64) -> ChunkReader<'a> {
        ChunkReader { file, size, bytes: Vec::new(), start: 0, chunk: FIRST_CHUNK }
    }

    /// `count` bytes at `position`, or fewer at the file's end.
    pub(crate) fn at(&mut self, position: u64, count: usize) -> io::Result<&[u8]> {
        let left = self.size.saturating_sub(position) as usize;
        let count = count.min(left);
        let held = position >= self.start
            && position + count as u64 <= self.start + self.bytes.len() as u64;
        if !held {
            self.bytes = self.file.read_at(position, count.max(self.chunk.min(left)))?;
            // Behind a large batch, most of a chunk would be read again with the next one.
            let is_large = count > CHUNK / 16;
            self.chunk = if is_large { FIRST_CHUNK } else { (4 * self.chunk).min(CHUNK) };
            self.start = position;
        }
        let from = (position - self.start) as usize;
        Ok(&self.bytes[from..from + count])
    }

    /// What the header at `position` says.
    pub(crate) fn header(&mut self, position: u64) -> io::Result<Result<RecordBatch, BatchError>> {
        Ok(RecordBatch::read_header(self.at(position, LONGEST_MARKER_BATCH)?))
    }
}
