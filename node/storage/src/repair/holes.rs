//! The holes of a log.

use std::io;

use kraft_model::Offset;

use crate::fs;
use crate::log::SegmentedLog;
use crate::segment::hole::Hole;

impl SegmentedLog {
    /// The holes between the log's start and its end, in order.
    pub fn holes(&self) -> Vec<Hole> {
        let all = self.holes.iter().chain(&self.bridged).chain(&self.outdated);
        let mut holes: Vec<_> =
            all.filter_map(|hole| hole.within(self.start, self.end())).collect();
        holes.sort_unstable();
        holes.dedup_by(|next, before| {
            let overlaps = next.from < before.to;
            before.to = if overlaps { before.to.max(next.to) } else { before.to };
            overlaps
        });
        holes
    }

    pub(crate) fn has_hole_in(&self, from: Offset, to: Offset) -> bool {
        self.holes().iter().any(|hole| hole.within(from, to).is_some())
    }

    pub fn has_holes(&self) -> bool {
        !(self.holes.is_empty() && self.bridged.is_empty() && self.outdated.is_empty())
    }

    /// Forgets the holes of records that were deleted or truncated.
    pub(crate) fn fit_holes(&mut self) {
        let (start, end) = (self.start, self.end());
        for holes in [&mut self.holes, &mut self.outdated] {
            holes
                .retain_mut(|hole| hole.within(start, end).inspect(|part| *hole = *part).is_some());
        }
        self.remove_hole_files(|hole| hole.within(start, end).is_none());
        self.fit_compaction_markers();
    }

    /// A file that stays makes the next process fetch these records once more.
    pub(crate) fn remove_hole_files(&mut self, is_over: impl Fn(Hole) -> bool) {
        for hole in self.bridged.extract_if(.., |hole| is_over(*hole)) {
            self.names_changed = true;
            if let Err(error) = self.home.place.within(|dir| fs::remove_file(dir.join(hole.name())))
                && error.kind() != io::ErrorKind::NotFound
            {
                tracing::warn!(log = %self.home.place.dir().display(), %error, "cannot delete a .hole file");
            }
        }
    }
}
