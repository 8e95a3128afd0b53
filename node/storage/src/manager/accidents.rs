//! Does to the log directory of a broker that has ended what a power failure or a lost disk would do. Local clusters use this.
//!
//! The node's identity and its metadata stay, as if they had a disk of their own that loses nothing.

use std::path::Path;

use kraft_model::Offset;

use super::{changes, checked_offsets};
use crate::Checkpoint;
use crate::directory::session;
use crate::disk::log_path::topic_partition;
use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError, is_damage};
use crate::fs::{self, Mode};
use crate::journal;
use crate::read::headers::{Floor, locate};
use crate::state_files::sync_notes::{self, Synced};
use crate::view::segments;

/// Lets the next process believe that the machine has restarted, so that it does not trust the page cache (L6).
///
/// # Errors
///
/// I/O errors.
pub fn pretend_reboot(dir: &Path) -> Result<(), StorageError> {
    session::forget(dir, session::SESSION)
}

/// Removes the records that no sync of their segments has covered, and returns their bytes. The journal stays as it is.
///
/// Returns `None`, and removes nothing, if the broker has not noted its syncs.
///
/// # Errors
///
/// I/O errors, and a damaged checkpoint.
pub fn lose_unsynced_records(dir: &Path) -> Result<Option<u64>, StorageError> {
    let are_syncs_noted = sync_notes::are_complete(dir)?;
    let mut recovery_points = Checkpoint::RecoveryPoint.read(dir)?;
    for (key, entry) in changes::read(dir, &[])?.entries {
        recovery_points.insert(key, entry.recovery_point);
    }
    let mut lost_bytes = 0;
    for log in fs::list(dir).context("list", dir)? {
        let Some(partition) = partition_in(&log) else { continue };
        if !are_syncs_noted {
            return Ok(None);
        }
        let checkpointed = recovery_points.get(&partition).copied().unwrap_or(Offset::ZERO);
        match sync_notes::read(&log)? {
            Synced::Nothing => lost_bytes += cut_segments(&log, checkpointed)?,
            Synced::Below(noted) => lost_bytes += cut_segments(&log, noted.max(checkpointed))?,
            Synced::Unknown => {}
        }
    }
    Ok(Some(lost_bytes))
}

/// Removes the batches of a log that end above `synced`, and returns their bytes.
fn cut_segments(log: &Path, synced: Offset) -> Result<u64, StorageError> {
    let mut lost_bytes = 0;
    for base in segments(log)?.into_iter().rev() {
        let path = FileKind::Log.path(log, base.0);
        let file = fs::open_with(Mode::Write, &path).context("open", &path)?;
        let size = file.size().context("look at", &path)?;
        let kept = if synced <= base {
            0
        } else {
            match locate(&file, size, Floor::START, synced) {
                Ok(position) => position,
                // The kill has interrupted the first write behind the synced records.
                Err(error) if is_damage(&error) => size,
                Err(error) => return Err(error).context("read", &path),
            }
        };
        file.set_len(kept).context("shorten", &path)?;
        lost_bytes += size - kept;
        if base <= synced {
            break;
        }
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
    if !fs::is_dir(path) {
        return None;
    }
    let (topic, index) = topic_partition(path.file_name()?.to_str()?)?;
    Some((topic.to_owned(), index))
}
