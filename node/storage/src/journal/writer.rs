//! Writes the frames of a journal to its two files.

use std::path::Path;

use super::FILES;
use super::file::{self, JournalFile};
use crate::error::StorageError;

#[derive(Debug)]
pub(super) struct Writer {
    present: JournalFile,
    earlier: JournalFile,
    next_frame: u64,
    /// The earlier file does not have its final length in its header yet.
    is_unsealed: bool,
}

impl Writer {
    /// The earlier file is emptied first, because the later one may make its entries void. The caller syncs the names of new files.
    pub(super) fn open_empty(dir: &Path) -> Result<Writer, StorageError> {
        let mut paths = FILES.map(|name| dir.join(name));
        if file::first_number(&paths[0]) > file::first_number(&paths[1]) {
            paths.reverse();
        }
        let [earlier, present] = paths;
        let earlier = JournalFile::open_empty(earlier)?;
        let present = JournalFile::open_empty(present)?;
        Ok(Writer { present, earlier, next_frame: 0, is_unsealed: false })
    }

    /// The bytes in the present file.
    pub(super) fn used(&self) -> u64 {
        self.present.used()
    }

    /// Later frames replace those of the earlier file.
    pub(super) fn turn(&mut self) {
        std::mem::swap(&mut self.present, &mut self.earlier);
        self.present.reuse();
        self.is_unsealed = true;
    }

    /// Writes and syncs the entries, if there are any, and removes them from their buffer.
    pub(super) fn append(&mut self, entries: &mut Vec<u8>, step: u64) -> Result<(), StorageError> {
        if self.is_unsealed {
            self.earlier.note_length()?;
            self.is_unsealed = false;
        }
        if !entries.is_empty() {
            self.present.append(self.next_frame, entries, step)?;
            self.next_frame += 1;
            entries.clear();
        }
        Ok(())
    }

    pub(super) fn note_length(&mut self) -> Result<(), StorageError> {
        self.present.note_length()
    }

    /// Empties the earlier file.
    pub(super) fn clear_earlier(&mut self) -> Result<(), StorageError> {
        // Until its first new frame the present file has the oldest ones, which those of the earlier file may make void.
        if self.present.used() == 0 {
            self.present.clear()?;
        }
        self.earlier.clear()
    }

    /// Empties the files, the one with the older frames first.
    pub(super) fn clear(mut self) -> Result<(), StorageError> {
        self.clear_earlier()?;
        self.present.clear()
    }
}
