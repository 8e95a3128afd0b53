//! D7: rebuilds the indexes of aborted transactions from the log.

use std::io;
use std::ops::Range;

use kraft_model::Offset;
use kraft_model::replica::Producers;

use crate::disk::open_files::FileKind;
use crate::error::{Context, StorageError};
use crate::fs;
use crate::log::SegmentedLog;
use crate::log::producers::aborted::Aborted;
use crate::log::producers::aborted_checksums::{self, Checksum};
use crate::log::producers::snapshots::has_snapshot;
use crate::log::producers::source::ProducerHeaders;
use crate::segment::Segment;
use crate::segment::index::Entry;
use crate::state_files::durable;

impl SegmentedLog {
    /// Finds the indexes when the log is opened, and rebuilds those that disagree with their checksums. The markers
    /// from `scanned` on have no entries after a crash, and get them.
    pub(crate) fn load_aborted(&mut self, scanned: Option<Offset>) -> Result<u32, StorageError> {
        let dir = self.dir();
        for path in fs::list(&dir).context("list", &dir)? {
            let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
            let base = name.strip_suffix(".txnindex").and_then(|base| base.parse().ok());
            let Some(base) = base.map(Offset) else { continue };
            if self.segment_containing(base).base == base {
                let checksum = Checksum::of(&fs::read(&path).context("read", &path)?);
                self.with_aborted.insert(base, checksum.into());
            } else {
                fs::remove_file(&path).context("delete", &path)?;
            }
        }
        let path = dir.join(aborted_checksums::NAME);
        let content = durable::read_if_there(&path).context("read", &path)?;
        self.has_aborted_checksums = content.is_some();
        let parsed = content.as_ref().and_then(|bytes| aborted_checksums::parse(bytes));
        // If the checksums are damaged, any index may be.
        let is_damaged = content.is_some() && parsed.is_none();
        let scanned = if is_damaged { Some(self.first_base()) } else { scanned };
        let (end, known) = parsed.unwrap_or_default();
        let mut bases: Vec<_> = known.keys().chain(self.with_aborted.keys()).copied().collect();
        bases.sort_unstable();
        bases.dedup();
        bases.retain(|base| {
            let found = self.with_aborted.get(base).map(|index| index.checksum);
            *base < end.min(scanned.map_or(end, |from| self.segment_containing(from).base))
                && self.segment_containing(*base).base == *base
                && found.unwrap_or_default() != known.get(base).copied().unwrap_or_default()
        });
        let wrong = bases.iter().map(|base| *base..self.segment_end(*base));
        for offsets in wrong.chain(scanned.map(|from| from..self.end())).collect::<Vec<_>>() {
            self.rebuild_aborted(offsets).context("read the batches in", &dir)?;
        }
        // The index of the last segment may have outlived its end, or all of it.
        self.truncate_aborted(self.active.base, self.end()).context("cut an index in", &dir)?;
        Ok(bases.len() as u32 + u32::from(is_damaged))
    }

    /// Cuts the index of a segment to the markers below a resume point. False unless the checksums confirm these entries.
    pub(crate) fn keep_aborted_below(&self, base: Offset, at: Offset) -> io::Result<bool> {
        let stored = durable::read_if_there(&self.dir().join(aborted_checksums::NAME))?;
        let checksum = match stored.map(|content| aborted_checksums::parse(&content)) {
            None => Checksum::default(),
            Some(Some((end, known))) if end >= at => known.get(&base).copied().unwrap_or_default(),
            Some(_) => return Ok(false),
        };
        let file = match self.home.open(FileKind::Aborted, base) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(checksum == Checksum::default());
            }
            file => file?,
        };
        let bytes = file.read_all()?;
        let entries = bytes.chunks_exact(Aborted::SIZE).map(Aborted::take);
        let kept = (entries.take_while(|entry| entry.marker < at).count() * Aborted::SIZE) as u64;
        let is_right = bytes.get(..checksum.size as usize).map(Checksum::of) == Some(checksum);
        if !is_right || kept > checksum.size {
            return Ok(false);
        }
        file.set_len(kept).map(|()| true)
    }

    /// Rebuilds the index of this segment if its file is wrong, or has fewer than `entries`. That happens if it was lost
    /// together with its checksum. Returns whether it has done so.
    pub(crate) fn restore_aborted(&mut self, base: Offset, entries: usize) -> bool {
        let known = self.with_aborted.get(&base).map(|index| index.checksum);
        let read = |dir: &std::path::Path| fs::read(FileKind::Aborted.path(dir, base.0));
        let found = || self.home.place.within(read).map(|bytes| Checksum::of(&bytes)).ok();
        let is_short = known.unwrap_or_default().size < (entries * Aborted::SIZE) as u64;
        (is_short || known.is_some() && found() != known)
            && self.rebuild_aborted(base..self.segment_end(base)).is_ok()
    }

    /// Rebuilds the indexes of whole segments; the first may keep its entries below a resume point. If that fails, their
    /// entries are unknown, and reads that need them fail. Returns the producer state at their end.
    pub(crate) fn rebuild_aborted(&mut self, offsets: Range<Offset>) -> io::Result<Producers> {
        let (mut from, mut producers) = (offsets.start, None);
        while from < offsets.end {
            let (Segment { base, .. }, end) = self.segment_at(from);
            if from == base {
                self.home.remove(FileKind::Aborted, base)?;
            }
            let kept =
                self.with_aborted.insert(base, Checksum::UNKNOWN.into()).filter(|_| from > base);
            // Behind a hole only a snapshot has the right state.
            let known = producers
                .take()
                .filter(|_| !self.has_holes() || !has_snapshot(&self.home.place, base));
            let mut state = known.map_or_else(|| self.try_producers_at(from), Ok)?;
            let mut ended = Vec::new();
            ProducerHeaders::below(self, end)
                .visit(from, |header| ended.extend(state.replay_and_look(&header)))?;
            self.with_aborted.remove(&base);
            self.with_aborted.extend(kept.map(|index| (base, index)));
            for (aborted, stable) in ended.iter().filter(|(transaction, _)| !transaction.commits) {
                self.note_aborted(aborted, *stable);
            }
            if let Some(segment) = self.sealed.iter_mut().find(|segment| segment.base == base) {
                segment.is_unsynced = true;
            }
            (from, producers) = (end, Some(state));
        }
        Ok(producers.unwrap_or_default())
    }
}
