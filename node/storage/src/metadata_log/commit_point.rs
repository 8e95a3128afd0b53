//! The last batch of the metadata log that this node has replayed (Q15).
//!
//! The file is not flushed. After a power failure it may name an earlier batch, which is committed as well.

use std::path::{Path, PathBuf};

use kraft_model::raft::{AtCommitPoint, CommitPoint, RaftLog};
use kraft_model::{Epoch, Offset};
use kraft_records::Records;

use super::MetadataLog;
use super::sector_file::{self, SectorFile};
use crate::error::{Context, StorageError};
use crate::fs;
use crate::state_files::checksummed;

pub(super) const NAME: &str = "commit-point";

#[derive(Debug)]
pub(super) struct CommitPointFile {
    path: PathBuf,
    /// There is no file before the first commit point.
    file: Option<SectorFile>,
    stored: Option<CommitPoint>,
    /// Whether the file was damaged when it was opened.
    pub was_damaged: bool,
}

impl CommitPointFile {
    /// A damaged file is deleted.
    pub(super) fn read(dir: &Path) -> Result<CommitPointFile, StorageError> {
        let path = dir.join(NAME);
        let content = SectorFile::read(&path)?;
        let stored = parse(&content);
        let was_damaged = stored.is_none() && sector_file::is_written(&content);
        if stored.is_none() && !content.is_empty() {
            fs::remove_file(&path).context("delete", &path)?;
        }
        Ok(CommitPointFile { path, file: None, stored, was_damaged })
    }

    fn store(&mut self, point: CommitPoint) -> Result<(), StorageError> {
        let file = match self.file.take() {
            Some(file) => file,
            None => SectorFile::at(self.path.clone())?,
        };
        self.file.insert(file).write(&text(point)).context("write", &self.path)?;
        self.stored = Some(point);
        Ok(())
    }

    /// Writes the point again if the file has something else, and returns whether it had.
    pub(super) fn mend(&mut self) -> Result<bool, StorageError> {
        let Some(point) = self.stored else { return Ok(false) };
        self.file.insert(SectorFile::at(self.path.clone())?).mend(&text(point))
    }
}

/// The commit point in a copy of a metadata log's directory, unless it has none or it is damaged.
///
/// # Errors
///
/// I/O errors.
pub fn read_commit_point(dir: &Path) -> Result<Option<CommitPoint>, StorageError> {
    Ok(parse(&SectorFile::read(&dir.join(NAME))?))
}

fn text(CommitPoint { base, epoch, checksum }: CommitPoint) -> String {
    checksummed::seal(format!("{:020} {:010} {checksum:010}\n", base.0, epoch.0))
}

fn parse(content: &[u8]) -> Option<CommitPoint> {
    let mut words = checksummed::open(content)?.split_whitespace();
    Some(CommitPoint {
        base: Offset(words.next()?.parse().ok()?),
        epoch: Epoch(words.next()?.parse().ok()?),
        checksum: words.next()?.parse().ok()?,
    })
}

/// The point of the batch in `records` that contains `offset`.
fn point_at(records: &Records, offset: Offset) -> Option<CommitPoint> {
    let (_, batch) = records.batches().find(|(_, batch)| batch.end() > offset)?;
    Some(CommitPoint { base: batch.base, epoch: Epoch(batch.leader_epoch.0), checksum: batch.crc })
}

impl MetadataLog {
    /// The last batch that this process or an earlier one has reported by [`MetadataLog::note_committed`].
    ///
    /// If its file is lost, the cluster's first batch takes its place, provided that records of a controller follow it.
    /// A controller appends only when all earlier records are committed (Q5).
    pub fn commit_point(&self) -> Option<CommitPoint> {
        self.commit_point.stored.or_else(|| {
            let has_first_batch = self.log.start() == Offset::ZERO && self.log.end() > Offset::ZERO;
            let first = has_first_batch.then(|| self.read(Offset::ZERO))?;
            let is_committed = first.batches().any(|(_, batch)| !batch.is_control());
            point_at(&first, Offset::ZERO).filter(|_| is_committed)
        })
    }

    /// This batch is committed. The commit point never moves back, although a node replays its log again after a start.
    ///
    /// # Errors
    ///
    /// I/O errors. The earlier point stays, which is safe.
    pub fn note_committed(&mut self, batch: &Records) -> Result<(), StorageError> {
        let last = self.commit_point.stored;
        let is_later = |point: &CommitPoint| last.is_none_or(|last| last.base < point.base);
        match point_at(batch, batch.base).filter(is_later) {
            Some(point) => self.commit_point.store(point),
            None => Ok(()),
        }
    }

    /// What this log has at the offset of another node's commit point. `None` if it cannot be read.
    pub fn at_commit_point(&self, point: CommitPoint) -> Option<AtCommitPoint> {
        if point.base < self.log.start() {
            Some(AtCommitPoint::Snapshot)
        } else if point.base >= self.log.end() {
            Some(AtCommitPoint::Nothing)
        } else {
            point_at(&self.read(point.base), point.base).map(AtCommitPoint::Batch)
        }
    }
}
