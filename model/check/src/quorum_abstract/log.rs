//! A log of a few bytes that is always flushed.

use std::hash::{Hash, Hasher};

use kraft_model::log::{Extent, Log};
use kraft_model::raft::{RaftLog, SnapshotId, Voters, VotersRecord};
use kraft_model::{Epoch, EpochEnd, NodeId, Offset};

/// The capacity of a log: one LeaderChange record for each epoch, and the proposals.
const CAPACITY: usize = 8;

/// A record: the epoch in the upper bits, and the number of the proposal in the lower ones, 0 for a
/// LeaderChange record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Record(u8);

impl Record {
    pub(super) fn new(epoch: Epoch, number: u8) -> Self {
        Record((epoch.0 as u8) << 4 | number)
    }

    /// Whether it is a record of the controller, not of the quorum itself.
    pub(super) fn is_data(self) -> bool {
        self.0 & 15 > 0
    }
}

impl std::fmt::Display for Record {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "<{},{}>", self.0 >> 4, self.0 & 15)
    }
}

impl kraft_model::invariant::quorum::Entry for Record {
    fn epoch(&self) -> i32 {
        i32::from(self.0 >> 4)
    }
}

/// The records from offset 0 on. The unused places are zero, so equal logs have equal bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct FlushedLog {
    len: u8,
    records: [Record; CAPACITY],
}

/// Hashes one word. No record is zero, so the length follows from it.
impl Hash for FlushedLog {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(u64::from_le_bytes(self.records.map(|record| record.0)));
    }
}

impl FlushedLog {
    pub(super) fn as_slice(&self) -> &[Record] {
        &self.records[..usize::from(self.len)]
    }

    fn push(&mut self, record: Record) {
        self.records[usize::from(self.len)] = record;
        self.len += 1;
    }

    #[must_use]
    pub(super) fn prefix(mut self, len: usize) -> Self {
        self.records[len..].fill(Record::default());
        self.len = len as u8;
        self
    }
}

/// The batch of a response: one record, so that a record of an earlier epoch can arrive without the
/// record that would commit it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct SingleRecord {
    pub(super) base: Offset,
    pub(super) record: Record,
}

impl Extent for SingleRecord {
    fn base(&self) -> Offset {
        self.base
    }

    fn end(&self) -> Offset {
        self.base.plus(1)
    }

    fn last_epoch(&self) -> i32 {
        kraft_model::invariant::quorum::Entry::epoch(&self.record)
    }
}

impl Log for FlushedLog {
    type Batch = SingleRecord;

    fn start(&self) -> Offset {
        Offset::ZERO
    }

    fn end(&self) -> Offset {
        Offset(i64::from(self.len))
    }

    fn flushed(&self) -> Offset {
        self.end()
    }

    fn last_epoch(&self) -> i32 {
        self.as_slice().last().map_or(0, kraft_model::invariant::quorum::Entry::epoch)
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let epoch_of = kraft_model::invariant::quorum::Entry::epoch;
        let records = self.as_slice();
        let end = records.iter().take_while(|&record| epoch_of(record) <= epoch).count();
        let epoch = if end == 0 { epoch } else { epoch_of(&records[end - 1]) };
        EpochEnd { epoch, end: Offset(end as i64) }
    }

    fn append(&mut self, batch: SingleRecord) {
        self.push(batch.record);
    }

    fn truncate(&mut self, to: Offset) {
        *self = self.prefix(to.0 as usize);
    }

    fn restart_at(&mut self, _: Offset) {
        unreachable!("this model takes no snapshots")
    }
}

impl RaftLog for FlushedLog {
    fn read(&self, from: Offset) -> SingleRecord {
        SingleRecord { base: from, record: self.as_slice()[from.0 as usize] }
    }

    fn append_as_leader(&mut self, _: Epoch, batch: SingleRecord) {
        self.append(batch);
    }

    fn append_leader_change(&mut self, epoch: Epoch, _: NodeId) {
        self.push(Record::new(epoch, 0));
    }

    /// The quorum is static.
    fn voters_below(&self, _: Offset) -> Option<VotersRecord> {
        None
    }

    fn append_voters(&mut self, _: Epoch, _: &Voters) {
        unreachable!("this quorum is a static one")
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        None
    }

    fn read_snapshot(&self, _: SnapshotId, _: u64) -> Option<(SingleRecord, bool)> {
        None
    }

    fn is_damaged(&self) -> bool {
        false
    }

    fn cut_to_snapshot(&mut self, _: SnapshotId) {
        unreachable!("this model takes no snapshots")
    }
}
