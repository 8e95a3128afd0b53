//! Finds the valid part of a segment: reads every batch and checks its CRC, up to the first byte
//! that is not part of a valid batch, and decides why.
//!
//! A crash may leave the last writes incomplete: part of a batch, or sectors of zeros. This is a
//! *torn tail*, and no flushed record is lost. Anything else was once a valid batch: *damage*.

use std::io;

use kraft_model::Offset;

use crate::fs::File;
use crate::read::chunk_reader::{CHUNK, ChunkReader};
use crate::read::valid_batch::ValidBatch;
use kraft_records::{BatchError, HEADER, RecordBatch};

/// The size of a block, which a disk writes completely or not at all.
const SECTOR: u64 = 512;

/// Why a scan ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// At the end of the file, or of the segment.
    Whole,
    /// At an incomplete write.
    Torn,
    /// At damaged data.
    Damaged(BatchError),
}

/// The result of a scan.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Scan {
    /// The length of the valid batches at the beginning.
    pub valid_bytes: u64,
    /// The length of the file.
    pub size: u64,
    /// The offset after the last valid batch.
    pub end: Offset,
    pub verdict: Verdict,
}

/// Scans a segment that begins at `base`, and calls `visit` with the position of each valid batch.
/// It accepts any bytes, because recovery uses it on files after a crash.
///
/// # Errors
///
/// I/O errors only.
pub fn scan_segment(
    file: &File,
    base: Offset,
    mut visit: impl FnMut(u64, &RecordBatch),
) -> io::Result<Scan> {
    scan_below(file, ScanStart::of_segment(base), None, |position, batch| visit(position, batch))
}

/// The first batch of a scan.
#[derive(Clone, Copy)]
pub(crate) struct ScanStart {
    pub position: u64,
    pub offset: Offset,
    /// Its lowest valid epoch.
    pub epoch: i32,
}

impl ScanStart {
    pub(crate) fn of_segment(base: Offset) -> ScanStart {
        ScanStart { position: 0, offset: base, epoch: i32::MIN }
    }
}

/// As [`scan_segment`], but it may begin later, and also ends where the `next` segment begins.
pub(crate) fn scan_below(
    file: &File,
    from: ScanStart,
    next: Option<Offset>,
    mut visit: impl FnMut(u64, &ValidBatch),
) -> io::Result<Scan> {
    let size = file.size()?;
    let mut reader = ChunkReader::new(file, size);
    let ScanStart { mut position, offset: mut end, mut epoch } = from;
    let verdict = loop {
        if position == size || next == Some(end) {
            break Verdict::Whole;
        }
        match reader.batch(position, end, epoch)? {
            Ok(batch) => {
                visit(position, &batch);
                position += batch.size as u64;
                end = batch.end();
                epoch = batch.leader_epoch.0;
            }
            Err(error) => break reader.judge(position, end, error)?,
        }
    };
    Ok(Scan { valid_bytes: position, size, end, verdict })
}

/// The end of the last valid batch at or after `position`, skipping invalid data: how far a damaged
/// segment once reached.
///
/// # Errors
///
/// I/O errors.
pub fn former_end(file: &File, position: u64, at_least: Offset) -> io::Result<Offset> {
    let size = file.size()?;
    let mut reader = ChunkReader::new(file, size);
    let (mut position, mut end) = (position, at_least);
    while let Some((at, batch)) = reader.next_batch(position, end, None)? {
        position = at + batch.size as u64;
        end = batch.end();
    }
    Ok(end)
}

impl ChunkReader<'_> {
    /// Decides between an incomplete write and damage.
    fn judge(&mut self, position: u64, end: Offset, error: BatchError) -> io::Result<Verdict> {
        if self.has_hole(position)? {
            return Ok(Verdict::Torn);
        }
        let is_short = matches!(error, BatchError::Short { .. });
        // A write that was cut is always the last one. If there is a valid batch after it, this is
        // damage.
        if is_short && self.is_cut(position)? && self.next_batch(position + 1, end, None)?.is_none()
        {
            return Ok(Verdict::Torn);
        }
        Ok(Verdict::Damaged(error))
    }

    /// Whether the rest of the file is the beginning of a batch, and not a complete batch with a
    /// damaged length.
    fn is_cut(&mut self, position: u64) -> io::Result<bool> {
        let left = (self.size - position) as usize;
        if left < HEADER {
            return Ok(true);
        }
        let bytes = self.at(position, left)?;
        let Ok(batch) = RecordBatch::read_header(bytes) else { return Ok(false) };
        let whole = RecordBatch { size: left, ..batch };
        Ok(whole.verify(bytes).is_err())
    }

    /// Whether a part of the batch at `position` was never written: after a power failure, a file
    /// may have zeros in place of any sector that was not synced, and later sectors behind them.
    fn has_hole(&mut self, mut position: u64) -> io::Result<bool> {
        let header = RecordBatch::read_header(self.at(position, HEADER)?);
        let length = header.map_or(HEADER, |batch| batch.size);
        let end = self.size.min(position + length as u64);
        while position < end {
            let next = (position + 1).next_multiple_of(SECTOR).min(end);
            if self.at(position, (next - position) as usize)?.iter().all(|byte| *byte == 0) {
                return Ok(true);
            }
            position = next;
        }
        Ok(false)
    }

    /// The first valid batch at or after `position` whose base offset is at or above `from`. The
    /// base offset is not covered by the CRC, so it must be below `below`, or without that
    /// not higher than the skipped bytes could contain records.
    pub(crate) fn next_batch(
        &mut self,
        mut position: u64,
        from: Offset,
        below: Option<Offset>,
    ) -> io::Result<Option<(u64, ValidBatch)>> {
        let (size, start) = (self.size, position);
        while position + HEADER as u64 <= size {
            let bytes = self.at(position, CHUNK)?;
            let candidate = (0..=bytes.len() - HEADER).find_map(|at| {
                let batch = RecordBatch::read_header(&bytes[at..]).ok()?;
                let fits = batch.size as u64 <= size - position - at as u64;
                let passed = (position - start) as i64 + at as i64;
                let follows = (from..below.unwrap_or(from.plus(passed + 1))).contains(&batch.base);
                (fits && follows).then_some((at, batch))
            });
            let Some((at, batch)) = candidate else {
                position += (bytes.len() - HEADER + 1) as u64;
                continue;
            };
            let found = position + at as u64;
            if let Ok(batch) = ValidBatch::read(self.at(found, batch.size)?, batch.base) {
                return Ok(Some((found, batch)));
            }
            position = found + 1;
        }
        Ok(None)
    }
}
