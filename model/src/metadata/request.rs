//! Requests to the active controller and its responses. Brokers and controllers exchange them as
//! CBOR, in which a variant is its position: new ones go to the end.

use serde::{Deserialize, Serialize};

use crate::access::{Acl, AclFilter, Client};
use crate::inline::Nodes;
use crate::quota::QuotaChange;
use crate::{
    BrokerEpoch, ClusterId, DirectoryId, ErrorCode, Incarnation, LeaderEpoch, NodeId, Offset,
    PartitionEpoch, Secret, TopicId, TopicPartition,
};

use super::logs::{Inventory, ReportLogs, ReportSpace};
use super::record::{Endpoint, ResourceKind};
use super::users::UserChange;

/// A request to the active controller.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Request {
    RegisterBroker(BrokerRegistration),
    Heartbeat(BrokerHeartbeat),
    UnregisterBroker {
        broker: NodeId,
    },
    CreateTopics {
        topics: Vec<NewTopic>,
        validate_only: bool,
    },
    DeleteTopics {
        topics: Vec<TopicRef>,
    },
    CreatePartitions {
        topics: Vec<CreatePartitions>,
        validate_only: bool,
    },
    AlterConfigs {
        changes: Vec<ConfigChange>,
        validate_only: bool,
    },
    AlterPartition(AlterPartition),
    ElectLeaders(ElectLeaders),
    ReassignPartitions {
        partitions: Vec<ReassignPartition>,
    },
    AllocateProducerIds {
        broker: NodeId,
        epoch: BrokerEpoch,
    },
    AlterUsers(AlterUsers),
    CreateAcls {
        acls: Vec<Acl>,
    },
    DeleteAcls {
        filters: Vec<AclFilter>,
    },
    OfClient(Box<OfClient>),
    AlterQuotas {
        changes: Vec<QuotaChange>,
        validate_only: bool,
    },
    UpdateFeatures {
        updates: Vec<FeatureUpdate>,
        validate_only: bool,
    },
    /// The response is [`Response::RegisterBroker`].
    RegisterWithLogs(BrokerRegistration, Inventory),
    ReportLogs(ReportLogs),
    ReportSpace(ReportSpace),
}

impl Request {
    /// The broker that the request speaks for. It comes from that broker's own process.
    pub fn speaks_for(&self) -> Option<NodeId> {
        match self {
            Request::RegisterBroker(registration) | Request::RegisterWithLogs(registration, _) => {
                Some(registration.broker)
            }
            Request::ReportLogs(reports) => Some(reports.broker),
            Request::ReportSpace(report) => Some(report.broker),
            Request::Heartbeat(heartbeat) => Some(heartbeat.broker),
            Request::AlterPartition(proposals) => Some(proposals.broker),
            Request::AllocateProducerIds { broker, .. } => Some(*broker),
            Request::UnregisterBroker { .. }
            | Request::CreateTopics { .. }
            | Request::DeleteTopics { .. }
            | Request::CreatePartitions { .. }
            | Request::AlterConfigs { .. }
            | Request::ElectLeaders(_)
            | Request::ReassignPartitions { .. }
            | Request::AlterUsers(_)
            | Request::AlterQuotas { .. }
            | Request::CreateAcls { .. }
            | Request::DeleteAcls { .. }
            | Request::UpdateFeatures { .. }
            | Request::OfClient(_) => None,
        }
    }
}

/// A client's request to a cluster with ACLs. Its broker has authorized it, and the controller does so again (A46).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct OfClient {
    pub client: Client,
    /// `allow.everyone.if.no.acl.found` of the broker.
    pub allow_without_acl: bool,
    pub request: Request,
}

/// The response to the request with the same name. An `Err` in a list is the error of one element,
/// with a message for the operator.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Response {
    /// The broker's epoch (B1).
    RegisterBroker(Result<BrokerEpoch, Refusal>),
    Heartbeat(Result<HeartbeatReply, Refusal>),
    UnregisterBroker(Result<(), Refusal>),
    CreateTopics(Vec<(String, Result<TopicCreated, Refusal>)>),
    DeleteTopics(Vec<TopicDeleted>),
    CreatePartitions(Vec<(String, Result<(), Refusal>)>),
    AlterConfigs(Vec<(ResourceKind, String, Result<(), Refusal>)>),
    AlterPartition(Result<Vec<AlterAnswer>, ErrorCode>),
    ElectLeaders(Vec<(TopicPartition, Result<(), ErrorCode>)>),
    ReassignPartitions(Vec<(TopicPartition, Result<(), Refusal>)>),
    /// The first id of a block of [`crate::limits::PRODUCER_ID_BLOCK`].
    AllocateProducerIds(Result<i64, ErrorCode>),
    CreateAcls(Vec<Result<(), Refusal>>),
    /// The deleted ACLs of each filter.
    DeleteAcls(Result<Vec<Vec<Acl>>, Refusal>),
    /// The client is not authorized any more.
    Denied(ErrorCode),
    /// This controller is not active, or no longer (K2). `leader` is the active one, if it is
    /// known.
    NotController {
        leader: Option<NodeId>,
    },
    /// The request or response is too large for a message between nodes.
    TooLarge,
    /// For each user.
    AlterUsers(Vec<(String, Result<(), Refusal>)>),
    /// For each change.
    AlterQuotas(Vec<Result<(), Refusal>>),
    /// All updates are made, or none.
    UpdateFeatures(Result<(), Refusal>),
    ReportLogs(Result<(), ErrorCode>),
    ReportSpace(Result<(), ErrorCode>),
}

/// The result for a topic that was to be deleted: its id and name, or an error.
pub type TopicDeleted = (TopicRef, Result<(TopicId, String), Refusal>);

/// An error code with a message that explains the error and the remedy.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize, thiserror::Error)]
#[error("{code}: {message}")]
pub struct Refusal {
    pub code: ErrorCode,
    pub message: String,
}

impl Refusal {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Refusal {
        Refusal { code, message: message.into() }
    }
}

/// The message is the error's name.
impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Refusal {
        Refusal::new(code, code.name())
    }
}

/// A broker process registers (B1).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct BrokerRegistration {
    pub cluster: ClusterId,
    pub broker: NodeId,
    pub incarnation: Incarnation,
    pub endpoints: Vec<Endpoint>,
    pub features: Vec<(String, i16, i16)>,
    pub rack: Option<String>,
    pub directories: Vec<DirectoryId>,
    /// The broker epoch of the last process on these directories, if they have all records that it
    /// has acknowledged ([`LastProcess`](crate::broker::LastProcess)). Otherwise [`BrokerEpoch::NONE`] (L6).
    pub previous_epoch: BrokerEpoch,
    /// Whether flushed or committed records are missing. The replicas then leave the ISR and the
    /// ELR even if B1 would keep them, except those in the [`Inventory`].
    pub damaged: bool,
}

/// A heartbeat (B2).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct BrokerHeartbeat {
    pub broker: NodeId,
    pub epoch: BrokerEpoch,
    /// The end of the metadata that the broker has replayed.
    pub metadata_offset: Offset,
    pub want_fence: bool,
    pub want_shutdown: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct HeartbeatReply {
    pub is_caught_up: bool,
    pub fenced: bool,
    pub should_shut_down: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct NewTopic {
    pub name: String,
    /// `None` for the controller's `num.partitions`.
    pub partitions: Option<i32>,
    /// `None` for the controller's `default.replication.factor`.
    pub replication_factor: Option<i16>,
    /// The replicas of each partition from 0 on. If empty, the controller chooses them.
    pub assignments: Vec<Vec<NodeId>>,
    pub configs: Vec<(String, String)>,
}

impl NewTopic {
    /// M1
    pub fn is_mirror(&self) -> bool {
        self.configs.iter().any(|(name, _)| name == super::config::MIRROR_SOURCE.name)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct TopicCreated {
    pub id: TopicId,
    pub partitions: i32,
    pub replication_factor: i16,
    /// The topic's own configuration.
    pub configs: Vec<(String, String)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum TopicRef {
    Name(String),
    Id(TopicId),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CreatePartitions {
    pub topic: String,
    /// The new total number of partitions.
    pub total: i32,
    /// The replicas of the new partitions. If empty, the controller chooses them.
    pub assignments: Vec<Vec<NodeId>>,
}

/// Changes to one resource's configuration (IncrementalAlterConfigs).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ConfigChange {
    pub kind: ResourceKind,
    pub resource: String,
    pub ops: Vec<(String, ConfigOp)>,
    /// Replace all of the resource's configuration (AlterConfigs, the older API).
    pub replace: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum ConfigOp {
    Set(String),
    Delete,
    Append(String),
    Subtract(String),
}

/// Passwords to set and to remove (KIP-554).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct AlterUsers {
    pub changes: Vec<UserChange>,
    /// Random bytes, which become [`super::Image::salt_secret`] if the cluster has none.
    #[serde(with = "crate::secret::exposed")]
    pub salt_secret: Secret,
}

/// A new level for a feature.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FeatureUpdate {
    pub name: String,
    pub level: i16,
    /// The level may stay or fall. Otherwise it may stay or rise.
    pub is_downgrade: bool,
}

/// ISR proposals of a leader for its partitions (P3).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct AlterPartition {
    pub broker: NodeId,
    pub epoch: BrokerEpoch,
    pub partitions: Vec<IsrProposal>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct IsrProposal {
    pub id: TopicPartition,
    pub leader_epoch: LeaderEpoch,
    pub partition_epoch: PartitionEpoch,
    pub isr: Nodes,
    /// The broker epochs of the members of `isr`, in the same order, when the leader added them
    /// (KIP-903).
    pub isr_epochs: crate::inline::InlineVec<BrokerEpoch, { crate::limits::MAX_REPLICAS }>,
    pub recovering: bool,
}

/// The response for one partition. A granted ISR is in force only when its record is replayed.
pub type AlterAnswer = (TopicPartition, Result<(), ErrorCode>);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ElectLeaders {
    pub kind: ElectionType,
    /// `None` for every partition that needs an election.
    pub partitions: Option<Vec<TopicPartition>>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ElectionType {
    Preferred,
    Unclean,
}

/// A reassignment (P7). `replicas: None` cancels the present one.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ReassignPartition {
    pub id: TopicPartition,
    pub replicas: Option<Nodes>,
}

/// Why the controller has removed a broker from ISRs, for logs and metrics.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum ShrinkReason {
    SessionTimeout,
    PeerGone,
    ControlledShutdown,
    UncleanRestart,
    Unregistered,
}
