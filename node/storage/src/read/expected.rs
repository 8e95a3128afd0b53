//! D8: no read returns a batch that has changed on disk.
//!
//! A batch's checksum covers neither its offset nor its leader epoch. So the offset is compared with the batch before
//! it, and the epoch with the log's list of epochs.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use kraft_model::Offset;
use kraft_records::{BatchError, RecordBatch};

use crate::fs::Status;
use crate::read::BatchBoundary;
use crate::read::verified_ranges::VerifiedRanges;

/// What the batches of a read must be like.
#[derive(Debug)]
pub(crate) struct ExpectedBatches {
    /// The offsets of the segment.
    pub segment: Range<Offset>,
    /// C15: the size of its file, if a cleaning has written it.
    pub size: Option<u64>,
    /// The offset of the batch at which the search begins, unless that is an entry of the index.
    pub floor: Offset,
    /// The epochs from the first offset of the read on.
    pub epochs: Vec<(i32, Offset)>,
    /// `None` if the receiver checks the checksums.
    pub verified: Option<Arc<VerifiedRanges>>,
    /// The outcomes of transactions are unknown, because their markers may be among damaged records.
    pub refuses_transactions: bool,
}

impl ExpectedBatches {
    /// The length of the valid batches at the beginning of `bytes`, which are at `position` in their file.
    ///
    /// # Errors
    /// If the first one is not valid.
    pub(crate) fn valid_part(
        &self,
        file: Status,
        position: u64,
        bytes: &[u8],
    ) -> io::Result<usize> {
        let range = position..position + bytes.len() as u64;
        let unverified = self.verified.as_ref().filter(|ranges| !ranges.contains(file, &range));
        let (mut length, mut next, mut boundaries) = (0, None, Vec::new());
        let boundary =
            |offset, length| BatchBoundary { offset, position: position + length as u64 };
        while length < bytes.len() {
            match self.check(&bytes[length..], next, unverified.is_some()) {
                Ok(batch) => {
                    // C11: the first gap of a read may not be the one in the file.
                    if unverified.is_some() && (length > 0 || batch.record_count > 0) {
                        boundaries.push(boundary(batch.base, length));
                    }
                    (length, next) = (length + batch.size, Some(batch.end()));
                }
                Err(error) if length == 0 => return Err(not_a_batch(error)),
                Err(_) => break,
            }
        }
        if let Some(verified) = unverified {
            boundaries.extend(next.map(|end| boundary(end, length)));
            verified.add(file, &boundaries);
        }
        Ok(length)
    }

    fn check(
        &self,
        bytes: &[u8],
        base: Option<Offset>,
        crc: bool,
    ) -> Result<RecordBatch, BatchError> {
        let batch = RecordBatch::read(bytes)?;
        if base.is_some_and(|base| base != batch.base) || batch.end() > self.segment.end {
            return Err(OUT_OF_ORDER);
        }
        let epoch = self.epochs.iter().rfind(|(_, start)| *start < batch.end());
        if epoch.is_some_and(|(epoch, _)| *epoch != batch.leader_epoch.0) {
            return Err(WRONG_EPOCH);
        }
        if batch.is_hole() {
            return Err(HOLE);
        }
        if self.refuses_transactions && batch.is_transactional() {
            return Err(BatchError::Malformed(
                "a transaction's marker may be among damaged records",
            ));
        }
        if crc {
            batch.verify(bytes)?;
        }
        Ok(batch)
    }
}

pub(crate) const OUT_OF_ORDER: BatchError =
    BatchError::Malformed("the batch does not follow the one before it");
pub(crate) const HOLE: BatchError = BatchError::Malformed("these records wait for their repair");
pub(crate) const OTHER_SIZE: BatchError =
    BatchError::Malformed("the segment is not the one that compaction has written");
pub(crate) const WRONG_EPOCH: BatchError =
    BatchError::Malformed("the batch has another leader epoch than the log at its offset");

pub(crate) fn not_a_batch(error: BatchError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
