//! Removing the end of a log, or all of it: truncating and restarting.

use std::io;
use std::path::{Path, PathBuf};

use kraft_model::Offset;

use super::error::StorageError;
use super::files::FileKind;
use super::log::SegmentedLog;
use super::producers;
use super::read::locate;
use super::segment::ActiveSegment;
use crate::fs::{self, File, Mode};

/// The suffix of a new first segment while it replaces all others.
pub(super) const RESTARTING: &str = ".begun";

/// The file with which a log in `dir` restarts, while the old segments still exist.
pub(super) fn restart_path(dir: &Path, start: Offset) -> PathBuf {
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
        let cut = self.lower_clean_point(to).and_then(|()| self.try_truncate(to));
        if let Err(source) = cut.and_then(|()| self.truncate_aborted()) {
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
        self.fit_holes();
        producers::remove_snapshots_above(&self.home.place, self.end());
    }

    fn try_truncate(&mut self, to: Offset) -> io::Result<()> {
        let mut is_cut = false;
        while self.active.base >= to {
            let Some(previous) = self.sealed.pop() else { break };
            self.set_aside(self.active.base)?;
            is_cut = previous.is_unsynced;
            let interval = self.config.index_interval_bytes;
            let loaded = ActiveSegment::load(&self.home, previous.base, previous.size, interval)?;
            self.active = loaded.0;
        }
        if self.active.end > to {
            self.cut_active(to)?;
            is_cut = true;
        }
        if self.active.size == 0 && !self.sealed.is_empty() {
            // Nothing is left of it. If there is no other segment, the caller replaces it.
            self.set_aside(self.active.base)?;
        }
        // Later records get a new segment. If they replaced the removed ones in the same file, a
        // power failure could leave a mixture of both.
        self.roll();
        if let Some(last) = self.sealed.last_mut() {
            last.is_unsynced |= is_cut;
        }
        Ok(())
    }

    /// Removes the end of the active segment.
    fn cut_active(&mut self, to: Offset) -> io::Result<()> {
        let file = self.home.open(FileKind::Log, self.active.base)?;
        let floor = self.active.floor(&self.home, to);
        let position = locate(&file, self.active.size, floor, to)?;
        file.set_len(position)?;
        self.active.truncate_indexes(&self.home, to)?;
        let interval = self.config.index_interval_bytes;
        // The pending index entries belong to the old state; `load` adds what is missing.
        self.active.spill(&self.home)?;
        self.active = ActiveSegment::load(&self.home, self.active.base, position, interval)?.0;
        Ok(())
    }

    /// Removes all records; the empty log continues at `start`.
    pub fn restart_at(&mut self, start: Offset) {
        if self.failure().is_some() {
            return;
        }
        self.note_start(None);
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
        self.fit_holes();
        self.flush_limits.lower(Offset::ZERO);
        producers::remove_snapshots_above(&self.home.place, Offset(-1));
        (self.epochs_changed, self.names_changed) = (true, true);
    }

    /// The new segment already exists under another name. After a kill the next process completes
    /// the change, and there is always at least one segment, because its name is the only record of
    /// the log's start.
    pub(super) fn replace_segments(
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
    pub(super) fn set_aside(&mut self, base: Offset) -> io::Result<()> {
        self.stop_cleaning()?;
        self.rename_away(base, ".deleted")
    }

    /// Renames a segment's files; [`SegmentedLog::take_garbage`] deletes them. The names are
    /// unique, because the same base offset may soon be used again.
    pub(super) fn rename_away(&mut self, base: Offset, suffix: &str) -> io::Result<()> {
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
