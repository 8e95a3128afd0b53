//! The settings of the controller's balancer, and what it stores (P9 to P13).

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::collect::CollectByInsert;
use crate::inline::Nodes;
use crate::{NodeId, TopicPartition};

use super::config::{BALANCER_BROKERS, BALANCER_MOVES};
use super::{Image, Partition, ResourceKind};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct BalancerSettings {
    /// Otherwise it only sees its running moves through.
    pub is_on: bool,
    /// For so many checks it waits for a broker that is down, and after an operator's reassignment.
    pub patience: u32,
}

/// A reassignment that the balancer has begun.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct AutoMove {
    pub target: Nodes,
    pub reason: MoveReason,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum MoveReason {
    Dead(NodeId),
    Full(NodeId),
    New(NodeId),
}

impl fmt::Display for MoveReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MoveReason::Dead(broker) => write!(f, "broker {broker} is dead"),
            MoveReason::Full(broker) => write!(f, "a disk of broker {broker} runs full"),
            MoveReason::New(broker) => write!(f, "broker {broker} is new"),
        }
    }
}

pub type AutoMoves = BTreeMap<TopicPartition, AutoMove>;

impl AutoMove {
    pub fn runs_in(&self, partition: &Partition) -> bool {
        partition.is_reassigning() && partition.target() == self.target
    }

    /// Reads the value of [`BALANCER_MOVES`]: `TOPIC_ID:PARTITION:4.5.6:dead:3,...`. Other entries are left out.
    pub fn read_all(value: &str) -> AutoMoves {
        value.split(',').filter_map(AutoMove::read).collect_by_insert()
    }

    fn read(entry: &str) -> Option<(TopicPartition, AutoMove)> {
        let [topic, partition, target, reason, broker] = Vec::from_iter(entry.split(':'))[..]
        else {
            return None;
        };
        let broker = NodeId(broker.parse().ok()?);
        let reason = match reason {
            "dead" => MoveReason::Dead(broker),
            "full" => MoveReason::Full(broker),
            "new" => MoveReason::New(broker),
            _ => return None,
        };
        let id = TopicPartition { topic: topic.parse().ok()?, partition: partition.parse().ok()? };
        Some((id, AutoMove { target: Nodes::try_from_slice(&read_ids(target, '.')).ok()?, reason }))
    }

    pub(super) fn write_all(moves: &AutoMoves) -> String {
        let entries = moves.iter().map(|(id, AutoMove { target, reason })| {
            let (reason, broker) = match reason {
                MoveReason::Dead(broker) => ("dead", broker),
                MoveReason::Full(broker) => ("full", broker),
                MoveReason::New(broker) => ("new", broker),
            };
            format!("{}:{}:{}:{reason}:{broker}", id.topic, id.partition, write_ids(target, "."))
        });
        Vec::from_iter(entries).join(",")
    }
}

fn read_ids(text: &str, separator: char) -> Vec<NodeId> {
    text.split(separator).filter_map(|id| id.parse().ok().map(NodeId)).collect()
}

pub(super) fn write_ids(ids: &[NodeId], separator: &str) -> String {
    Vec::from_iter(ids.iter().map(NodeId::to_string)).join(separator)
}

impl Image {
    /// With those that have ended since the balancer's last check.
    pub fn auto_moves(&self) -> AutoMoves {
        self.config(ResourceKind::Broker, "", BALANCER_MOVES)
            .map(AutoMove::read_all)
            .unwrap_or_default()
    }

    /// The brokers that are not new to the balancer. `None` if it is off, and its moves have ended.
    pub fn known_brokers(&self) -> Option<Vec<NodeId>> {
        self.config(ResourceKind::Broker, "", BALANCER_BROKERS).map(|ids| read_ids(ids, ','))
    }
}
