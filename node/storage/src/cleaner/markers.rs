//! C15: compares the segments of a log with their compaction markers.

use std::cmp::Reverse;
use std::io;

use kraft_model::Offset;
use kraft_model::collect::IndirectSort;

use crate::disk::open_files::FileKind;
use crate::fs;
use crate::log::SegmentedLog;
use crate::segment::compaction_marker::CompactionMarker;
use crate::segment::hole::Hole;

impl SegmentedLog {
    /// The number for the compaction markers of a job.
    pub(crate) fn next_compaction_marker(&self) -> u64 {
        let highest = self.compaction_markers.iter().map(|marker| marker.number).max();
        highest.unwrap_or(0) + 1
    }

    pub(crate) fn compaction_marker_of(&self, base: Offset) -> Option<CompactionMarker> {
        self.compaction_markers.iter().copied().find(|marker| marker.base == base)
    }

    pub(crate) fn compacted_size(&self, base: Offset) -> Option<u64> {
        self.compaction_marker_of(base)
            .filter(|_| base < self.active.base)
            .map(|marker| marker.size)
    }

    /// At a start, before anything changes a segment: the offsets whose segments are not those of their compaction markers.
    pub(crate) fn find_outdated(&mut self, bases: &[Offset]) -> io::Result<Vec<CompactionMarker>> {
        let all = self.compaction_markers.clone();
        self.drop_compaction_markers(|old| {
            all.iter().any(|new| new.number > old.number && new.overlaps(&(old.base..old.end)))
        });
        self.compaction_markers
            .indirect_sort_by_key(|marker| (marker.base, Reverse(marker.number)));
        let mut outdated = Vec::new();
        for &marker in &self.compaction_markers {
            let below = |offset| bases.partition_point(|base| *base < offset);
            let fits = match bases[below(marker.base)..below(marker.end)] {
                // The segment is deleted, or a hole of the usual kind.
                [] => true,
                [base] if base == marker.base => {
                    let size = fs::status(self.home.path(FileKind::Log, base))?.size;
                    marker.fits(&self.home, size)
                }
                _ => false,
            };
            outdated.extend((!fits).then_some(marker));
        }
        Ok(outdated)
    }

    /// Precedes a new segment and a higher purge point, with which a start would take the earlier segments for current.
    /// Someone may have removed the directory, or put an older copy in its place. Then it gets its compaction markers back.
    pub(crate) fn reclaim_directory(&self) -> io::Result<()> {
        let newest = self.compaction_markers.iter().max_by_key(|marker| marker.number);
        self.home.place.within(|dir| {
            if fs::exists(newest.map_or(dir.to_owned(), |marker| dir.join(marker.name())))? {
                return Ok(());
            }
            self.home.first_corrupt.note(self.start);
            if !fs::is_dir(dir) {
                fs::create_dir(dir)?;
            }
            for marker in &self.compaction_markers {
                fs::create(dir.join(marker.name()))?;
            }
            Ok(())
        })
    }

    /// The segments with offsets of this compaction marker count as holes until they are fetched again.
    pub(crate) fn note_outdated(&mut self, marker: CompactionMarker) {
        let segments =
            self.segments().filter(|segment| marker.overlaps(&(segment.base..segment.end)));
        let holes = segments.filter_map(|segment| {
            Hole { from: segment.base, to: segment.end }
                .within(self.start.max(marker.base), segment.end)
        });
        let new: Vec<_> = holes.filter(|hole| !self.outdated.contains(hole)).collect();
        self.outdated.extend(new);
    }

    /// Deletes the compaction markers of segments that this process has removed or changed.
    pub(crate) fn fit_compaction_markers(&mut self) {
        let stays = |marker: &CompactionMarker| {
            let (segment, _) = self.segment_at(marker.base);
            segment.base == marker.base && segment.size >= marker.size
                || self.outdated.iter().any(|hole| marker.overlaps(&(hole.from..hole.to)))
        };
        let void: Vec<_> =
            self.compaction_markers.iter().copied().filter(|marker| !stays(marker)).collect();
        self.drop_compaction_markers(|marker| void.contains(marker));
    }

    /// A file that stays makes the next process fetch these records once more.
    pub(crate) fn drop_compaction_markers(&mut self, is_void: impl Fn(&CompactionMarker) -> bool) {
        for marker in self.compaction_markers.extract_if(.., |marker| is_void(marker)) {
            self.names_changed = true;
            let _ = self.home.place.within(|dir| fs::remove_file(dir.join(marker.name())));
        }
    }
}
