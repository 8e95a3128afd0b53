//! The metadata image: the state of the cluster after a prefix of the metadata log (K4).
//!
//! An image depends only on the replayed records. Copies share their common parts. So it is cheap
//! to keep the committed image beside the controller's latest one, and to give each connection a
//! copy after every record, whatever the size of the cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::Acls;
use crate::inline::Nodes;
use crate::quota::Quotas;
use crate::shared_map::SharedMap;
use crate::{
    BrokerEpoch, DirectoryId, Incarnation, LeaderEpoch, NodeId, Offset, PartitionEpoch, Secret,
    TopicId,
};

use super::record::{Endpoint, RegisterController, ResourceKind};
use super::users::{ScramCredential, ScramMechanism};

/// The state of the cluster after the records below `end`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Image {
    /// The offset after the last replayed record.
    pub end: Offset,
    pub brokers: SharedMap<NodeId, Arc<Broker>>,
    pub controllers: SharedMap<NodeId, Arc<RegisterController>>,
    pub topics: SharedMap<TopicId, Arc<Topic>>,
    /// Topics by name.
    pub topic_ids: SharedMap<Arc<str>, TopicId>,
    /// Topics by their names in metrics ([`metric_name`]), which must be unique.
    pub metric_names: SharedMap<String, TopicId>,
    /// Dynamic configuration. That of a topic is deleted with it.
    pub configs: SharedMap<(ResourceKind, String), Arc<Configs>>,
    pub acls: Acls,
    pub quotas: Quotas,
    /// The levels of features, `metadata.version` among them (K5).
    pub features: SharedMap<String, i16>,
    /// The first producer id of the next block (K6).
    pub next_producer_id: i64,
    /// The users who can log in by SCRAM, by name and mechanism.
    pub users: SharedMap<(String, ScramMechanism), Arc<ScramCredential>>,
    /// The secret from which brokers derive a salt for names that no user has. It is empty until the
    /// first user is added.
    pub salt_secret: Secret,
}

/// Configuration values by key.
pub type Configs = BTreeMap<String, String>;

/// A registered broker (B1 to B5).
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Broker {
    pub id: NodeId,
    pub epoch: BrokerEpoch,
    pub incarnation: Incarnation,
    pub endpoints: Vec<Endpoint>,
    pub features: Vec<(String, i16, i16)>,
    pub rack: Option<String>,
    pub directories: Vec<DirectoryId>,
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
}

impl Broker {
    /// B5: whether the broker can lead partitions and be in ISRs.
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Topic {
    pub id: TopicId,
    pub name: Arc<str>,
    pub partitions: Partitions,
}

/// A topic's partitions by number, from 0 without gaps.
pub type Partitions = SharedMap<i32, Partition>;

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

/// A topic's name in metrics, with `_` for `.`. `None` if no other topic can have the same one.
pub(super) fn metric_name(name: &str) -> Option<String> {
    name.contains(['.', '_']).then(|| name.replace('.', "_"))
}

/// The min.insync.replicas that applies to a partition (P6, L2). Controller and brokers use this
/// function. During a reassignment the present replicas count.
pub fn effective_min_isr(configured: i32, partition: &Partition) -> usize {
    (configured.max(1) as usize).min(partition.replicas.len().max(1))
}
