//! Log directories and logs at the start of a broker, and why one of them cannot be used.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kraft_model::replica::{EndedTransaction, Producers};
use kraft_model::{EpochEnd, Offset};

use crate::{LogDirectory, PartitionLog, StorageError, is_disk_full};

/// A log directory at the start of the node.
#[derive(Clone, Debug)]
pub struct DirectoryState {
    pub path: PathBuf,
    /// The last stop was orderly: all records are on disk.
    pub was_clean: bool,
    /// It has all records of the last process (L6): a kill alone loses none.
    pub is_intact: bool,
}

impl From<&LogDirectory> for DirectoryState {
    fn from(directory: &LogDirectory) -> DirectoryState {
        DirectoryState {
            path: directory.path().to_owned(),
            was_clean: directory.clean_stop.is_some(),
            is_intact: directory.intact.is_some(),
        }
    }
}

/// A directory or a log in it cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("cannot {operation} {}", path.display())]
    Io { operation: &'static str, directory: PathBuf, path: PathBuf, source: io::Error },
    #[error("cannot open the log {}", path.display())]
    Log { directory: PathBuf, path: PathBuf, source: Box<StorageError> },
    #[error("{} and {} are the same partition: move the one with fewer records out of the log directories, or both if other replicas have the records", first.display(), second.display())]
    Twice { directory: PathBuf, first: PathBuf, second: PathBuf },
}

impl OpenError {
    /// The log directory with the error.
    pub fn directory(&self) -> &Path {
        match self {
            OpenError::Io { directory, .. }
            | OpenError::Log { directory, .. }
            | OpenError::Twice { directory, .. } => directory,
        }
    }

    /// See [`StorageError::is_full`].
    pub fn is_full(&self) -> bool {
        match self {
            OpenError::Io { source, .. } => is_disk_full(source),
            OpenError::Log { source, .. } => source.is_full(),
            _ => false,
        }
    }
}

/// A partition's log that is ready to be used.
pub struct FoundLog {
    pub topic: Arc<str>,
    pub log: PartitionLog,
    pub high_watermark: Offset,
    pub producers: Producers,
    /// The transactions whose markers may not be committed.
    pub ending: Vec<EndedTransaction>,
    pub directory: Arc<Path>,
    /// The end of the last committed record that the log lacks after a power failure or damage, with its epoch.
    pub missing: Option<EpochEnd>,
    /// The journal of its directory was damaged or missing after a power failure, so the log may lack its last records.
    pub has_lost_journal: bool,
}

impl FoundLog {
    /// The partition had committed the records up to here before this start.
    pub fn expect(&mut self, committed: EpochEnd) {
        let is_later = self.missing.is_none_or(|known| known.end < committed.end);
        if is_later && self.log.lacks(committed).is_some() {
            self.missing = Some(committed);
        }
    }
}

pub(super) fn io_error(
    operation: &'static str,
    directory: &Path,
    path: &Path,
    source: io::Error,
) -> OpenError {
    OpenError::Io { operation, directory: directory.to_owned(), path: path.to_owned(), source }
}
