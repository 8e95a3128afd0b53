//! The last batches that a leader has appended. Its followers and consumers share them, and read no file.

use std::collections::VecDeque;

use bytes::Bytes;
use kraft_model::Offset;
use kraft_records::RecordBatch;

/// The limits for one log. A larger batch is read from the page cache, which costs no more than its copy here.
const BYTES: usize = 128 * 1024;
const BATCHES: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct TailCache {
    /// With their base offsets. Each begins where the one before it ends.
    batches: VecDeque<(Offset, Bytes)>,
    end: Offset,
    bytes: usize,
}

impl TailCache {
    pub(crate) fn push(&mut self, batch: &RecordBatch, pieces: &[&[u8]]) {
        if batch.size > BYTES / 4 {
            return;
        }
        if batch.base != self.end {
            *self = TailCache::default();
        }
        self.batches.push_back((batch.base, pieces.concat().into()));
        (self.end, self.bytes) = (batch.end(), self.bytes + batch.size);
        while self.bytes > BYTES || self.batches.len() > BATCHES {
            self.bytes -= self.batches.pop_front().map_or(0, |(_, bytes)| bytes.len());
        }
    }

    /// The batches that a read of the file would return, if all from `from` up to `below` are here. Also the size
    /// that they would have without a limit.
    pub(crate) fn read(
        &self,
        from: Offset,
        max_bytes: usize,
        below: Offset,
    ) -> Option<(Vec<Bytes>, usize)> {
        if below > self.end {
            return None;
        }
        let first = self.batches.partition_point(|(base, _)| *base <= from).checked_sub(1)?;
        let (mut fitting, mut size) = (Vec::new(), 0);
        for (_, bytes) in self.batches.range(first..).take_while(|(base, _)| *base < below) {
            size += bytes.len();
            if size <= max_bytes || fitting.is_empty() {
                fitting.push(bytes.clone());
            }
        }
        Some((fitting, size))
    }
}
