//! A set of offsets whose size is limited. A set that is full loses precision, and its user chooses
//! in which direction, so that the loss never accuses a client.

use std::fmt;
use std::ops::Range;

const MOST_RANGES: usize = 127;
/// The text of a set names at most so many ranges.
const SHOWN_RANGES: usize = 3;

/// A set of offsets. It is displayed as `offset 7` or `offsets 3-5, 8`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Ranges {
    /// The ranges are in order, and none touches another one.
    ranges: Vec<Range<i64>>,
}

impl Ranges {
    /// Adds offsets that accuse a client. A full set forgets its lowest range.
    pub(crate) fn add(&mut self, range: Range<i64>) {
        self.insert(range);
        if self.ranges.len() > MOST_RANGES {
            self.ranges.remove(0);
        }
    }

    /// Adds offsets that excuse a client. A full set closes its lowest gap.
    pub fn cover(&mut self, range: Range<i64>) {
        self.insert(range);
        if self.ranges.len() > MOST_RANGES {
            let lowest = self.ranges.remove(0);
            self.ranges[0].start = lowest.start;
        }
    }

    pub(crate) fn add_all(&mut self, other: &Ranges) {
        for range in other.iter() {
            self.add(range);
        }
    }

    pub(crate) fn cover_all(&mut self, other: &Ranges) {
        for range in other.iter() {
            self.cover(range);
        }
    }

    fn insert(&mut self, new: Range<i64>) {
        if new.is_empty() {
            return;
        }
        // Most offsets follow the last ones directly.
        if let Some(last) = self.ranges.last_mut()
            && last.end == new.start
        {
            last.end = new.end;
            return;
        }
        let first_touched = self.ranges.partition_point(|range| range.end < new.start);
        let after_touched = self.ranges.partition_point(|range| range.start <= new.end);
        let mut joined = new;
        for touched in &self.ranges[first_touched..after_touched] {
            joined = joined.start.min(touched.start)..joined.end.max(touched.end);
        }
        self.ranges.splice(first_touched..after_touched, [joined]);
    }

    fn iter(&self) -> impl Iterator<Item = Range<i64>> {
        self.ranges.iter().cloned()
    }

    pub(crate) fn lowest(&self) -> Option<i64> {
        Some(self.ranges.first()?.start)
    }

    /// Returns the number of offsets.
    pub(crate) fn count(&self) -> i64 {
        self.iter().map(|range| range.end - range.start).sum()
    }

    pub(crate) fn contains(&self, offset: i64) -> bool {
        self.iter().any(|range| range.contains(&offset))
    }

    pub(crate) fn within(&self, bounds: Range<i64>) -> Ranges {
        let cut = self.iter().map(|range| range.start.max(bounds.start)..range.end.min(bounds.end));
        Ranges { ranges: cut.filter(|range| !range.is_empty()).collect() }
    }

    pub(crate) fn intersection(&self, other: &Ranges) -> Ranges {
        Ranges { ranges: other.iter().flat_map(|bounds| self.within(bounds).ranges).collect() }
    }

    pub(crate) fn without(&self, other: &Ranges) -> Ranges {
        let mut gaps = Vec::new();
        let mut gap_start = 0;
        for range in other.iter() {
            gaps.push(gap_start..range.start);
            gap_start = range.end;
        }
        gaps.push(gap_start..i64::MAX);
        self.intersection(&Ranges { ranges: gaps })
    }
}

impl Ranges {
    /// Returns a text such as `offsets 3-5, 8`, for the `noun` "offset".
    pub fn described_as(&self, noun: &str) -> String {
        let mut shown = Vec::new();
        for Range { start, end } in self.iter().take(SHOWN_RANGES) {
            let last = end - 1;
            shown.push(if start == last { start.to_string() } else { format!("{start}-{last}") });
        }
        if self.ranges.len() > SHOWN_RANGES {
            shown.push("...".to_owned());
        }
        let plural = if self.count() == 1 { "" } else { "s" };
        format!("{noun}{plural} {}", shown.join(", "))
    }
}

impl fmt::Display for Ranges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.described_as("offset"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_set_errs_in_favour_of_the_client() {
        let (mut accusing, mut excusing) = (Ranges::default(), Ranges::default());
        // These are the even offsets below 2,000, shuffled.
        for offset in (0..1_000).map(|step| step * 7 % 1_000 * 2) {
            accusing.add(offset..offset + 1);
            excusing.cover(offset..offset + 1);
        }
        assert_eq!((accusing.ranges.len(), excusing.ranges.len()), (MOST_RANGES, MOST_RANGES));
        for even in (0..2_000).step_by(2) {
            assert!(excusing.contains(even) && !accusing.contains(even + 1));
        }
        assert_eq!(accusing.without(&excusing).count(), 0);
        assert_eq!(accusing.intersection(&excusing), accusing);
        accusing.add(3..1_995);
        assert_eq!(accusing.to_string(), "offsets 3-1994, 1996, 1998");
    }
}
