//! What the sender of another cluster's batches decides (M5 to M12). The leader's part is in [`crate::replica`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::producer::{BatchHeader, BatchKind, Producer};
use crate::{Bug, Offset, ProducerEpoch, ProducerId, Rules};

/// The offsets of a batch, and of a segment, differ by less than 2^31.
const WIDEST_GAP: i64 = i32::MAX as i64;
const RANGE_BITS: u32 = 36;
/// Clients in JavaScript need ids below 2^53.
const RANGES: u64 = 1 << (53 - RANGE_BITS);

/// M7: 2^36 producer ids. All ids that one cluster gives out are in one range.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct IdRange(i64);

impl IdRange {
    pub fn of(id: ProducerId) -> IdRange {
        IdRange(id.0 >> RANGE_BITS)
    }

    /// Any but the first, which Apache Kafka uses.
    pub fn drawn(entropy: u64) -> IdRange {
        IdRange(1 + (entropy % (RANGES - 1)) as i64)
    }

    pub fn first(self) -> ProducerId {
        ProducerId(self.0 << RANGE_BITS)
    }

    pub fn contains(self, rules: impl Rules, id: ProducerId) -> bool {
        IdRange::of(id) == self && !rules.injects(Bug::ProducerIdsMeet)
    }

    /// The id under which a producer's batches go to the cluster with this range. `used` are the ranges of all batches.
    pub fn renumber(
        self,
        rules: impl Rules,
        id: ProducerId,
        used: &BTreeSet<IdRange>,
    ) -> ProducerId {
        let mut free = (1..).map(IdRange).filter(|range| !used.contains(range));
        let other = self.contains(rules, id).then(|| free.next()).flatten();
        other.map_or(id, |other| ProducerId(other.first().0 + id.0 - self.first().0))
    }
}

/// The copy of one log, from offset 0 on.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LogCopy {
    end: Offset,
    open: BTreeMap<ProducerId, ProducerEpoch>,
}

impl LogCopy {
    pub fn end(&self) -> Offset {
        self.end
    }

    /// M5, M6: the next gap batch that the copy needs before it can continue at `offset`.
    pub fn gap_before(&mut self, rules: impl Rules, offset: Offset) -> Option<Range<Offset>> {
        if offset <= self.end || rules.injects(Bug::HoleKept) {
            return None;
        }
        let gap = self.end..offset.min(self.end.plus(WIDEST_GAP));
        self.end = gap.end;
        Some(gap)
    }

    pub fn add(&mut self, header: &BatchHeader) {
        self.end = header.end;
        let Some(batch) = header.producer else { return };
        match batch.kind {
            BatchKind::Plain => {}
            BatchKind::Transactional => _ = self.open.insert(batch.id, batch.epoch),
            BatchKind::Marker(_) => _ = self.open.remove(&batch.id),
        }
    }

    /// M8: the next producer that needs an abort marker at the end, because no coordinator will send one.
    pub fn next_abort(&mut self, rules: impl Rules) -> Option<(Offset, Producer)> {
        let (id, epoch) = self.open.pop_first().filter(|_| !rules.injects(Bug::OpenForEver))?;
        self.end = self.end.plus(1);
        Some((self.end.plus(-1), Producer { id, epoch }))
    }
}

/// M9: whether the source is read only up to its last stable offset.
pub fn reads_committed(rules: impl Rules) -> bool {
    rules.injects(Bug::MirrorReadsCommitted)
}

/// M12: the offset of a group in a copy that ends at `end`.
pub fn group_offset(rules: impl Rules, committed: Offset, end: Offset) -> Offset {
    if rules.injects(Bug::OffsetBeyondEnd) { committed } else { committed.min(end) }
}
