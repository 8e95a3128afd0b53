//! The messages between replicas about lost and damaged records (D3, D9).

use kraft_model::replica::{Event, Objection};
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_peer::{Message, Repair, Supply};
use kraft_records::Records;
use tracing::{error, warn};

use super::Shard;
use super::command::Command;
use super::metrics::add;

/// The records in one response, unless a batch is larger.
const SUPPLY_BYTES: usize = 1 << 20;

impl Shard {
    /// False if there is no link yet.
    pub(super) fn send_repair(
        &mut self,
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    ) -> bool {
        let is_sent = self.outside.peers.send(peer, Message::Repair { id, repair }).is_ok();
        if !is_sent {
            self.ensure_link(peer);
        }
        is_sent
    }

    pub(super) fn repair_message(
        &mut self,
        peer: NodeId,
        id: TopicPartition,
        repair: Repair<Records>,
    ) {
        match repair {
            Repair::Objection { broker_epoch, objection } => {
                self.step(id, Event::Objection { follower: peer, broker_epoch, objection });
            }
            Repair::Overruled(objection) => {
                self.step(id, Event::Overruled { leader: peer, objection })
            }
            Repair::Purged(point) => self.purged(peer, id, point),
            Repair::Adopted(point) => self.note_adopted(peer, id, point),
            Repair::Cleaned(point) => self.repairs.note_cleaned(peer, id, point),
            Repair::Wanted { from, to } => self.supply(peer, id, from, to),
            Repair::Found { from, supply } => self.found_records(peer, id, from, supply),
        }
    }

    pub(super) fn overrule(&mut self, id: TopicPartition, follower: NodeId, objection: Objection) {
        // The epochs of a hole may be wrong, and the follower may be the one that can fill it.
        if self.slots.get(&id).is_some_and(|slot| !slot.log.has_holes()) {
            self.send_repair(follower, id, Repair::Overruled(objection));
        }
    }

    /// Sends committed records to a replica with a hole. It gets them from any replica, whatever its role.
    fn supply(&mut self, peer: NodeId, id: TopicPartition, from: Offset, to: Offset) {
        let slot = self
            .slots
            .get(&id)
            .filter(|it| !it.is_offline && it.partition.replicas.contains(&peer));
        let plan = slot.ok_or(Supply::Later).and_then(|slot| {
            let committed = slot.replica.high_watermark();
            match from {
                _ if from < slot.start() || from >= slot.end() => Err(Supply::Never),
                _ if from >= committed => Err(Supply::Later),
                _ => {
                    slot.log.read(from, SUPPLY_BYTES, to.min(committed)).map_err(|_| Supply::Never)
                }
            }
        });
        if let Some(log) = slot.map(|it| it.log.purged()) {
            self.introduce_supply(peer, id, from, log);
        }
        let (peers, handle) = (self.outside.peers.clone(), self.handle.clone());
        drop(kraft_platform::spawn_blocking(move || {
            let read =
                plan.map(|plan| plan.run().ok().and_then(|it| Records::parse_unverified(it).ok()));
            let supply = match read {
                Ok(Some(records)) => Supply::Records(records),
                Ok(None) => {
                    handle.deliver(Command::ReadFailed(id, from));
                    Supply::Later
                }
                Err(lacking) => lacking,
            };
            // The other replica asks again.
            let _ =
                peers.send(peer, Message::Repair { id, repair: Repair::Found { from, supply } });
        }));
    }

    /// D3: the leader has committed other records at these offsets. Unless a user has allowed that, the log is kept
    /// under another name, and this replica begins a new one.
    pub(super) fn give_up(&mut self, id: TopicPartition, from: Offset, to: Offset) {
        let Some(slot) = self.slots.get(&id) else { return };
        add(&self.metrics.records_given_up, to.since(from) as usize);
        let dir = slot.log.dir();
        if slot.settings.unclean {
            return warn!(log = %dir.display(), %from, %to, "committed records are lost in an unclean election");
        }
        error!(
            log = %dir.display(), %from, %to,
            "the leader has committed other records at these offsets while this replica was away: it was elected \
             uncleanly, or had lost records without noticing. This replica's log is set aside"
        );
        self.handle.deliver(Command::SetAside { id, log: slot.log.number() });
    }
}
