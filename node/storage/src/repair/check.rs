//! Checks one segment: its batches, its indexes, and that its file is still in the log's directory.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use kraft_model::epochs::EpochCache;
use kraft_model::{Offset, TopicId};

use crate::disk::open_files::{FileKind, REPORTED};
use crate::error::{Context, StorageError};
use crate::fs;
use crate::log::SegmentedLog;
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::hole::Hole;
use crate::segment::survey::{Epochs, Survey, between};
use crate::segment::{ActiveSegment, LogFiles, MaxTimestamp, Segment};
use crate::state_files::topic_file;

/// A check with a rate limit pauses after so many bytes.
const PORTION: usize = 1 << 20;

/// Reads a segment, on a thread that may wait for the disk.
pub struct CheckJob {
    log: LogFiles,
    topic: TopicId,
    segment: Segment,
    is_sealed: bool,
    compaction_marker: Option<CompactionMarker>,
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
    /// Some batches lack nothing but the right leader epoch.
    has_wrong_epochs: bool,
    /// C15: the segment is not the one of this compaction marker.
    outdated: Option<CompactionMarker>,
    /// The largest timestamp of the valid batches.
    largest: Option<MaxTimestamp>,
    /// The aborted transactions with both a record and their marker in the segment.
    aborted: usize,
    /// The contents of both indexes, if their files have others.
    indexes: Option<[Vec<u8>; 2]>,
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
        self.segment.end
    }

    /// As [`crate::PartitionLog::version`] was when the job was made.
    pub fn version(&self) -> u64 {
        self.version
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
        let Segment { base, end, size, .. } = self.segment;
        let offsets = Hole { from: base, to: end };
        let mut checked = Checked {
            offsets,
            version: self.version,
            holes: vec![],
            flaw: None,
            has_wrong_epochs: false,
            outdated: None,
            largest: None,
            aborted: 0,
            indexes: None,
        };
        if base == end {
            return Ok(checked);
        }
        let file = match self.log.open(FileKind::Log, base) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(Checked { holes: vec![offsets], ..checked });
            }
            file => file?,
        };
        let file_size = file.size()?;
        checked.outdated =
            self.compaction_marker.filter(|marker| !marker.fits(&self.log, file_size));
        let (mut indexed, mut unpaid) = (ActiveSegment::new(base), 0);
        let survey = Survey::of(&file, self.segment, Epochs::Known(&self.epochs));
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
        let missing = between(&runs, base..end);
        if !missing.is_empty() {
            let with_any = Survey::of(&file, self.segment, Epochs::Any).runs(&mut |_, _| Ok(()))?;
            checked.has_wrong_epochs = between(&with_any, base..end) != missing;
        }
        checked.holes.extend(missing.iter().map(|gap| Hole { from: gap.start, to: gap.end }));
        let valid: u64 = runs.iter().map(|run| run.bytes.end - run.bytes.start).sum();
        let has_junk = valid < if self.compaction_marker.is_some() { file_size } else { size };
        let is_detached = self.log.is_detached(FileKind::Log, base, &file)?;
        checked.flaw = is_detached.then_some(Flaw::Detached).or(has_junk.then_some(Flaw::Junk));
        checked.largest = indexed.largest;
        let largest = self.segment.largest.zip(indexed.largest).filter(|_| !self.is_sealed);
        if largest.is_some_and(|(believed, found)| believed.timestamp < found.timestamp) {
            checked.flaw.get_or_insert(Flaw::LostTimes);
        }
        if self.is_sealed && checked.holes.is_empty() {
            let indexes = indexed.into_indexes();
            let read = |kind: FileKind| {
                self.log.place.within(|dir| fs::read(kind.path(dir, base.0))).unwrap_or_default()
            };
            checked.indexes = (INDEXES.map(read) != indexes).then_some(indexes);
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
        let (segment, _) = self.segment_at(offset);
        let is_sealed = segment.base < self.active.base;
        CheckJob {
            log: self.home.clone(),
            topic,
            segment,
            is_sealed,
            compaction_marker: self.compaction_marker_of(segment.base).filter(|_| is_sealed),
            epochs: self.epochs.clone(),
            interval_bytes: self.config.index_interval_bytes,
            version: self.version,
            bytes_per_second: None,
            deletes_remains: false,
        }
    }

    /// `None` if the log has removed or replaced segments since the check began, which may look like damage.
    pub(crate) fn checked(&mut self, checked: Checked) -> Option<Findings> {
        let Checked { offsets, version, holes, flaw, outdated, largest, aborted, .. } = checked;
        let Hole { from: base, to: end } = offsets;
        if version != self.version || self.failure().is_some() {
            return None;
        }
        let known = self.holes();
        let has_ended_hole = self.note_holes(offsets, &holes);
        outdated.into_iter().for_each(|marker| self.note_outdated(marker));
        self.with_wrong_epochs.retain(|at| *at != base);
        self.with_wrong_epochs.extend(checked.has_wrong_epochs.then_some(base));
        let is_whole = !self.has_hole_in(base, end);
        if (flaw.is_some() || !is_whole) && base == self.active.base {
            // Only sealed segments are replaced.
            self.roll();
        } else if base == self.active.base && self.active.has_unread {
            self.active.was_read(largest);
        }
        if let Some(indexes) = checked.indexes.filter(|_| is_whole)
            && let Some(at) = self.sealed.iter().position(|segment| segment.base == base)
        {
            self.sealed[at] = Segment { largest, is_unsynced: true, ..self.sealed[at] };
            // Indexes only save time, and a read checks each entry that it uses.
            let _ = self.replace_indexes(base, &indexes);
        }
        if has_ended_hole {
            self.rebuild_derived(base..end, is_whole);
        }
        let has_rebuilt_aborted = is_whole && self.restore_aborted(base, aborted);
        let flawed = flaw.filter(|_| is_whole).map(|flaw| (base, flaw));
        let mut holes = self.holes();
        holes.retain(|hole| !known.contains(hole));
        Some(Findings { holes, flawed, has_rebuilt_aborted })
    }

    /// What a check has `found` in a segment replaces what was known about it: an operator may have put the segment back.
    /// Returns whether a hole has ended in this way.
    fn note_holes(&mut self, segment: Hole, found: &[Hole]) -> bool {
        let is_here = |hole: Hole| hole.within(segment.from, segment.to).is_some();
        let is_over = |hole: Hole| {
            is_here(hole) && found.iter().all(|other| other.within(hole.from, hole.to).is_none())
        };
        let has_ended = self.holes.iter().chain(&self.bridged).any(|hole| is_over(*hole));
        self.remove_hole_files(is_over);
        self.holes.retain(|hole| !is_here(*hole));
        let is_bridged = |hole: &Hole| {
            self.bridged.iter().any(|bridged| bridged.within(hole.from, hole.to) == Some(*hole))
        };
        let visible = found.iter().filter_map(|hole| hole.within(self.start, segment.to));
        self.holes.extend(visible.filter(|hole| !is_bridged(hole)));
        has_ended
    }

    fn replace_indexes(&self, base: Offset, contents: &[Vec<u8>; 2]) -> io::Result<()> {
        self.home.remove_indexes(base)?;
        let mut indexes = INDEXES.into_iter().zip(contents).filter(|(_, bytes)| !bytes.is_empty());
        indexes.try_for_each(|(kind, bytes)| self.home.create(kind, base)?.write_all_at(bytes, 0))
    }
}
