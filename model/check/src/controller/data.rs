//! The data of a partition, reduced to one question: which replicas have every acknowledged record?

use kraft_model::metadata::Partition;
use kraft_model::{NodeId, TopicId, TopicPartition};

pub(super) const BROKERS: usize = 3;

pub(super) fn node(index: usize) -> NodeId {
    NodeId(index as i32 + 1)
}

pub(super) fn index(node: NodeId) -> usize {
    (node.0 - 1) as usize
}

/// A set of brokers, as bits.
pub(super) type Brokers = u8;

/// The replicas of one partition, with respect to acknowledged records.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Data {
    /// The topic's id. Zero if the topic does not exist.
    topic: TopicId,
    /// The replicas that have every acknowledged record.
    complete: Brokers,
    /// Whether there is an acknowledged record.
    acknowledged: bool,
    /// Those of them that have stopped uncleanly since the last acknowledgement. Some may have lost
    /// unflushed records, and it is unknown whether the others have.
    unclean: Brokers,
    /// How many unclean stops must not lose a record: the lowest min.insync.replicas since the last
    /// acknowledgement, less one.
    tolerated: u8,
    /// An operator has ordered an unclean election, which is in progress.
    is_unclean_election: bool,
}

impl Data {
    pub(crate) fn is_complete(&self, broker: usize) -> bool {
        self.complete & bit(broker) != 0
    }

    /// The ids of the replicas that have every acknowledged record. Empty if there is none.
    pub fn holders(&self) -> Vec<NodeId> {
        let all = (0..BROKERS).filter(|&it| self.acknowledged && self.is_complete(it));
        all.map(node).collect()
    }

    pub(crate) fn set_unclean(&mut self, is_unclean_election: bool) {
        self.is_unclean_election = is_unclean_election;
    }

    /// The broker has caught up with its leader.
    pub(crate) fn catch_up(&mut self, broker: usize, leader: usize) {
        if self.is_complete(leader) {
            self.complete |= bit(broker);
        }
    }

    /// The broker stops, and cannot prove that its log is complete.
    pub(crate) fn stop_uncleanly(&mut self, broker: usize, loses: bool) {
        if self.acknowledged && self.is_complete(broker) {
            self.unclean |= bit(broker);
            self.complete &= if loses { !bit(broker) } else { Brokers::MAX };
        }
    }

    /// Whether an unclean election is in progress. It may lose acknowledged records.
    pub(crate) fn is_unclean_election(&self) -> bool {
        self.is_unclean_election
    }

    /// Whether an unclean stop has lost acknowledged records.
    pub fn has_lost(&self) -> bool {
        self.unclean & !self.complete != 0
    }

    /// Whether acknowledged records may be lost now.
    pub(crate) fn is_excused(&self) -> bool {
        self.is_unclean_election || self.unclean.count_ones() > u32::from(self.tolerated)
    }

    /// The leader's log becomes the reference, whatever it contains.
    pub fn restart(&mut self, leader: usize) {
        self.complete = bit(leader);
        (self.unclean, self.acknowledged, self.is_unclean_election) = (0, false, false);
    }

    /// Applies the committed partition. A broker that is not a replica deletes its log.
    pub fn update(&mut self, id: TopicPartition, partition: &Partition) {
        let replicas = bits(&partition.replicas);
        if self.topic != id.topic {
            *self = Data { topic: id.topic, ..Data::default() };
        }
        self.complete &= replicas;
        if !self.acknowledged {
            self.complete = replicas;
        }
    }

    pub(crate) fn tolerate_at_most(&mut self, min_isr: usize) {
        self.tolerated = self.tolerated.min(min_isr as u8 - 1);
    }

    /// The leader acknowledges a record, which every member of the maximal ISR has.
    pub fn acknowledge(&mut self, isr: Brokers, min_isr: usize) {
        self.complete = isr;
        self.acknowledged = true;
        self.unclean = 0;
        self.tolerated = min_isr as u8 - 1;
    }
}

pub(super) fn bit(broker: usize) -> Brokers {
    1 << broker
}

pub(super) fn bits(nodes: &[NodeId]) -> Brokers {
    nodes.iter().fold(0, |all, &node| all | bit(index(node)))
}
