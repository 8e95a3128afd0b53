//! Keeps the ledger of a local cluster: what this shard acknowledges with `acks=all`, and what it deletes on purpose.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use kraft_base::ledger::{Entry, Fact, LedgerWriter, Span, Spans};
use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::{Appended, Origin};
use kraft_model::{NodeId, Offset, TopicPartition};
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

/// A shard's part of the ledger.
pub(super) struct ShardLedger {
    writer: LedgerWriter,
    unsettled: BTreeMap<TopicPartition, FoundRecords>,
}

/// What a log had at a start before which the ledger may have missed acknowledgements.
struct FoundRecords {
    records: Spans,
    /// Whether the first metadata after the start said that this replica has all committed records.
    was_complete: Option<bool>,
}

impl ShardLedger {
    pub(super) fn of(common: &Common, shard: usize) -> Option<ShardLedger> {
        let dir = common.outside.faults.ledger_dir()?;
        let writer = LedgerWriter::new(dir, common.config.node_id, shard);
        Some(ShardLedger { writer, unsettled: BTreeMap::new() })
    }

    fn note(&mut self, id: TopicPartition, fact: Fact, records: &Spans) {
        for &span in records.iter() {
            self.writer.note(Entry::Records { id, fact, span });
        }
    }
}

fn has_all_committed(partition: &Partition, node: NodeId) -> bool {
    !partition.recovering && (partition.isr.contains(&node) || partition.elr.contains(&node))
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
        let mut patched = Spans::default();
        for (_, batch) in patch.iter().flat_map(Records::batches) {
            patched.add(Span::new(batch.leader_epoch.0, batch.base..batch.end()));
        }
        for hole in holes {
            self.note(id, Fact::GivenUp, hole.clone(), &patched);
        }
        self.write_ledger();
    }

    /// The ledger gets these records of the log when this broker has committed them as the leader.
    pub(crate) fn settle_when_leading(&mut self, id: TopicPartition, records: Spans) {
        if let Some(ledger) = &mut self.ledger {
            ledger.unsettled.insert(id, FoundRecords { records, was_complete: None });
        }
    }

    /// Follows each step of a replica.
    pub(super) fn settle_found_records(&mut self, id: TopicPartition) {
        let Some(ledger) = &mut self.ledger else { return };
        let Some(found) = ledger.unsettled.get_mut(&id) else { return };
        let Some(slot) = self.slots.get(&id) else { return };
        let is_complete = has_all_committed(&slot.partition, self.config.node_id);
        let was_complete = *found.was_complete.get_or_insert(is_complete);
        if !slot.replica.is_leader() {
            return;
        }
        let end = found.records.end().unwrap_or_default().min(slot.end());
        if slot.replica.high_watermark() < end {
            return;
        }
        let committed = by_epoch(&slot.log, slot.start()..end).within(&found.records);
        let has_all = found.records.not_below(slot.start()).without(&committed).is_empty();
        ledger.unsettled.remove(&id);
        ledger.note(id, Fact::Acknowledged, &committed);
        // Any other leader may lack acknowledged records that another replica has found.
        if was_complete && has_all {
            ledger.writer.note(Entry::Settled { id, epoch: slot.replica.leader_epoch().0 });
        }
    }

    pub(crate) fn write_ledger(&mut self) {
        if let Some(ledger) = &mut self.ledger {
            ledger.writer.write(self.now);
        }
    }

    /// Starts the sync and the sum in the background, if they are due.
    pub(crate) fn sync_ledger(&mut self) {
        let Some(ledger) = &mut self.ledger else { return };
        ledger.writer.sync(self.now);
        if let Some(job) = ledger.writer.take_sum_job() {
            let image = Arc::clone(&self.image);
            drop(kraft_platform::spawn_blocking(move || {
                job.run(&|topic| image.topic(topic).is_some());
            }));
        }
    }

    pub(super) fn ledger_due(&self) -> Option<Instant> {
        self.ledger.as_ref()?.writer.next_due()
    }

    fn note(&mut self, id: TopicPartition, fact: Fact, offsets: Range<Offset>, except: &Spans) {
        let Some(ledger) = &mut self.ledger else { return };
        let Some(slot) = self.slots.get(&id) else { return };
        let mut records = by_epoch(&slot.log, offsets);
        if !except.is_empty() {
            records = records.without(except);
        }
        ledger.note(id, fact, &records);
    }
}

/// The log's records at these offsets.
pub(crate) fn by_epoch(log: &PartitionLog, offsets: Range<Offset>) -> Spans {
    let mut spans = Spans::default();
    let mut from = offsets.start.max(log.start());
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
