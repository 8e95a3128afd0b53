//! Sends records to another replica that has a hole (D9).

use kraft_model::cleaner::{PurgePoint, PurgedLog};
use kraft_model::{NodeId, Offset, TopicPartition};
use kraft_peer::{Message, Repair, Supply};
use kraft_records::Records;

use crate::shard::command::{Command, RepairCommand};
use crate::shard::core::Core;

/// The records in one response, unless a batch is larger.
const SUPPLY_BYTES: usize = 1 << 20;

/// Sends committed records to a replica with a hole. It gets them from any replica, whatever its role.
pub(super) fn supply(core: &Core, peer: NodeId, id: TopicPartition, from: Offset, to: Offset) {
    let slot =
        core.slots.get(&id).filter(|it| !it.is_offline && it.partition.replicas.contains(&peer));
    let plan = slot.ok_or(Supply::Later).and_then(|slot| {
        let committed = slot.replica.high_watermark();
        let first = slot.log.first_outside_holes(from);
        if first >= slot.end() {
            return Err(Supply::Never);
        }
        if first >= committed {
            return Err(Supply::Later);
        }
        // One batch behind the wanted range shows that this replica lacks all of that.
        let below = to.max(first.plus(1)).min(committed);
        Ok((first, slot.log.read(first, SUPPLY_BYTES, below).ok()))
    });
    if let Some(log) = slot.map(|it| it.log.purged()) {
        introduce_supply(core, peer, id, from, log);
    }
    let (peers, handle) = (core.outside.peers.clone(), core.handle.clone());
    drop(kraft_platform::spawn_blocking(move || {
        let read = plan.map(|(first, plan)| {
            let bytes = plan.and_then(|plan| plan.run().ok());
            (first, bytes.and_then(|bytes| Records::parse_unverified(bytes).ok()))
        });
        let supply = match read {
            Ok((_, Some(records))) => Supply::Records(records),
            Ok((first, None)) => {
                handle.deliver(Command::Repair(RepairCommand::ReadFailed(id, first)));
                Supply::Later
            }
            Err(lacking) => lacking,
        };
        // The other replica asks again.
        let _ = peers.send(peer, Message::Repair { id, repair: Repair::Found { from, supply } });
    }));
}

/// C14: precedes the records for a repair. They may lack tombstones that the other replica had, or have keys that it has deleted.
fn introduce_supply(core: &Core, peer: NodeId, id: TopicPartition, from: Offset, log: PurgedLog) {
    if from < log.purge_point.0 {
        core.send_repair(peer, id, Repair::Purged(log.purge_point));
    }
    let cleaned = log.purge_point.max(PurgePoint(log.clean_point));
    if from < cleaned.0 {
        core.send_repair(peer, id, Repair::Cleaned(cleaned));
    }
}
