//! The APIs that are served: one table, and a file for each API or for a few related ones.
//!
//! Each request implements [`Api`], whose `answer` checks only the request's form. The controller decides about the
//! cluster, and a partition's leader about the partition; [`Call`] is the way to both.

// The trait allows any type that becomes a `Reply`; each API names its own.
#![allow(refining_impl_trait)]

mod acls;
mod alter_configs;
mod api_versions;
mod cluster;
mod config_resources;
mod configs;
mod consumer_groups;
mod delegation_tokens;
mod delete_records;
mod delete_topics;
mod described_keys;
mod described_transactions;
mod elect_leaders;
mod features;
mod fetch;
mod fetch_asked;
mod fetched;
mod find_coordinator;
mod group_members;
mod groups;
mod init_producer_id;
mod list_offsets;
mod log_dirs;
mod loggers;
mod metadata;
mod offset_commit;
mod offset_fetch;
mod offset_for_leader_epoch;
mod produce;
mod quorum;
mod quotas;
mod reassignments;
mod repeats;
mod sasl;
mod scram;
mod topic_partitions;
mod topics;
mod transactions;
mod txn_offset_commit;
mod voters;
mod wire;
mod write_txn_markers;

use bytes::Bytes;
use proto_kafka::error::ProtoError;
use proto_kafka::messages::*;
use proto_kafka::protocol::{Decodable, Request};

use super::access::{Granted, Operation, Resource, WholeCluster};
use super::api::{Api, Reply, Throttled, Versions};
use super::call::Call;
use super::messages::{
    AddRaftVoterRequest, DescribeLogDirsRequest, ListOffsetsRequest, OffsetCommitRequest,
    OffsetFetchRequest, WriteTxnMarkersRequest,
};
use super::schema::Schema;
use super::shapes;

/// An API without its type.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub key: i16,
    /// The first and last version that are served.
    pub min: i16,
    pub max: i16,
    pub advertised_from: i16,
    pub is_for_controller: bool,
    pub needs_client_id: bool,
    pub schema: Schema,
}

impl Row {
    const fn of<A: Api>() -> Row {
        Row {
            key: A::KEY,
            min: *A::SERVED.start(),
            max: *A::SERVED.end(),
            advertised_from: A::ADVERTISED_FROM,
            is_for_controller: A::FOR_CONTROLLER,
            needs_client_id: A::NEEDS_CLIENT_ID,
            schema: shapes::of(A::KEY),
        }
    }
}

/// Code for a request of any API.
pub trait Visitor {
    type Output;
    fn visit<A: Api>(self, request: A) -> Self::Output;
}

macro_rules! throttled {
    ($request:ident without_throttle_time) => {
        impl Throttled for $request {}
    };
    ($request:ident) => {
        impl Throttled for $request {
            fn set_throttle_time(response: &mut Self::Response, millis: i32) {
                response.throttle_time_ms = millis;
            }
        }
    };
}

macro_rules! serve {
    ($($request:ident $(: $exception:ident)?,)*) => {
        $(throttled!($request $($exception)?);)*

        /// Every API that is served.
        pub static TABLE: &[Row] = &[$(Row::of::<$request>()),*];

        /// Decodes a body of a served API and version, whose shape has been checked.
        pub fn decode<V: Visitor>(
            key: i16,
            version: i16,
            body: &mut Bytes,
            visitor: V,
        ) -> Result<V::Output, ProtoError> {
            match key {
                $($request::KEY => Ok(visitor.visit($request::decode(body, version)?)),)*
                _ => Err(ProtoError::UnknownApiKey),
            }
        }
    };
}

// By key, which is the order in which clients see them.
serve! {
    ProduceRequest,
    FetchRequest,
    ListOffsetsRequest,
    MetadataRequest,
    OffsetCommitRequest,
    OffsetFetchRequest,
    FindCoordinatorRequest,
    JoinGroupRequest,
    HeartbeatRequest,
    LeaveGroupRequest,
    SyncGroupRequest,
    DescribeGroupsRequest,
    ListGroupsRequest,
    SaslHandshakeRequest: without_throttle_time,
    ApiVersionsRequest,
    CreateTopicsRequest,
    DeleteTopicsRequest,
    DeleteRecordsRequest,
    InitProducerIdRequest,
    OffsetForLeaderEpochRequest,
    AddPartitionsToTxnRequest,
    AddOffsetsToTxnRequest,
    EndTxnRequest,
    WriteTxnMarkersRequest: without_throttle_time,
    TxnOffsetCommitRequest,
    DescribeAclsRequest,
    CreateAclsRequest,
    DeleteAclsRequest,
    DescribeConfigsRequest,
    AlterConfigsRequest,
    AlterReplicaLogDirsRequest,
    DescribeLogDirsRequest,
    SaslAuthenticateRequest: without_throttle_time,
    CreatePartitionsRequest,
    CreateDelegationTokenRequest,
    RenewDelegationTokenRequest,
    ExpireDelegationTokenRequest,
    DescribeDelegationTokenRequest,
    DeleteGroupsRequest,
    ElectLeadersRequest,
    IncrementalAlterConfigsRequest,
    AlterPartitionReassignmentsRequest,
    ListPartitionReassignmentsRequest,
    OffsetDeleteRequest,
    DescribeClientQuotasRequest,
    AlterClientQuotasRequest,
    DescribeUserScramCredentialsRequest,
    AlterUserScramCredentialsRequest,
    DescribeQuorumRequest: without_throttle_time,
    UpdateFeaturesRequest,
    DescribeClusterRequest,
    DescribeProducersRequest,
    UnregisterBrokerRequest,
    DescribeTransactionsRequest,
    ListTransactionsRequest,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupDescribeRequest,
    ListConfigResourcesRequest,
    DescribeTopicPartitionsRequest,
    AddRaftVoterRequest,
    RemoveRaftVoterRequest,
}

pub fn find(key: i16) -> Option<&'static Row> {
    TABLE.iter().find(|api| api.key == key)
}
