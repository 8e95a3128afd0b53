//! The state of a log that is known before it is opened, and the findings from opening it.

use std::io;
use std::path::{Path, PathBuf};

use kraft_model::Offset;

use crate::fs;
use crate::state_files::truncation_notes::TruncationNote;

/// The state of a log according to the directory's checkpoints.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct OpenState {
    /// The last stop was clean: everything is flushed, and the indexes are complete.
    pub clean: bool,
    /// All data of the last process is there: it stopped in an orderly way, or the page cache has
    /// outlasted it.
    pub intact: bool,
    /// Check all batches, not only those above the recovery point.
    pub scan_all: bool,
    /// All records below were flushed.
    pub recovery_point: Offset,
    pub log_start: Offset,
    /// Whether a checkpoint contains the log's start.
    pub is_start_known: bool,
    pub high_watermark: Offset,
}

impl OpenState {
    /// The checkpointed state, as far as it is still valid after this truncation.
    pub(super) fn limited_by(self, note: TruncationNote) -> OpenState {
        OpenState {
            recovery_point: self.recovery_point.min(note.recovery_point),
            high_watermark: self.high_watermark.min(note.recovery_point),
            log_start: self.log_start.min(note.log_start),
            ..self
        }
    }

    /// The checkpointed state, as far as the notes in the log's directory leave it valid.
    pub(crate) fn limited_by_notes_in(self, dir: &Path) -> OpenState {
        let paths = fs::list(dir).unwrap_or_default();
        let notes = paths.iter().filter_map(|path| path.file_name()?.to_str());
        notes.filter_map(TruncationNote::parse).fold(self, OpenState::limited_by)
    }

    /// The least end that the log must have. After a power failure only flushed records count.
    pub(super) fn known_end(self) -> Offset {
        let committed = if self.intact { self.high_watermark } else { Offset::ZERO };
        self.recovery_point.max(committed)
    }

    /// If the log's start was moved past the recovery point, the recovery point moved with it, over
    /// records that may never have been flushed. Then no remaining record is known to be flushed.
    pub(super) fn distrust_deleted_recovery_point(self) -> OpenState {
        let is_deleted = self.recovery_point <= self.log_start;
        let recovery_point = if is_deleted { Offset::ZERO } else { self.recovery_point };
        OpenState { recovery_point, ..self }
    }
}

/// The findings and repairs from opening a log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Recovery {
    /// The checkpointed high watermark, or the log's end if that is lower.
    pub high_watermark: Offset,
    /// The bytes whose CRCs were checked.
    pub scanned_bytes: u64,
    /// The bytes that were removed because of an incomplete write.
    pub truncated_bytes: u64,
    /// The bytes that only the journal had.
    pub replayed_bytes: u64,
    pub indexes_rebuilt: u32,
    pub epochs_rebuilt: bool,
    /// Where the first scan of a segment began that found a transaction's marker.
    pub with_markers: Option<Offset>,
    pub damage: Option<Damage>,
}

/// Flushed data has changed. The log continues before it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Damage {
    pub file: PathBuf,
    /// The new end of the log.
    pub at: Offset,
    /// The position in `file` where offset `at` should be.
    pub position: u64,
    pub reason: String,
    /// The files with the unusable data. They are kept for an analysis.
    pub set_aside: Vec<PathBuf>,
    pub below_recovery_point: bool,
    pub below_high_watermark: bool,
    /// The former end of the log, as far as it can be determined.
    pub former_end: Offset,
}

/// Renames the files of damaged logs after the controller has learned of the damage, so that the
/// next start does not report it again.
///
/// # Errors
///
/// If a file cannot be renamed. The damage is then reported again, which does no harm.
pub fn mark_as_reported(set_aside: &[PathBuf]) -> io::Result<()> {
    set_aside.iter().try_for_each(|file| {
        let mut known = file.clone().into_os_string();
        known.push(".reported");
        fs::rename(file, known)
    })
}
