//! Finds the first offset of each epoch in a log that is opened.

use std::io;
use std::ops::ControlFlow;

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;
use kraft_records::RecordBatch;

use crate::error::{Context, StorageError};
use crate::files::FileKind;
use crate::read::{HeaderWalk, locate};
use crate::{checkpoint, durable};

use super::Opening;

/// Notes the epochs of a log's batches, one after the other.
///
/// No checksum covers a batch's epoch. One that has grown would hide all later epochs, so a single batch above both of
/// its neighbours counts as damaged, unless the checkpoint has its epoch. It is then found and repaired like any other (D9).
pub(super) struct EpochReader {
    stored: EpochCache,
    previous: Option<Offset>,
}

impl EpochReader {
    pub fn new(stored: Option<EpochCache>) -> EpochReader {
        EpochReader { stored: stored.unwrap_or_default(), previous: None }
    }

    pub fn note(&mut self, epochs: &mut EpochCache, batch: &RecordBatch) {
        let (epoch, mut start) = (batch.leader_epoch.0, batch.base);
        // The epoch of a hole is a guess, perhaps from an old checkpoint. It is no evidence against a batch.
        if batch.is_hole() && epochs.last().is_some_and(|last| epoch < last) {
            return;
        }
        if let Some((&(last, at), earlier)) = epochs.entries().split_last()
            && self.previous == Some(at)
            && (earlier.last().map_or(0, |it| it.0)..last).contains(&epoch)
            && self.stored.epoch_at(at) != Some(last)
        {
            epochs.truncate(at);
            start = at;
        }
        epochs.note(epoch, start);
        self.previous = Some(batch.base);
    }
}

impl Opening<'_> {
    /// Loads the epochs below `end` from their checkpoint if it agrees with the log, otherwise from
    /// the log.
    pub(super) fn load_epochs(&mut self, end: Offset) -> Result<(), StorageError> {
        // No record can confirm the checkpoint, which may be that of a log from before a restart at another offset.
        if end <= self.bases[0] {
            self.log.epochs = EpochCache::default();
            return Ok(());
        }
        if self.take_stored_epochs(end)? {
            return Ok(());
        }
        self.log.epochs = EpochCache::default();
        self.recovery.epochs_rebuilt = true;
        self.log.epochs_changed = true;
        let mut reader = EpochReader::new(self.stored_epochs()?);
        for segment in self.log.sealed.clone().into_iter().chain([self.log.active.as_segment()]) {
            if segment.size == 0 || segment.base >= end {
                continue;
            }
            let file = self.file(segment.base)?;
            let epochs = &mut self.log.epochs;
            HeaderWalk::new(&file, segment.size)
                .visit(0, |_, batch| {
                    reader.note(epochs, batch);
                    ControlFlow::Continue(())
                })
                .context("read", &self.path(segment.base))?;
        }
        self.log.epochs.advance_start(self.log.start);
        Ok(())
    }

    /// Loads the epochs below `end` from their checkpoint. False if it is missing or disagrees with the log.
    pub(super) fn take_stored_epochs(&mut self, end: Offset) -> Result<bool, StorageError> {
        let Some(mut epochs) = self.stored_epochs()? else { return Ok(false) };
        epochs.truncate(end);
        self.log.epochs = epochs;
        self.epochs_hold(end).context("read a segment in", &self.log.dir())
    }

    pub(super) fn stored_epochs(&self) -> Result<Option<EpochCache>, StorageError> {
        let path = self.log.dir().join(checkpoint::EPOCHS);
        let content = durable::read_if_there(&path).context("read", &path)?;
        let entries = content.and_then(|content| checkpoint::parse_epochs(&path, &content).ok());
        Ok(entries.and_then(EpochCache::from_entries))
    }

    /// Whether the checkpoint agrees with the log: the batch at each start has this epoch, the one
    /// before has the previous epoch, and the last batch has the last epoch.
    fn epochs_hold(&self, end: Offset) -> io::Result<bool> {
        let log = &self.log;
        let epoch_of = |offset: Offset| -> io::Result<Option<i32>> {
            let (segment, floor) = log.floor(offset);
            let file = log.home.open(FileKind::Log, segment.base)?;
            let position = locate(&file, segment.size, floor, offset)?;
            Ok(match HeaderWalk::new(&file, segment.size).at(position) {
                Ok(batch) if batch.base <= offset => Some(batch.leader_epoch.0),
                _ => None,
            })
        };
        let mut previous = None;
        for &(epoch, start) in log.epochs.entries() {
            if start > log.start {
                let before = epoch_of(Offset(start.0 - 1))?;
                if epoch_of(start)? != Some(epoch) || before != previous {
                    return Ok(false);
                }
            }
            previous = Some(epoch);
        }
        let covers_start = log.epochs.epoch_at(log.start).is_some();
        Ok(covers_start && epoch_of(Offset(end.0 - 1))? == log.epochs.last())
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::LeaderEpoch;

    use super::*;

    fn epochs_of(batches: &[RecordBatch]) -> Vec<(i32, Offset)> {
        let (mut reader, mut epochs) = (EpochReader::new(None), EpochCache::default());
        batches.iter().for_each(|batch| reader.note(&mut epochs, batch));
        epochs.entries().to_vec()
    }

    #[test]
    fn a_hole_with_an_older_epoch_does_not_make_the_batch_before_it_suspect() {
        let batch = |at, epoch| RecordBatch::gap(Offset(at), Offset(at + 1), LeaderEpoch(epoch));
        let hole = RecordBatch::hole(Offset(2), Offset(3), LeaderEpoch(0));
        assert_eq!(
            epochs_of(&[batch(0, 0), batch(1, 3), hole, batch(3, 4)]),
            [(0, Offset(0)), (3, Offset(1)), (4, Offset(3))]
        );
        assert_eq!(epochs_of(&[batch(0, 0), batch(1, 3), hole, batch(3, 0)]), [(0, Offset(0))]);
    }
}
