//! The age of a log's records in a cluster that skips time (W3).

use std::io;
use std::sync::Arc;

use kraft_model::Offset;
use kraft_model::time::Skips;

/// The default is that of all other clusters.
#[derive(Debug, Default)]
pub(crate) struct Aging {
    pub skips: Option<Arc<Skips>>,
    /// The log's end at each skip, with the real time of that.
    pub ends: Vec<(Offset, i64)>,
}

impl Aging {
    /// A copy of the log ends its segments where a skip has ended those of the others.
    pub(crate) fn ends_segment_at(&self, offset: Offset) -> bool {
        self.ends.iter().any(|(end, _)| *end == offset)
    }

    /// By how much the segment that ends at `end` is older than its timestamps. Clients choose those, so the time of its
    /// file shows whether a record was there before a skip. That of a copy is too young.
    pub(crate) fn extra_ms(
        &self,
        end: Offset,
        modified_ms: impl FnOnce() -> io::Result<i64>,
    ) -> io::Result<i64> {
        let Some(skips) = &self.skips else { return Ok(0) };
        let before = self.ends.iter().filter(|(at_skip, _)| end <= *at_skip);
        Ok(skips.since(before.map(|(_, real_ms)| *real_ms).fold(modified_ms()?, i64::min)))
    }
}
