//! Metadata records, the contents of the quorum's log (as in KIP-631, with Kafka's names).
//!
//! The image changes only when records are replayed ([`super::Image::replay`]). The node encodes
//! them. Each kind has a number and a version, and the repository has golden bytes.

use serde::{Deserialize, Serialize};

use crate::access::Acl;
use crate::inline::Nodes;
use crate::quota::{Entity, QuotaKind, Rate};
use crate::{BrokerEpoch, DirectoryId, Incarnation, NodeId, Secret, TopicId, TopicPartition};

use super::users::{ScramCredential, ScramMechanism};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    RegisterBroker(RegisterBroker),
    UnregisterBroker {
        broker: NodeId,
        epoch: BrokerEpoch,
    },
    BrokerRegistrationChange(BrokerRegistrationChange),
    RegisterController(RegisterController),
    Topic {
        id: TopicId,
        name: String,
    },
    RemoveTopic {
        id: TopicId,
    },
    Partition(PartitionRecord),
    PartitionChange(PartitionChange),
    Config(ConfigRecord),
    FeatureLevel {
        name: String,
        level: i16,
    },
    /// The first producer id after the last block (K6).
    ProducerIds {
        broker: NodeId,
        epoch: BrokerEpoch,
        next: i64,
    },
    /// Clears the ELRs of a topic, or with `None` of all topics: min.insync.replicas has fallen,
    /// and there are too many partitions for a record each (P6).
    ClearElr {
        topic: Option<TopicId>,
    },
    AccessControlEntry(Acl),
    RemoveAccessControlEntry(Acl),
    NoOp,
    /// A user's password for one mechanism, in the form from which brokers verify it.
    UserScramCredential {
        user: String,
        mechanism: ScramMechanism,
        credential: ScramCredential,
    },
    RemoveUserScramCredential {
        user: String,
        mechanism: ScramMechanism,
    },
    /// The secret from which brokers derive a salt for names that no user has.
    SaltSecret {
        #[serde(with = "crate::secret::exposed")]
        secret: Secret,
    },
    /// Sets a quota, or with `None` removes it.
    ClientQuota {
        entity: Entity,
        kind: QuotaKind,
        rate: Option<Rate>,
    },
}

/// A broker's registration (B1). The epoch of a new one is the offset of this record.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct RegisterBroker {
    pub broker: NodeId,
    /// An existing epoch: in a snapshot, and if the same incarnation registers again. `None` for a
    /// new registration.
    #[serde(default)]
    pub epoch: Option<BrokerEpoch>,
    pub incarnation: Incarnation,
    pub endpoints: Vec<Endpoint>,
    /// Feature name, lowest and highest level that the broker supports.
    pub features: Vec<(String, i16, i16)>,
    pub rack: Option<String>,
    pub directories: Vec<DirectoryId>,
    pub fenced: bool,
    pub in_controlled_shutdown: bool,
}

/// The address of a listener.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Endpoint {
    /// The listener's name, e.g. `PLAINTEXT`.
    pub listener: String,
    pub host: String,
    pub port: u16,
    pub protocol: SecurityProtocol,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum SecurityProtocol {
    Plaintext,
    Ssl,
    SaslPlaintext,
    SaslSsl,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct BrokerRegistrationChange {
    pub broker: NodeId,
    pub epoch: BrokerEpoch,
    /// `None` leaves it as it is.
    pub fenced: Option<bool>,
    pub in_controlled_shutdown: Option<bool>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct RegisterController {
    pub controller: NodeId,
    pub incarnation: Incarnation,
    pub endpoints: Vec<Endpoint>,
    pub features: Vec<(String, i16, i16)>,
}

/// A new partition with all its fields (P1).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct PartitionRecord {
    pub id: TopicPartition,
    pub partition: super::Partition,
}

/// Changed fields of a partition (P2). `None` leaves a field as it is. Replaying this adds one to
/// the partition epoch, and one to the leader epoch if `leader` is present.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub struct PartitionChange {
    pub id: TopicPartition,
    pub replicas: Option<Nodes>,
    pub isr: Option<Nodes>,
    pub removing: Option<Nodes>,
    pub adding: Option<Nodes>,
    /// `Some(None)` removes the leader.
    pub leader: Option<Option<NodeId>>,
    pub recovering: Option<bool>,
    pub elr: Option<Nodes>,
    pub last_known_elr: Option<Nodes>,
}

impl PartitionChange {
    /// Whether nothing changes, so that no record is needed (P4).
    pub fn is_empty(&self) -> bool {
        *self == PartitionChange { id: self.id, ..Default::default() }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ResourceKind {
    Topic,
    Broker,
    Group,
    /// A subscription to the metrics of clients.
    ClientMetrics,
}

/// One configuration value; `value: None` removes it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ConfigRecord {
    pub kind: ResourceKind,
    /// The topic's name or the broker's id; empty for the default of all brokers.
    pub resource: String,
    pub name: String,
    pub value: Option<String>,
}
