//! Plans the reads of a log: from memory, from where an earlier read has ended, or from an entry of the index.

use std::io;
use std::sync::Arc;

use kraft_model::Offset;

use crate::disk::open_files::FileKind;
use crate::log::SegmentedLog;
use crate::read::expected::ExpectedBatches;
use crate::read::headers::Floor;
use crate::read::plan::ReadPlan;
use crate::segment::Segment;

/// How much of the log's end is assumed to be in the page cache.
const TAIL_BYTES: u64 = 16 << 20;

impl SegmentedLog {
    /// Plans to read whole batches, beginning with the one that contains `from`: at most
    /// `max_bytes`, but at least one batch, and none that begins at or above `below`.
    ///
    /// # Errors
    ///
    /// If a segment cannot be opened.
    pub fn read(&self, from: Offset, max_bytes: usize, below: Offset) -> io::Result<ReadPlan> {
        if !self.has_records(from, below) {
            return Ok(ReadPlan::nothing(from));
        }
        let (segment, floor) = self.floor(from);
        let file = self.home.open(FileKind::Log, segment.base)?;
        let plan = ReadPlan::new(file, segment.size, floor, from);
        Ok(plan.bounded(below, self.end(), max_bytes, self.is_tail(segment, floor)))
    }

    /// D8: as [`SegmentedLog::read`], but the plan returns only valid batches, and ends before a hole.
    pub(crate) fn checked_read(
        &self,
        from: Offset,
        max_bytes: usize,
        below: Offset,
    ) -> io::Result<ReadPlan> {
        let holes = self.holes();
        let hole = holes.iter().find(|hole| hole.to > from).map(|hole| hole.from);
        if from < below && hole.is_some_and(|hole| hole <= from) {
            let reason = "the records wait for their repair";
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        let below = hole.map_or(below, |hole| hole.min(below));
        if !self.has_records(from, below) {
            return Ok(ReadPlan::nothing(from));
        }
        let tail_cache = self.active.tail_cache.as_ref().filter(|_| holes.is_empty());
        match tail_cache.and_then(|tail_cache| tail_cache.read(from, max_bytes, below)) {
            Some(batches) => Ok(ReadPlan::from_tail_cache(batches, from, max_bytes)),
            None => self.checked_file_read(from, max_bytes, below),
        }
    }

    fn checked_file_read(
        &self,
        from: Offset,
        max_bytes: usize,
        below: Offset,
    ) -> io::Result<ReadPlan> {
        let (segment, end) = self.segment_at(from);
        let file = self.home.open(FileKind::Log, segment.base)?;
        let (floor, floor_offset) = match self.verified.floor(&file, from) {
            Some(boundary) => (Floor { position: boundary.position, last: None }, boundary.offset),
            None => match self.floor(from) {
                (_, floor) if floor.position == 0 => (floor, segment.base),
                (_, floor) => (floor, self.active.last_appended()),
            },
        };
        let epochs = self.epochs.entries();
        let first = epochs.partition_point(|(_, start)| *start <= from).saturating_sub(1);
        let plan = ReadPlan::new(file, segment.size, floor, from).expecting(ExpectedBatches {
            segment: segment.base..end,
            size: self.compacted_size(segment.base),
            floor: floor_offset,
            epochs: epochs[first..].to_vec(),
            verified: Some(Arc::clone(&self.verified)),
            refuses_transactions: false,
        });
        Ok(plan.bounded(below, self.end(), max_bytes, self.is_tail(segment, floor)))
    }

    fn has_records(&self, from: Offset, below: Offset) -> bool {
        (self.start..below.min(self.end())).contains(&from)
    }

    fn is_tail(&self, segment: Segment, floor: Floor) -> bool {
        segment.base == self.active.base && floor.position + TAIL_BYTES >= self.active.size
    }
}
