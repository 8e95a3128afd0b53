//! A range of offsets whose records are damaged or missing.
//!
//! Where a batch without records stands in for them, the file `<from>-<to>.hole` shows that to the next start. It
//! contains the damaged bytes, and is deleted when the hole is filled. Without it, a read or a check finds the batch.

use kraft_model::Offset;

const SUFFIX: &str = ".hole";

/// Lies within one segment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Hole {
    pub from: Offset,
    /// Exclusive.
    pub to: Offset,
}

impl Hole {
    pub(crate) fn name(self) -> String {
        format!("{:020}-{:020}{SUFFIX}", self.from.0, self.to.0)
    }

    pub(crate) fn parse(name: &str) -> Option<Hole> {
        let (from, to) = name.strip_suffix(SUFFIX)?.split_once('-')?;
        let hole = Hole { from: Offset(from.parse().ok()?), to: Offset(to.parse().ok()?) };
        (hole.name() == name).then_some(hole)
    }

    /// The part between two offsets.
    pub fn within(self, from: Offset, to: Offset) -> Option<Hole> {
        let part = Hole { from: self.from.max(from), to: self.to.min(to) };
        (part.from < part.to).then_some(part)
    }
}
