//! What clients have written. No cleaning changes it.

use kraft_model::replica::{BatchHeader, BatchKind, Marker, ProducerBatch};
use kraft_model::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    Put(char),
    Delete(char),
    Keyless,
}

impl Record {
    pub fn key(self) -> Option<char> {
        match self {
            Record::Put(key) | Record::Delete(key) => Some(key),
            Record::Keyless => None,
        }
    }
}

/// A batch. Numbers are producers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Write {
    Plain(&'static [Record]),
    Idempotent(u8, &'static [Record]),
    Transactional(u8, &'static [Record]),
    Commit(u8),
    Abort(u8),
    /// An abort with the producer's next epoch, also without a transaction.
    Fence(u8),
    /// A control batch that is no marker.
    Control,
}

/// The key of a control record is the same as a client's key.
const CONTROL: &[Record] = &[Record::Put('a')];

impl Write {
    pub fn producer(self) -> Option<u8> {
        match self {
            Write::Idempotent(id, _) | Write::Transactional(id, _) => Some(id),
            Write::Commit(id) | Write::Abort(id) | Write::Fence(id) => Some(id),
            Write::Plain(_) | Write::Control => None,
        }
    }

    pub fn records(self) -> &'static [Record] {
        match self {
            Write::Plain(all) | Write::Idempotent(_, all) | Write::Transactional(_, all) => all,
            _ => CONTROL,
        }
    }

    pub(crate) fn is_marker(self) -> bool {
        matches!(self, Write::Commit(_) | Write::Abort(_) | Write::Fence(_))
    }

    pub fn is_control(self) -> bool {
        self.is_marker() || self == Write::Control
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Batch {
    pub write: Write,
    pub base: u8,
    pub producer_epoch: u8,
    pub time: i64,
    /// The index of its transaction's marker.
    pub marker: Option<usize>,
    pub is_aborted: bool,
}

impl Batch {
    pub fn base(&self) -> Offset {
        Offset(self.base.into())
    }

    pub fn end(&self) -> Offset {
        self.base().plus(self.write.records().len() as i64)
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self.write, Write::Transactional(..)) && self.marker.is_none()
    }

    /// Whether a consumer of committed records should get its records.
    pub(crate) fn is_visible(&self) -> bool {
        !self.write.is_control() && !self.is_aborted && !self.is_open()
    }

    pub fn records(&self) -> impl Iterator<Item = (Offset, Record)> + use<> {
        (i64::from(self.base)..).map(Offset).zip(self.write.records().iter().copied())
    }

    /// Its offsets serve as sequence numbers.
    pub fn header(&self) -> BatchHeader {
        let marker = |commits| BatchKind::Marker(Marker { commits, coordinator_epoch: 0 });
        let producer = self.write.producer().map(|id| ProducerBatch {
            id: ProducerId(id.into()),
            epoch: ProducerEpoch(self.producer_epoch.into()),
            first_sequence: self.base.into(),
            last_sequence: self.end().0 as i32 - 1,
            timestamp: self.time,
            kind: match self.write {
                Write::Transactional(..) => BatchKind::Transactional,
                Write::Commit(_) => marker(true),
                Write::Abort(_) | Write::Fence(_) => marker(false),
                _ => BatchKind::Plain,
            },
        });
        BatchHeader { base: self.base(), end: self.end(), epoch: LeaderEpoch(0), producer }
    }
}

/// A transaction ends only if it is open.
pub(super) fn may_append(written: &[Batch], write: Write) -> bool {
    !matches!(write, Write::Commit(_) | Write::Abort(_))
        || written.iter().any(|it| it.is_open() && it.write.producer() == write.producer())
}

pub(super) fn append(written: &mut Vec<Batch>, write: Write, time: i64) {
    let (index, base) = (written.len(), written.last().map_or(0, |last| last.end().0 as u8));
    let mut producer_epoch = 0;
    for batch in written.iter_mut().filter(|it| it.write.producer() == write.producer()) {
        producer_epoch = batch.producer_epoch;
        if write.is_marker() && batch.is_open() {
            (batch.marker, batch.is_aborted) = (Some(index), !matches!(write, Write::Commit(_)));
        }
    }
    producer_epoch += u8::from(matches!(write, Write::Fence(_)));
    written.push(Batch { write, base, producer_epoch, time, marker: None, is_aborted: false });
}
