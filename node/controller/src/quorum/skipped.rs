//! Finds the topics that were deleted in the part of the metadata log that a fetched snapshot replaces.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::log::{Extent, Log};
use kraft_model::metadata::{Image, Record};
use kraft_model::raft::RaftLog;
use kraft_model::{NodeId, Offset, TopicId};

use super::QuorumActor;
use super::replay::split;
use kraft_peer::record;
use kraft_records::Records;

/// A broker's metadata before the snapshot.
pub(super) struct OwnCopy {
    me: NodeId,
    image: Image,
    /// The records after the image. After a start they are not known to be committed yet.
    unreplayed: Vec<Records>,
    end: Offset,
}

impl QuorumActor {
    /// `None` on a node without partitions.
    pub(super) fn own_copy(&self) -> Option<OwnCopy> {
        if !self.config.roles.broker {
            return None;
        }
        let (mut unreplayed, mut from, end) = (Vec::new(), self.replayed, self.log.end());
        while from < end {
            let records = Some(self.log.read(from)).filter(|records| records.end() > from)?;
            from = records.end();
            unreplayed.push(records);
        }
        Some(OwnCopy { me: self.me.id, image: self.committed().clone(), unreplayed, end })
    }
}

impl OwnCopy {
    /// The topics of this copy that `snapshot` lacks. None if the snapshot may not continue this copy: it is restored
    /// from a backup, or lacks this broker's last registration, as that of controllers with new disks would.
    pub(super) fn deleted_in(&self, snapshot: &Image) -> Vec<TopicId> {
        let mut topics: BTreeSet<TopicId> = self.image.topics.keys().copied().collect_by_insert();
        let mut process = self.image.broker(self.me).map(|broker| broker.incarnation);
        let batches = self.unreplayed.iter().flat_map(split);
        for record in batches.filter_map(|batch| record::decode_batch(&batch).ok()).flatten() {
            match record {
                Record::Topic { id, .. } => drop(topics.insert(id)),
                Record::RegisterBroker(registered) if registered.broker == self.me => {
                    process = Some(registered.incarnation);
                }
                _ => {}
            }
        }
        let continues = snapshot.has_gone_on_from(self.end)
            && snapshot.broker(self.me).is_some_and(|it| Some(it.incarnation) == process);
        topics.into_iter().filter(|id| continues && snapshot.topic(*id).is_none()).collect()
    }
}
