//! D6: an empty file, `<offset>.start`, has the log's start from the moment at which it moves. The checkpoints follow
//! seconds later, and a kill in between must not bring deleted records back.

use std::io;

use kraft_model::Offset;

use crate::error::StorageError;
use crate::fs;
use crate::log::SegmentedLog;

const SUFFIX: &str = ".start";

fn name(start: Offset) -> String {
    format!("{:020}{SUFFIX}", start.0)
}

/// The offset in the name of such a file.
pub(super) fn parse(name: &str) -> Option<Offset> {
    let start = Offset(name.strip_suffix(SUFFIX)?.parse().ok()?);
    (self::name(start) == name).then_some(start)
}

impl SegmentedLog {
    /// Renames or creates the file. With `None` it is deleted.
    pub(super) fn note_start(&mut self, start: Option<Offset>) {
        let before = std::mem::replace(&mut self.noted_start, start);
        let noted = self.home.place.within(|dir| {
            let moved = match (before, start) {
                (Some(old), Some(new)) => fs::rename(dir.join(name(old)), dir.join(name(new))),
                (Some(old), None) => fs::remove_file(dir.join(name(old))),
                (None, _) => Err(io::ErrorKind::NotFound.into()),
            };
            match (moved, start) {
                (Err(error), _) if error.kind() != io::ErrorKind::NotFound => Err(error),
                (Err(_), Some(new)) => fs::create(dir.join(name(new))).map(drop),
                _ => Ok(()),
            }
        });
        self.names_changed |= before != start;
        match noted {
            // A full disk is a reason to delete records. The checkpoints still get the new start.
            Err(error) if crate::is_disk_full(&error) && start.is_some() => {
                self.noted_start = before
            }
            Err(source) => {
                let path = self.dir();
                self.fail(StorageError::Io { operation: "note the log's start in", path, source });
            }
            Ok(()) => {}
        }
    }
}
