//! The changes since the checkpoints of a directory with many logs were last written completely.
//!
//! The change log is a series of blocks, each with a checksum and an empty line after it. The first names the
//! `.kraft_checkpoint` that it continues, and the others have lines of that file. It has only new logs and offsets that have
//! risen. So each of its beginnings is a valid earlier checkpoint, and a torn end does no harm.

use std::io;
use std::path::Path;

use super::checked_offsets::{self, Entries};
use crate::error::{Context, StorageError};
use crate::fs::{self, Mode};
use crate::limits::{CHANGE_LOG_FROM_LOGS, CHANGE_LOG_LINES_PER_LOG};
use crate::state_files::checksummed;
use crate::state_files::durable;
use crate::{Checkpoint, PartitionOffsets};

/// D7: two equal files, so that damage to one has no effect.
pub(super) const NAMES: [&str; 2] = [".kraft_journal", ".kraft_journal_copy"];

/// A change log that this process writes. It never continues that of another one, whose end may be torn.
pub(super) struct ChangeLog {
    header: String,
    size: u64,
    lines: usize,
}

fn header(checkpoint: &[u8]) -> String {
    checksummed::seal(format!("after {:08x}\n", crc32c::crc32c(checkpoint))) + "\n"
}

impl ChangeLog {
    /// An empty one after this content of `.kraft_checkpoint`. It has no files yet.
    pub(super) fn after(checkpoint: &[u8]) -> ChangeLog {
        ChangeLog { header: header(checkpoint), size: 0, lines: 0 }
    }

    /// Whether so many changes, in a directory with so many logs, go here.
    pub(super) fn takes(&self, changes: usize, logs: usize) -> bool {
        logs >= CHANGE_LOG_FROM_LOGS && self.lines + changes <= logs * CHANGE_LOG_LINES_PER_LOG
    }

    /// Adds a block durably. `NotFound` if a file of the checkpoints or of the change log is missing.
    pub(super) fn append(mut self, dir: &Path, changes: &Entries) -> io::Result<ChangeLog> {
        for name in
            Checkpoint::ALL.map(Checkpoint::file_name).into_iter().chain([checked_offsets::NAME])
        {
            fs::status(dir.join(name))?;
        }
        if changes.is_empty() {
            return Ok(self);
        }
        let text = std::mem::take(&mut self.header) + &checked_offsets::text(changes) + "\n";
        for path in NAMES.map(|name| dir.join(name)) {
            if self.size == 0 {
                durable::replace_file(&path, text.as_bytes())?;
            } else {
                let file = fs::open_with(Mode::Write, &path)?;
                file.write_all_at(text.as_bytes(), self.size)?;
                file.sync_data()?;
            }
        }
        self.size += text.len() as u64;
        self.lines += changes.len();
        Ok(self)
    }
}

/// The valid beginning of a change log on disk.
#[derive(Default)]
pub(super) struct Changes {
    /// Whether it continues the present `.kraft_checkpoint`.
    pub is_current: bool,
    blocks: usize,
    pub entries: Entries,
}

/// Reads the better of the two files. `checkpoint` is the content of `.kraft_checkpoint`.
pub(super) fn read(dir: &Path, checkpoint: &[u8]) -> Result<Changes, StorageError> {
    let mut best = Changes::default();
    for path in NAMES.map(|name| dir.join(name)) {
        let Some(content) = durable::read_if_there(&path).context("read", &path)? else { continue };
        let found = parse(&String::from_utf8_lossy(&content), checkpoint);
        best = std::cmp::max_by_key(best, found, |changes| (changes.is_current, changes.blocks));
    }
    Ok(best)
}

fn parse(text: &str, checkpoint: &[u8]) -> Changes {
    let block = |text: &str| checked_offsets::parse(text.strip_suffix('\n')?.as_bytes());
    let is_current = text.starts_with(&header(checkpoint));
    let mut changes = Changes { is_current, ..Changes::default() };
    for entries in text.split_inclusive("\n\n").skip(1).map_while(block) {
        changes.entries.extend(entries);
        changes.blocks += 1;
    }
    changes
}

/// Deletes the files. The caller syncs the directory.
pub(super) fn remove(dir: &Path) -> Result<(), StorageError> {
    for path in NAMES.map(|name| dir.join(name)) {
        if fs::exists(&path).context("look at", &path)? {
            fs::remove_file(&path).context("delete", &path)?;
        }
    }
    Ok(())
}

/// The checkpointed high watermarks of a log directory, with the changes that Kafka's file does not have yet.
///
/// # Errors
///
/// As [`Checkpoint::read`].
pub fn read_high_watermarks(dir: &Path) -> Result<PartitionOffsets, StorageError> {
    let mut all = Checkpoint::HighWatermark.read(dir)?;
    all.extend(read(dir, &[])?.entries.into_iter().map(|(key, entry)| (key, entry.high_watermark)));
    Ok(all)
}
