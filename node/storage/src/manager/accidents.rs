//! Does to the log directory of a broker that has ended what a power failure or a lost disk would do. Local clusters use this.
//!
//! The node's identity and its metadata stay, as if they had a disk of their own that loses nothing.

use std::path::Path;

use kraft_model::Offset;

use super::{changes, checked_offsets};
use crate::directory::session;
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::fs::{self, Mode};
use crate::journal;
use crate::read::headers::{Floor, locate};
use crate::view::segments;
use crate::{Checkpoint, METADATA_LOG};

/// Lets the next process believe that the machine has restarted, so that it does not trust the page cache (L6).
///
/// # Errors
///
/// I/O errors.
pub fn pretend_reboot(dir: &Path) -> Result<(), StorageError> {
    session::forget(dir, session::SESSION)
}

/// Removes the records that only the page cache may have, and returns their bytes.
///
/// These are the records of each last segment from the checkpointed recovery point on: full segments are synced at once. The
/// topics that are `flushed` before their acknowledgements lose nothing.
///
/// # Errors
///
/// I/O errors, and a damaged checkpoint.
pub fn lose_unsynced_records(
    dir: &Path,
    flushed: impl Fn(&str) -> bool,
) -> Result<u64, StorageError> {
    let mut synced = Checkpoint::RecoveryPoint.read(dir)?;
    let later = changes::read(dir, &[])?.entries;
    synced.extend(later.into_iter().map(|(key, entry)| (key, entry.recovery_point)));
    let mut lost_bytes = 0;
    for log in fs::list(dir).context("list", dir)? {
        let Some(partition) = partition_in(&log).filter(|(topic, _)| !flushed(topic)) else {
            continue;
        };
        let Some(last) = segments(&log)?.pop() else { continue };
        let path = FileKind::Log.path(&log, last.0);
        let file = fs::open(&path).context("open", &path)?;
        let size = file.size().context("look at", &path)?;
        let kept = match synced.get(&partition).copied().unwrap_or(Offset::ZERO) {
            point if point <= last => 0,
            point => locate(&file, size, Floor::START, point).context("read", &path)?,
        };
        let shortened = fs::open_with(Mode::Write, &path).and_then(|file| file.set_len(kept));
        shortened.context("shorten", &path)?;
        lost_bytes += size - kept;
    }
    Ok(lost_bytes)
}

/// Removes all logs of partitions with their checkpoints and their journal, and returns the number of the logs.
///
/// # Errors
///
/// I/O errors.
pub fn lose_all_logs(dir: &Path) -> Result<usize, StorageError> {
    changes::remove(dir)?;
    session::forget(dir, session::FLUSHED)?;
    let checkpoints = Checkpoint::ALL.map(Checkpoint::file_name);
    let mut logs = 0;
    for path in fs::list(dir).context("list", dir)? {
        if partition_in(&path).is_some() {
            fs::remove_dir_all(&path).context("delete", &path)?;
            logs += 1;
        } else if checkpoints
            .iter()
            .chain([&checked_offsets::NAME])
            .chain(&journal::FILES)
            .any(|name| path.ends_with(name))
        {
            fs::remove_file(&path).context("delete", &path)?;
        }
    }
    Ok(logs)
}

/// The topic and the index of the partition whose log has this path.
fn partition_in(path: &Path) -> Option<(String, i32)> {
    let name =
        path.file_name()?.to_str().filter(|name| *name != METADATA_LOG && fs::is_dir(path))?;
    let (topic, index) = name.rsplit_once('-')?;
    Some((topic.to_owned(), index.parse().ok()?))
}
