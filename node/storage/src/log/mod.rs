//! A log of segments, for partitions and for metadata: append, read, truncate, delete the oldest
//! records.
//!
//! ```text
//!   start                                flushed            end
//!     │  00..000.log   00..420.log  00..900.log (active)     │
//!     └──[ sealed ]────[ sealed ]────[ on disk ···│ page cache ]
//! ```
//!
//! All functions here return after a copy into the page cache or a rename. Work that waits for the
//! disk is returned as a job ([`FlushJob`](crate::FlushJob), [`DeleteJob`](crate::DeleteJob)).
//!
//! This file has [`SegmentedLog`] and its appends. The others add its other operations:
//!
//! | file | job |
//! |---|---|
//! | `read` | plans reads |
//! | `timestamp` | finds offsets by timestamp |
//! | `jobs`, `flush_limit` | flushes and deletions, and how far a flush counts after a truncation |
//! | `truncate` | removes the end of the log, or all of it |
//! | `retention`, `full_disk` | delete the oldest records: whole segments, or on a full disk also parts |
//! | `offset_note` | notes the log's start and its purge point in the names of files |
//! | `producers` | producer snapshots, and the indexes of aborted transactions |
//! | `lease` | the right of a cleaning or a repair to prepare new segments |
//! | `aging` | the age of records in a local cluster that skips time |

pub(crate) mod aging;
pub(crate) mod flush_limit;
pub(crate) mod full_disk;
pub(crate) mod jobs;
pub(crate) mod lease;
pub(crate) mod offset_note;
pub(crate) mod producers;
mod read;
pub(crate) mod retention;
pub(crate) mod timestamp;
pub(crate) mod truncate;

use std::collections::BTreeMap;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use kraft_model::cleaner::{CleanPoints, PurgePoint};
use kraft_model::epochs::EpochCache;

use kraft_model::{EpochEnd, Offset};

use crate::disk::log_path::LogPath;
use crate::disk::open_files::{FileKind, OpenFiles};
use crate::error::StorageError;
use crate::journal::Journaled;
use crate::limits::MANY_SEGMENTS;
use crate::log::aging::Aging;
use crate::log::flush_limit::FlushLimits;
use crate::log::lease::Grant;
use crate::log::producers::aborted_checksums::AbortedIndex;
use crate::log::producers::header_digests::HeaderDigests;
use crate::read::headers::Floor;
use crate::read::valid_batch::ValidBatch;
use crate::read::verified_ranges::VerifiedRanges;
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::hole::Hole;
use crate::segment::{ActiveSegment, LogFiles, Segment, roll_time};
use crate::state_files::truncation_notes::TruncationNote;
use kraft_records::{Records, STAMP};

/// The topic settings that a log needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogConfig {
    /// `segment.bytes`. A larger batch gets its own segment.
    pub segment_bytes: u64,
    /// `segment.ms`: the longest time from a segment's first batch to its last.
    pub segment_ms: i64,
    /// `index.interval.bytes`.
    pub index_interval_bytes: u32,
    /// `retention.ms`; -1 for no limit.
    pub retention_ms: i64,
    /// `retention.bytes`; -1 for no limit.
    pub retention_bytes: i64,
    /// `message.timestamp.after.max.ms`: how far a record's timestamp may be in the future.
    pub timestamp_after_max_ms: i64,
    /// Acknowledgements must outlast a power failure. The log is then flushed when it is opened, so that
    /// [`kraft_model::log::Log::flushed`] is its end. Its appends go to the journal too, and a new start is synced at once.
    pub flushes_before_ack: bool,
    /// Each flush leaves a note of how far it has reached, so that a local cluster can imitate a power failure.
    pub notes_syncs: bool,
}

impl Default for LogConfig {
    /// Kafka's defaults.
    fn default() -> LogConfig {
        LogConfig {
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 3_600_000,
            index_interval_bytes: 4096,
            retention_ms: 7 * 24 * 3_600_000,
            retention_bytes: -1,
            timestamp_after_max_ms: 3_600_000,
            flushes_before_ack: false,
            notes_syncs: false,
        }
    }
}

/// Positions in a segment and in its index entries have 31 bits.
const MAX_SEGMENT_BYTES: u64 = i32::MAX as u64;

/// After a truncation, the state of producers is replayed from the headers of a whole segment. So many take about a second.
const MAX_SEGMENT_BATCHES: u32 = 1 << 21;

/// The segments of one log.
#[derive(Debug)]
pub struct SegmentedLog {
    pub(super) home: LogFiles,
    pub(super) config: LogConfig,
    pub(super) sealed: Vec<Segment>,
    pub(super) active: ActiveSegment,
    pub(super) start: Offset,
    pub(super) flushed: Offset,
    pub(super) epochs: EpochCache,
    /// Whether the leader epoch checkpoint must be written again.
    pub(super) epochs_changed: bool,
    /// Whether files were created or deleted since the directory was last synced.
    pub(super) names_changed: bool,
    /// The files that record truncations for the next start; see [`TruncationNote`].
    pub(super) truncation_notes: Vec<String>,
    /// Files that were renamed and can be deleted.
    pub(super) garbage: Vec<PathBuf>,
    pub(super) garbage_count: u32,
    /// The name and the content of another file that the next flush syncs.
    pub(super) extra_sync: Option<(&'static str, String)>,
    /// The offset of a producer snapshot that the next flush syncs, because its records are deleted.
    pub(super) unsynced_snapshot: Option<Offset>,
    pub(super) flush_limits: FlushLimits,
    /// How far the log is compacted, and the cleaning that is under way.
    pub(super) clean_points: CleanPoints,
    pub(super) cleaning: Option<Grant>,
    pub(super) purge_point: PurgePoint,
    pub(super) compaction_markers: Vec<CompactionMarker>,
    /// The segments with abort markers, by their first offsets.
    pub(super) with_aborted: BTreeMap<Offset, AbortedIndex>,
    pub(super) has_aborted_checksums: bool,
    /// Whether it is a partition's log, which keeps the records behind damage (D9), and notes its start. The metadata log does neither.
    pub(super) may_repair: bool,
    pub(super) noted_start: Option<Offset>,
    /// Damaged records that are still in their segments, and the holes with a file and a gap.
    pub(super) holes: Vec<Hole>,
    pub(super) bridged: Vec<Hole>,
    /// C15: segments that may be older copies, and so count as holes.
    pub(super) outdated: Vec<Hole>,
    /// The bases of segments with batches of which only the leader epoch is wrong.
    pub(super) with_wrong_epochs: Vec<Offset>,
    pub(super) header_digests: HeaderDigests,
    /// The last round of retention has not measured all segments.
    pub(super) is_measuring: bool,
    /// Rises when written batches are removed or replaced.
    pub(super) version: u64,
    pub(super) verified: Arc<VerifiedRanges>,
    pub(super) aging: Aging,
    /// The logs of a [`LogManager`](crate::LogManager) have a journal.
    pub(super) journaled: Option<Box<Journaled>>,
    failure: OnceLock<StorageError>,
}

impl SegmentedLog {
    /// A new log in `dir` that starts at `start` and has no files yet.
    pub(super) fn empty(
        dir: &Path,
        config: LogConfig,
        files: Arc<OpenFiles>,
        start: Offset,
    ) -> SegmentedLog {
        SegmentedLog {
            home: LogFiles::new(LogPath::new(dir), files),
            config,
            sealed: Vec::new(),
            active: ActiveSegment::new(start),
            start,
            flushed: start,
            epochs: EpochCache::default(),
            epochs_changed: false,
            names_changed: false,
            truncation_notes: Vec::new(),
            garbage: Vec::new(),
            garbage_count: 0,
            extra_sync: None,
            unsynced_snapshot: None,
            flush_limits: FlushLimits::default(),
            clean_points: CleanPoints::default(),
            cleaning: None,
            purge_point: PurgePoint::default(),
            compaction_markers: Vec::new(),
            with_aborted: BTreeMap::new(),
            has_aborted_checksums: false,
            may_repair: false,
            noted_start: None,
            holes: Vec::new(),
            bridged: Vec::new(),
            outdated: Vec::new(),
            with_wrong_epochs: Vec::new(),
            header_digests: HeaderDigests::default(),
            is_measuring: false,
            version: 0,
            verified: Arc::default(),
            aging: Aging::default(),
            journaled: None,
            failure: OnceLock::new(),
        }
    }

    pub fn start(&self) -> Offset {
        self.start
    }

    pub fn end(&self) -> Offset {
        self.active.end
    }

    /// The segments have all records below on disk.
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    /// The log's directory. It can be renamed.
    pub fn dir(&self) -> PathBuf {
        self.home.place.dir()
    }

    /// The size of all batches on disk.
    pub fn size(&self) -> u64 {
        self.sealed.iter().map(|segment| segment.size).sum::<u64>() + self.active.size
    }

    /// The first offset of the oldest segment; at or below the log's start.
    pub(super) fn first_base(&self) -> Offset {
        self.sealed.first().map_or(self.active.base, |first| first.base)
    }

    pub fn segment_count(&self) -> usize {
        self.sealed.len() + 1
    }

    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Sets the topic's settings for later appends.
    pub fn set_config(&mut self, config: LogConfig) {
        self.config = config;
    }

    /// The first failed write. After it the log accepts nothing more.
    pub fn failure(&self) -> Option<&StorageError> {
        self.failure.get()
    }

    /// For a log that is not used after its failure.
    pub(super) fn take_failure(&mut self) -> Option<StorageError> {
        self.failure.take()
    }

    pub(super) fn fail(&self, error: StorageError) {
        // Only the first error is kept; later ones are consequences.
        let _ = self.failure.set(error);
    }

    /// The first offset of each epoch.
    pub fn epochs(&self) -> &EpochCache {
        &self.epochs
    }

    pub fn last_epoch(&self) -> Option<i32> {
        self.epochs.last()
    }

    pub fn epoch_at(&self, offset: Offset) -> Option<i32> {
        self.epochs.epoch_at(offset)
    }

    pub fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        self.epochs.end_of(epoch, self.start, self.end())
    }

    /// Appends batches unchanged, in a single write.
    pub fn append(&mut self, records: &Records) {
        if records.is_empty() || self.failure.get().is_some() {
            return;
        }
        if records.base != self.end() {
            let path = self.home.path(FileKind::Log, self.active.base);
            let reason = format!("offset {} follows {}", records.base, self.end());
            let source = io::Error::new(io::ErrorKind::InvalidInput, reason);
            self.fail(StorageError::Append { path, position: self.active.size, source });
            return;
        }
        let Some(first) = ValidBatch::appended(records).next().map(|(_, batch)| batch) else {
            return;
        };
        self.roll_if_full(records.bytes.len() as u64, &first, records.end);
        let position = self.active.size;
        if !self.write(&mut [IoSlice::new(&records.bytes)], position) {
            return;
        }
        self.journal(&[&records.bytes], records.end);
        for (at, batch) in ValidBatch::appended(records) {
            self.note(position + at as u64, &batch);
        }
        self.active.note_append(records.base, position);
        self.active.spill_if_due(&self.home);
    }

    /// Assigns offsets and `epoch` to the batches, and appends them. The payload is neither copied
    /// nor changed: the new beginning of each header is written, then the rest of the batch.
    pub fn append_as_leader(&mut self, epoch: i32, records: &Records) {
        for (at, batch) in ValidBatch::appended(records) {
            if self.failure.get().is_some() {
                return;
            }
            let base = self.end();
            let batch = batch.placed(base, epoch);
            self.roll_if_full(batch.size as u64, &batch, batch.end());
            let position = self.active.size;
            let stamp = batch.stamped(base, epoch);
            let rest = &records.bytes[at + STAMP..at + batch.size];
            if !self.write(&mut [IoSlice::new(&stamp), IoSlice::new(rest)], position) {
                return;
            }
            self.journal(&[&stamp, rest], batch.end());
            self.note(position, &batch);
            if let Some(tail_cache) = &mut self.active.tail_cache {
                tail_cache.push(&batch, &[&stamp, rest]);
            }
            self.active.note_append(base, position);
            self.active.spill_if_due(&self.home);
        }
    }

    /// Offers the journal the batches that follow the log's end.
    fn journal(&mut self, batches: &[&[u8]], end: Offset) {
        let previous_epoch = self.last_epoch();
        let offsets = self.end()..end;
        match &mut self.journaled {
            Some(journaled) if self.config.flushes_before_ack => {
                journaled.appended(previous_epoch, batches, offsets);
            }
            Some(journaled) => journaled.leave_out(end),
            None => {}
        }
    }

    fn note(&mut self, position: u64, batch: &ValidBatch) {
        self.epochs_changed |= self.epochs.note(batch.leader_epoch.0, batch.base);
        self.header_digests.note(self.active.base, position, batch);
        self.active.note(position, batch, self.config.index_interval_bytes);
    }

    /// Writes to the active segment. If that fails, the incomplete part is removed.
    fn write(&mut self, pieces: &mut [IoSlice<'_>], position: u64) -> bool {
        let is_new = self.active.size == 0;
        let reclaimed = if is_new { self.reclaim_directory() } else { Ok(()) };
        let file = reclaimed.and_then(|()| self.home.create(FileKind::Log, self.active.base));
        let written = file.and_then(|file| {
            let append = || file.write_all_vectored_at(pieces, position);
            self.verified.keep_during(&file, self.active.base, append).inspect_err(|_| {
                // Only the position counts. If the file stays longer, the next start truncates it.
                let _ = file.set_len(position);
            })
        });
        self.names_changed |= is_new;
        match written {
            Ok(()) => true,
            Err(source) => {
                let path = self.home.path(FileKind::Log, self.active.base);
                self.fail(StorageError::Append { path, position, source });
                false
            }
        }
    }

    fn roll_if_full(&mut self, bytes: u64, first: &ValidBatch, end: Offset) {
        let active = &self.active;
        if active.size == 0 {
            return;
        }
        let limit = self.config.segment_bytes.min(MAX_SEGMENT_BYTES);
        let since = |time| roll_time(first.max_timestamp).saturating_sub(time);
        let age = active.first_timestamp.map_or(0, since);
        let is_old = age > self.config.segment_ms && self.sealed.len() < MANY_SEGMENTS;
        let is_wide = end.since(active.base) > i64::from(i32::MAX);
        let is_full = active.size + bytes > limit || active.batches >= MAX_SEGMENT_BATCHES;
        if is_full || is_old || is_wide || self.aging.ends_segment_at(first.base) {
            self.roll();
        }
    }

    /// Seals the active segment and starts another one at the log's end.
    pub fn roll(&mut self) {
        if self.active.size == 0 {
            return;
        }
        let next = ActiveSegment::new(self.end());
        let full = std::mem::replace(&mut self.active, next);
        self.sealed.push(full.seal(&self.home));
        self.names_changed = true;
    }

    /// All segments in order, the active one too.
    pub(super) fn segments(&self) -> impl Iterator<Item = Segment> + '_ {
        self.sealed.iter().copied().chain([self.active.as_segment()])
    }

    /// The segment that contains `offset`, or the nearest one, and its end.
    pub(super) fn segment_at(&self, offset: Offset) -> (Segment, Offset) {
        if offset >= self.active.base || self.sealed.is_empty() {
            return (self.active.as_segment(), self.end());
        }
        let after = self.sealed.partition_point(|segment| segment.base <= offset).max(1);
        (self.sealed[after - 1], self.sealed.get(after).map_or(self.active.base, |next| next.base))
    }

    pub(super) fn segment_containing(&self, offset: Offset) -> Segment {
        let (segment, _) = self.segment_at(offset);
        segment
    }

    /// The end of the segment that contains `offset`, which is the base of the next one.
    pub(super) fn segment_end(&self, offset: Offset) -> Offset {
        let (_, end) = self.segment_at(offset);
        end
    }

    /// Records a truncation before it happens: the checkpoints of the log directory are no longer
    /// valid beyond it.
    pub(super) fn note_truncation(&mut self, cut: TruncationNote) {
        match self.home.place.within(|dir| cut.note(dir)) {
            Ok(name) => {
                self.truncation_notes.push(name);
                self.names_changed = true;
            }
            Err(source) => {
                let path = self.dir();
                self.fail(StorageError::Io { operation: "note a truncation in", path, source });
            }
        }
    }

    /// The first offset of the segment that contains `offset`.
    pub(super) fn segment_base(&self, offset: Offset) -> Offset {
        let bases = self.sealed.iter().map(|segment| segment.base).chain([self.active.base]);
        bases.take_while(|base| *base <= offset).last().unwrap_or(self.first_base())
    }

    /// The segment that contains `offset`, and the position at which to begin the search.
    pub(super) fn floor(&self, offset: Offset) -> (Segment, Floor) {
        if offset >= self.active.base {
            return (self.active.as_segment(), self.active.floor(&self.home, offset));
        }
        let after = self.sealed.partition_point(|segment| segment.base <= offset);
        let segment = self.sealed[after.saturating_sub(1)];
        (segment, segment.floor(&self.home, offset))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_has_a_limited_number_of_batches() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut log =
            SegmentedLog::empty(dir.path(), LogConfig::default(), OpenFiles::new(8), Offset::ZERO);
        let batch = Records::build(Offset::ZERO, 0, 1_000, false, [&b"a"[..]].into_iter());
        log.active.batches = MAX_SEGMENT_BATCHES - 2;
        (0..3).for_each(|_| log.append_as_leader(0, &batch));
        assert_eq!((log.sealed.len(), log.active.base), (1, Offset(2)));
    }

    #[test]
    fn timestamps_make_a_limited_number_of_segments() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let config = LogConfig { segment_ms: 1, ..LogConfig::default() };
        let mut log = SegmentedLog::empty(dir.path(), config, OpenFiles::new(8), Offset::ZERO);
        for time in (0..).step_by(2).take(MANY_SEGMENTS + 5) {
            let batch = Records::build(Offset::ZERO, 0, time, false, [&b"a"[..]].into_iter());
            log.append_as_leader(0, &batch);
        }
        assert_eq!((log.sealed.len(), log.active.batches), (MANY_SEGMENTS, 5));
    }
}
