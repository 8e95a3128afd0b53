//! Writes a segment that will replace others.

use std::io;
use std::sync::Arc;
use std::time::SystemTime;

use kraft_model::{LeaderEpoch, Offset};

use crate::disk::open_files::FileKind;
use crate::fs::{self, File};
use crate::limits::{CLEANER_LEAVES, CLEANER_READ};
use crate::log::producers::aborted::Aborted;
use crate::log::producers::aborted_checksums::Checksum;
use crate::read::headers::not_a_batch;
use crate::read::valid_batch::ValidBatch;
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::index::Entry;
use crate::segment::{ActiveSegment, LogFiles, Segment};
use kraft_records::RecordBatch;

/// Removed batches for which no gap was written yet.
#[derive(Clone, Copy)]
struct Gap {
    base: Offset,
    end: Offset,
    epoch: LeaderEpoch,
}

pub(crate) struct Output {
    home: LogFiles,
    file: Arc<File>,
    segment: ActiveSegment,
    interval_bytes: u32,
    /// The end of the segment, which is not written yet.
    buffer: Vec<u8>,
    gap: Option<Gap>,
    /// The index of aborted transactions.
    aborted: Vec<u8>,
}

impl Output {
    pub(crate) fn new(home: LogFiles, base: Offset, interval_bytes: u32) -> io::Result<Output> {
        let file = home.create(FileKind::Log, base)?;
        let (segment, buffer) = (ActiveSegment::new(base), Vec::new());
        Ok(Output { home, file, segment, interval_bytes, buffer, gap: None, aborted: Vec::new() })
    }

    pub(crate) fn size(&self) -> u64 {
        self.segment.size
    }

    /// The marker of this aborted transaction was written.
    pub(crate) fn note_aborted(&mut self, entry: Option<&Aborted>) {
        entry.into_iter().for_each(|entry| entry.put(&mut self.aborted));
    }

    pub(crate) fn push(&mut self, batch: &[u8]) -> io::Result<()> {
        self.close_gap()?;
        self.write(batch)
    }

    /// C11: one gap replaces neighbouring removed batches, so that no offset is missing. It does
    /// not extend over several leader epochs, so the log still shows where each epoch began.
    pub(crate) fn leave_out(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let (end, epoch) = (batch.end(), batch.leader_epoch);
        if let Some(gap) = &mut self.gap
            && gap.epoch == epoch
            && end.since(gap.base) <= i64::from(i32::MAX)
        {
            gap.end = end;
            return Ok(());
        }
        self.close_gap()?;
        self.gap = Some(Gap { base: batch.base, end, epoch });
        Ok(())
    }

    fn close_gap(&mut self) -> io::Result<()> {
        match self.gap.take() {
            Some(Gap { base, end, epoch }) => {
                self.write(&RecordBatch::gap(base, end, epoch).without_records())
            }
            None => Ok(()),
        }
    }

    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        let batch = ValidBatch::read(bytes, self.segment.end).map_err(not_a_batch)?;
        // Records can be larger when they are compressed again, and the index has no larger positions.
        if self.segment.size > i32::MAX as u64 {
            return Err(io::Error::other("the compacted segment would have more than 2 GiB"));
        }
        self.segment.note(self.segment.size, &batch, self.interval_bytes);
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() < CLEANER_READ {
            return Ok(());
        }
        let space = self.home.place.within(|dir| fs::space(dir));
        if space.is_ok_and(|space| space.free < CLEANER_LEAVES) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.write_buffer()
    }

    fn write_buffer(&mut self) -> io::Result<()> {
        let position = self.segment.size - self.buffer.len() as u64;
        self.file.write_all_at(&self.buffer, position)?;
        self.buffer.clear();
        self.segment.spill_if_due(&self.home);
        Ok(())
    }

    /// Flushes the segment and its indexes. Its files get the modification time `modified`, which
    /// retention uses for records without timestamps. Returns the checksum of its aborted transactions, if it has any.
    /// With a `number` it gets a compaction marker.
    pub(crate) fn finish(
        mut self,
        modified: SystemTime,
        number: Option<u64>,
    ) -> io::Result<(Segment, Option<Checksum>)> {
        self.close_gap()?;
        self.write_buffer()?;
        self.file.set_modified(modified)?;
        self.file.sync_all()?;
        let written = ActiveSegment::new(self.segment.base);
        let segment = std::mem::replace(&mut self.segment, written).seal(&self.home);
        let has_aborted = !self.aborted.is_empty();
        if has_aborted {
            self.home.create(FileKind::Aborted, segment.base)?.write_all_at(&self.aborted, 0)?;
        }
        for kind in [FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::Aborted] {
            match self.home.open(kind, segment.base) {
                Ok(index) => index.sync_all()?,
                // A small segment has no index.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        if let Some(number) = number {
            let Segment { base, end, size, .. } = segment;
            let name = CompactionMarker { number, base, end, size }.name();
            self.home.place.within(|dir| fs::create(dir.join(&name)))?;
        }
        self.home.place.sync()?;
        Ok((
            Segment { is_unsynced: false, ..segment },
            has_aborted.then(|| Checksum::of(&self.aborted)),
        ))
    }
}

impl Drop for Output {
    /// The files are renamed or deleted afterwards.
    fn drop(&mut self) {
        let base = self.segment.base;
        FileKind::ALL.iter().for_each(|kind| self.home.files.forget(self.home.key(*kind, base)));
    }
}
