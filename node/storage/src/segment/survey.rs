//! Finds all valid parts of a segment, also those behind damage.

use std::io;
use std::ops::Range;

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;
use kraft_records::BatchError;

use crate::fs::File;
use crate::read::chunk_reader::ChunkReader;
use crate::read::expected::WRONG_EPOCH;
use crate::read::valid_batch::ValidBatch;
use crate::segment::Segment;

/// Valid batches that follow each other.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Run {
    pub bytes: Range<u64>,
    pub offsets: Range<Offset>,
}

pub(crate) struct Survey<'a> {
    pub file: &'a File,
    /// The segment's size. The file may have another one.
    pub size: u64,
    /// The segment's offsets. Those of a last segment may end earlier.
    pub offsets: Range<Offset>,
    pub epochs: Epochs<'a>,
}

/// Which leader epochs the batches may have. No checksum covers them.
#[derive(Clone, Copy)]
pub(crate) enum Epochs<'a> {
    /// Those of the log.
    Known(&'a EpochCache),
    Rising,
    Any,
}

/// Why a run ends, and the length of the batch there according to its header.
type Break = Option<(BatchError, Option<usize>)>;

impl<'a> Survey<'a> {
    pub(crate) fn of(file: &'a File, segment: Segment, epochs: Epochs<'a>) -> Survey<'a> {
        Survey { file, size: segment.size, offsets: segment.base..segment.end, epochs }
    }

    /// Calls `visit` with the position of each valid batch. All behind a sector that cannot be read counts as damaged.
    ///
    /// # Errors
    /// Those of `visit`, and other I/O errors.
    pub(crate) fn runs(
        &self,
        visit: &mut impl FnMut(u64, &ValidBatch) -> io::Result<()>,
    ) -> io::Result<Vec<Run>> {
        let mut runs = Vec::new();
        let found = self.find(&mut runs, visit);
        runs.retain(|run| !run.bytes.is_empty());
        match found {
            Err(error) if error.raw_os_error() != Some(rustix::io::Errno::IO.raw_os_error()) => {
                Err(error)
            }
            _ => Ok(runs),
        }
    }

    fn find(
        &self,
        runs: &mut Vec<Run>,
        visit: &mut impl FnMut(u64, &ValidBatch) -> io::Result<()>,
    ) -> io::Result<()> {
        let size = self.size.min(self.file.size()?);
        let mut reader = ChunkReader::new(self.file, size);
        let (mut position, mut base, mut epoch, mut is_guess) = (0, self.offsets.start, 0, false);
        loop {
            runs.push(Run { bytes: position..position, offsets: base..base });
            let Some(run) = runs.last_mut() else { return Ok(()) };
            let (stop, broken) = self.extend(&mut reader, size, run, &mut epoch, visit)?;
            let Some((error, length)) = broken else { return Ok(()) };
            // The value of a record can contain valid batches. They are followed by the rest of that record.
            if is_guess && !matches!(error, BatchError::Short { .. }) {
                runs.pop();
            }
            let from = runs.last().map_or(self.offsets.start, |run| run.offsets.end).plus(1);
            let after = length.map(|length| stop + length as u64).filter(|after| *after < size);
            let next = match after {
                Some(after) => reader.valid_batch(after, from..self.offsets.end)?,
                None => None,
            };
            is_guess = next.is_none();
            let next = match next.zip(after) {
                Some((batch, after)) => Some((after, batch)),
                None => reader.next_batch(stop + 1, from, Some(self.offsets.end))?,
            };
            let Some((at, batch)) = next else { return Ok(()) };
            (position, base) = (at, batch.base);
        }
    }

    /// Adds batches to `run` while they are valid. Returns the position of the first other one.
    fn extend(
        &self,
        reader: &mut ChunkReader,
        size: u64,
        run: &mut Run,
        epoch: &mut i32,
        visit: &mut impl FnMut(u64, &ValidBatch) -> io::Result<()>,
    ) -> io::Result<(u64, Break)> {
        let mut before_last = (run.clone(), *epoch);
        while run.bytes.end < size && run.offsets.end < self.offsets.end {
            let position = run.bytes.end;
            let checked = reader.batch(position, run.offsets.end, i32::MIN)?.and_then(|batch| {
                let found = batch.leader_epoch.0;
                let is_right = match self.epochs {
                    Epochs::Known(all) => {
                        all.epoch_at(batch.last_offset()).is_none_or(|known| known == found)
                    }
                    Epochs::Rising => found >= *epoch,
                    Epochs::Any => true,
                };
                if is_right && batch.end() <= self.offsets.end {
                    Ok(batch)
                } else {
                    Err(WRONG_EPOCH)
                }
            });
            let batch = match checked {
                Ok(batch) => batch,
                Err(error) => {
                    if error == WRONG_EPOCH && matches!(self.epochs, Epochs::Rising) {
                        // The epoch of either batch may have changed.
                        (*run, *epoch) = before_last;
                    }
                    let header = reader.header(position)?;
                    return Ok((position, Some((error, header.ok().map(|header| header.size)))));
                }
            };
            visit(position, &batch)?;
            before_last = (run.clone(), *epoch);
            (run.bytes.end, run.offsets.end) = (position + batch.size as u64, batch.end());
            *epoch = batch.leader_epoch.0;
        }
        Ok((run.bytes.end, None))
    }
}

/// The parts of `offsets` that are in no run.
pub(crate) fn between(runs: &[Run], offsets: Range<Offset>) -> Vec<Range<Offset>> {
    let ends = [offsets.start].into_iter().chain(runs.iter().map(|run| run.offsets.end));
    let starts = runs.iter().map(|run| run.offsets.start).chain([offsets.end]);
    ends.zip(starts).map(|(end, start)| end..start).filter(|gap| !gap.is_empty()).collect()
}
