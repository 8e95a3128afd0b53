//! Keeps the ledger of a local cluster: what this shard acknowledges with `acks=all`, and what it deletes on purpose.

use std::ops::Range;
use std::time::Instant;

use kraft_base::ledger::{Entry, Fact, LedgerWriter, Span, Spans};
use kraft_model::log::Log;
use kraft_model::replica::{Appended, Origin};
use kraft_model::{Offset, TopicPartition};
use kraft_records::Records;
use kraft_storage::PartitionLog;

use super::Core;
use crate::shard::common::Common;

/// A batch with `acks=all`, whose offsets only its response will show.
#[derive(Clone, Copy)]
pub(crate) struct AwaitedBatch {
    pub id: TopicPartition,
    pub origin: Origin,
    pub offsets: i64,
}

pub(super) fn ledger_writer(common: &Common, shard: usize) -> Option<LedgerWriter> {
    let dir = common.outside.faults.ledger_dir()?;
    Some(LedgerWriter::new(dir, common.config.node_id, shard))
}

impl Core {
    pub(crate) fn keeps_ledger(&self) -> bool {
        self.ledger.is_some()
    }

    /// The response must wait for [`Core::write_ledger`].
    pub(crate) fn note_acknowledged(&mut self, batch: AwaitedBatch, appended: Appended) {
        let base = match batch.origin {
            // M1, M2: these were not written.
            Origin::Marker(_) | Origin::Mirror { .. } if appended.duplicate => return,
            Origin::Mirror { .. } => appended.base.plus(-batch.offsets),
            _ => appended.base,
        };
        self.note(batch.id, Fact::Acknowledged, base..base.plus(batch.offsets), &Spans::default());
    }

    /// Comes before the log's start moves, so that a kill cannot make a deletion look like a loss.
    pub(super) fn note_deleted(&mut self, id: TopicPartition, offsets: Range<Offset>) {
        self.note(id, Fact::Deleted, offsets, &Spans::default());
        self.write_ledger();
    }

    /// D9: a repair will write gaps for the records of these holes that are not in `patch`.
    pub(crate) fn note_given_up(
        &mut self,
        id: TopicPartition,
        holes: &[Range<Offset>],
        patch: &[Records],
    ) {
        let batches = patch.iter().flat_map(Records::batches);
        let patched: Spans =
            batches.map(|(_, it)| Span::new(it.leader_epoch.0, it.base..it.end())).collect();
        holes.iter().for_each(|hole| self.note(id, Fact::GivenUp, hole.clone(), &patched));
        self.write_ledger();
    }

    pub(crate) fn write_ledger(&mut self) {
        let Some(ledger) = &mut self.ledger else { return };
        ledger.write(self.now, &|topic| self.image.topic(topic).is_some());
    }

    pub(crate) fn sync_ledger(&mut self) {
        if let Some(ledger) = &mut self.ledger {
            ledger.sync(self.now);
        }
    }

    pub(super) fn ledger_due(&self) -> Option<Instant> {
        self.ledger.as_ref()?.next_due()
    }

    fn note(&mut self, id: TopicPartition, fact: Fact, offsets: Range<Offset>, except: &Spans) {
        let Some((ledger, slot)) = self.ledger.as_mut().zip(self.slots.get(&id)) else { return };
        let mut spans = by_epoch(&slot.log, offsets);
        if !except.is_empty() {
            spans = spans.without(except);
        }
        spans.iter().for_each(|&span| ledger.note(Entry { id, fact, span }));
    }
}

/// The log's records at these offsets.
fn by_epoch(log: &PartitionLog, offsets: Range<Offset>) -> Spans {
    let (mut spans, mut from) = (Spans::default(), offsets.start.max(log.start()));
    while from < offsets.end {
        // Only damage at the log's start has no epoch.
        let Some(epoch) = log.epoch_at(from) else {
            from = from.plus(1);
            continue;
        };
        let end = log.end_of_epoch(epoch.0).end;
        // The last epoch has no end here, so that the ledger also shows an acknowledgement beyond the log.
        let to = if end <= from || end == log.end() { offsets.end } else { end.min(offsets.end) };
        spans.add(Span::new(epoch.0, from..to));
        from = to;
    }
    spans
}
