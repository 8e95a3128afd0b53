//! D7: rebuilds the indexes of aborted transactions from the log.

use std::io;
use std::ops::Range;

use kraft_model::Offset;

use crate::aborted::Aborted;
use crate::aborted_checksums::{self, Checksum};
use crate::durable;
use crate::error::{Context, StorageError};
use crate::files::FileKind;
use crate::fs;
use crate::index::Entry;
use crate::log::SegmentedLog;
use crate::producers::{SnapshotSource, has_snapshot};

impl SegmentedLog {
    /// Finds the indexes when the log is opened, and rebuilds those that disagree with their checksums. Segments from
    /// `scanned` on have none after a crash, and get one if they have markers.
    pub(super) fn load_aborted(&mut self, scanned: Option<Offset>) -> Result<u32, StorageError> {
        let dir = self.dir();
        for path in fs::list(&dir).context("list", &dir)? {
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let base = name.strip_suffix(".txnindex").and_then(|base| base.parse().ok());
            let Some(base) = base.map(Offset) else { continue };
            if self.segment_at(base).0.base == base {
                let checksum = Checksum::of(&fs::read(&path).context("read", &path)?);
                self.with_aborted.insert(base, checksum.into());
            } else {
                fs::remove_file(&path).context("delete", &path)?;
            }
        }
        let path = dir.join(aborted_checksums::NAME);
        let content = durable::read_if_there(&path).context("read", &path)?;
        self.has_aborted_checksums = content.is_some();
        let parsed = content.as_ref().and_then(|it| aborted_checksums::parse(it));
        // If the checksums are damaged, any index may be.
        let is_damaged = content.is_some() && parsed.is_none();
        let scanned = if is_damaged { Some(self.first_base()) } else { scanned };
        let (end, known) = parsed.unwrap_or_default();
        let mut bases: Vec<_> = known.keys().chain(self.with_aborted.keys()).copied().collect();
        bases.sort_unstable();
        bases.dedup();
        bases.retain(|base| {
            let found = self.with_aborted.get(base).map(|index| index.checksum);
            *base < end.min(scanned.unwrap_or(end))
                && self.segment_at(*base).0.base == *base
                && found.unwrap_or_default() != known.get(base).copied().unwrap_or_default()
        });
        let wrong = bases.iter().map(|base| *base..self.segment_at(*base).1);
        for offsets in wrong.chain(scanned.map(|from| from..self.end())).collect::<Vec<_>>() {
            self.rebuild_aborted(offsets).context("read the batches in", &dir)?;
        }
        Ok(bases.len() as u32 + u32::from(is_damaged))
    }

    /// Rebuilds the index of this segment if its file is wrong, or has fewer than `entries`. That happens if it was lost
    /// together with its checksum. Returns whether it has done so.
    pub(super) fn restore_aborted(&mut self, base: Offset, entries: usize) -> bool {
        let known = self.with_aborted.get(&base).map(|index| index.checksum);
        let read = |dir: &std::path::Path| fs::read(FileKind::Aborted.path(dir, base.0));
        let found = || self.home.place.within(read).map(|bytes| Checksum::of(&bytes)).ok();
        let is_short = known.unwrap_or_default().size < (entries * Aborted::SIZE) as u64;
        (is_short || known.is_some() && found() != known)
            && self.rebuild_aborted(base..self.segment_at(base).1).is_ok()
    }

    /// The indexes of later segments were built without the repaired records, unless a snapshot had the producers.
    pub(super) fn rebuild_aborted_after_repair(&mut self, mut offsets: Range<Offset>) {
        while offsets.end < self.end() && !has_snapshot(&self.home.place, offsets.end) {
            offsets.end = self.segment_at(offsets.end).1;
        }
        // Later segments may be damaged too. Reads of committed records fail until they are repaired.
        let _ = self.rebuild_aborted(offsets);
    }

    /// Rebuilds the indexes of whole segments. If that fails, their entries are unknown, and reads that need them fail.
    fn rebuild_aborted(&mut self, offsets: Range<Offset>) -> io::Result<()> {
        let (mut base, mut producers) = (offsets.start, None);
        while base < offsets.end {
            let end = self.segment_at(base).1;
            self.home.remove(FileKind::Aborted, base)?;
            self.with_aborted.insert(base, Checksum::UNKNOWN.into());
            // Behind a hole only a snapshot has the right state.
            let known = producers
                .take()
                .filter(|_| !self.has_holes() || !has_snapshot(&self.home.place, base));
            let mut state = known.map_or_else(|| self.try_producers_at(base), Ok)?;
            let mut ended = Vec::new();
            SnapshotSource::below(self, end)
                .visit(base, |it| ended.extend(state.replay_and_look(&it)))?;
            self.with_aborted.remove(&base);
            for (aborted, stable) in ended.iter().filter(|(transaction, _)| !transaction.commits) {
                self.note_aborted(aborted, *stable);
            }
            if let Some(segment) = self.sealed.iter_mut().find(|it| it.base == base) {
                segment.is_unsynced = true;
            }
            (base, producers) = (end, Some(state));
        }
        Ok(())
    }
}
