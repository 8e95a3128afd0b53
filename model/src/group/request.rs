//! Requests to a group's coordinator, and its responses.
//!
//! One type represents all versions of a Kafka API. For an older version, the API adds the missing
//! fields with the values that this version implies (G24).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::metadata::Refusal;
use crate::producer::{Marker, Producer, TransactionVersion};
use crate::replica::Origin;
use crate::{ErrorCode, LeaderEpoch, Offset, TopicId};

use super::consumer::{Beat, ConsumerHeartbeat};
use super::description::{ConsumerGroupDescription, GroupDescription, ListedGroup};
use super::embedded::Protocol;
use super::share::{ShareRequest, ShareResponse};
use super::streams::{StreamsBeat, StreamsGroupDescription, StreamsHeartbeat};

/// The connection of a request that may wait for other members. When it closes, the coordinator
/// receives a [`Notice`](super::Notice) (G17).
pub type Connection = u64;

/// A request to the coordinator of a group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Request {
    Join(Join),
    Sync(Sync),
    Heartbeat(Caller),
    Leave(Leave),
    CommitOffsets(CommitOffsets),
    FetchOffsets(FetchOffsets),
    DeleteOffsets {
        group: String,
        partitions: Vec<(String, i32)>,
    },
    DeleteGroup {
        group: String,
    },
    DescribeGroup {
        group: String,
    },
    /// Commits offsets as a part of a transaction (O5).
    CommitInTransaction(CommitInTransaction),
    /// The marker of a transaction with offsets here (T31).
    EndTransaction {
        producer: Producer,
        marker: Marker,
        origin: Origin,
    },
    /// Lists all groups of this coordinator.
    ListGroups,
    ConsumerHeartbeat(ConsumerHeartbeat),
    DescribeConsumerGroup {
        group: String,
    },
    /// These topics match a pattern by which members of the group subscribe (N17). `version` is
    /// that of the topics among which they were found.
    ResolvePattern {
        group: String,
        pattern: String,
        topics: BTreeSet<String>,
        version: i64,
    },
    Share {
        group: String,
        request: ShareRequest,
    },
    StreamsHeartbeat(Box<StreamsHeartbeat>),
    DescribeStreamsGroup {
        group: String,
    },
    /// Whether a group of any type has this name.
    Exists {
        group: String,
    },
}

/// The response to the request with the same name.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Response {
    Join(Result<Joined, JoinError>),
    Sync(Result<Synced, ErrorCode>),
    Heartbeat(Result<(), ErrorCode>),
    /// A result for each member, in the request's order.
    Leave(Result<Vec<Result<(), ErrorCode>>, ErrorCode>),
    /// The transaction's coordinator must add this log to the transaction first. `since` belongs into the
    /// repeated request.
    JoinTransaction {
        since: Offset,
        /// T21: that of the producer's last marker here; -1 if there is none.
        coordinator_epoch: i32,
    },
    EndTransaction(Result<(), ErrorCode>),
    /// A result for each partition, in the request's order.
    CommitOffsets(Result<Vec<Result<(), ErrorCode>>, ErrorCode>),
    FetchOffsets(Result<Vec<FetchedTopic>, ErrorCode>),
    /// A result for each partition, in the request's order.
    DeleteOffsets(Result<Vec<Result<(), ErrorCode>>, ErrorCode>),
    DeleteGroup(Result<(), ErrorCode>),
    DescribeGroup(Result<GroupDescription, ErrorCode>),
    ListGroups(Vec<ListedGroup>),
    /// This broker does not coordinate the group, or no longer does.
    NotCoordinator,
    ConsumerHeartbeat(Result<Beat, ErrorCode>),
    DescribeConsumerGroup(Result<ConsumerGroupDescription, ErrorCode>),
    ResolvePattern,
    Share(Result<ShareResponse, ErrorCode>),
    StreamsHeartbeat(Result<Box<StreamsBeat>, Refusal>),
    DescribeStreamsGroup(Result<StreamsGroupDescription, ErrorCode>),
    Exists(bool),
}

/// The sender of a request, as the client describes itself.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Caller {
    pub group: String,
    /// Empty if the client has no member id.
    pub member: String,
    /// The instance id of a static member.
    pub instance: Option<String>,
    /// Negative if the client is not a member.
    pub generation: i32,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Join {
    pub connection: Connection,
    /// The number of the client's connection among all that this broker has accepted, from 1. 0 if
    /// it is unknown. A request on an earlier connection than the member's last one is ignored
    /// (G18).
    pub accepted: u64,
    pub group: String,
    /// Empty in the first request of a client.
    pub member: String,
    pub instance: Option<String>,
    pub client_id: String,
    /// The client's address, for descriptions of the group.
    pub client_host: String,
    /// In milliseconds, like all timeouts here.
    pub session_timeout: i32,
    pub rebalance_timeout: i32,
    /// For example `consumer` or `connect`.
    pub protocol_type: String,
    /// In order of preference.
    pub protocols: Vec<Protocol>,
    /// The client joins in two requests: the first one gets a member id (v4 and later).
    pub knows_member_id_required: bool,
    /// The client supports `skip_assignment` (v9 and later).
    pub knows_skip_assignment: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Joined {
    pub member: String,
    pub generation: i32,
    pub protocol_type: String,
    pub protocol: String,
    /// The member that assigns the partitions.
    pub leader: String,
    /// The leader has joined an unchanged group, and must not assign partitions.
    pub skip_assignment: bool,
    /// For the leader: all members with their metadata. Empty for the others.
    pub members: Vec<JoinedMember>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct JoinedMember {
    pub member: String,
    pub instance: Option<String>,
    #[serde(with = "serde_bytes")]
    pub metadata: Vec<u8>,
}

/// Why a client has not joined, and the member id for its next request, if there is one.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct JoinError {
    pub code: ErrorCode,
    pub member: String,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Sync {
    pub connection: Connection,
    pub caller: Caller,
    /// `None` before v5.
    pub protocol_type: Option<String>,
    pub protocol: Option<String>,
    /// From the leader: the assignment of each member. Empty from the others.
    pub assignments: Vec<Assignment>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Assignment {
    pub member: String,
    #[serde(with = "serde_bytes")]
    pub assignment: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Synced {
    pub protocol_type: String,
    pub protocol: String,
    #[serde(with = "serde_bytes")]
    pub assignment: Vec<u8>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Leave {
    pub group: String,
    /// The member id, which administrators leave empty, and the instance id of each member.
    pub members: Vec<(String, Option<String>)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CommitOffsets {
    /// As that of [`Join`] (O3).
    pub accepted: u64,
    pub caller: Caller,
    /// The version of the request. Older clients do not know some errors (O1).
    pub version: i16,
    /// How long the offsets are kept, in milliseconds (v2 to v4).
    pub retention: Option<i64>,
    pub offsets: Vec<OffsetToCommit>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct CommitInTransaction {
    pub producer: Producer,
    /// The transaction's coordinator has added this log to the transaction. It was asked after a response
    /// with this offset (T26).
    pub joined: Option<(Offset, TransactionVersion)>,
    pub commit: CommitOffsets,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct OffsetToCommit {
    pub topic: String,
    pub topic_id: TopicId,
    pub partition: i32,
    pub offset: Offset,
    /// The leader epoch of the last record that was read, if the client knows it.
    pub leader_epoch: Option<LeaderEpoch>,
    pub metadata: String,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FetchOffsets {
    pub caller: Caller,
    /// `None` for all offsets of the group.
    pub topics: Option<Vec<TopicToFetch>>,
    /// Refuse partitions with an open transaction.
    pub require_stable: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct TopicToFetch {
    pub topic: String,
    /// The id of the present topic with this name, because offsets of a deleted topic do not count.
    /// Zero if it is unknown.
    pub id: TopicId,
    pub partitions: Vec<i32>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FetchedTopic {
    pub topic: String,
    pub partitions: Vec<FetchedOffset>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct FetchedOffset {
    pub partition: i32,
    /// The topic of the offset, because an earlier topic with the same name may have been deleted.
    /// Zero if it is unknown.
    pub topic_id: TopicId,
    /// `Ok(None)` if no offset is committed.
    pub committed: Result<Option<Committed>, ErrorCode>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Committed {
    pub offset: Offset,
    pub leader_epoch: Option<LeaderEpoch>,
    pub metadata: String,
}
