//! Where a producer of transaction version 1 continues after the partition has forgotten it (T25).
//!
//! Its sequence numbers run on through all transactions of an epoch, so the next one can be any number. The first
//! batch that arrives does not show it: an earlier one may have been refused, also by another broker. But clients
//! repeat their batches in order. So the lowest batch that has arrived twice is the next one.

use std::collections::BTreeMap;

use crate::limits::MAX_PRODUCERS;
use crate::{ProducerEpoch, ProducerId};

use super::ProducerBatch;

/// The lowest batch of each such producer that has arrived in this leader epoch. Removing an entry is always
/// safe: the client then has to repeat its batch once more.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct FirstBatches(BTreeMap<ProducerId, Lowest>);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Lowest {
    epoch: ProducerEpoch,
    sequence: i32,
    is_repeated: bool,
}

/// Sequence numbers begin at 0 again after 2^31-1 (I3).
fn is_later(sequence: i32, than: i32) -> bool {
    (1..1 << 30).contains(&(sequence.wrapping_sub(than) & i32::MAX))
}

impl FirstBatches {
    /// A batch has arrived, whether it is appended or not.
    pub(super) fn note(&mut self, id: ProducerId, epoch: ProducerEpoch, sequence: i32) {
        let is_repeated = match self.0.get(&id) {
            Some(known) if epoch < known.epoch => return,
            Some(known) if epoch == known.epoch && is_later(sequence, known.sequence) => return,
            Some(known) => epoch == known.epoch && sequence == known.sequence,
            None => false,
        };
        if self.0.len() >= MAX_PRODUCERS && !self.0.contains_key(&id) {
            self.0.pop_first();
        }
        self.0.insert(id, Lowest { epoch, sequence, is_repeated });
    }

    /// Whether the client has no earlier batch that waits for its acknowledgement.
    pub(super) fn is_next(&self, batch: &ProducerBatch) -> bool {
        self.0.get(&batch.id).is_some_and(|lowest| {
            (lowest.epoch, lowest.sequence) == (batch.epoch, batch.first_sequence)
                && lowest.is_repeated
        })
    }

    /// A batch or a marker of the producer is in the log.
    pub(super) fn remove(&mut self, id: ProducerId) {
        self.0.remove(&id);
    }
}
