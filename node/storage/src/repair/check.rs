//! Checks one segment: its batches, its indexes, and that its file is still in the log's directory.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use kraft_model::epochs::EpochCache;
use kraft_model::{Offset, TopicId};

use super::survey::{Survey, between};
use crate::error::{Context, StorageError};
use crate::files::{FileKind, REPORTED};
use crate::fs;
use crate::hole::Hole;
use crate::log::SegmentedLog;
use crate::segment::{ActiveSegment, LogFiles, MaxTimestamp, Segment};
use crate::topic_file;

/// A check with a rate limit pauses after so many bytes.
const PORTION: usize = 1 << 20;

/// Reads a segment, on a thread that may wait for the disk.
pub struct CheckJob {
    log: LogFiles,
    topic: TopicId,
    segment: Segment,
    end: Offset,
    is_sealed: bool,
    epochs: EpochCache,
    interval_bytes: u32,
    version: u64,
    /// `None` reads as fast as possible.
    pub bytes_per_second: Option<f64>,
    /// Delete the damaged segments that a start has set aside, because the log has their records again.
    pub deletes_remains: bool,
}

/// The result of a [`CheckJob`], for [`PartitionLog::checked`](crate::PartitionLog::checked).
pub struct Checked {
    offsets: Hole,
    version: u64,
    holes: Vec<Hole>,
    flaw: Option<Flaw>,
    /// The aborted transactions with both a record and their marker in the segment.
    aborted: usize,
    /// The contents of both indexes, if their files have others.
    indexes: Option<([Vec<u8>; 2], Option<MaxTimestamp>)>,
}

/// What can be wrong with a segment that has all its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flaw {
    /// It is only an open file: its name was removed or replaced.
    Detached,
    /// Some bytes are no valid batch: deleted records are damaged, or something follows the last batch.
    Junk,
    /// The time index of the active segment had lost its end, and with it the largest timestamp.
    LostTimes,
}

/// The consequences of a check.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Findings {
    /// The holes that were not known yet.
    pub holes: Vec<Hole>,
    /// The segment with this base lacks no record. A [`RepairJob`](super::RepairJob) without records writes it again.
    pub flawed: Option<(Offset, Flaw)>,
    /// An index of aborted transactions was wrong, and is right again.
    pub has_rebuilt_aborted: bool,
}

impl CheckJob {
    /// The offset after the segment.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// The bytes of the segment.
    pub fn size(&self) -> u64 {
        self.segment.size
    }

    /// # Errors
    /// I/O errors that are no sign of damage.
    pub fn run(self) -> Result<Checked, StorageError> {
        let place = &self.log.place;
        // The segments of a removed directory are written again, from their open files or from other replicas.
        let find = |dir: &Path| if fs::is_dir(dir) { Ok(()) } else { fs::create_dir(dir) };
        place.within(find).context("create", &place.dir())?;
        topic_file::restore(place, self.topic).context("check", &place.dir())?;
        if self.deletes_remains {
            self.delete_remains().context("delete damaged segments in", &place.dir())?;
        }
        self.check().context("check", &self.log.path(FileKind::Log, self.segment.base))
    }

    fn check(&self) -> io::Result<Checked> {
        let Segment { base, size, .. } = self.segment;
        let offsets = Hole { from: base, to: self.end };
        let mut checked = Checked {
            offsets,
            version: self.version,
            holes: vec![],
            flaw: None,
            aborted: 0,
            indexes: None,
        };
        if base == self.end {
            return Ok(checked);
        }
        let file = match self.log.open(FileKind::Log, base) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(Checked { holes: vec![offsets], ..checked });
            }
            file => file?,
        };
        let (mut indexed, mut unpaid) = (ActiveSegment::new(base), 0);
        let survey =
            Survey { file: &file, size, offsets: base..self.end, epochs: Some(&self.epochs) };
        let mut open = BTreeSet::new();
        let runs = survey.runs(&mut |position, batch| {
            if batch.is_hole() {
                checked.holes.push(Hole { from: batch.base, to: batch.end() });
            } else if let Some(marker) = batch.marker {
                checked.aborted += usize::from(open.remove(&batch.producer_id) && !marker.commits);
            } else if batch.is_transactional() && !batch.is_control() && batch.record_count > 0 {
                open.insert(batch.producer_id);
            }
            indexed.note(position, batch, self.interval_bytes);
            unpaid += batch.size;
            if unpaid >= PORTION { self.pause(std::mem::take(&mut unpaid)) } else { Ok(()) }
        })?;
        let missing = between(&runs, base..self.end).into_iter();
        checked.holes.extend(missing.map(|it| Hole { from: it.start, to: it.end }));
        let valid: u64 = runs.iter().map(|run| run.bytes.end - run.bytes.start).sum();
        let is_detached = self.log.is_detached(FileKind::Log, base, &file)?;
        checked.flaw =
            is_detached.then_some(Flaw::Detached).or((valid < size).then_some(Flaw::Junk));
        let largest = self.segment.largest.zip(indexed.largest).filter(|_| !self.is_sealed);
        if largest.is_some_and(|(believed, found)| believed.timestamp < found.timestamp) {
            checked.flaw.get_or_insert(Flaw::LostTimes);
        }
        if self.is_sealed && checked.holes.is_empty() {
            let (largest, indexes) = (indexed.largest, indexed.into_indexes());
            let read = |kind: FileKind| {
                self.log.place.within(|dir| fs::read(kind.path(dir, base.0))).unwrap_or_default()
            };
            checked.indexes = (INDEXES.map(read) != indexes).then_some((indexes, largest));
        }
        Ok(checked)
    }

    fn pause(&self, bytes: usize) -> io::Result<()> {
        if let Some(rate) = self.bytes_per_second {
            std::thread::sleep(Duration::from_secs_f64(bytes as f64 / rate.max(1.0)));
        }
        match self.log.place.is_deleted() {
            true => Err(io::Error::other("the log was deleted")),
            false => Ok(()),
        }
    }

    fn delete_remains(&self) -> io::Result<()> {
        self.log.place.within(|dir| {
            let mut paths = fs::list(dir)?;
            paths.retain(|path| path.to_string_lossy().ends_with(REPORTED));
            paths.iter().try_for_each(fs::remove_file)
        })
    }
}

const INDEXES: [FileKind; 2] = [FileKind::OffsetIndex, FileKind::TimeIndex];

impl SegmentedLog {
    /// A check of the segment that contains `offset`.
    pub(crate) fn check_job(&self, topic: TopicId, offset: Offset) -> CheckJob {
        let (segment, end) = self.segment_at(offset);
        CheckJob {
            log: self.home.clone(),
            topic,
            segment,
            end,
            is_sealed: segment.base < self.active.base,
            epochs: self.epochs.clone(),
            interval_bytes: self.config.index_interval_bytes,
            version: self.version,
            bytes_per_second: None,
            deletes_remains: false,
        }
    }

    /// `None` if the log has removed or replaced segments since the check began, which may look like damage.
    pub(crate) fn checked(&mut self, checked: Checked) -> Option<Findings> {
        let Checked { offsets, version, mut holes, flaw, aborted, indexes } = checked;
        let Hole { from: base, to: end } = offsets;
        if version != self.version || self.failure().is_some() {
            return None;
        }
        holes = holes.iter().filter_map(|it| it.within(self.start, end)).collect();
        holes.retain(|hole| {
            !self.bridged.iter().any(|it| it.within(hole.from, hole.to) == Some(*hole))
        });
        let new: Vec<_> = holes.iter().copied().filter(|it| !self.holes.contains(it)).collect();
        self.holes.retain(|hole| hole.within(base, end).is_none());
        self.holes.extend(holes);
        let is_whole = self.holes().iter().all(|hole| hole.within(base, end).is_none());
        if (flaw.is_some() || !is_whole) && base == self.active.base {
            // Only sealed segments are replaced.
            self.roll();
        }
        if let Some((indexes, largest)) = indexes
            && let Some(at) = self.sealed.iter().position(|it| it.base == base)
        {
            self.sealed[at] = Segment { largest, is_unsynced: true, ..self.sealed[at] };
            // Indexes only save time, and a read checks each entry that it uses.
            let _ = self.replace_indexes(base, &indexes);
        }
        let has_rebuilt_aborted = is_whole && self.restore_aborted(base, aborted);
        let flawed = flaw.filter(|_| is_whole).map(|flaw| (base, flaw));
        Some(Findings { holes: new, flawed, has_rebuilt_aborted })
    }

    fn replace_indexes(&self, base: Offset, contents: &[Vec<u8>; 2]) -> io::Result<()> {
        self.home.remove_indexes(base)?;
        let mut indexes = INDEXES.into_iter().zip(contents).filter(|(_, it)| !it.is_empty());
        indexes.try_for_each(|(kind, bytes)| self.home.create(kind, base)?.write_all_at(bytes, 0))
    }
}
