//! What a cleaning knows of a batch: its header, its transaction's outcome, and whether its producer needs it.

use std::collections::{BTreeMap, BTreeSet};

use crate::producer::{BatchHeader, BatchKind, ProducerEntry, Producers};
use crate::{Offset, ProducerId};

/// A batch without its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchOutline {
    pub header: BatchHeader,
    /// Markers are control batches, but there are others.
    pub is_control: bool,
    pub has_records: bool,
}

impl BatchOutline {
    /// The producer, if the batch is data of a transaction.
    pub(super) fn transaction(&self) -> Option<ProducerId> {
        self.header.producer.filter(|it| it.kind == BatchKind::Transactional).map(|it| it.id)
    }

    /// The producer, if the batch is a marker.
    pub(super) fn ends(&self) -> Option<ProducerId> {
        self.header.producer.filter(|it| matches!(it.kind, BatchKind::Marker(_))).map(|it| it.id)
    }
}

/// The aborted transactions of a log: for each producer their first offsets and those of their markers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Aborts(BTreeMap<ProducerId, Vec<(Offset, Offset)>>);

impl Aborts {
    /// Adds a transaction whose marker follows all the others.
    pub fn add(&mut self, producer: ProducerId, first: Offset, marker: Offset) {
        self.0.entry(producer).or_default().push((first, marker));
    }

    pub(super) fn contains(&self, batch: &BatchOutline) -> bool {
        let base = batch.header.base;
        batch.transaction().and_then(|producer| self.0.get(&producer)).is_some_and(|ranges| {
            let next = ranges.partition_point(|(_, marker)| *marker <= base);
            ranges.get(next).is_some_and(|(first, _)| *first <= base)
        })
    }
}

/// C7: the first offsets of the batches from which the state of the `known` producers is restored.
pub fn last_batches(producers: &Producers, known: &BTreeSet<ProducerId>) -> BTreeSet<Offset> {
    let mut bases = BTreeSet::new();
    for ProducerEntry { batches, end, .. } in
        producers.entries().filter(|it| known.contains(&it.id))
    {
        bases.extend(batches.iter().map(|batch| batch.base));
        // A marker is the last batch if the producer's epoch began with it.
        if batches.is_empty() {
            bases.insert(end.plus(-1));
        }
    }
    bases
}
