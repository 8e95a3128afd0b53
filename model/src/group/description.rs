//! Descriptions of groups for administrators.

use serde::{Deserialize, Serialize};

use super::consumer::{Partitions, Subscriber};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum GroupPhase {
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
    Dead,
    /// The partitions have to be assigned again.
    Assigning,
    /// Members give partitions up, or wait for them.
    Reconciling,
    /// The members of a streams group wait for topics.
    NotReady,
}

/// The protocol that the members of a group speak.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum GroupKind {
    /// A member assigns the partitions.
    Classic,
    /// The coordinator assigns them (KIP-848).
    Consumer,
    /// Members take single records (KIP-932).
    Share,
    /// The coordinator assigns the tasks of Kafka Streams (KIP-1071).
    Streams,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ListedGroup {
    pub group: String,
    pub kind: GroupKind,
    pub protocol_type: String,
    pub phase: GroupPhase,
}

/// A group of the classic protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct GroupDescription {
    pub phase: GroupPhase,
    pub protocol_type: String,
    /// Empty during a rebalance.
    pub protocol: String,
    pub members: Vec<DescribedMember>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct DescribedMember {
    pub member: String,
    pub instance: Option<String>,
    pub client_id: String,
    pub client_host: String,
    /// Empty while the group waits for this member.
    #[serde(with = "serde_bytes")]
    pub metadata: Vec<u8>,
    #[serde(with = "serde_bytes")]
    pub assignment: Vec<u8>,
}

/// A group of the consumer protocol.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct ConsumerGroupDescription {
    pub phase: GroupPhase,
    pub epoch: i32,
    pub assignment_epoch: i32,
    pub assignor: String,
    pub members: Vec<DescribedConsumer>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct DescribedConsumer {
    pub member: String,
    pub epoch: i32,
    pub subscriber: Subscriber,
    /// The partitions that it may be reading.
    pub assigned: Partitions,
    /// The partitions that it will read.
    pub target: Partitions,
}

impl GroupKind {
    /// Kafka's name.
    pub fn name(self) -> &'static str {
        match self {
            GroupKind::Classic => "classic",
            GroupKind::Consumer => "consumer",
            GroupKind::Share => "share",
            GroupKind::Streams => "streams",
        }
    }
}
