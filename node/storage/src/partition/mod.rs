//! A partition's log: the directory `<topic>-<partition>/` with its segments and
//! `partition.metadata`.
//!
//! [`PartitionLog`] is what a broker has of a log. `machine` is its side for the replica machine, and `journaled` that for the journal. `repair`, `purged`,
//! `full_disk` and `aging` add what a shard needs for damage, compaction, a full disk and skipped time.

mod aging;
mod full_disk;
mod journaled;
mod machine;
mod purged;
mod repair;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::cleaner::Dirt;
use kraft_model::log::flushed_after_restart;
use kraft_model::replica::{EndedTransaction, Producers};
use kraft_model::{EpochEnd, LeaderEpoch, Offset, TopicId};

use crate::cleaner::{CleanJob, Cleaned, CleaningOrder};
use crate::disk::log_path::{self, LogPath};
use crate::disk::open_files::OpenFiles;
use crate::error::{Context, StorageError};
use crate::fs;
use crate::journal::{Appended, Coverage};
use crate::log::jobs::{DeleteJob, FlushJob, Flushed};
use crate::log::producers::aborted::AbortedTransaction;
use crate::log::producers::resume_point::ResumePoints;
use crate::log::producers::snapshots::Expired;
use crate::log::timestamp::TimestampPlan;
use crate::log::{LogConfig, SegmentedLog};
use crate::read::plan::ReadPlan;
use crate::recovery::{OpenState, Recovery};
use crate::state_files::topic_file::{self, read_topic};
use crate::state_files::truncation_notes::{DeleteTruncationNotes, TruncationNote};

/// The log of a replica machine. Its methods only copy memory or rename files. Work that waits for
/// the disk is returned as a job or a plan.
#[derive(Debug)]
pub struct PartitionLog {
    log: SegmentedLog,
    topic: TopicId,
    /// Whether `partition.metadata` may not be synced. The first flush syncs it.
    metadata_is_unsynced: bool,
    /// Where the log has restarted, until that is flushed. Even an empty log has lost something if a power
    /// failure brings back an earlier start: its offsets would be used again.
    unsynced_start: Option<Offset>,
    /// The producers that new snapshots leave out. A truncation makes this void.
    expired: Option<Expired>,
    resume_points: ResumePoints,
}

impl PartitionLog {
    /// Creates an empty log in the new directory `dir`. Nothing is synced: if a crash loses the
    /// empty log, it is created again. `is_named` means that the checkpoints may contain an earlier
    /// log of this name. `free_name` renames that log if it still exists.
    ///
    /// # Errors
    ///
    /// If the directory cannot be created or already exists; also those of `free_name`.
    pub fn create(
        dir: &Path,
        topic: TopicId,
        config: LogConfig,
        files: Arc<OpenFiles>,
        is_named: bool,
        free_name: impl FnOnce() -> Result<(), StorageError>,
    ) -> Result<PartitionLog, StorageError> {
        let mut log = SegmentedLog::empty(dir, config, files, Offset::ZERO);
        log.may_repair = true;
        // Also if the log stays empty, an orderly stop must sync the name of its file.
        log.names_changed = true;
        let fill = |unfinished: &Path| {
            // The note comes first. If a power failure left only the topic's file, the log would lack its predecessor's records.
            if is_named {
                log.truncation_notes.push(TruncationNote::ALL.note(unfinished)?);
            }
            fs::write(unfinished.join(topic_file::NAME), topic_file::text(topic))
        };
        log_path::create_atomically(dir, fill, free_name)?;
        Ok(PartitionLog::of(log, topic))
    }

    /// Opens the log in `dir` and recovers it if necessary. Waits for the disk.
    ///
    /// # Errors
    ///
    /// If the directory contains another topic's log ([`StorageError::TopicId`]), or an I/O error
    /// occurs. Damage is not an error: see [`Recovery`].
    pub fn open(
        dir: &Path,
        topic: TopicId,
        config: LogConfig,
        files: Arc<OpenFiles>,
        state: OpenState,
    ) -> Result<(PartitionLog, Recovery), StorageError> {
        let log = SegmentedLog::empty(dir, config, files, state.log_start);
        PartitionLog::load(log, topic, read_topic(dir)?, state, &[])
    }

    /// As [`PartitionLog::open`], for a log that has not read its directory yet. `found` is the topic in its
    /// `partition.metadata`, and `journaled` are the records that the journal has of it.
    pub(crate) fn load(
        mut log: SegmentedLog,
        topic: TopicId,
        found: Option<TopicId>,
        state: OpenState,
        journaled: &[Appended],
    ) -> Result<(PartitionLog, Recovery), StorageError> {
        log.may_repair = true;
        let (dir, config) = (&log.dir(), log.config);
        let mismatch = || StorageError::TopicId { dir: dir.to_owned(), expected: topic, found };
        if found.is_some_and(|found| found != topic) {
            return Err(mismatch());
        }
        let (mut log, recovery) = log.load(state, journaled)?;
        log.load_clean_points().context("read the clean points in", dir)?;
        log.remove_inner_snapshots();
        let is_empty = log.start() == log.end() && recovery.damage.is_none();
        // A crash may lose this file together with the records. If there are records, their topic
        // is unknown.
        if found.is_none() {
            if !is_empty {
                return Err(mismatch());
            }
            let path = dir.join(topic_file::NAME);
            fs::write(&path, topic_file::text(topic)).context("write", &path)?;
        }
        let mut log = PartitionLog::of(log, topic);
        // An earlier process may have been killed before it synced the file, or a truncation.
        let was_flushed =
            state.clean && found.is_some() || !is_empty && !log.has_truncation_notes();
        log.metadata_is_unsynced = !was_flushed || log.log.flushed() < log.log.end();
        if config.flushes_before_ack && log.metadata_is_unsynced || recovery.damage.is_some() {
            (log.metadata_is_unsynced, log.log.names_changed) = (true, true);
            let flushed = log.flush_job().run()?;
            log.flushed_up_to(flushed);
        }
        Ok((log, recovery))
    }

    fn has_truncation_notes(&self) -> bool {
        !self.log.truncation_notes.is_empty()
    }

    /// For a log that was just opened: the new journal is enough if all its files are on disk.
    pub(crate) fn coverage_at_start(&self) -> Coverage {
        if self.metadata_is_unsynced {
            Coverage::after_next_record(self.log.end())
        } else {
            Coverage::Whole
        }
    }

    /// The segments have all records below on disk. After a power failure the log is scanned from here on.
    pub fn recovery_point(&self) -> Offset {
        self.unsynced_start.map_or(self.log.flushed(), flushed_after_restart)
    }

    fn of(log: SegmentedLog, topic: TopicId) -> PartitionLog {
        PartitionLog {
            log,
            topic,
            metadata_is_unsynced: true,
            unsynced_start: None,
            expired: None,
            resume_points: ResumePoints::default(),
        }
    }

    pub fn topic(&self) -> TopicId {
        self.topic
    }

    /// Identifies this log within the process. A later log of the same partition has another
    /// number.
    pub fn number(&self) -> u64 {
        self.log.home.log
    }

    /// The path of the log's directory, which may be renamed while the log is in use.
    pub fn place(&self) -> &Arc<LogPath> {
        &self.log.home.place
    }

    /// The recorded truncations that the checkpoints do not contain yet. Delete them after new
    /// checkpoints were written.
    pub(crate) fn take_truncation_notes(&mut self) -> Option<DeleteTruncationNotes> {
        let names = std::mem::take(&mut self.log.truncation_notes);
        (!names.is_empty())
            .then(|| DeleteTruncationNotes { place: Arc::clone(self.place()), names })
    }

    /// The first failed write. After it the log accepts nothing more.
    pub fn failure(&self) -> Option<&StorageError> {
        self.log.failure()
    }

    /// Plans to read whole batches, beginning with the one that contains `from`: at most
    /// `max_bytes`, but at least one batch, and none that begins at or above `below` (the high
    /// watermark for consumers, the log's end for followers). The plan is empty if there is nothing
    /// to read or `from` is below the log's start.
    ///
    /// # Errors
    ///
    /// If a segment cannot be opened, or the records are known to be damaged.
    pub fn read(&self, from: Offset, max_bytes: usize, below: Offset) -> io::Result<ReadPlan> {
        self.log.checked_read(from, max_bytes, below)
    }

    /// Keeps the last 128 KiB of small batches that it appends as the leader in memory, for reads. Returns whether that is new.
    pub fn keep_appends(&mut self) -> bool {
        let tail_cache = &mut self.log.active.tail_cache;
        tail_cache.is_none() && tail_cache.replace(Box::default()).is_none()
    }

    /// Ends [`PartitionLog::keep_appends`]. A new segment or a truncation does so too.
    pub fn forget_appends(&mut self) {
        self.log.active.tail_cache = None;
    }

    /// Frees the memory about reads that are too long ago to save work.
    pub fn forget_old_reads(&self) {
        self.log.verified.expire();
    }

    /// The aborted transactions with records from `from` on, up to the returned offset. That is `below`, unless
    /// there are very many.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn aborted_transactions(
        &self,
        from: Offset,
        below: Offset,
    ) -> io::Result<(Vec<AbortedTransaction>, Offset)> {
        self.log.aborted_transactions(from, below)
    }

    /// The first record at or after `timestamp`, in milliseconds since the Unix epoch.
    pub fn offset_for_timestamp(&self, timestamp: i64) -> TimestampPlan {
        self.log.offset_for_timestamp(timestamp)
    }

    /// The first record with the largest timestamp.
    pub fn largest_timestamp(&self) -> TimestampPlan {
        self.log.largest_timestamp()
    }

    /// A job that flushes all segments. Report its result to [`PartitionLog::flushed_up_to`]. The flush jobs of a log must run one after the other.
    pub fn flush_job(&mut self) -> FlushJob {
        self.sync_metadata();
        let job = self.log.flush_job();
        self.complete(job)
    }

    /// Whether [`PartitionLog::flush_job`] would open too many files. Flush the sealed segments first then.
    pub fn has_flush_backlog(&self) -> bool {
        self.log.end_of_backlog_job().is_some()
    }

    /// Whether [`PartitionLog::sealed_flush_job`] has work.
    pub fn has_unflushed_segments(&self) -> bool {
        self.log.has_unflushed_segments() || self.has_snapshot_work()
    }

    fn has_snapshot_work(&self) -> bool {
        self.resume_points.is_wanted() || self.log.unsynced_snapshot.is_some()
    }

    /// A job that flushes the oldest sealed segments that are not flushed yet, or else writes a resume point or syncs the first snapshot. Call this
    /// after appends even without `log.flush`: it limits how much the next start must scan after a crash.
    pub fn sealed_flush_job(&mut self) -> Option<FlushJob> {
        if self.log.has_unflushed_segments() {
            self.sync_metadata();
        }
        let job = self.log.sealed_flush_job();
        let job = job.or_else(|| self.has_snapshot_work().then(|| self.log.empty_job()))?;
        Some(self.complete(job))
    }

    fn complete(&mut self, mut job: FlushJob) -> FlushJob {
        job.resume_point = self.resume_points.take_job(&mut self.log);
        job.without(self.expired)
    }

    /// The checkpoints get this high watermark, so it may become a resume point.
    pub(crate) fn checkpointed(&mut self, high_watermark: Offset) {
        self.resume_points.checkpointed(&self.log, high_watermark);
    }

    /// A flush job has succeeded. After a truncation it may count for less than its end.
    pub fn flushed_up_to(&mut self, flushed: Flushed) {
        self.unsynced_start.take_if(|start| flushed.reaches(*start));
        self.log.flushed_up_to(flushed);
    }

    /// The last flush of an orderly stop. After it the next start does not need to scan the log.
    pub fn close_job(&mut self) -> FlushJob {
        self.sync_metadata();
        self.log.close_job().without(self.expired)
    }

    /// The log start that the retention settings demand (whole segments below `high_watermark`). If it passes
    /// [`SEGMENTS_AT_ONCE`](crate::SEGMENTS_AT_ONCE), more may have expired.
    ///
    /// # Errors
    ///
    /// I/O errors that are no sign of damage.
    pub fn retention_start(&mut self, now_ms: i64, high_watermark: Offset) -> io::Result<Offset> {
        self.log.retention_start(now_ms, high_watermark)
    }

    /// Whether the last [`PartitionLog::retention_start`] has ended before it knew the ages and sizes that it needs.
    pub fn is_measuring(&self) -> bool {
        self.log.is_measuring
    }

    /// Whether whole segments are below the log's start, because it has passed many at once.
    pub fn has_hidden_segments(&self) -> bool {
        self.log.has_hidden_segments()
    }

    /// Deletes the next of these segments.
    pub fn drop_hidden(&mut self) {
        self.log.drop_hidden();
    }

    /// The replica has forgotten all producers but the `known` ones. Later snapshots forget them too.
    pub fn producers_expired(&mut self, known: &Producers) {
        self.expired = Some(Expired::all_but(known, self.log.end()));
    }

    /// Corrects the modification time of the last records' segment, which the operating system has taken from a wrong clock.
    pub fn set_written_ms(&self, now_ms: i64) {
        let base = self.log.segment_base(self.log.end().plus(-1));
        // An empty log may have no file, and the next write reports a broken one.
        let _ = self.log.home.set_modified_ms(base, now_ms);
    }

    /// C1: the parts that a cleaning would read, with the records that are decided and on disk.
    pub fn dirt(&self, last_stable: Offset) -> Dirt {
        self.log.dirt(last_stable)
    }

    /// The time of the oldest record that was not compacted yet, roughly.
    pub fn oldest_dirty_ms(&self, last_stable: Offset) -> Option<i64> {
        self.log.oldest_dirty_ms(last_stable)
    }

    /// Below this offset every key has one record at most.
    pub fn clean_point(&self) -> Offset {
        self.log.clean_points.end()
    }

    /// Begins to compact the log. Report the result of each job to [`PartitionLog::cleaned`], which
    /// returns the next one. `None` if there is nothing to compact or it is being compacted already.
    pub fn start_cleaning(
        &mut self,
        order: CleaningOrder,
        last_stable: Offset,
    ) -> Option<Box<CleanJob>> {
        self.log.start_cleaning(order, last_stable).map(Box::new)
    }

    /// A job has prepared a new segment, or all is done.
    pub fn cleaned(&mut self, cleaned: Cleaned) -> Option<Box<CleanJob>> {
        self.log.cleaned(cleaned)
    }

    /// Ends a cleaning whose job has failed, or before a stop. A later cleaning does the
    /// remaining work.
    pub fn end_cleaning(&mut self) {
        self.log.end_cleaning();
    }

    /// Whether there are renamed files to delete.
    pub fn has_garbage(&self) -> bool {
        self.log.has_garbage()
    }

    /// Deletes the files that truncation, retention and compaction have renamed.
    pub fn take_garbage(&mut self) -> Option<DeleteJob> {
        self.log.take_garbage()
    }

    /// Renames the directory, and returns the job that deletes it.
    ///
    /// # Errors
    ///
    /// If the directory cannot be renamed.
    pub fn delete(self) -> Result<DeleteJob, StorageError> {
        self.log.into_garbage()
    }

    /// The size of all batches on disk.
    pub fn size(&self) -> u64 {
        self.log.size()
    }

    pub fn segment_count(&self) -> usize {
        self.log.segment_count()
    }

    /// The log's directory. It can be renamed.
    pub fn dir(&self) -> PathBuf {
        self.log.dir()
    }

    /// The leader epoch of the record at `offset`.
    pub fn epoch_at(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.log.epoch_at(offset).map(LeaderEpoch)
    }

    /// The offsets at which this log has no records, or others than a log that ends as `other`. Deleted ones do not count.
    pub fn lacks(&self, other: EpochEnd) -> Option<Range<Offset>> {
        let (start, last) = (self.log.start(), other.end.plus(-1));
        let has_it = last < self.log.end() && self.log.epoch_at(last) == Some(other.epoch);
        let from = self.log.end_of_epoch(other.epoch).end.min(self.log.end()).min(last).max(start);
        (last >= start && !has_it && !self.has_holes()).then_some(from..other.end)
    }

    pub fn set_config(&mut self, config: LogConfig) {
        self.log.set_config(config);
    }

    /// T27: the transactions whose markers are in the log from this offset on.
    ///
    /// # Errors
    ///
    /// The log cannot be read.
    pub fn ended_from(&self, from: Offset) -> Result<Vec<EndedTransaction>, StorageError> {
        let ended = self.log.ended_from(from)?;
        Ok(ended.into_iter().map(|(transaction, _)| transaction).collect())
    }

    fn sync_metadata(&mut self) {
        if std::mem::take(&mut self.metadata_is_unsynced) {
            self.log.extra_sync = Some((topic_file::NAME, topic_file::text(self.topic)));
        }
    }
}
