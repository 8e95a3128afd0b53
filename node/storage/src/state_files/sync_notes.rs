//! How far the segments of each log are synced. Only the brokers of local clusters note that, for `kraft kill --power-failure`.
//!
//! The checkpoints have the same offsets, but seconds later. No start reads these files, and they are not synced themselves.

use std::io;
use std::path::Path;

use kraft_model::Offset;

use super::durable;
use crate::disk::log_path::LogPath;
use crate::error::{Context, StorageError, is_disk_full};
use crate::fs;

/// In a log's directory: the offset, and a line break.
const NOTE: &str = ".kraft_synced";

/// An empty file in a log directory. It says that a log without a note has synced nothing above its recovery point.
const ALL_NOTED: &str = ".kraft_notes_syncs";

/// What the notes say about a log.
pub(crate) enum Synced {
    /// Nothing above its checkpointed recovery point.
    Nothing,
    Below(Offset),
    /// The process was killed while it wrote the note.
    Unknown,
}

/// Says whether this process notes each sync in the log directory.
pub(crate) fn begin(dir: &Path, notes_syncs: bool) -> Result<(), StorageError> {
    let path = dir.join(ALL_NOTED);
    match (are_complete(dir)?, notes_syncs) {
        (false, true) => match fs::create(&path) {
            Err(error) if !is_disk_full(&error) => Err(error).context("create", &path),
            _ => Ok(()),
        },
        (true, false) => fs::remove_file(&path).context("delete", &path),
        _ => Ok(()),
    }
}

/// Whether the last process in the log directory has noted each sync.
pub(crate) fn are_complete(dir: &Path) -> Result<bool, StorageError> {
    let path = dir.join(ALL_NOTED);
    fs::exists(&path).context("look for", &path)
}

/// Call this before anybody learns of the sync. A full disk ends the notes of its directory, and not the flush.
pub(crate) fn write(log: &LogPath, synced: Offset) -> Result<(), StorageError> {
    let written = log.within(|dir| fs::write(dir.join(NOTE), format!("{synced}\n")));
    if written.is_ok() || log.is_deleted() {
        return Ok(());
    }
    let path = log.dir().with_file_name(ALL_NOTED);
    match fs::remove_file(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed.context("delete", &path),
    }
}

pub(crate) fn read(log: &Path) -> Result<Synced, StorageError> {
    let path = log.join(NOTE);
    let Some(content) = durable::read_if_there(&path).context("read", &path)? else {
        return Ok(Synced::Nothing);
    };
    let text = String::from_utf8_lossy(&content);
    match text.strip_suffix('\n').map(str::parse) {
        Some(Ok(offset)) => Ok(Synced::Below(Offset(offset))),
        _ => Ok(Synced::Unknown),
    }
}
