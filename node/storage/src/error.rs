//! Storage errors. They name the file, the position, what was expected and what to do.

use std::error::Error;
use std::io;
use std::path::{Path, PathBuf};

use kraft_model::{ClusterId, NodeId, Offset, TopicId};

use kraft_records::BatchError;

/// A failed storage operation.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    #[error("cannot {operation} {}", path.display())]
    Io { operation: &'static str, path: PathBuf, source: io::Error },

    #[error("cannot append to {} at byte {position}: none of it was kept", path.display())]
    Append { path: PathBuf, position: u64, source: io::Error },

    #[error("cannot flush {}; it is unknown which data is on disk", path.display())]
    Flush { path: PathBuf, source: io::Error },

    #[error("{} is not a valid checkpoint: {reason}", path.display())]
    Checkpoint { path: PathBuf, reason: String },

    #[error("{} is damaged at byte {position}, where offset {at} should be", path.display())]
    Segment { path: PathBuf, position: u64, at: Offset, source: BatchError },

    #[error(
        "{} is damaged: {reason}. This node's vote is lost, so it must not vote again under \
         this directory id: empty the directory, format it again and add the node as a new voter \
         ('A controller's disk is dead' in docs/recovery.md)",
        path.display()
    )]
    QuorumState { path: PathBuf, reason: String },

    #[error(
        "the metadata log in {} has records of epoch {found}: the quorum's epoch must be at least {found}, the same \
         on all nodes, and above the highest epoch on any of them",
        dir.display()
    )]
    EpochTooLow { dir: PathBuf, found: i32 },

    #[error("snapshot {} is damaged: {reason}", path.display())]
    Snapshot { path: PathBuf, reason: String },

    #[error(
        "the metadata log in {} starts at {start}, and there is no complete snapshot of the records before; \
         restore the newest .checkpoint file, or format the directory so that the node fetches everything",
        dir.display()
    )]
    NoSnapshot { dir: PathBuf, start: Offset },

    #[error(
        "{} has lost the metadata log and this node's vote. If other controllers have the metadata, see \
         'A controller's disk is dead' in docs/recovery.md, otherwise 'Most controllers are lost'",
        dir.display()
    )]
    MetadataLost { dir: PathBuf },

    #[error("{} belongs to topic {}, not to {expected}", dir.display(), found.map_or_else(|| "an unknown topic (partition.metadata is missing or incomplete)".to_owned(), |id| id.to_string()))]
    TopicId { dir: PathBuf, expected: TopicId, found: Option<TopicId> },

    #[error("{} is not formatted; run `kraft storage format` (with --ignore-formatted beside formatted directories), unless its disk is only not mounted", dir.display())]
    NotFormatted { dir: PathBuf },

    #[error("{} was formatted by Apache Kafka; kraft does not change it. Choose another directory", dir.display())]
    ForeignKafka { dir: PathBuf },

    #[error("{} is not empty ({found} is in it) and was not formatted by kraft; choose another directory", dir.display())]
    ForeignFiles { dir: PathBuf, found: String },

    #[error("{} is already formatted, for node {node} of cluster {cluster}", dir.display())]
    AlreadyFormatted { dir: PathBuf, cluster: ClusterId, node: NodeId },

    #[error(
        "{} has format level {version}, and this release reads levels up to {supported}: start the release to which \
         the cluster was upgraded",
        dir.display()
    )]
    FormatVersion { dir: PathBuf, version: String, supported: u32 },

    #[error("{}: {reason}", path.display())]
    MetaProperties { path: PathBuf, reason: String },

    #[error(
        "{} is damaged: cluster.id, node.id and directory.id do not match the checksum kraft.crc32c. Restore the file \
         from a copy, or correct the id ('The metadata is damaged' in docs/recovery.md). If you have changed an id on \
         purpose, delete the line with kraft.crc32c",
        path.display()
    )]
    ChangedIds { path: PathBuf },

    #[error(
        "{} is in use by {}", dir.display(),
        pid.map_or_else(|| "another process".to_owned(), |pid| format!("process {pid}"))
    )]
    Locked { dir: PathBuf, pid: Option<u32> },

    #[error("{} is not writable; its owner and mode, or the mount's, must allow it", dir.display())]
    NotWritable { dir: PathBuf, source: io::Error },
}

impl StorageError {
    /// Whether the disk was full. The log can be opened again when there is space. Everything written
    /// before is still there, unless the error comes from an fsync ([`crate::fs::claims`]).
    pub fn is_full(&self) -> bool {
        match self {
            StorageError::Io { source, .. }
            | StorageError::Append { source, .. }
            | StorageError::NotWritable { source, .. } => is_disk_full(source),
            _ => false,
        }
    }

    /// Whether a file could be read, but does not contain what was written.
    pub fn is_damage(&self) -> bool {
        matches!(self, StorageError::Io { source, .. } if is_damage(source))
    }
}

/// A file has other bytes than it should, or fewer.
pub(crate) fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof)
}

/// ENOSPC, an exceeded quota, or a file of the largest possible size.
pub(crate) fn is_disk_full(error: &io::Error) -> bool {
    use io::ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}

/// The causes of an error, outermost first.
pub fn causes<'a>(
    error: &'a (dyn Error + 'static),
) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(error.source(), |&cause| cause.source())
}

/// Advice for the operator, if the cause is a full disk.
pub fn advice(error: &(dyn Error + 'static)) -> Option<&'static str> {
    let is_full = causes(error).any(|cause| cause.downcast_ref().is_some_and(is_disk_full));
    is_full.then_some("free some space on that disk, and start the node again")
}

/// A storage error with its causes, and what an operator can do.
pub fn explain(error: &(dyn Error + 'static)) -> String {
    let text = causes(error).fold(error.to_string(), |text, cause| format!("{text}: {cause}"));
    let advice = advice(error).unwrap_or(
        "look for errors of this disk in the kernel's log; if it is broken, replace it as described in \
         docs/recovery.md",
    );
    format!("{text}; {advice}")
}

/// Adds the operation and the path to an [`io::Error`].
pub(super) trait Context<T> {
    fn context(self, operation: &'static str, path: &Path) -> Result<T, StorageError>;
}

impl<T> Context<T> for io::Result<T> {
    fn context(self, operation: &'static str, path: &Path) -> Result<T, StorageError> {
        self.map_err(|source| StorageError::Io { operation, path: path.to_owned(), source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_differs_from_a_broken_one_except_after_a_failed_fsync() {
        let path = || PathBuf::from("/data/t-0/0.log");
        let full = || io::Error::from(io::ErrorKind::StorageFull);
        let refused = StorageError::Append { path: path(), position: 7, source: full() };
        assert!(refused.is_full());
        let message = explain(&refused);
        assert!(
            message.contains("/data/t-0/0.log") && message.contains("free some space"),
            "{message}"
        );
        let lost = StorageError::Flush { path: path(), source: full() };
        assert!(!lost.is_full(), "earlier writes may be lost");
        let broken =
            StorageError::Append { path: path(), position: 7, source: io::Error::other("EIO") };
        assert!(!broken.is_full());
        assert!(explain(&broken).contains("EIO; look for errors"));
    }
}
