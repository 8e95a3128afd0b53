//! Which batches of the metadata log a node replays (K4).

use std::ops::Range;

use crate::{Bug, Offset, Rules};

/// What a node does with a batch that it has read from the metadata log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum NextBatch {
    /// The image has its records already.
    Skip,
    Replay,
    /// It is not committed, and neither are those after it.
    Wait,
    /// The read lacks these offsets before it. The node stops.
    Gap {
        from: Offset,
        to: Offset,
    },
}

impl NextBatch {
    /// For a batch with these offsets. The image ends at `replayed`.
    pub fn of(
        rules: impl Rules,
        batch: Range<Offset>,
        replayed: Offset,
        committed: Offset,
    ) -> NextBatch {
        if batch.end <= replayed {
            NextBatch::Skip
        } else if batch.start > replayed && !rules.injects(Bug::ReplayOverGap) {
            // K4: the image would differ from that of the other nodes from here on.
            NextBatch::Gap { from: replayed, to: batch.start }
        } else if batch.start >= committed {
            NextBatch::Wait
        } else {
            NextBatch::Replay
        }
    }
}
