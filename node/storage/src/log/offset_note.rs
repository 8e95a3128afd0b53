//! Empty files whose names are offsets. A rename changes one at once, and needs no space.
//!
//! A checksum follows the offset: `<offset>.<crc32c>.start`. A wrong start would delete records everywhere. Names without one are
//! read, too.
//!
//! | name | offset |
//! |---|---|
//! | `<offset>.start` | D6: the log's start, from the moment at which it moves. The checkpoints follow seconds later, and a kill in between must not bring deleted records back |
//! | `<offset>.purged` | C14: the purge point |

use std::io;
use std::path::Path;

use kraft_model::Offset;
use kraft_model::cleaner::PurgePoint;

use crate::error::StorageError;
use crate::fs;
use crate::log::SegmentedLog;

/// A kind of such files, by its suffix.
#[derive(Clone, Copy)]
pub(crate) struct OffsetNote {
    suffix: &'static str,
}

pub(crate) const START: OffsetNote = OffsetNote { suffix: ".start" };
pub(crate) const PURGED: OffsetNote = OffsetNote { suffix: ".purged" };

/// Whether this is the name of a note with a wrong checksum.
pub(crate) fn is_damaged(name: &str) -> bool {
    [START, PURGED]
        .into_iter()
        .any(|note| name.ends_with(note.suffix) && note.parse(name).is_none())
}

impl OffsetNote {
    fn name(self, offset: Offset, has_checksum: bool) -> String {
        let digits = format!("{:020}", offset.0);
        match has_checksum {
            true => format!("{digits}.{:08x}{}", crc32c::crc32c(digits.as_bytes()), self.suffix),
            false => digits + self.suffix,
        }
    }

    /// The offset in the name of such a file.
    pub(crate) fn parse(self, name: &str) -> Option<Offset> {
        let offset = Offset(name.strip_suffix(self.suffix)?.split('.').next()?.parse().ok()?);
        [true, false]
            .into_iter()
            .any(|has_checksum| self.name(offset, has_checksum) == name)
            .then_some(offset)
    }

    /// Renames or creates the file. Without a new offset it is deleted.
    fn change(self, dir: &Path, old: Option<Offset>, new: Option<Offset>) -> io::Result<()> {
        let path = |(offset, has_checksum)| dir.join(self.name(offset, has_checksum));
        let new = new.map(|offset| (offset, true));
        for old in old.into_iter().flat_map(|old| [(old, true), (old, false)]) {
            let moved = match new {
                Some(new) => fs::rename(path(old), path(new)),
                None => fs::remove_file(path(old)),
            };
            if !moved.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
                return moved;
            }
        }
        new.map_or(Ok(()), |new| fs::create(path(new)).map(drop))
    }
}

impl SegmentedLog {
    pub(crate) fn note_start(&mut self, start: Option<Offset>) {
        if !self.change_note(START, self.noted_start, start) {
            // D6: the checkpoints get the new start only seconds later, and its confirmation must outlast a crash.
            if self.config.flushes_before_ack {
                let source = io::ErrorKind::StorageFull.into();
                self.fail(StorageError::Io {
                    operation: "note the start in",
                    path: self.dir(),
                    source,
                });
            }
            return;
        }
        self.noted_start = start;
        // D6: this replica stays eligible after a power failure, and its deletion may be confirmed before the next flush.
        if self.config.flushes_before_ack
            && start.is_some()
            && let Err(source) = self.home.place.sync()
        {
            self.fail(StorageError::Io { operation: "sync", path: self.dir(), source });
        }
    }

    /// The point stays if the disk is full.
    pub(crate) fn set_purge_point(&mut self, point: PurgePoint) {
        let noted = |point: PurgePoint| Some(point.0).filter(|offset| *offset > Offset::ZERO);
        if point != self.purge_point
            && self.change_note(PURGED, noted(self.purge_point), noted(point))
        {
            self.purge_point = point;
        }
    }

    /// The records from `end` on will be others than those of which the point was true.
    pub(crate) fn lower_purge_point(&mut self, end: Offset) {
        self.set_purge_point(self.purge_point.min(PurgePoint(end)));
    }

    fn change_note(&mut self, note: OffsetNote, old: Option<Offset>, new: Option<Offset>) -> bool {
        self.names_changed |= old != new;
        let reclaimed = if new > old { self.reclaim_directory() } else { Ok(()) };
        match reclaimed.and_then(|()| self.home.place.within(|dir| note.change(dir, old, new))) {
            Ok(()) => return true,
            Err(error) if crate::is_disk_full(&error) && new.is_some() => {}
            Err(source) => {
                let path = self.dir();
                self.fail(StorageError::Io { operation: "note an offset in", path, source });
            }
        }
        false
    }
}
