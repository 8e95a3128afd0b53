//! A log of a few tiny records in one flat value, for the checker and the tests.

use std::hash::{Hash, Hasher};

use crate::epochs::EpochCache;
use crate::inline::InlineVec;
use crate::log::{Extent, Log, SnapshotId};
use crate::traced::{BatchSummary, RecordedLog};
use crate::{EpochEnd, LeaderEpoch, Offset, ProducerEpoch, ProducerId};

use super::{BatchHeader, BatchKind, DataLog, Marker, ProducerBatch, Producers};

/// The largest number of records in a small log.
const CAPACITY: usize = 8;

/// A record, which is also a batch of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct SmallRecord {
    pub epoch: u8,
    /// The value that the client wrote. In a marker: the epoch of the transaction coordinator.
    pub value: u8,
    /// Producer id and sequence number, if the producer is idempotent.
    pub produced: Option<(u8, u8)>,
    pub producer_epoch: u8,
    pub kind: SmallKind,
}

impl SmallRecord {
    pub fn is_marker(&self) -> bool {
        matches!(self.kind, SmallKind::Abort | SmallKind::Commit)
    }
}

/// The batch's part in a transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[repr(u8)]
pub enum SmallKind {
    #[default]
    Plain,
    Transactional,
    Abort,
    Commit,
}

/// Hashed as one word: a checker spends most of its hashing on logs.
impl Hash for SmallRecord {
    fn hash<H: Hasher>(&self, state: &mut H) {
        let SmallRecord { epoch, value, produced, producer_epoch, kind } = *self;
        let (id, sequence) = produced.unwrap_or_default();
        let all = [
            epoch,
            value,
            u8::from(produced.is_some()),
            id,
            sequence,
            producer_epoch,
            kind as u8,
            0,
        ];
        state.write_u64(u64::from_le_bytes(all));
    }
}

/// Consecutive records, or none if there is nothing to read.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct SmallBatch {
    pub base: u8,
    pub records: InlineVec<SmallRecord, CAPACITY>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct SmallLog {
    start: u8,
    flushed: u8,
    records: InlineVec<SmallRecord, CAPACITY>,
    /// The epoch of the last record, while a later start has removed all of them. An [`EpochCache`] remembers it too.
    deleted_epoch: Option<u8>,
}

impl SmallBatch {
    /// A batch from a client.
    pub fn new(value: u8, produced: Option<(u8, u8)>) -> SmallBatch {
        let record = SmallRecord { value, produced, ..SmallRecord::default() };
        SmallBatch { base: 0, records: [record].into_iter().collect() }
    }
}

impl Extent for SmallBatch {
    fn base(&self) -> Offset {
        Offset(i64::from(self.base))
    }

    fn end(&self) -> Offset {
        self.base().plus(self.records.len() as i64)
    }

    fn last_epoch(&self) -> i32 {
        self.records.last().map_or(0, |record| i32::from(record.epoch))
    }
}

impl SmallLog {
    pub fn records(&self) -> &[SmallRecord] {
        &self.records
    }

    pub fn records_mut(&mut self) -> &mut [SmallRecord] {
        &mut self.records
    }

    /// The records from `from` on, as a leader's shell reads them for a follower.
    pub fn read(&self, from: Offset) -> SmallBatch {
        let skipped = (from.0 - i64::from(self.start)).max(0) as usize;
        let records = self.records.iter().skip(skipped).copied().collect();
        SmallBatch { base: from.0 as u8, records }
    }

    /// The record at `offset`.
    pub fn at(&self, offset: Offset) -> Option<SmallRecord> {
        self.records.get(usize::try_from(offset.0 - i64::from(self.start)).ok()?).copied()
    }

    pub fn flush(&mut self) {
        self.flush_to(self.end());
    }

    /// A flush that has begun when the log ended here.
    pub fn flush_to(&mut self, end: Offset) {
        self.flushed = end.0 as u8;
    }

    /// A power failure after which only the first `kept` of the unflushed records are left.
    pub fn lose_tail(&mut self, kept: u8) {
        let end = Offset(i64::from(self.flushed.saturating_add(kept))).min(self.end());
        self.cut(end);
        self.flushed = self.end().0 as u8;
    }

    fn push(&mut self, record: SmallRecord) {
        self.records.push(record);
        self.deleted_epoch = None;
    }

    fn cut(&mut self, to: Offset) {
        let keep = (to.0 - i64::from(self.start)).max(0) as usize;
        self.records = self.records.iter().take(keep).copied().collect();
    }
}

impl Log for SmallLog {
    type Batch = SmallBatch;

    fn start(&self) -> Offset {
        Offset(i64::from(self.start))
    }

    fn end(&self) -> Offset {
        self.start().plus(self.records.len() as i64)
    }

    fn flushed(&self) -> Offset {
        Offset(i64::from(self.flushed))
    }

    fn last_epoch(&self) -> i32 {
        let last = self.records.last().map(|record| record.epoch);
        last.or(self.deleted_epoch).map_or(0, i32::from)
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let known = self.records.iter().rposition(|record| i32::from(record.epoch) <= epoch);
        match known {
            Some(last) => EpochEnd {
                epoch: i32::from(self.records[last].epoch),
                end: self.start().plus(last as i64 + 1),
            },
            None => {
                let deleted = self.deleted_epoch.map_or(epoch, i32::from);
                EpochEnd { epoch: deleted.min(epoch), end: self.start() }
            }
        }
    }

    fn append(&mut self, batch: SmallBatch) {
        batch.records.iter().for_each(|&record| self.push(record));
    }

    fn truncate(&mut self, to: Offset) {
        self.cut(to);
        self.flushed = self.flushed.min(self.end().0 as u8);
    }

    fn restart_at(&mut self, start: Offset) {
        let start = start.0 as u8;
        *self = SmallLog { start, flushed: start, ..SmallLog::default() };
    }
}

impl DataLog for SmallLog {
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batch: SmallBatch) {
        let epoch = epoch.0 as u8;
        batch.records.iter().for_each(|&record| self.push(SmallRecord { epoch, ..record }));
    }

    fn headers(batch: &SmallBatch) -> impl Iterator<Item = BatchHeader> + '_ {
        let base = batch.base();
        (0..).zip(&batch.records).map(move |(index, record)| header(base.plus(index), record))
    }

    fn producers_at(&self, to: Offset) -> Producers {
        let mut producers = Producers::default();
        let all = self.read(self.start());
        for header in SmallLog::headers(&all).filter(|header| header.end <= to) {
            producers.replay(&header);
        }
        producers
    }

    fn advance_start(&mut self, start: Offset) {
        let rest = self.read(start).records;
        if let Some(last) = self.records.last()
            && rest.is_empty()
        {
            self.deleted_epoch = Some(last.epoch);
        }
        self.start = start.0 as u8;
        self.records = rest;
    }
}

impl RecordedLog for SmallLog {
    fn extents(batch: &SmallBatch) -> BatchSummary {
        let values = SmallLog::headers(batch).zip(&batch.records);
        let extent = (batch.base(), batch.end(), batch.last_epoch());
        BatchSummary::of_batches(
            extent,
            values.map(|(header, record)| (header, record.value.into())),
        )
    }

    fn chunk(bytes: &SmallBatch) -> BatchSummary {
        SmallLog::extents(bytes)
    }

    fn epochs(&self) -> EpochCache {
        let mut epochs = EpochCache::default();
        if let Some(epoch) = self.deleted_epoch {
            epochs.note(epoch.into(), self.start());
        }
        for header in SmallLog::headers(&self.read(self.start())) {
            epochs.note(header.epoch.0, header.base);
        }
        epochs
    }

    fn latest_snapshot(&self) -> Option<SnapshotId> {
        None
    }
}

fn header(base: Offset, record: &SmallRecord) -> BatchHeader {
    let producer = record.produced.map(|(id, sequence)| ProducerBatch {
        id: ProducerId(i64::from(id)),
        epoch: ProducerEpoch(record.producer_epoch.into()),
        first_sequence: i32::from(sequence),
        last_sequence: i32::from(sequence),
        timestamp: 0,
        kind: match record.kind {
            SmallKind::Plain => BatchKind::Plain,
            SmallKind::Transactional => BatchKind::Transactional,
            end => BatchKind::Marker(Marker {
                commits: end == SmallKind::Commit,
                coordinator_epoch: record.value.into(),
            }),
        },
    });
    BatchHeader { base, end: base.plus(1), epoch: LeaderEpoch(i32::from(record.epoch)), producer }
}
