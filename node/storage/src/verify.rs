//! D8: no read returns a batch that has changed on disk.
//!
//! A batch's checksum covers neither its offset nor its leader epoch. So the offset is compared with the batch before
//! it, and the epoch with the log's list of epochs.

use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use kraft_model::Offset;
use kraft_records::{BatchError, RecordBatch};

use crate::fs::Status;

/// Checked bytes are probably still in the page cache after this time. Later they may come from the device again.
const TRUSTED_FOR: Duration = Duration::from_secs(60);

/// The ranges of one log that are remembered: one for each place at which consumers read.
const RANGES: usize = 16;

/// The bytes whose checksums were right, and whose file has not been written since. Further reads do not check them again.
#[derive(Debug, Default)]
pub(super) struct Verified(Mutex<Vec<(Status, Range<u64>, Instant)>>);

impl Verified {
    fn lock(&self) -> MutexGuard<'_, Vec<(Status, Range<u64>, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn contains(&self, file: Status, bytes: &Range<u64>) -> bool {
        let mut ranges = self.lock();
        ranges.retain(|(of, _, at)| {
            (of.inode != file.inode || *of == file) && at.elapsed() < TRUSTED_FOR
        });
        let is_inside = |known: &Range<u64>| known.start <= bytes.start && bytes.end <= known.end;
        ranges.iter().any(|(of, known, _)| *of == file && is_inside(known))
    }

    fn add(&self, file: Status, bytes: Range<u64>) {
        let mut ranges = self.lock();
        let continues = |known: &Range<u64>| (known.start..=known.end).contains(&bytes.start);
        match ranges.iter_mut().find(|(of, known, _)| *of == file && continues(known)) {
            Some((_, known, _)) => known.end = known.end.max(bytes.end),
            None => ranges.push((file, bytes, Instant::now())),
        }
        if ranges.len() > RANGES {
            ranges.remove(0);
        }
    }
}

/// What the batches of a read must be like.
#[derive(Debug)]
pub(super) struct Expected {
    /// The offsets of the segment.
    pub segment: Range<Offset>,
    /// The offset of the batch at which the search begins, unless that is an entry of the index.
    pub floor: Offset,
    /// The epochs from the first offset of the read on.
    pub epochs: Vec<(i32, Offset)>,
    /// `None` if the receiver checks the checksums.
    pub verified: Option<Arc<Verified>>,
    /// The outcomes of transactions are unknown, because their markers may be among damaged records.
    pub refuses_transactions: bool,
}

impl Expected {
    /// The length of the valid batches at the beginning of `bytes`, which are at `position` in their file.
    ///
    /// # Errors
    /// If the first one is not valid.
    pub fn valid_part(&self, file: Status, position: u64, bytes: &[u8]) -> io::Result<usize> {
        let range = position..position + bytes.len() as u64;
        let unverified = self.verified.as_ref().filter(|it| !it.contains(file, &range));
        let (mut length, mut next) = (0, None);
        while length < bytes.len() {
            match self.check(&bytes[length..], next, unverified.is_some()) {
                Ok(batch) => (length, next) = (length + batch.size, Some(batch.end())),
                Err(error) if length == 0 => return Err(not_a_batch(error)),
                Err(_) => break,
            }
        }
        if let Some(verified) = unverified {
            verified.add(file, position..position + length as u64);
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

pub(super) const OUT_OF_ORDER: BatchError =
    BatchError::Malformed("the batch does not follow the one before it");
pub(super) const HOLE: BatchError = BatchError::Malformed("these records wait for their repair");
pub(super) const WRONG_EPOCH: BatchError =
    BatchError::Malformed("the batch has another leader epoch than the log at its offset");

pub(super) fn not_a_batch(error: BatchError) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
