//! D10: what was built without the records of a hole, or from damaged ones, goes when they are back.

use std::ops::Range;

use kraft_model::replica::{ProducerEntry, Producers};
use kraft_model::{Bug, Offset, Rules, Shipped};

use crate::log::SegmentedLog;
use crate::log::producers::snapshots::{has_snapshot, latest_snapshot, remove_snapshots};

impl SegmentedLog {
    /// Rebuilds the indexes of aborted transactions for these segments, and for later ones up to a snapshot that had the
    /// producers. If the segments `are_complete`, that snapshot must agree with them, or it goes with all that follows.
    ///
    /// Later segments may be damaged too. Reads of committed records then fail until they are repaired.
    pub(super) fn rebuild_derived(&mut self, offsets: Range<Offset>, are_complete: bool) {
        let (place, Range { start, mut end }) = (self.home.place.clone(), offsets);
        self.header_digests.forget_below(end);
        while end < self.end() && !has_snapshot(&place, end) {
            end = self.segment_end(end);
        }
        let compares = are_complete
            && self.holes().first().is_none_or(|hole| hole.from >= end)
            && !Shipped.injects(Bug::UncheckedProducer);
        if compares {
            remove_snapshots(&place, |at| start < at && at < end);
        }
        let Ok(replayed) = self.rebuild_aborted(start..end) else { return };
        let (at, stored) = latest_snapshot(&place, end);
        if compares && at == end && !agrees(&stored, &replayed, start.max(self.start)) {
            remove_snapshots(&place, |at| at >= end);
            self.names_changed = true;
            let _ = self.rebuild_aborted(end..self.end());
        }
    }
}

/// A snapshot may lack idle producers, and know more about those that have written nothing from `from` on.
fn agrees(stored: &Producers, replayed: &Producers, from: Offset) -> bool {
    let standing = |entry: &ProducerEntry| (entry.epoch, entry.end, entry.transaction.is_some());
    let is_in = |all: &Producers, entry: &ProducerEntry| {
        all.get(entry.id).map(standing) == Some(standing(entry))
    };
    let mut open = replayed.entries().filter(|entry| entry.transaction.is_some());
    stored.entries().filter(|entry| entry.end > from).all(|entry| is_in(replayed, entry))
        && open.all(|entry| is_in(stored, entry))
}
