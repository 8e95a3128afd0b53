//! The state of idempotent and transactional producers, which depends on the log alone (I1 to I4, T24
//! to T30).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::inline::InlineVec;
use crate::limits::{FORGOTTEN_PRODUCERS, MAX_PRODUCERS, PRODUCER_BATCHES};
use crate::{Offset, ProducerEpoch, ProducerId};

use super::{BatchHeader, BatchKind, ProducerBatch};

/// The producers of one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Producers {
    by_id: BTreeMap<ProducerId, ProducerEntry>,
    /// The producers with an open transaction, by its first offset.
    open: BTreeMap<Offset, ProducerId>,
}

/// One producer's epoch, last batches and open transaction. Snapshot files contain these entries.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ProducerEntry {
    pub id: ProducerId,
    pub epoch: ProducerEpoch,
    /// Those of this epoch, in log order. Empty if the epoch began with a marker.
    pub batches: InlineVec<ProducedBatch, PRODUCER_BATCHES>,
    /// The end of its last batch or marker.
    pub end: Offset,
    /// The largest timestamp of its last batch or marker.
    pub timestamp: i64,
    /// The first offset of its open transaction.
    pub transaction: Option<Offset>,
    /// The epoch of the transaction coordinator that wrote the last marker; -1 if there is none.
    pub coordinator_epoch: i32,
    /// When this replica first noticed that nothing follows the last batch. The records' own
    /// timestamps say nothing: a producer may copy old records.
    pub idle_since: Option<i64>,
}

/// The position of a producer's batch in the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct ProducedBatch {
    pub first_sequence: i32,
    pub last_sequence: i32,
    pub base: Offset,
    /// Exclusive.
    pub end: Offset,
}

/// A producer's state at the leader before a batch of a transaction is appended.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ProducerStanding {
    /// Whether the batch would open a transaction. Otherwise it continues one, or its epoch is fenced (I4).
    pub opens: bool,
    /// T26: the end of what the producer and the transaction coordinator have written about its
    /// transactions.
    pub end: Offset,
    /// T21: the epoch of the transaction coordinator that wrote the last marker; -1 if there is none.
    pub coordinator_epoch: i32,
}

/// A transaction whose marker is in the log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct EndedTransaction {
    pub producer: ProducerId,
    pub first: Offset,
    pub marker: Offset,
    pub commits: bool,
}

impl ProducerEntry {
    fn new(id: ProducerId, epoch: ProducerEpoch) -> ProducerEntry {
        ProducerEntry {
            id,
            epoch,
            batches: InlineVec::new(),
            end: Offset::ZERO,
            timestamp: -1,
            transaction: None,
            coordinator_epoch: -1,
            idle_since: None,
        }
    }

    pub(crate) fn find(&self, batch: &ProducerBatch) -> Option<ProducedBatch> {
        let same = |known: &&ProducedBatch| {
            known.first_sequence == batch.first_sequence
                && known.last_sequence == batch.last_sequence
        };
        self.batches.iter().find(same).copied().filter(|_| self.epoch == batch.epoch)
    }

    /// `None` if it has no batch or marker below `start`, as far as this entry shows.
    fn below(&self, start: Offset) -> Option<ProducerEntry> {
        let mut entry = ProducerEntry { idle_since: None, ..*self };
        if entry.end > start {
            entry.batches.retain(|batch| batch.end <= start);
            entry.end = entry.batches.last()?.end;
            entry.transaction = entry.transaction.filter(|first| *first < entry.end);
        }
        Some(entry)
    }

    fn push(&mut self, batch: ProducedBatch) {
        if self.batches.len() == PRODUCER_BATCHES {
            self.batches.remove(0);
        }
        self.batches.push(batch);
    }
}

impl Producers {
    /// The state from a snapshot file.
    pub fn from_entries(entries: impl IntoIterator<Item = ProducerEntry>) -> Producers {
        let mut producers = Producers::default();
        for entry in entries {
            producers.make_room_for(entry.id);
            producers.by_id.insert(entry.id, entry);
            producers.open.extend(entry.transaction.map(|first| (first, entry.id)));
        }
        producers
    }

    /// The state for a snapshot file, ordered by id.
    pub fn entries(&self) -> impl Iterator<Item = &ProducerEntry> {
        self.by_id.values()
    }

    /// I1: what is known of the batches and markers that end at or below `start`. A replica that takes this, and then the
    /// records from `start` on, recognises each batch that this state does.
    #[must_use]
    pub fn below(&self, start: Offset) -> Producers {
        Producers::from_entries(self.entries().filter_map(|entry| entry.below(start)))
    }

    pub fn get(&self, id: ProducerId) -> Option<&ProducerEntry> {
        self.by_id.get(&id)
    }

    /// For a batch of a transaction in this epoch.
    pub fn standing(&self, id: ProducerId, epoch: ProducerEpoch) -> ProducerStanding {
        let opens = self.get(id).is_none_or(|known| {
            epoch > known.epoch || epoch == known.epoch && known.transaction.is_none()
        });
        let coordinator_epoch = self.get(id).map_or(-1, |known| known.coordinator_epoch);
        ProducerStanding { opens, end: self.end_of(id), coordinator_epoch }
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// The first offset of the oldest open transaction.
    pub fn first_open(&self) -> Option<Offset> {
        self.open.first_key_value().map(|(&first, _)| first)
    }

    pub(crate) fn open_transactions(&self) -> usize {
        self.open.len()
    }

    /// Adds a batch that is in the log. Batches of producers that are not idempotent are ignored.
    /// Returns the transaction that the batch ends.
    pub fn replay(&mut self, header: &BatchHeader) -> Option<EndedTransaction> {
        let batch = header.producer?;
        self.make_room_for(batch.id);
        let fresh = ProducerEntry::new(batch.id, batch.epoch);
        let entry = self.by_id.entry(batch.id).or_insert(fresh);
        if entry.epoch != batch.epoch {
            entry.epoch = batch.epoch;
            entry.batches.clear();
        }
        (entry.end, entry.timestamp, entry.idle_since) = (header.end, batch.timestamp, None);
        if let BatchKind::Marker(marker) = batch.kind {
            entry.coordinator_epoch = marker.coordinator_epoch;
            let first = entry.transaction.take()?;
            self.open.remove(&first);
            let commits = marker.commits;
            return Some(EndedTransaction {
                producer: batch.id,
                first,
                marker: header.base,
                commits,
            });
        }
        entry.push(ProducedBatch {
            first_sequence: batch.first_sequence,
            last_sequence: batch.last_sequence,
            base: header.base,
            end: header.end,
        });
        if batch.kind == BatchKind::Transactional && entry.transaction.is_none() {
            entry.transaction = Some(header.base);
            self.open.insert(header.base, batch.id);
        }
        None
    }

    /// The transactions whose markers are in these batches, which follow this state in the log.
    pub fn ended_in(
        mut self,
        headers: impl IntoIterator<Item = BatchHeader>,
    ) -> Vec<EndedTransaction> {
        headers.into_iter().filter_map(|header| self.replay(&header)).collect()
    }

    /// As [`Producers::replay`]. Also returns the offset below which no later transaction begins.
    pub fn replay_and_look(&mut self, header: &BatchHeader) -> Option<(EndedTransaction, Offset)> {
        let ended = self.replay(header)?;
        Some((ended, self.first_open().unwrap_or(header.end)))
    }

    /// Forgets producers that have been idle for `expiration` milliseconds, unless they have an open
    /// transaction. They are then unknown producers.
    pub fn expire(&mut self, now: i64, expiration: i64) {
        self.by_id.retain(|_, entry| {
            // W2: the clocks may have been set back.
            let since = *entry.idle_since.insert(entry.idle_since.map_or(now, |at| at.min(now)));
            entry.transaction.is_some() || now.saturating_sub(since) < expiration
        });
    }

    /// Whether the state contains a batch that ends above `to`, and so must change if the log is
    /// truncated there.
    pub(crate) fn reach_beyond(&self, to: Offset) -> bool {
        self.by_id.values().any(|entry| entry.end > to)
    }

    /// The number of producers is limited. Beyond the limit those whose last batches are furthest
    /// back in the log are forgotten, so every replica of that log forgets the same ones. A producer
    /// with an open transaction is never forgotten (T30): consumers could then read its records.
    fn make_room_for(&mut self, id: ProducerId) {
        if self.by_id.len() < MAX_PRODUCERS || self.by_id.contains_key(&id) {
            return;
        }
        let others = self.by_id.values().filter(|entry| entry.transaction.is_none());
        let mut idle: Vec<_> = others.map(|entry| (entry.end, entry.id)).collect();
        if idle.len() > FORGOTTEN_PRODUCERS {
            idle.select_nth_unstable(FORGOTTEN_PRODUCERS);
        }
        for (_, id) in idle.iter().take(FORGOTTEN_PRODUCERS) {
            self.by_id.remove(id);
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::super::Marker;
    use super::*;
    use crate::LeaderEpoch;

    pub(crate) fn batch(epoch: i16, first: i32, last: i32) -> ProducerBatch {
        ProducerBatch {
            id: ProducerId(7),
            epoch: ProducerEpoch(epoch),
            first_sequence: first,
            last_sequence: last,
            timestamp: i64::from(last),
            kind: BatchKind::Plain,
        }
    }

    pub(crate) fn at(base: i64, producer: ProducerBatch) -> BatchHeader {
        let (base, epoch) = (Offset(base), LeaderEpoch(0));
        BatchHeader { base, end: base.plus(1), epoch, producer: Some(producer) }
    }

    pub(crate) fn after(batches: &[ProducerBatch]) -> Producers {
        let mut producers = Producers::default();
        for (base, &producer) in (0..).zip(batches) {
            producers.replay(&at(base, producer));
        }
        producers
    }

    #[test]
    fn entries_restore_the_producer_state_and_idle_producers_expire() {
        let mut known = after(&[batch(0, 0, 3), batch(0, 4, 9)]);
        assert_eq!(Producers::from_entries(known.entries().copied()), known);
        known.expire(1_000, 10);
        known.expire(1_009, 10);
        assert_eq!((known.len(), known.is_empty()), (1, false));
        known.replay(&at(2, batch(0, 10, 10)));
        known.expire(1_010, 10);
        assert!(!known.is_empty(), "it is not idle, however old its records are");
        known.expire(1_020, 10);
        assert!(known.is_empty());
    }

    #[test]
    fn the_state_below_any_offset_and_the_later_batches_give_the_whole_state() {
        let plain = |sequence| batch(0, sequence, sequence);
        let transactional = |epoch, sequence| ProducerBatch {
            kind: BatchKind::Transactional,
            ..batch(epoch, sequence, sequence)
        };
        let commit = BatchKind::Marker(Marker { commits: true, coordinator_epoch: 3 });
        let marker = ProducerBatch { kind: commit, ..batch(1, -1, -1) };
        let logs = [
            (0..8).map(plain).collect(),
            vec![transactional(0, 0), transactional(0, 1)],
            vec![transactional(0, 0), marker],
            vec![plain(0), transactional(0, 1), transactional(0, 2)],
        ];
        for log in logs {
            let whole = after(&log);
            for start in 0..=log.len() {
                let mut copy = whole.below(Offset(start as i64));
                assert!(!copy.reach_beyond(Offset(start as i64)));
                for (base, &later) in (0..).zip(&log).skip(start) {
                    copy.replay(&at(base, later));
                }
                assert_eq!(copy, whole, "from {start} on");
            }
        }
    }

    #[test]
    fn the_longest_idle_producer_is_forgotten_first() {
        let mut producers = Producers::default();
        for id in 0..=MAX_PRODUCERS as i64 {
            let producer = ProducerBatch { id: ProducerId(id), ..batch(0, 0, 0) };
            producers.replay(&at(id, producer));
        }
        let kept = producers.entries().map(|entry| entry.id.0 as usize);
        assert!(kept.eq(FORGOTTEN_PRODUCERS..=MAX_PRODUCERS));
    }

    #[test]
    fn a_transaction_is_open_from_its_first_batch_to_its_marker() {
        let transactional = ProducerBatch { kind: BatchKind::Transactional, ..batch(0, 0, 0) };
        let mut producers = after(&[batch(0, 0, 0)]);
        assert_eq!(producers.first_open(), None);
        assert_eq!(producers.replay(&at(1, transactional)), None);
        assert_eq!(producers.replay(&at(2, transactional)), None);
        assert_eq!(producers.first_open(), Some(Offset(1)));
        let opens = |producers: &Producers| {
            [0, 1].map(|epoch| producers.standing(ProducerId(7), ProducerEpoch(epoch)).opens)
        };
        assert_eq!(opens(&producers), [false, true]);
        let marker = Marker { commits: true, coordinator_epoch: 3 };
        let end = ProducerBatch { kind: BatchKind::Marker(marker), ..batch(1, -1, -1) };
        let ended = EndedTransaction {
            producer: ProducerId(7),
            first: Offset(1),
            marker: Offset(3),
            commits: true,
        };
        assert_eq!(producers.replay(&at(3, end)), Some(ended));
        assert_eq!(producers.replay(&at(4, end)), None, "a second marker ends nothing");
        assert_eq!(opens(&producers), [false, true], "the first epoch is fenced");
        assert_eq!(producers.first_open(), None);
    }

    #[test]
    fn producers_with_an_open_transaction_are_never_forgotten() {
        let transactional = ProducerBatch { kind: BatchKind::Transactional, ..batch(0, 0, 0) };
        let mut producers = after(&[transactional]);
        for id in 100..=100 + MAX_PRODUCERS as i64 {
            let producer = ProducerBatch { id: ProducerId(id), ..batch(0, 0, 0) };
            producers.replay(&at(id, producer));
        }
        producers.expire(0, 10);
        producers.expire(10, 10);
        assert_eq!((producers.len(), producers.first_open()), (1, Some(Offset::ZERO)));
    }
}
