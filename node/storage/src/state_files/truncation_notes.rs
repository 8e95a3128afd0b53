//! Records of deliberate truncations, for the process that starts after a kill.
//!
//! The checkpoints of a log directory are written periodically. After a truncation they may contain
//! offsets beyond the log's end, until they are written again. During that time an empty file in
//! the log's directory limits them by its name:
//!
//! ```text
//!   00000000000000000400-00000000000000000000.7.cut
//!     └ recovery point    └ log start         └ makes the name unique
//!       at most             at most
//! ```
//!
//! The file is created before the log is truncated, and deleted after the checkpoints were written.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kraft_model::Offset;

use crate::disk::log_path::LogPath;
use crate::fs::{self, File, Mode};

const SUFFIX: &str = ".cut";

/// Limits for the checkpointed offsets of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TruncationNote {
    /// The highest valid recovery point and high watermark.
    pub recovery_point: Offset,
    pub log_start: Offset,
}

impl TruncationNote {
    /// The checkpoints belong to an earlier log; none of their offsets is valid.
    pub(crate) const ALL: TruncationNote =
        TruncationNote { recovery_point: Offset::ZERO, log_start: Offset::ZERO };

    /// Creates the file in a log's directory, and returns its name.
    pub(crate) fn note(self, dir: &Path) -> io::Result<String> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        loop {
            let number = NEXT.fetch_add(1, Ordering::Relaxed);
            let (point, start) = (self.recovery_point.0, self.log_start.0);
            let name = format!("{point:020}-{start:020}.{number}{SUFFIX}");
            match File::open_with(Mode::New, dir.join(&name)) {
                // From an earlier process.
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                made => return made.map(|_| name),
            }
        }
    }

    /// The limits in the name of such a file.
    pub(crate) fn parse(name: &str) -> Option<TruncationNote> {
        let (offsets, _) = name.strip_suffix(SUFFIX)?.split_once('.')?;
        let (point, start) = offsets.split_once('-')?;
        let offset = |digits: &str| digits.parse().ok().map(Offset);
        Some(TruncationNote { recovery_point: offset(point)?, log_start: offset(start)? })
    }
}

/// Whether the checkpoints may be those of other records than the log in `dir` has now.
pub(crate) fn has_truncation_notes(dir: &Path) -> bool {
    fs::list(dir).unwrap_or_default().iter().any(|path| path.to_string_lossy().ends_with(SUFFIX))
}

/// Whether the log in `dir` has taken the place of another one, or has begun again at 0.
pub(crate) fn has_replaced_log(dir: &Path) -> bool {
    let paths = fs::list(dir).unwrap_or_default();
    let names = paths.iter().filter_map(|path| path.file_name()?.to_str());
    names.filter_map(TruncationNote::parse).any(|note| note == TruncationNote::ALL)
}

/// Deletes such files after new checkpoints were written.
#[derive(Debug)]
pub(crate) struct DeleteTruncationNotes {
    pub(crate) place: Arc<LogPath>,
    pub(crate) names: Vec<String>,
}

impl DeleteTruncationNotes {
    /// If a file cannot be deleted, the next start only scans more.
    pub(crate) fn run(self) {
        for name in self.names {
            if let Err(error) = self.place.within(|dir| fs::remove_file(dir.join(&name)))
                && error.kind() != io::ErrorKind::NotFound
            {
                tracing::warn!(log = %self.place.dir().display(), name, %error, "cannot delete");
            }
        }
    }
}
