//! Why a ledger may lack acknowledgements.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;

use tracing::warn;

/// Each reads as the end of a sentence that begins with "the ledger".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum Flaw {
    #[error("is damaged")]
    Damaged,
    #[error("has a file that has lost all its entries")]
    EmptyFile,
    #[error("lacks entries that a node could not write, as that node's log says")]
    Unwritten,
    #[error(
        "may lack records that a power failure has taken from a broker with log.flush=page-cache"
    )]
    UnflushedLogs,
    #[error(
        "had to learn earlier records from a broker's logs, and those were damaged or missing, as that broker's log says"
    )]
    DamagedLogs,
    #[error("was begun by kraft 0.2.0, which could not tell what was acknowledged before")]
    UnknownBeginning,
}

/// The file of [`Flaw::Unwritten`], which exists while entries wait in a process's memory.
pub(super) struct UnwrittenMark {
    path: PathBuf,
    is_behind: bool,
}

impl UnwrittenMark {
    pub(super) fn at(path: PathBuf) -> UnwrittenMark {
        UnwrittenMark { path, is_behind: false }
    }

    /// Call this after each failed write, because the mark may not have been written either.
    pub(super) fn set(&mut self, error: &io::Error) {
        let is_marked = File::create(&self.path).is_ok();
        if !self.is_behind {
            warn!(%error, mark = %self.path.display(), is_marked, "the ledger of --verify cannot be written");
        }
        self.is_behind = true;
    }

    pub(super) fn clear(&mut self) {
        if self.is_behind {
            // If it stays, `--verify` only doubts more than it must.
            let _ = fs::remove_file(&self.path);
        }
        self.is_behind = false;
    }
}
