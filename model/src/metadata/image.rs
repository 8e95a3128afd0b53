//! The metadata image: the state of the cluster after a prefix of the metadata log (K4).
//!
//! An image depends only on the replayed records. Copies share their common parts. So it is cheap
//! to keep the committed image beside the controller's latest one, and to give each connection a
//! copy after every record, whatever the size of the cluster.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::access::Acls;
use crate::quota::Quotas;
use crate::shared_map::SharedMap;
use crate::{BrokerEpoch, DirectoryId, Incarnation, NodeId, Offset, Secret, TopicId};

use super::partition::Partition;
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
    /// Topics by their names in metrics (`metric_name`), which must be unique.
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

/// A topic's name in metrics, with `_` for `.`. `None` if no other topic can have the same one.
pub(super) fn metric_name(name: &str) -> Option<String> {
    name.contains(['.', '_']).then(|| name.replace('.', "_"))
}
