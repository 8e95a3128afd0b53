//! Finds the first offset of each epoch in a log that is opened.

use std::io;

use kraft_model::Offset;
use kraft_model::epochs::EpochCache;

use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::read::valid_batch::ValidBatch;
use crate::segment::hole::Hole;
use crate::state_files::checkpoint;
use crate::state_files::durable;

use super::Opening;

/// Notes the epochs of a log's batches, one after the other.
///
/// No checksum covers a batch's epoch. So a single batch counts as damaged if the checkpoint has another epoch for it, and
/// is right about both of its neighbours. So does one above both neighbours that the checkpoint does not confirm: it would hide all later
/// epochs. So does a first batch with a negative epoch. The epoch that such a batch gets is a guess, because the checkpoint has no
/// checksum either, and a leader would compare the logs of its followers with it. So the batch is a hole at once (D9).
pub(super) struct EpochReader {
    stored: EpochCache,
    /// The offsets of the previous batch, and the epoch in its header.
    previous: Option<(Hole, i32)>,
    /// The number of batches up to the previous one that disagree with the checkpoint.
    disagreeing: usize,
    /// Without repairs, a batch that the checkpoint wrongly outvotes could never be read again.
    may_repair: bool,
}

impl EpochReader {
    pub(super) fn new(stored: Option<EpochCache>, may_repair: bool) -> EpochReader {
        EpochReader {
            stored: stored.unwrap_or_default(),
            previous: None,
            disagreeing: 0,
            may_repair,
        }
    }

    /// Returns the previous batch if this one shows that it is damaged.
    pub(super) fn note(&mut self, epochs: &mut EpochCache, batch: &ValidBatch) -> Option<Hole> {
        let (epoch, mut start) = (batch.leader_epoch.0, batch.base);
        let previous = self.previous.map(|(offsets, _)| offsets.from);
        let agrees = self.stored.epoch_at(batch.last_offset()) == Some(epoch);
        if let Some(at) = previous.filter(|_| self.may_repair && agrees && self.disagreeing == 1)
            && let Some(stored) = self.stored.epoch_at(start.plus(-1))
        {
            epochs.truncate(at);
            epochs.note(stored, at);
        }
        self.disagreeing = if agrees { 0 } else { self.disagreeing + 1 };
        // The epoch of a hole is a guess, perhaps from an old checkpoint. It is no evidence against a batch.
        if batch.is_hole() && epochs.last().is_some_and(|last| epoch < last) {
            return None;
        }
        if let Some((&(last, at), earlier)) = epochs.entries().split_last()
            && previous == Some(at)
            && (earlier.last().map_or(0, |&(epoch, _)| epoch)..last).contains(&epoch)
            && self.stored.epoch_at(at) != Some(last)
        {
            epochs.truncate(at);
            start = at;
        }
        // -1 stands for no epoch.
        if self.may_repair
            && epochs.last().is_none()
            && let Some((negative, ..-1)) = self.previous
        {
            start = negative.from;
        }
        epochs.note(epoch, start);
        let offsets = Hole { from: batch.base, to: batch.end() };
        let (before, claimed) = self.previous.replace((offsets, epoch))?;
        let is_outvoted = epochs.epoch_at(before.to.plus(-1)).is_some_and(|known| known != claimed);
        (self.may_repair && before.to == batch.base && is_outvoted).then_some(before)
    }
}

impl Opening<'_> {
    /// Loads the epochs below `end` from their checkpoint if it agrees with the log, otherwise from
    /// the log. In that case it returns their reader, with which the next batch can still outvote the last one.
    pub(super) fn load_epochs(&mut self, end: Offset) -> Result<Option<EpochReader>, StorageError> {
        // No record can confirm the checkpoint, which may be that of a log from before a restart at another offset.
        if end <= self.bases[0] {
            self.log.epochs = EpochCache::default();
            return Ok(None);
        }
        if self.take_stored_epochs(end)? {
            return Ok(None);
        }
        self.log.epochs = EpochCache::default();
        self.recovery.epochs_rebuilt = true;
        self.log.epochs_changed = true;
        let mut reader = EpochReader::new(self.stored_epochs()?, self.log.may_repair);
        let home = self.log.home.clone();
        for segment in self.log.segments().collect::<Vec<_>>() {
            if segment.size == 0 || segment.base >= end {
                continue;
            }
            let (file, log) = (self.file(segment.base)?, &mut *self.log);
            let mut read = || {
                let mut batches = segment.batches(&home, &file, segment.base)?;
                while let Some((_, batch)) = batches.next()? {
                    log.holes.extend(reader.note(&mut log.epochs, &batch));
                }
                Ok(())
            };
            read().context("read", &self.path(segment.base))?;
        }
        self.log.epochs.advance_start(self.log.start);
        Ok(Some(reader))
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
        let has_epoch = |offset: Offset, epoch: Option<i32>| -> io::Result<bool> {
            let (segment, _) = log.segment_at(offset);
            let file = log.home.open(FileKind::Log, segment.base)?;
            segment.search(&log.home, &file, offset).has_epoch(epoch)
        };
        let mut previous = None;
        for &(epoch, start) in log.epochs.entries() {
            if start > log.start
                && !(has_epoch(start, Some(epoch))? && has_epoch(start.plus(-1), previous)?)
            {
                return Ok(false);
            }
            previous = Some(epoch);
        }
        let covers_start = log.epochs.epoch_at(log.start).is_some();
        Ok(covers_start && has_epoch(end.plus(-1), log.epochs.last())?)
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::LeaderEpoch;
    use kraft_records::RecordBatch;

    use super::*;

    fn epochs_of(batches: &[RecordBatch]) -> Vec<(i32, Offset)> {
        epochs_with(&[], batches)
    }

    fn epochs_with(stored: &[(i32, Offset)], batches: &[RecordBatch]) -> Vec<(i32, Offset)> {
        let mut reader = EpochReader::new(EpochCache::from_entries(stored.to_vec()), true);
        let mut epochs = EpochCache::default();
        for batch in batches {
            let valid = ValidBatch::read(&batch.without_records(), batch.base);
            reader.note(&mut epochs, &valid.expect("it has its checksum"));
        }
        epochs.entries().to_vec()
    }

    #[test]
    fn the_checkpoint_outvotes_one_batch_but_not_two_or_the_last() {
        let stored = [(1, Offset(0)), (2, Offset(2))];
        let read = |epochs: [i32; 5]| {
            let batch =
                |(at, epoch)| RecordBatch::gap(Offset(at), Offset(at + 1), LeaderEpoch(epoch));
            epochs_with(&stored, &(0..).zip(epochs).map(batch).collect::<Vec<_>>())
        };
        for changed in [[0, 1, 2, 2, 2], [1, 2, 2, 2, 2], [1, 1, 1, 2, 2]] {
            assert_eq!(read(changed), stored, "{changed:?}");
        }
        assert_eq!(read([1, 1, 1, 1, 2]), [(1, Offset(0)), (2, Offset(4))]);
        assert_eq!(read([1, 1, 2, 2, 3]).last(), Some(&(3, Offset(4))));
    }

    #[test]
    fn a_first_batch_with_a_negative_epoch_disagrees_with_its_log() {
        let batch = |at, epoch| RecordBatch::gap(Offset(at), Offset(at + 1), LeaderEpoch(epoch));
        assert_eq!(epochs_of(&[batch(0, i32::MIN + 1), batch(1, 1)]), [(1, Offset(0))]);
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
