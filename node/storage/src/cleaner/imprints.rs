//! C15: compares the segments of a log with their imprints.

use std::cmp::Reverse;
use std::io;

use kraft_model::Offset;

use crate::files::FileKind;
use crate::fs;
use crate::hole::Hole;
use crate::imprint::Imprint;
use crate::log::SegmentedLog;

impl SegmentedLog {
    /// The number for the imprints of a job, if the format level has them.
    pub(crate) fn next_imprint(&self) -> Option<u64> {
        let highest = self.imprints.iter().map(|imprint| imprint.number).max();
        self.may_note_cleanings.then(|| highest.unwrap_or(0) + 1)
    }

    pub(crate) fn imprint_of(&self, base: Offset) -> Option<Imprint> {
        self.imprints.iter().copied().find(|imprint| imprint.base == base)
    }

    pub(crate) fn compacted_size(&self, base: Offset) -> Option<u64> {
        self.imprint_of(base).filter(|_| base < self.active.base).map(|imprint| imprint.size)
    }

    /// At a start, before anything changes a segment: the offsets whose segments are not those of their imprints.
    pub(crate) fn find_outdated(&mut self, bases: &[Offset]) -> io::Result<Vec<Imprint>> {
        let all = self.imprints.clone();
        self.drop_imprints(|old| {
            all.iter().any(|new| new.number > old.number && new.overlaps(&(old.base..old.end)))
        });
        self.imprints.sort_by_key(|imprint| (imprint.base, Reverse(imprint.number)));
        let mut outdated = Vec::new();
        for &imprint in &self.imprints {
            let below = |offset| bases.partition_point(|base| *base < offset);
            let fits = match bases[below(imprint.base)..below(imprint.end)] {
                // The segment is deleted, or a hole of the usual kind.
                [] => true,
                [base] if base == imprint.base => {
                    let size = fs::status(self.home.path(FileKind::Log, base))?.size;
                    imprint.fits(&self.home, size)
                }
                _ => false,
            };
            outdated.extend((!fits).then_some(imprint));
        }
        Ok(outdated)
    }

    /// Precedes a new segment and a higher purge point, with which a start would take the earlier segments for current.
    /// Someone may have removed the directory, or put an older copy in its place. Then it gets its imprints back.
    pub(crate) fn reclaim_directory(&self) -> io::Result<()> {
        if !self.may_repair {
            return Ok(());
        }
        let newest = self.imprints.iter().max_by_key(|imprint| imprint.number);
        self.home.place.within(|dir| {
            if fs::exists(newest.map_or(dir.to_owned(), |imprint| dir.join(imprint.name())))? {
                return Ok(());
            }
            self.home.suspicion.note(self.start);
            if !fs::is_dir(dir) {
                fs::create_dir(dir)?;
            }
            self.imprints.iter().try_for_each(|it| fs::create(dir.join(it.name())).map(drop))
        })
    }

    /// The segments with offsets of this imprint count as holes until they are fetched again.
    pub(crate) fn note_outdated(&mut self, imprint: Imprint) {
        let segments = self.segments().filter(|it| imprint.overlaps(&(it.base..it.end)));
        let holes = segments.filter_map(|it| {
            Hole { from: it.base, to: it.end }.within(self.start.max(imprint.base), it.end)
        });
        let new: Vec<_> = holes.filter(|hole| !self.outdated.contains(hole)).collect();
        self.outdated.extend(new);
    }

    /// Deletes the imprints of segments that this process has removed or changed.
    pub(crate) fn fit_imprints(&mut self) {
        let stays = |imprint: &Imprint| {
            let (segment, _) = self.segment_at(imprint.base);
            segment.base == imprint.base && segment.size >= imprint.size
                || self.outdated.iter().any(|hole| imprint.overlaps(&(hole.from..hole.to)))
        };
        let void: Vec<_> = self.imprints.iter().copied().filter(|it| !stays(it)).collect();
        self.drop_imprints(|imprint| void.contains(imprint));
    }

    /// A file that stays makes the next process fetch these records once more.
    pub(crate) fn drop_imprints(&mut self, is_void: impl Fn(&Imprint) -> bool) {
        for imprint in self.imprints.extract_if(.., |imprint| is_void(imprint)) {
            self.names_changed = true;
            let _ = self.home.place.within(|dir| fs::remove_file(dir.join(imprint.name())));
        }
    }
}
