//! Removing the end of a log, or all of it: truncating and restarting.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use kraft_model::Offset;

use crate::disk::open_files::FileKind;
use crate::error::{StorageError, is_damage};
use crate::fs::{self, File, Mode};
use crate::log::SegmentedLog;
use crate::log::producers::snapshots;
use crate::segment::survey::{Epochs, Survey};
use crate::segment::{ActiveSegment, Segment};

/// The suffix of a new first segment while it replaces all others.
pub(crate) const RESTARTING: &str = ".begun";

/// The file with which a log in `dir` restarts, while the old segments still exist.
pub(crate) fn restart_path(dir: &Path, start: Offset) -> PathBuf {
    let mut name = FileKind::Log.path(dir, start.0).into_os_string();
    name.push(RESTARTING);
    name.into()
}

impl SegmentedLog {
    /// Removes all records from `to` on. A batch that contains `to` is removed whole. If the log
    /// starts inside that batch, it is empty afterwards and continues at `to`, so that no offset is
    /// used twice.
    pub fn truncate(&mut self, to: Offset) {
        if to >= self.end() || self.failure().is_some() {
            return;
        }
        let to = to.max(self.start);
        self.version += 1;
        self.drop_compaction_markers(|marker| marker.end > to);
        self.lower_purge_point(to);
        if let Err(source) = self.lower_clean_point(to).and_then(|()| self.try_truncate(to)) {
            let path = self.home.path(FileKind::Log, self.active.base);
            self.fail(StorageError::Io { operation: "truncate", path, source });
        }
        if self.end() < self.start {
            return self.restart_at(to);
        }
        if self.active.size == 0 && self.sealed.is_empty() {
            return self.restart_at(self.active.base);
        }
        self.flushed = self.flushed.min(self.end());
        self.epochs_changed |= self.epochs.truncate(self.end());
        self.flush_limits.lower(self.end());
        let end = self.end();
        self.journaled.iter_mut().for_each(|journaled| journaled.truncated(end, end));
        self.header_digests.truncate(self.end());
        self.fit_holes();
        snapshots::remove_snapshots_above(&self.home.place, self.end());
    }

    fn try_truncate(&mut self, to: Offset) -> io::Result<()> {
        if self.active.base >= to && !self.sealed.is_empty() {
            self.set_aside(self.active.base)?;
        } else {
            self.roll();
        }
        while self.sealed.len() > 1
            && let Some(removed) = self.sealed.pop_if(|last| last.base >= to)
        {
            self.set_aside(removed.base)?;
        }
        let Some(mut last) = self.sealed.pop() else { return Ok(()) };
        if last.end > to {
            let (size, end) = self.cut_point(last, to)?;
            last = self.cut(last.base..end, size)?;
        }
        // Later records get a new segment. If they replaced the removed ones in the same file, a
        // power failure could leave a mixture of both.
        self.active = ActiveSegment::new(last.end);
        self.names_changed = true;
        if last.end > last.base {
            self.sealed.push(Segment { is_unsynced: true, ..last });
        } else if !self.sealed.is_empty() {
            // Nothing is left of it. If there is no other segment, the caller replaces it.
            self.set_aside(last.base)?;
        }
        Ok(())
    }

    /// The position and the base of the batch that contains `to`. If that is damaged, the segment keeps a hole up to `to`.
    fn cut_point(&self, segment: Segment, to: Offset) -> io::Result<(u64, Offset)> {
        match segment.batch_at(&self.home, to) {
            Err(error) if is_damage(&error) && self.may_repair => {}
            found => return Ok(found?.map_or((segment.size, to), |(at, batch)| (at, batch.base))),
        }
        let file = self.home.open(FileKind::Log, segment.base)?;
        let mut first = None;
        Survey::of(&file, segment, Epochs::Rising).runs(&mut |position, batch| {
            first = first.or((batch.end() > to).then_some((position, batch.base.min(to))));
            Ok(())
        })?;
        self.home.first_corrupt.note(segment.base);
        Ok(first.unwrap_or((segment.size, to)))
    }

    /// Shortens a sealed segment and its indexes to these offsets.
    pub(crate) fn cut(&mut self, offsets: Range<Offset>, size: u64) -> io::Result<Segment> {
        let segment = Segment { is_unsynced: true, ..Segment::found(offsets, size) };
        self.home.open(FileKind::Log, segment.base)?.set_len(size)?;
        segment.fit_indexes(&self.home)?;
        self.truncate_aborted(segment.base, segment.end)?;
        Ok(segment)
    }

    /// Removes all records; the empty log continues at `start`. A producer snapshot at that offset stays.
    pub fn restart_at(&mut self, start: Offset) {
        if self.failure().is_some() {
            return;
        }
        self.note_start(None);
        self.drop_compaction_markers(|_| true);
        let bases: Vec<_> = self.sealed.iter().map(|segment| segment.base).collect();
        let bases = bases.into_iter().chain([self.active.base]);
        let replaced = self.lower_clean_point(Offset::ZERO).and_then(|()| {
            let create = |dir: &Path| File::open_with(Mode::Truncate, restart_path(dir, start));
            self.home.place.within(create)?;
            self.replace_segments(bases, start)
        });
        if let Err(source) = replaced {
            let path = self.home.path(FileKind::Log, start);
            self.fail(StorageError::Io { operation: "restart the log at", path, source });
            return;
        }
        self.sealed.clear();
        self.active = ActiveSegment::new(start);
        (self.start, self.flushed) = (start, start);
        self.epochs.clear();
        self.header_digests = Default::default();
        self.fit_holes();
        self.flush_limits.lower(Offset::ZERO);
        self.journaled.iter_mut().for_each(|journaled| journaled.truncated(Offset::ZERO, start));
        snapshots::remove_snapshots(&self.home.place, |at| at != start);
        (self.epochs_changed, self.names_changed) = (true, true);
    }

    /// The new segment already exists under another name. After a kill the next process completes
    /// the change, and there is always at least one segment, because its name is the only record of
    /// the log's start.
    pub(crate) fn replace_segments(
        &mut self,
        mut bases: impl Iterator<Item = Offset>,
        start: Offset,
    ) -> io::Result<()> {
        bases.try_for_each(|base| self.set_aside(base))?;
        let put_in_place =
            |dir: &Path| fs::rename(restart_path(dir, start), FileKind::Log.path(dir, start.0));
        self.home.place.within(put_in_place)
    }

    /// Removes a segment from the log. A cleaning that may have read it ends.
    pub(crate) fn set_aside(&mut self, base: Offset) -> io::Result<()> {
        self.stop_cleaning()?;
        self.rename_away(base, ".deleted")
    }

    /// Renames a segment's files; [`SegmentedLog::take_garbage`] deletes them. The names are
    /// unique, because the same base offset may soon be used again.
    pub(crate) fn rename_away(&mut self, base: Offset, suffix: &str) -> io::Result<()> {
        self.version += 1;
        for kind in FileKind::ALL {
            self.garbage_count += 1;
            let number = self.garbage_count;
            let renamed = self.home.place.within(|dir| {
                let path = kind.path(dir, base.0);
                let mut name = path.clone().into_os_string();
                name.push(format!(".{number}{suffix}"));
                fs::rename(&path, &name).map(|()| PathBuf::from(name))
            });
            self.home.files.forget(self.home.key(kind, base));
            match renamed {
                Ok(name) => self.garbage.push(name),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(error),
            }
        }
        self.names_changed = true;
        self.with_aborted.remove(&base);
        Ok(())
    }
}
