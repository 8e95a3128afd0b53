//! A partition's log with whole batch headers, and with its index of aborted transactions.

use kraft_model::epochs::EpochCache;
use kraft_model::log::{Extent, Log, SnapshotId};
use kraft_model::replica::{
    BatchHeader, BatchKind, DataLog, EndedTransaction, Marker, ProducerBatch, Producers,
};
use kraft_model::trace::{BatchSummary, RecordedLog};
use kraft_model::transaction::Producer;
use kraft_model::{EpochEnd, LeaderEpoch, Offset};

/// A transaction as its client sees it: the numbers of the transactional id and of the transaction.
pub(super) type Tag = (usize, usize);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Batch {
    pub header: BatchHeader,
    /// Only the invariants read it.
    pub tag: Option<Tag>,
}

/// Consecutive batches.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Batches(pub Vec<Batch>);

/// It begins at 0, and is always flushed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct BatchLog {
    pub batches: Batches,
    /// In the order of the markers, each with the offset below which no later one begins.
    aborted: Vec<(EndedTransaction, Offset)>,
}

impl Batch {
    /// A batch that has no offsets yet.
    pub(super) fn new(producer: Option<ProducerBatch>, tag: Option<Tag>) -> Batch {
        let more = producer.map_or(0, |it| it.last_sequence.wrapping_sub(it.first_sequence) & 1);
        let (base, end) = (Offset::ZERO, Offset(1 + i64::from(more)));
        Batch { header: BatchHeader { base, end, epoch: LeaderEpoch::UNKNOWN, producer }, tag }
    }
}

/// The fields of a batch with one or two records. After 2^31-1 the sequence numbers begin at 0.
pub(super) fn records(
    producer: Producer,
    first_sequence: i32,
    count: i32,
    kind: BatchKind,
) -> ProducerBatch {
    let last_sequence = first_sequence.wrapping_add(count - 1) & i32::MAX;
    let Producer { id, epoch } = producer;
    ProducerBatch { id, epoch, first_sequence, last_sequence, timestamp: 0, kind }
}

pub(super) fn marker(producer: Producer, commits: bool, coordinator_epoch: i32) -> ProducerBatch {
    let kind = BatchKind::Marker(Marker { commits, coordinator_epoch });
    ProducerBatch { first_sequence: -1, last_sequence: -1, ..records(producer, 0, 1, kind) }
}

pub(super) fn batch_in_words(batch: Option<ProducerBatch>) -> String {
    let Some(batch) = batch else { return "plain".to_owned() };
    let (first, last) = (batch.first_sequence, batch.last_sequence);
    let what = match batch.kind {
        BatchKind::Plain => format!("idempotent sequence {first} to {last}"),
        BatchKind::Transactional => format!("transactional sequence {first} to {last}"),
        BatchKind::Marker(Marker { commits, coordinator_epoch }) => {
            format!(
                "{} by coordinator {coordinator_epoch}",
                if commits { "commit" } else { "abort" }
            )
        }
    };
    format!("{what} of producer {}/{}", batch.id.0, batch.epoch.0)
}

impl BatchLog {
    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = BatchHeader> + '_ {
        self.batches.0.iter().map(|batch| batch.header)
    }

    pub(super) fn read(&self, from: Offset, below: Offset) -> Batches {
        let batches = self.batches.0.iter().filter(|it| (from..below).contains(&it.header.base));
        Batches(batches.copied().collect())
    }

    /// T28: the aborted transactions with records in this range. As in the index on disk, the search ends at the
    /// first entry that promises that there are no more.
    pub(super) fn aborted(&self, from: Offset, below: Offset) -> Vec<EndedTransaction> {
        let mut found = Vec::new();
        for &(aborted, stable) in self.aborted.iter().filter(|(it, _)| it.marker >= from) {
            found.extend(Some(aborted).filter(|it| it.first < below));
            if stable >= below {
                break;
            }
        }
        found
    }

    pub(super) fn in_words(&self) -> String {
        format!(
            "[{}]",
            self.all().map(|it| batch_in_words(it.producer)).collect::<Vec<_>>().join(", ")
        )
    }
}

impl Extent for Batches {
    fn base(&self) -> Offset {
        self.0.first().map_or(Offset::ZERO, |batch| batch.header.base)
    }

    fn end(&self) -> Offset {
        self.0.last().map_or(Offset::ZERO, |batch| batch.header.end)
    }

    fn last_epoch(&self) -> i32 {
        self.0.last().map_or(0, |batch| batch.header.epoch.0)
    }
}

impl Log for BatchLog {
    type Batch = Batches;

    fn start(&self) -> Offset {
        Offset::ZERO
    }

    fn end(&self) -> Offset {
        self.batches.end()
    }

    fn flushed(&self) -> Offset {
        self.end()
    }

    fn last_epoch(&self) -> i32 {
        self.batches.last_epoch()
    }

    fn end_of_epoch(&self, epoch: i32) -> EpochEnd {
        let last = self.all().rfind(|header| header.epoch.0 <= epoch);
        let none = EpochEnd { epoch, end: Offset::ZERO };
        last.map_or(none, |last| EpochEnd { epoch: last.epoch.0, end: last.end })
    }

    fn append(&mut self, batches: Batches) {
        self.batches.0.extend(batches.0);
    }

    fn truncate(&mut self, to: Offset) {
        self.batches.0.retain(|batch| batch.header.end <= to);
        self.aborted.retain(|(aborted, _)| aborted.marker < to);
    }

    fn restart_at(&mut self, _: Offset) {
        unreachable!("no leader deletes records")
    }
}

impl RecordedLog for BatchLog {
    fn extents(batches: &Batches) -> BatchSummary {
        let extent = (batches.base(), batches.end(), batches.last_epoch());
        BatchSummary::of_batches(extent, BatchLog::headers(batches).map(|header| (header, 0)))
    }

    fn chunk(bytes: &Batches) -> BatchSummary {
        BatchLog::extents(bytes)
    }

    fn epochs(&self) -> EpochCache {
        let mut epochs = EpochCache::default();
        for header in self.all() {
            epochs.note(header.epoch.0, header.base);
        }
        epochs
    }

    fn latest_snapshot(&self) -> Option<SnapshotId> {
        None
    }
}

impl DataLog for BatchLog {
    fn append_as_leader(&mut self, epoch: LeaderEpoch, batches: Batches) {
        for Batch { header, tag } in batches.0 {
            let (base, end) = (self.end(), self.end().plus(header.end.since(header.base)));
            self.batches.0.push(Batch { header: BatchHeader { base, end, epoch, ..header }, tag });
        }
    }

    fn headers(batches: &Batches) -> impl Iterator<Item = BatchHeader> + '_ {
        batches.0.iter().map(|batch| batch.header)
    }

    fn producers_at(&self, to: Offset) -> Producers {
        let mut producers = Producers::default();
        for header in self.all().filter(|header| header.end <= to) {
            producers.replay(&header);
        }
        producers
    }

    fn note_aborted(&mut self, aborted: &EndedTransaction, stable: Offset) {
        self.aborted.push((*aborted, stable));
    }

    fn advance_start(&mut self, _: Offset) {
        unreachable!("no leader deletes records")
    }
}
