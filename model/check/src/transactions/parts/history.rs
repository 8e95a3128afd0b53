//! Which batches a log must accept, judged from a producer's earlier batches and not from the producer state.

use kraft_model::ErrorCode::{self, *};
use kraft_model::limits::PRODUCER_BATCHES;
use kraft_model::replica::{BatchHeader, BatchKind, Origin, ProducerBatch};
use kraft_model::transaction::TransactionVersion::{One, Two};
use kraft_model::{Offset, ProducerEpoch, ProducerId};

/// The batches and markers of one producer, each after its first offset and before its end.
pub(crate) struct History(Vec<(Offset, ProducerBatch, Offset)>);

impl History {
    pub(crate) fn of(id: ProducerId, log: impl Iterator<Item = BatchHeader>) -> History {
        let own =
            log.filter_map(|it| Some((it.base, it.producer.filter(|it| it.id == id)?, it.end)));
        History(own.collect())
    }

    pub(crate) fn epoch(&self) -> Option<ProducerEpoch> {
        self.0.last().map(|(_, batch, _)| batch.epoch)
    }

    pub(crate) fn end(&self) -> Offset {
        self.0.last().map_or(Offset::ZERO, |&(.., end)| end)
    }

    /// The first offset of the open transaction.
    pub(crate) fn open(&self) -> Option<Offset> {
        let open = self.0.iter().rev().take_while(|(_, it, _)| it.kind == BatchKind::Transactional);
        open.last().map(|&(base, ..)| base)
    }

    /// That of the last marker.
    pub(crate) fn coordinator_epoch(&self) -> Option<i32> {
        self.0.iter().rev().find_map(|(_, batch, _)| match batch.kind {
            BatchKind::Marker(marker) => Some(marker.coordinator_epoch),
            _ => None,
        })
    }

    /// The batches with records in this epoch, the last one first.
    pub(crate) fn sent_in(
        &self,
        epoch: ProducerEpoch,
    ) -> impl Iterator<Item = (Offset, ProducerBatch)> {
        let all = self.0.iter().rev().map(|&(base, batch, _)| (base, batch));
        all.filter(move |(_, it)| it.epoch == epoch && !matches!(it.kind, BatchKind::Marker(_)))
    }

    pub(crate) fn next_sequence(&self, epoch: ProducerEpoch) -> Option<i32> {
        self.sent_in(epoch).next().map(|(_, last)| last.last_sequence.wrapping_add(1) & i32::MAX)
    }

    /// I2: the offset of the batch's first copy.
    pub(crate) fn original(&self, batch: &ProducerBatch) -> Option<Offset> {
        let numbers = |it: &ProducerBatch| (it.first_sequence, it.last_sequence);
        let mut last = self.sent_in(batch.epoch).take(PRODUCER_BATCHES);
        let original = last.find(|(_, it)| numbers(it) == numbers(batch));
        original.filter(|_| self.epoch() == Some(batch.epoch)).map(|(base, _)| base)
    }

    /// The reasons for which a batch or a marker must be refused. The error may be any of them.
    pub(crate) fn refusals(&self, batch: &ProducerBatch, origin: Origin) -> Vec<ErrorCode> {
        let is_marker = matches!(batch.kind, BatchKind::Marker(_));
        if is_marker != matches!(origin, Origin::Marker(_) | Origin::Repair { .. })
            || !is_marker && batch.first_sequence.min(batch.last_sequence) < 0
        {
            return vec![InvalidRecord];
        }
        let mut all = self.refusals_without_sequence(batch, origin);
        if is_marker || all == [InvalidProducerEpoch] {
            return all;
        }
        if let Some(original) = self.original(batch) {
            let has_ended = self.open().is_none_or(|first| original < first);
            if batch.kind == BatchKind::Transactional && has_ended {
                return vec![UnknownProducerId];
            }
            return Vec::new();
        }
        all.extend(self.sequence_refusal(batch, origin));
        all
    }

    /// I4, T19, T23, T24, T26: these rules also apply to offsets.
    pub(crate) fn refusals_without_sequence(
        &self,
        batch: &ProducerBatch,
        origin: Origin,
    ) -> Vec<ErrorCode> {
        let is_fenced = self.epoch() > Some(batch.epoch);
        let continues = self.open().is_some() && self.epoch() == Some(batch.epoch);
        let has_joined = match origin {
            Origin::Joined { since, version } => version == Two || since == self.end(),
            _ => false,
        };
        let reasons = match batch.kind {
            BatchKind::Marker(marker) => vec![
                (is_fenced, InvalidProducerEpoch),
                (
                    continues && origin == Origin::Marker(Two) && batch.epoch.0 < i16::MAX,
                    InvalidProducerEpoch,
                ),
                (
                    self.coordinator_epoch() > Some(marker.coordinator_epoch),
                    TransactionCoordinatorFenced,
                ),
                (
                    matches!(origin, Origin::Repair { since } if since != self.end()),
                    ConcurrentTransactions,
                ),
            ],
            _ if is_fenced => vec![(true, InvalidProducerEpoch)],
            BatchKind::Plain => vec![(self.open().is_some(), InvalidTxnState)],
            BatchKind::Transactional => {
                vec![(!continues && (self.open().is_some() || !has_joined), InvalidTxnState)]
            }
        };
        reasons.into_iter().filter_map(|(applies, error)| applies.then_some(error)).collect()
    }

    /// I3, and T25 for a batch that was not announced.
    fn sequence_refusal(&self, batch: &ProducerBatch, origin: Origin) -> Option<ErrorCode> {
        let joined = match (origin, batch.kind) {
            (Origin::Joined { version, .. }, BatchKind::Transactional) => Some(version),
            _ => None,
        };
        let is_new_epoch = self.epoch().is_some_and(|epoch| epoch < batch.epoch);
        match self.next_sequence(batch.epoch) {
            Some(next) => (batch.first_sequence != next).then_some(OutOfOrderSequenceNumber),
            None if batch.first_sequence == 0 => None,
            None if joined == Some(One) && !is_new_epoch => Some(NotEnoughReplicas),
            None if joined.is_none() && self.0.is_empty() => None,
            None => Some(OutOfOrderSequenceNumber),
        }
    }
}
