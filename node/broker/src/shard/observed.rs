//! What a shard tells the taps about the topics of clients.

use kraft_base::tap::{Appended, Event, Place, Sender, TapKind, Taps};
use kraft_config::CoordinatorKind;
use kraft_model::TopicPartition;
use kraft_model::log::Log;
use kraft_model::replica::{Acks, BatchHeader};
use kraft_records::RecordBatch;

use super::Shard;
use super::hosted::HostedReplica;

impl Shard {
    fn observed(&self, id: TopicPartition) -> Option<(&Taps, &HostedReplica, Place)> {
        let tap = self.outside.faults.tap(TapKind::Conduct)?;
        let slot = self.slots.get(&id).filter(|slot| !CoordinatorKind::is_internal(&slot.topic))?;
        Some((tap, slot, Place { topic: slot.topic.to_string(), id }))
    }

    /// The replica has got this batch, whose base is where the log has ended.
    pub(super) fn observe_append(&self, id: TopicPartition, batch: RecordBatch, acks: Acks) {
        let Some((tap, slot, place)) =
            self.observed(id).filter(|(_, slot, _)| slot.end() > batch.base)
        else {
            return;
        };
        let header = BatchHeader { epoch: slot.replica.leader_epoch(), ..batch.header() };
        let event = Event::Appended(Appended { place, crc: batch.crc, header });
        // No response follows a marker. Without idempotence, a kill before the response leads to a duplicate.
        match batch.is_control() || header.producer.is_none() && acks == Acks::All {
            true => tap.note(Sender::default(), &event),
            false => tap.note_with_next(Sender::default(), &event),
        }
    }

    pub(super) fn observe_leadership(&self, id: TopicPartition) {
        if let Some((tap, slot, place)) =
            self.observed(id).filter(|(_, slot, _)| slot.replica.is_leader())
        {
            let last_epoch = (slot.start() < slot.end()).then(|| slot.log.last_epoch());
            tap.note(
                Sender::default(),
                &Event::Led {
                    place,
                    epoch: slot.replica.leader_epoch().0,
                    end: slot.end().0,
                    last_epoch,
                },
            );
        }
    }

    pub(super) fn observe_compaction(&self, id: TopicPartition) {
        if let Some((tap, slot, place)) = self.observed(id) {
            tap.note(
                Sender::default(),
                &Event::Compacting { place, below: slot.replica.last_stable().0 },
            );
        }
    }
}
