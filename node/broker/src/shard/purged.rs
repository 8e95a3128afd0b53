//! C14: a follower that ends below its leader's purge point gets records only when it has taken that point.
//!
//! ```text
//!  follower ── fetch below the point ─▶ leader ── refusal, Purged ─▶ follower discards its log, unless that is empty
//!  follower ── Adopted ───────────────▶ leader ── records
//! ```

use std::collections::BTreeMap;

use kraft_model::cleaner::{PurgePoint, PurgedLog, Purging};
use kraft_model::metadata::FormatLevel;
use kraft_model::replica::FetchPosition;
use kraft_model::{NodeId, Offset, Shipped, TopicPartition};
use kraft_peer::Repair;
use tracing::warn;

use super::Shard;
use super::metrics::add;

/// The purge points that followers have told this shard.
#[derive(Default)]
pub(super) struct Adopted(BTreeMap<(NodeId, TopicPartition), PurgePoint>);

impl Adopted {
    /// The next process of this broker may have another disk.
    pub fn forget(&mut self, peer: NodeId) {
        self.0.retain(|(of, _), _| *of != peer);
    }
}

impl Shard {
    /// Whether the follower may get the records from its position on.
    pub(super) fn may_continue(
        &mut self,
        id: TopicPartition,
        follower: NodeId,
        position: FetchPosition,
    ) -> bool {
        let Some(slot) = self.slots.get(&id) else { return false };
        let point = slot.log.purge_point();
        if point.serves(Shipped, PurgePoint::default(), position.offset) {
            return true;
        }
        let adopted = self.adopted.0.get(&(follower, id)).copied().unwrap_or_default();
        let serves = point.serves(Shipped, adopted, position.offset);
        // An empty log may be a new one. An old one may have the only copy of this log's damaged records.
        if position.offset == position.log_start || !serves && !slot.log.has_holes() {
            self.send_repair(follower, id, Repair::Purged(point));
        }
        serves
    }

    /// Precedes the records for a repair. They may lack tombstones that the other replica had, or have keys that it has deleted.
    pub(super) fn introduce_supply(
        &mut self,
        peer: NodeId,
        id: TopicPartition,
        from: Offset,
        log: PurgedLog,
    ) {
        if from < log.purge_point.0 {
            self.send_repair(peer, id, Repair::Purged(log.purge_point));
        }
        let cleaned = log.purge_point.max(PurgePoint(log.clean_point));
        if from < cleaned.0 && self.image.format_level() >= FormatLevel::PEER_LOGINS {
            self.send_repair(peer, id, Repair::Cleaned(cleaned));
        }
    }

    /// The purge point of the leader, or of a replica that sends records for a repair.
    pub(super) fn purged(&mut self, peer: NodeId, id: TopicPartition, point: PurgePoint) {
        let slot = self.slots.get_mut(&id).filter(|slot| !slot.is_offline);
        let Some(slot) = slot.filter(|slot| slot.partition.replicas.contains(&peer)) else {
            return;
        };
        let is_of_leader = slot.replica.is_follower() && slot.replica.leader() == Some(peer);
        match point.applied_to(slot.log.purged()) {
            Purging::Adopt => slot.log.set_purge_point(point),
            Purging::Discard if is_of_leader => {
                warn!(
                    log = %slot.log.dir().display(), end = %slot.end(), purged = %point.0,
                    "this log is an older copy: it may have keys that were deleted since, so all of it is fetched again"
                );
                add(&self.metrics.damage_found, 1);
                return self.replace_log(id, |disks, old| disks.delete(old.log, &old.topic, id));
            }
            Purging::Discard | Purging::Nothing => {}
        }
        let own = slot.log.purge_point();
        if let Some(failure) = slot.log.failure() {
            let failure = failure.into();
            self.fail(id, &failure);
        } else if is_of_leader {
            self.send_repair(peer, id, Repair::Adopted(own));
        }
    }

    pub(super) fn note_adopted(&mut self, peer: NodeId, id: TopicPartition, point: PurgePoint) {
        self.adopted.0.retain(|(_, id), _| self.slots.contains_key(id));
        if self.slots.get(&id).is_some_and(|slot| slot.leads_with(peer)) {
            self.adopted.0.insert((peer, id), point);
        }
    }

    /// A replica that was elected while it copied the log writes other records below the point that it has taken.
    pub(super) fn fit_purge_point(&mut self, id: TopicPartition) {
        if let Some(slot) = self.slots.get_mut(&id).filter(|slot| slot.replica.is_leader()) {
            slot.log.set_purge_point(slot.log.purge_point().min(PurgePoint(slot.end())));
        }
    }
}
