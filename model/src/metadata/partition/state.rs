//! The metadata of one partition.

use serde::{Deserialize, Serialize};

use crate::inline::Nodes;
use crate::{LeaderEpoch, NodeId, PartitionEpoch};

/// The metadata of a partition. Flat and `Copy`, because the checker has it in its states.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Partition {
    /// In order of preference. During a reassignment: first the target replicas, then those that
    /// will be removed (P7).
    pub replicas: Nodes,
    pub isr: Nodes,
    /// Eligible leader replicas (P6): outside the ISR, but with every committed record.
    pub elr: Nodes,
    /// The last leader when the ISR and the ELR became empty. At most one (P6).
    pub last_known_elr: Nodes,
    pub removing: Nodes,
    pub adding: Nodes,
    pub leader: Option<NodeId>,
    /// The leader was elected uncleanly, and has not reported yet that it has recovered (P5).
    pub recovering: bool,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: PartitionEpoch,
}

/// The min.insync.replicas that applies to a partition (P6, L2). Controller and brokers use this
/// function. During a reassignment the present replicas count.
pub fn effective_min_isr(configured: i32, partition: &Partition) -> usize {
    (configured.max(1) as usize).min(partition.replicas.len().max(1))
}
