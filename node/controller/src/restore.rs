//! Starts a controller from a copy of the metadata log, after a majority of the voters have lost
//! theirs.
//!
//! Every node has a metadata log, including brokers, so the newest copy is rarely a backup. The
//! whole copy counts as committed, and becomes the first snapshot of a new quorum. Its offsets and
//! epochs are above all that existed before ([`Image::continue_above`]), so the remaining nodes
//! recognise the new metadata as later and fetch it.

use std::path::{Path, PathBuf};

use kraft_model::metadata::{FormatLevel, Image, ReplayError};
use kraft_model::raft::{AtCommitPoint, CommitPoint, SnapshotId, StoredState};
use kraft_model::{Epoch, Offset};
use kraft_peer::record::{UnreadableBatch, decode_batch};
use kraft_storage::{
    METADATA_LOG, MetaProperties, MetadataBatch, MetadataView, Snapshots, StorageError, VoterNode,
    format_with, fs, raise_level, read_commit_point, read_quorum_state, write_quorum_state,
};

use crate::quorum::replay::write_snapshot;

/// The contents of a copy of a metadata log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MetadataCopy {
    pub dir: PathBuf,
    pub image: Image,
    /// The epoch of its last record.
    pub epoch: Epoch,
    /// The highest epoch that the copied node had seen.
    known: Epoch,
    /// The last batch that the copied node had replayed.
    commit_point: Option<CommitPoint>,
    start: Offset,
    /// The batches from `start` on.
    batches: Vec<CommitPoint>,
}

/// Why a copy cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum MetadataCopyError {
    #[error("{} has no metadata: give a copy of a node's {METADATA_LOG} directory", dir.display())]
    Empty { dir: PathBuf },
    #[error("the log in {} begins at {start}, and there is no snapshot of the records before", dir.display())]
    NoSnapshot { dir: PathBuf, start: Offset },
    #[error("{} cannot be read", dir.display())]
    Storage { dir: PathBuf, source: StorageError },
    #[error("{} contains records that this version cannot read", dir.display())]
    Batch { dir: PathBuf, source: UnreadableBatch },
    #[error("the records in {} contradict each other", dir.display())]
    Replay { dir: PathBuf, source: ReplayError },
}

impl MetadataCopy {
    /// Reads the copy in `dir`, a metadata log's directory or one that contains it. Records after
    /// damage are ignored.
    ///
    /// # Errors
    ///
    /// If the copy has no metadata, or if its beginning is missing.
    pub fn read(dir: &Path) -> Result<MetadataCopy, MetadataCopyError> {
        let inner = dir.join(METADATA_LOG);
        let dir = if inner.is_dir() { inner } else { dir.to_owned() };
        let storage = |source| MetadataCopyError::Storage { dir: dir.clone(), source };
        let log = MetadataView::read(&dir).map_err(storage)?;
        let known = read_quorum_state(&dir).map_or(Epoch(0), |state| state.epoch);
        let batches = log.batches.iter().map(|MetadataBatch { head, .. }| CommitPoint {
            base: head.base,
            epoch: Epoch(head.epoch),
            checksum: head.crc,
        });
        let mut copy = MetadataCopy {
            dir: dir.clone(),
            image: Image::default(),
            epoch: Epoch(0),
            known,
            commit_point: read_commit_point(&dir).map_err(storage)?,
            start: log.start,
            batches: batches.collect(),
        };
        let ids = if dir.is_dir() { log.snapshots().list().map_err(storage)? } else { Vec::new() };
        if let Some(id) = ids.last().filter(|id| **id != SnapshotId::default()) {
            copy.load(log.snapshots(), *id)?;
        }
        if log.start > copy.image.end {
            return Err(MetadataCopyError::NoSnapshot { dir, start: log.start });
        }
        let covered = copy.image.end;
        for batch in log.batches.iter().filter(|batch| batch.head.end > covered) {
            let records = decode_batch(&batch.records);
            let records =
                records.map_err(|source| MetadataCopyError::Batch { dir: dir.clone(), source })?;
            let folded = copy.image.fold(batch.head.base, &records, batch.head.end);
            folded.map_err(|source| MetadataCopyError::Replay { dir: dir.clone(), source })?;
            copy.epoch = Epoch(batch.head.epoch);
        }
        match copy.image.end {
            Offset::ZERO => Err(MetadataCopyError::Empty { dir }),
            _ => Ok(copy),
        }
    }

    fn load(&mut self, snapshots: &Snapshots, id: SnapshotId) -> Result<(), MetadataCopyError> {
        let dir = || self.dir.clone();
        let storage = |source| MetadataCopyError::Storage { dir: dir(), source };
        let mut reader = snapshots.open(id).map_err(storage)?;
        let mut records = Vec::new();
        while let Some(batch) = reader.next_batch().map_err(storage)? {
            let decoded = decode_batch(&batch);
            records
                .extend(decoded.map_err(|source| MetadataCopyError::Batch { dir: dir(), source })?);
        }
        let image = Image::load(id.end, &records);
        let image = image.map_err(|source| MetadataCopyError::Replay { dir: dir(), source })?;
        (self.image, self.epoch) = (image, id.epoch);
        Ok(())
    }

    /// Q15: whether this copy has the records that `other` knows to be committed.
    pub fn continues(&self, other: &MetadataCopy) -> bool {
        let Some(point) = other.commit_point else { return true };
        let found = match self.batches.iter().find(|batch| batch.base == point.base) {
            Some(batch) => AtCommitPoint::Batch(*batch),
            None if point.base < self.start => AtCommitPoint::Snapshot,
            None => AtCommitPoint::Nothing,
        };
        point.is_continued_by(found)
    }

    /// Copies are compared as voters compare logs: the greatest rank is the most complete one.
    pub fn rank(&self) -> (Epoch, Offset) {
        (self.epoch, self.image.end)
    }
}

/// Formats a controller's directory with the metadata of `copy`, for a quorum of `voters`. A static
/// quorum has none.
///
/// # Errors
///
/// As for [`kraft_storage::format`].
pub fn format_restored(
    dir: &Path,
    properties: MetaProperties,
    voters: &[VoterNode],
    copy: MetadataCopy,
) -> Result<MetaProperties, StorageError> {
    let failed = |reason: &str| {
        let (path, reason) = (copy.dir.clone(), reason.to_owned());
        StorageError::Snapshot { path, reason }
    };
    let known = copy.known.max(copy.epoch);
    let beyond = copy.image.clone().continue_above(known);
    let (image, epoch) =
        beyond.ok_or_else(|| failed("its epochs or offsets have reached the maximum"))?;
    let formatted = format_with(dir, properties, |log| {
        fs::create_dir_all(log).map_err(|source| StorageError::Io {
            operation: "create",
            path: log.to_owned(),
            source,
        })?;
        let id = SnapshotId { end: image.end, epoch };
        write_snapshot(&Snapshots::new(log), id, voters, &image)
            .map_err(|reason| failed(&reason))?;
        write_quorum_state(log, &StoredState { epoch, ..StoredState::default() })
    })?;
    raise_level(dir, image.format_level().max(FormatLevel::OLDEST))?;
    Ok(formatted)
}
