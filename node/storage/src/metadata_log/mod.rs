//! The metadata log: `__cluster_metadata-0/` with segments, snapshots and the quorum state.
//!
//! It is stricter than a partition's log: the whole log is read and checked at every start, all
//! records are synced before they count, and damage is remembered until it is repaired. The most
//! recent records stay in memory, so that followers that keep up cause no reads.

mod check;
mod commit_point;
mod damage;
mod machine;
mod offset_text;
mod recovery_point;
mod refetch;
mod sector_file;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use bytes::BytesMut;
use kraft_model::raft::SnapshotId;
use kraft_model::{Offset, ReplicaKey};

use crate::disk::open_files::OpenFiles;
use crate::error::{Context, StorageError};
use crate::log::jobs::{DeleteJob, FlushJob, Flushed};
use crate::log::{LogConfig, SegmentedLog};
use crate::quorum::snapshot::Snapshots;
use crate::quorum::voters::{VoterEndpoint, VoterHistory, VoterNode, VoterSet};
use crate::read::headers::not_a_batch;
use crate::recovery::{OpenState, Recovery};
use crate::state_files::durable;
use kraft_records::Records;

pub use check::{LogVersion, MetadataCheck};
use commit_point::CommitPointFile;
pub use commit_point::read_commit_point;
pub use damage::ForgetDamage;
pub(super) use damage::damage_path;
use damage::remembered_damage;
use recovery_point::RecoveryPoint;

/// The directory's name in `metadata.log.dir`.
pub const METADATA_LOG: &str = "__cluster_metadata-0";

/// The largest read, unless the first batch alone is larger.
const READ_BYTES: usize = 1 << 20;

/// The size of the recent records that stay in memory: what a follower may miss in a bad second.
const TAIL_BYTES: usize = 8 << 20;

/// The number of files kept open: the active segment with its indexes, and a few old ones for slow
/// followers.
const OPEN_FILES: usize = 16;

/// The findings from when the metadata log was opened.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MetadataRecovery {
    pub log: Recovery,
    /// The former end of the log, if it was damaged now or at an earlier start. Until the node has
    /// fetched the log up to there again, it does not vote and is not a candidate.
    pub damaged: Option<Offset>,
    /// Snapshots that are damaged.
    pub damaged_snapshots: Vec<PathBuf>,
    /// The names of small files that were damaged. The log does without them.
    pub damaged_files: Vec<&'static str>,
}

/// The log of the quorum machine.
#[derive(Debug)]
pub struct MetadataLog {
    log: SegmentedLog,
    recovery_point: RecoveryPoint,
    commit_point: CommitPointFile,
    /// The latest appends in order and without a gap, up to the log's end.
    tail: VecDeque<Records>,
    tail_bytes: usize,
    read_bytes: usize,
    snapshots: Snapshots,
    latest: Option<SnapshotId>,
    damaged: Option<Offset>,
    /// Why the first read has failed that was not reported yet.
    failed_read: OnceLock<String>,
    truncations: u64,
    voters: VoterHistory,
    /// Endpoints of voters that are not in the log yet, or have changed.
    noted: BTreeMap<ReplicaKey, Vec<VoterEndpoint>>,
}

impl MetadataLog {
    /// Opens the log in `dir`, and creates the directory if necessary. The whole log is read,
    /// checked and flushed. Waits for the disk.
    ///
    /// # Errors
    ///
    /// [`StorageError::NoSnapshot`] if the beginning of the log is missing and no snapshot covers
    /// it (Q11, KAFKA-14240); also I/O errors.
    pub fn open(
        dir: &Path,
        config: LogConfig,
    ) -> Result<(MetadataLog, MetadataRecovery), StorageError> {
        durable::create_dir_all(dir).context("create", dir)?;
        let snapshots = Snapshots::new(dir);
        snapshots.delete_parts()?;
        let (latest, mut damaged_snapshots) = snapshots.newest()?;
        let recovery_point = RecoveryPoint::open(dir)?;
        let commit_point = CommitPointFile::read(dir)?;
        let mut damaged_files = Vec::new();
        damaged_files.extend(recovery_point.was_damaged.then_some(recovery_point::NAME));
        damaged_files.extend(commit_point.was_damaged.then_some(commit_point::NAME));
        let state = OpenState {
            scan_all: true,
            recovery_point: recovery_point.offset(),
            ..OpenState::default()
        };
        // Age does not matter: segments end by size only, and are deleted after snapshots.
        let config = LogConfig { flushes_before_ack: true, segment_ms: i64::MAX, ..config };
        let (log, recovery) = SegmentedLog::open(dir, config, OpenFiles::new(OPEN_FILES), state)?;
        let damaged = remembered_damage(dir, &recovery)?;
        let mut opened = MetadataLog {
            log,
            recovery_point,
            commit_point,
            tail: VecDeque::new(),
            tail_bytes: 0,
            read_bytes: READ_BYTES,
            snapshots,
            latest,
            damaged,
            failed_read: OnceLock::new(),
            truncations: 0,
            voters: VoterHistory::default(),
            noted: BTreeMap::new(),
        };
        opened.cut_log_to_latest_snapshot()?;
        damaged_snapshots.extend(opened.recover_voters()?);
        let recovery =
            MetadataRecovery { log: recovery, damaged, damaged_snapshots, damaged_files };
        Ok((opened, recovery))
    }

    /// Lowers the size of a read. It still returns all batches of one append.
    pub fn limit_reads(&mut self, bytes: usize) {
        self.read_bytes = bytes.min(READ_BYTES);
    }

    /// Cuts the log to the latest snapshot, because a crash may have happened between the two
    /// steps.
    fn cut_log_to_latest_snapshot(&mut self) -> Result<(), StorageError> {
        let start = self.log.start();
        match self.latest {
            Some(snapshot) if self.differs_from(snapshot) => {
                self.lower_recovery_point(snapshot.end);
                self.log.restart_at(snapshot.end);
            }
            Some(snapshot) if snapshot.end >= start => {}
            None if start == Offset::ZERO => {}
            _ => return Err(StorageError::NoSnapshot { dir: self.log.dir(), start }),
        }
        let flushed = self.log.flush_job().run()?;
        self.log.flushed_up_to(flushed);
        self.recovery_point.raise(self.log.flushed());
        Ok(())
    }

    /// The log is going to lose its records from `end` on.
    fn lower_recovery_point(&mut self, end: Offset) {
        if let Err(source) = self.recovery_point.lower(end) {
            self.log.fail(StorageError::Flush { path: self.log.dir(), source });
        }
    }

    /// Whether the log ends before the snapshot, or has a record of another epoch at its end.
    fn differs_from(&self, snapshot: SnapshotId) -> bool {
        if self.log.end() < snapshot.end {
            return true;
        }
        let below = Offset(snapshot.end.0 - 1);
        below >= self.log.start() && self.log.epoch_at(below) != Some(snapshot.epoch.0)
    }

    /// The first failed write. The process must then stop.
    pub fn failure(&self) -> Option<&StorageError> {
        self.log.failure()
    }

    /// See [`MetadataRecovery::damaged`]; `None` after the log was fetched again.
    pub fn damaged(&self) -> Option<Offset> {
        self.damaged
    }

    /// A job that flushes the whole log. Report its result to [`MetadataLog::flushed_up_to`].
    pub fn flush_job(&mut self) -> FlushJob {
        self.log.flush_job()
    }

    /// A flush job has succeeded. If this completes the repair of a damaged log, the result is the
    /// job that deletes the record of the damage. It waits for the disk.
    pub fn flushed_up_to(&mut self, flushed: Flushed) -> Option<ForgetDamage> {
        self.log.flushed_up_to(flushed);
        self.recovery_point.raise(self.log.flushed());
        let is_mended = self.damaged.is_some_and(|end| self.log.flushed() >= end);
        is_mended.then(|| {
            self.damaged = None;
            ForgetDamage { dir: self.log.dir() }
        })
    }

    /// Finds the voters in the snapshot and the log. If the file with the first voters is damaged, but
    /// the log has voters of its own, that file is set aside, and the result is its path.
    fn recover_voters(&mut self) -> Result<Option<PathBuf>, StorageError> {
        match self.voters_before() {
            Err(StorageError::Snapshot { path, reason }) if self.latest.is_none() => {
                self.read_voters(None)?;
                if self.voters.last().is_none() {
                    return Err(StorageError::Snapshot { path, reason });
                }
                refetch::set_snapshot_aside(&path)?;
                Ok(Some(path))
            }
            before => self.read_voters(before?).map(|()| None),
        }
    }

    fn read_voters(&mut self, before: Option<VoterSet>) -> Result<(), StorageError> {
        self.voters.begin(before);
        // The snapshot already covers what the log still has below its end.
        let mut from = self.latest.map_or(self.log.start(), |snapshot| snapshot.end);
        while from < self.log.end() {
            let path = self.log.dir();
            let records = self.read_disk(from).context("read the log in", &path)?;
            self.voters.append(&records).map_err(not_a_batch).context("read the log in", &path)?;
            from = records.end;
        }
        Ok(())
    }

    /// The voters in force at the log's start.
    fn voters_before(&self) -> Result<Option<VoterSet>, StorageError> {
        match self.latest {
            Some(snapshot) => self.snapshots.voters(snapshot),
            None => self.snapshots.bootstrap(),
        }
    }

    /// The log restarts at the end of its latest snapshot.
    fn begin_voters(&mut self) {
        match self.voters_before() {
            Ok(base) => self.voters.begin(base),
            Err(error) => self.log.fail(error),
        }
    }

    fn note_voters(&mut self, records: &Records) {
        if let Err(error) = self.voters.append(records) {
            let (path, source) = (self.log.dir(), not_a_batch(error));
            self.log.fail(StorageError::Io { operation: "append to the log in", path, source });
        }
    }

    /// The voters in force, committed or not, with their endpoints. Empty in a static quorum.
    pub fn voters(&self) -> &[VoterNode] {
        self.voters.last().map_or(&[], |set| &set.voters)
    }

    /// The voters in force at `end`, for a snapshot that ends there.
    pub fn voters_at(&self, end: Offset) -> &[VoterNode] {
        self.voters.below(end).map_or(&[], |set| &set.voters)
    }

    /// Stores the endpoints of a voter that a Voters record may soon contain. `false` if they were
    /// stored already.
    pub fn note_endpoints(&mut self, voter: VoterNode) -> bool {
        match self.noted.entry(voter.key) {
            Entry::Occupied(_) => false,
            Entry::Vacant(free) => {
                free.insert(voter.endpoints);
                true
            }
        }
    }

    /// Removes endpoints that were stored with [`MetadataLog::note_endpoints`].
    pub fn forget_endpoints(&mut self, key: ReplicaKey) {
        self.noted.remove(&key);
    }

    fn with_endpoints(&self, key: ReplicaKey) -> VoterNode {
        let known = self.voters().iter().find(|voter| voter.key == key);
        let endpoints = self.noted.get(&key).or(known.map(|voter| &voter.endpoints));
        VoterNode { key, endpoints: endpoints.cloned().unwrap_or_default() }
    }

    /// The snapshots of this log.
    pub fn snapshots(&self) -> Snapshots {
        self.snapshots.clone()
    }

    /// Call this when [`Snapshots`] has stored a snapshot. The one with the highest end is the
    /// latest.
    pub fn snapshot_stored(&mut self, snapshot: SnapshotId) {
        self.latest = self.latest.max(Some(snapshot));
    }

    /// Deletes the files that truncating and cutting have renamed.
    pub fn take_garbage(&mut self) -> Option<DeleteJob> {
        self.log.drop_hidden();
        self.log.take_garbage()
    }

    pub fn size(&self) -> u64 {
        self.log.size()
    }

    pub fn dir(&self) -> PathBuf {
        self.log.dir()
    }

    fn remember(&mut self, records: Records) {
        if self.log.failure().is_some() || records.end != self.log.end() {
            return;
        }
        self.tail_bytes += records.bytes.len();
        self.tail.push_back(records);
        while self.tail_bytes > TAIL_BYTES && self.tail.len() > 1 {
            let forgotten = self.tail.pop_front().map_or(0, |oldest| oldest.bytes.len());
            self.tail_bytes -= forgotten;
        }
    }

    /// A truncation may end inside an append, so nothing is kept. Reads then use the disk.
    fn forget_tail(&mut self) {
        self.truncations += 1;
        self.tail.clear();
        self.tail_bytes = 0;
    }

    /// Reads from memory: joins the appends, beginning with the one that contains `from`.
    fn read_tail(&self, from: Offset) -> Option<Records> {
        let first = self.tail.partition_point(|records| records.end <= from);
        let head = self.tail.get(first).filter(|records| records.base <= from)?;
        let (at, batch) = head.batches().find(|(_, batch)| batch.end() > from)?;
        let mut joined =
            Records { bytes: head.bytes.slice(at..), base: batch.base, ..head.clone() };
        let mut total = joined.bytes.len();
        let more: Vec<_> = self
            .tail
            .range(first + 1..)
            .take_while(|records| {
                total += records.bytes.len();
                total <= self.read_bytes
            })
            .collect();
        if let Some(last) = more.last() {
            let mut bytes = BytesMut::from(&joined.bytes[..]);
            more.iter().for_each(|records| bytes.extend_from_slice(&records.bytes));
            (joined.end, joined.last_epoch) = (last.end, last.last_epoch);
            joined.bytes = bytes.freeze();
        }
        Some(joined)
    }

    fn read_disk(&self, from: Offset) -> std::io::Result<Records> {
        let bytes = self.log.read(from, self.read_bytes, self.log.end())?.run()?;
        let records = Records::parse(bytes).map_err(not_a_batch)?;
        self.check_read(from, &records).map_err(not_a_batch)?;
        Ok(records)
    }
}
