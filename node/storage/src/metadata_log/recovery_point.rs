//! How far the metadata log was flushed, for the next start.
//!
//! A power failure may leave the writes behind this offset incomplete, in any order. Before it,
//! everything that is missing or wrong is damage. The offset is stored after each flush, but it is
//! not flushed itself: after a power failure it may be an earlier one.

use std::path::Path;

use kraft_model::Offset;

use super::offset_text;
use super::sector_file::{self, SectorFile};
use crate::error::StorageError;

pub(super) const NAME: &str = "recovery-point";

#[derive(Debug)]
pub(super) struct RecoveryPoint {
    file: SectorFile,
    stored: Offset,
    /// Whether the file was damaged when it was opened.
    pub was_damaged: bool,
}

impl RecoveryPoint {
    /// Without a valid file nothing is known to be flushed.
    pub(super) fn open(dir: &Path) -> Result<RecoveryPoint, StorageError> {
        let content = SectorFile::read(&dir.join(NAME))?;
        let stored = offset_text::read(&content);
        let mut point = RecoveryPoint {
            file: SectorFile::at(dir.join(NAME))?,
            stored: stored.unwrap_or(Offset::ZERO),
            was_damaged: stored.is_none() && sector_file::is_written(&content),
        };
        if point.was_damaged {
            point.mend()?;
        }
        Ok(point)
    }

    pub(super) fn offset(&self) -> Offset {
        self.stored
    }

    /// Writes the offset again if the file has something else, and returns whether it had.
    pub(super) fn mend(&mut self) -> Result<bool, StorageError> {
        let was_wrong = self.file.mend(&offset_text::write(self.stored))?;
        // The file of an empty log is empty, too.
        Ok(was_wrong && self.stored > Offset::ZERO)
    }

    /// The log is flushed up to `flushed`. If this cannot be stored, less is known, which is safe.
    pub(super) fn raise(&mut self, flushed: Offset) {
        if flushed > self.stored && self.file.write(&offset_text::write(flushed)).is_ok() {
            self.stored = flushed;
        }
    }

    /// The log is going to end at `end` or later. This waits for the disk: a later offset would look
    /// like lost records.
    pub(super) fn lower(&mut self, end: Offset) -> std::io::Result<()> {
        if end < self.stored {
            self.file.write(&offset_text::write(end))?;
            self.file.sync()?;
            self.stored = end;
        }
        Ok(())
    }
}
