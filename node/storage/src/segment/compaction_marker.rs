//! C15: an empty file beside each segment that a cleaning has written: `compacted-<number>-<base>-<end>-<size>`.
//!
//! An older copy of that segment has valid batches, among them records whose tombstones are gone. Only its size gives it away.
//! The file moves in with its segment. Where two name the same offsets, the higher number counts, so that a backup which is
//! copied over the directory cannot bring its own.

use std::ops::Range;

use kraft_model::Offset;

use crate::segment::{LogFiles, Segment};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CompactionMarker {
    pub number: u64,
    pub base: Offset,
    pub end: Offset,
    pub size: u64,
}

impl CompactionMarker {
    pub(crate) fn name(self) -> String {
        let CompactionMarker { number, base, end, size } = self;
        format!("compacted-{number}-{base}-{end}-{size}")
    }

    pub(crate) fn parse(name: &str) -> Option<CompactionMarker> {
        let mut numbers = name.strip_prefix("compacted-")?.split('-');
        let mut next = || numbers.next()?.parse::<i64>().ok();
        let (number, base, end, size) = (next()?, Offset(next()?), Offset(next()?), next()?);
        let marker = CompactionMarker { number: number as u64, base, end, size: size as u64 };
        (marker.name() == name).then_some(marker)
    }

    pub(crate) fn overlaps(self, offsets: &Range<Offset>) -> bool {
        self.base < offsets.end && offsets.start < self.end
    }

    /// Whether a file of this size is the segment, perhaps with other bytes behind it.
    pub(crate) fn fits(self, home: &LogFiles, size: u64) -> bool {
        let segment = Segment::found(self.base..self.end, self.size);
        size == self.size
            || size > self.size
                && segment
                    .boundary(home, self.end)
                    .is_ok_and(|position| position == Some(self.size))
    }
}
