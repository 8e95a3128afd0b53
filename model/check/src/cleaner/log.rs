//! A replica's log, and the part of a cleaning that the node's storage has: it passes batches to the shipped decisions.

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::cleaner::{
    Aborts, BatchOutline, CleanPoints, CleaningPolicy, Fate, Reading, Survey, Sweep, last_batches,
};
use kraft_model::replica::{BatchHeader, BatchKind, Producers};
use kraft_model::{Offset, ProducerId};

use super::written::{Batch, Record};
use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Log {
    /// What is left of each written batch, as far as the replica has fetched.
    pub slots: Vec<Slot>,
    pub points: CleanPoints,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Slot {
    /// A bit for each record that is left.
    pub left: u8,
    pub is_gap: bool,
    /// Whether a cleaning has taken the batch out of its transaction.
    pub(crate) is_settled: bool,
    /// For a marker, its entry in the index of aborted transactions.
    pub aborts_from: Option<Offset>,
}

/// The arguments of a cleaning.
pub struct Order {
    pub rules: Mutated,
    pub policy: CleaningPolicy,
    pub now: i64,
    pub everywhere: Offset,
    pub producers: BTreeSet<ProducerId>,
    /// The number of batches that may be cleaned.
    pub batches: usize,
    /// The number of keys with which the map is full.
    pub keys: usize,
    /// The cleaning is interrupted after so many batches.
    pub interrupted: Option<usize>,
    /// The batches stay in their transactions, as in the stored logs of releases without C13.
    pub(crate) is_older: bool,
}

impl Slot {
    pub(crate) const GAP: Slot =
        Slot { left: 0, is_gap: true, is_settled: false, aborts_from: None };

    pub fn whole(batch: &Batch) -> Slot {
        Slot { left: (1 << batch.write.records().len()) - 1, is_gap: false, ..Slot::GAP }
    }

    pub fn has(self, batch: &Batch, offset: Offset) -> bool {
        self.left & 1 << offset.since(batch.base()) != 0
    }

    pub fn records(self, batch: &Batch) -> impl Iterator<Item = (Offset, Record)> {
        batch.records().filter(move |&(offset, _)| self.has(batch, offset))
    }

    fn outline(self, batch: &Batch) -> BatchOutline {
        let mut header = batch.header();
        if let Some(producer) = header.producer.as_mut().filter(|_| self.is_settled) {
            producer.kind = BatchKind::Plain;
        }
        BatchOutline {
            header: BatchHeader { producer: header.producer.filter(|_| !self.is_gap), ..header },
            is_control: batch.write.is_control() && !self.is_gap,
            has_records: self.left != 0,
        }
    }
}

impl Log {
    pub fn batches<'a>(&'a self, written: &'a [Batch]) -> impl Iterator<Item = (&'a Batch, Slot)> {
        written.iter().zip(self.slots.iter().copied())
    }

    /// The state that follows from the log's part of these batches.
    pub fn producers(&self, written: &[Batch]) -> Producers {
        let mut producers = Producers::default();
        for (batch, slot) in self.batches(written) {
            producers.replay(&slot.outline(batch).header);
        }
        producers
    }

    /// Appends the next batch as a leader has it.
    pub fn append(&mut self, written: &[Batch], slot: Slot) {
        let header = slot.outline(&written[self.slots.len()]).header;
        let aborted = self.producers(written).replay(&header).filter(|ended| !ended.commits);
        self.slots.push(Slot { aborts_from: aborted.map(|ended| ended.first), ..slot });
    }

    /// The records that a consumer with `read_committed` gets from a batch. It skips those in the index.
    pub(crate) fn consumed<'a>(
        &self,
        written: &'a [Batch],
        index: usize,
    ) -> impl Iterator<Item = (Offset, Record)> + use<'a> {
        let batch = &written[index];
        let is_aborted = self.batches(written).skip(index).any(|(marker, slot)| {
            marker.write.producer() == batch.write.producer()
                && slot.aborts_from.is_some_and(|first| first <= batch.base())
        });
        let is_aborted = is_aborted && !self.slots[index].is_settled;
        self.slots[index].records(batch).filter(move |_| !is_aborted && !batch.write.is_control())
    }

    pub fn clean(&mut self, written: &[Batch], order: &Order) {
        let (mut sweep, newest) = self.survey(written, order);
        let swept = order.interrupted.unwrap_or(order.batches);
        for (batch, slot) in written.iter().zip(&mut self.slots).take(swept) {
            let fate = sweep.fate(&slot.outline(batch), |cleaning| {
                let kept = slot.records(batch).filter(|&(offset, record)| match record.key() {
                    Some(key) => {
                        let is_tombstone = matches!(record, Record::Delete(_));
                        cleaning.keeps(offset, is_tombstone, newest.get(&key).copied())
                    }
                    None => cleaning.keeps_without_key(offset),
                });
                match kept.map(|(offset, _)| 1 << offset.since(batch.base())).sum() {
                    0 => Fate::Gap,
                    left if left == slot.left => Fate::Whole,
                    left => Fate::Rest(left),
                }
            });
            slot.is_settled |= sweep.settles(&slot.outline(batch)) && !order.is_older;
            *slot = match fate {
                Fate::Whole => *slot,
                Fate::Rest(left) => Slot { left, aborts_from: None, ..*slot },
                Fate::Header => Slot { left: 0, aborts_from: None, ..*slot },
                Fate::Gap => Slot::GAP,
            };
        }
        if order.interrupted.is_none() {
            self.points.note(sweep.end(), order.now, order.policy.delete_retention_ms);
        }
    }

    /// The first pass, and the map of keys.
    fn survey(&self, written: &[Batch], order: &Order) -> (Sweep<Mutated>, BTreeMap<char, Offset>) {
        let mut aborts = Aborts::default();
        for (batch, slot) in self.batches(written) {
            if let Some((first, producer)) = slot.aborts_from.zip(batch.header().producer) {
                aborts.add(producer.id, first, batch.base());
            }
        }
        let (mut survey, mut newest) =
            (Survey::new(order.rules, &self.points, aborts), BTreeMap::new());
        let cleanable = &written[..order.batches];
        let dirty = self.batches(cleanable).filter(|(batch, _)| batch.end() > self.points.end());
        for (batch, slot) in
            dirty.take_while(|(it, _)| order.policy.is_old_enough(it.time, order.now))
        {
            let keys =
                slot.records(batch).filter_map(|(offset, record)| Some((record.key()?, offset)));
            match survey.read(&slot.outline(batch), newest.len() >= order.keys) {
                Reading::Keys => newest.extend(keys),
                Reading::Skip => {}
                Reading::Stop => break,
            }
        }
        let last = last_batches(&self.producers(cleanable), &order.producers);
        (survey.finish(&order.policy, &self.points, order.everywhere, order.now, last), newest)
    }
}
