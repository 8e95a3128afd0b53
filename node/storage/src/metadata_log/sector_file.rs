//! A small text file that is overwritten in place, often and without an fsync.

use std::io;
use std::path::{Path, PathBuf};

use crate::error::{Context, StorageError};
use crate::fs::{self, File, Mode};
use crate::state_files::durable;

/// The text lies in one sector and never becomes shorter, so a power failure leaves an earlier text or the last one.
#[derive(Debug)]
pub(super) struct SectorFile {
    path: PathBuf,
    file: File,
}

impl SectorFile {
    /// Opens the file, or creates an empty one.
    pub(super) fn at(path: PathBuf) -> Result<SectorFile, StorageError> {
        let file = fs::open_with(Mode::Create, &path).context("open", &path)?;
        Ok(SectorFile { path, file })
    }

    /// The content of the file with this name. A missing file is empty.
    pub(super) fn read(path: &Path) -> Result<Vec<u8>, StorageError> {
        Ok(durable::read_if_there(path).context("read", path)?.unwrap_or_default())
    }

    pub(super) fn write(&self, text: &str) -> io::Result<()> {
        self.file.write_all_at(text.as_bytes(), 0)
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    /// Writes `text` again unless the file has it, and returns whether that was necessary. The file is opened again,
    /// because it may have been removed or replaced.
    pub(super) fn mend(&mut self, text: &str) -> Result<bool, StorageError> {
        let is_wrong = SectorFile::read(&self.path)? != text.as_bytes();
        *self = SectorFile::at(self.path.clone())?;
        if is_wrong {
            let written = self.file.set_len(0).and_then(|()| self.write(text));
            written.context("write", &self.path)?;
        }
        Ok(is_wrong)
    }
}

/// Whether a write has reached the file. A power failure can leave a new file empty, or with zeros.
pub(super) fn is_written(content: &[u8]) -> bool {
    content.iter().any(|byte| *byte != 0)
}
