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
mod share_acknowledge;
mod share_fetch;
mod share_groups;
mod share_offsets;
mod streams_describe;
mod streams_heartbeat;
mod streams_topology;
mod topic_partitions;
mod topics;
mod transactions;
mod txn_offset_commit;
mod verbatim;
mod voters;
mod wire;
mod write_txn_markers;

use std::ops::RangeInclusive;

use bytes::Bytes;
use proto_kafka::error::ProtoError;
use proto_kafka::messages::*;
use proto_kafka::protocol::{Decodable, Request};

use super::access::{Granted, Operation, Resource, WholeCluster};
use super::api::{Api, Reply, Throttled, Versions};
use super::call::Call;
use super::schema::Schema;
use super::shapes;
use kraft_messages::{
    AddRaftVoterRequest, AlterReplicaLogDirsRequest, CreateAclsRequest,
    CreateDelegationTokenRequest, CreateTopicsRequest, DeleteAclsRequest, DeleteTopicsRequest,
    DescribeAclsRequest, DescribeConfigsRequest, DescribeDelegationTokenRequest,
    DescribeLogDirsRequest, DescribeShareGroupOffsetsRequest, ExpireDelegationTokenRequest,
    ListOffsetsRequest, OffsetCommitRequest, OffsetFetchRequest, OffsetForLeaderEpochRequest,
    RenewDelegationTokenRequest, ShareAcknowledgeRequest, ShareFetchRequest,
    StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest, WriteTxnMarkersRequest,
};

/// An API without its type.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub key: i16,
    /// The first and last version that are served.
    pub min: i16,
    pub max: i16,
    pub(crate) advertised_from: i16,
    /// The first version with `legacy.clients.enable`.
    pub(crate) legacy_from: i16,
    pub(crate) is_for_controller: bool,
    pub(crate) needs_client_id: bool,
    pub schema: Schema,
}

impl Row {
    const fn of<A: Api>() -> Row {
        Row {
            key: A::KEY,
            min: *A::SERVED.start(),
            max: *A::SERVED.end(),
            advertised_from: A::ADVERTISED_FROM,
            legacy_from: A::LEGACY_FROM,
            is_for_controller: A::FOR_CONTROLLER,
            needs_client_id: A::NEEDS_CLIENT_ID,
            schema: shapes::of(A::KEY),
        }
    }

    /// The versions that a broker serves with this value of `legacy.clients.enable`.
    pub fn versions(&self, legacy_clients: bool) -> RangeInclusive<i16> {
        let first = if legacy_clients { self.legacy_from } else { self.min };
        first..=self.max
    }
}

/// Code for a request of any API.
pub trait Visitor {
    type Output;
    fn visit<A: Api>(self, request: A) -> Self::Output;
}

macro_rules! throttled {
    (without_throttle_time) => {};
    () => {
        fn set_throttle_time(response: &mut Self::Response, millis: i32) {
            response.throttle_time_ms = millis;
        }
    };
}

/// All fields but the last are lists.
macro_rules! first_error {
    ($of:ident, $code:ident) => {
        Some($of.$code).filter(|&code| code != 0)
    };
    ($of:ident, $list:ident.$($rest:ident).+) => {
        $of.$list.iter().find_map(|item| first_error!(item, $($rest).+))
    };
}

macro_rules! serve {
    ($($request:ident [$($($field:ident).+),+] $(: $exception:ident)?,)*) => {
        $(impl Throttled for $request {
            throttled!($($exception)?);

            fn first_error(response: &Self::Response) -> Option<i16> {
                None$(.or_else(|| first_error!(response, $($field).+)))+
            }
        })*

        /// Every API that is served.
        pub static TABLE: &[Row] = &[$(Row::of::<$request>()),*];

        /// Decodes only the frequent APIs, or only the rare ones. The compiler makes no code for the others.
        pub(crate) fn decode_among<const FREQUENT: bool, V: Visitor>(
            key: i16,
            version: i16,
            body: &mut Bytes,
            visitor: V,
        ) -> Result<V::Output, ProtoError> {
            match key {
                $($request::KEY if const { is_frequent($request::KEY) == FREQUENT } => {
                    Ok(visitor.visit($request::decode(body, version)?))
                })*
                _ => Err(ProtoError::UnknownApiKey),
            }
        }
    };
}

// By key, which is the order in which clients see them. In brackets: where the response has error codes, for the metrics.
serve! {
    ProduceRequest [responses.partition_responses.error_code],
    FetchRequest [error_code, responses.partitions.error_code],
    ListOffsetsRequest [topics.partitions.error_code],
    MetadataRequest [error_code, topics.error_code, topics.partitions.error_code],
    OffsetCommitRequest [topics.partitions.error_code],
    OffsetFetchRequest [
        error_code,
        groups.error_code,
        topics.partitions.error_code,
        groups.topics.partitions.error_code
    ],
    FindCoordinatorRequest [error_code, coordinators.error_code],
    JoinGroupRequest [error_code],
    HeartbeatRequest [error_code],
    LeaveGroupRequest [error_code, members.error_code],
    SyncGroupRequest [error_code],
    DescribeGroupsRequest [groups.error_code],
    ListGroupsRequest [error_code],
    SaslHandshakeRequest [error_code]: without_throttle_time,
    ApiVersionsRequest [error_code],
    CreateTopicsRequest [topics.error_code],
    DeleteTopicsRequest [responses.error_code],
    DeleteRecordsRequest [topics.partitions.error_code],
    InitProducerIdRequest [error_code],
    OffsetForLeaderEpochRequest [topics.partitions.error_code],
    AddPartitionsToTxnRequest [
        error_code,
        results_by_topic_v3_and_below.results_by_partition.partition_error_code,
        results_by_transaction.topic_results.results_by_partition.partition_error_code
    ],
    AddOffsetsToTxnRequest [error_code],
    EndTxnRequest [error_code],
    WriteTxnMarkersRequest [markers.topics.partitions.error_code]: without_throttle_time,
    TxnOffsetCommitRequest [topics.partitions.error_code],
    DescribeAclsRequest [error_code],
    CreateAclsRequest [results.error_code],
    DeleteAclsRequest [filter_results.error_code, filter_results.matching_acls.error_code],
    DescribeConfigsRequest [results.error_code],
    AlterConfigsRequest [responses.error_code],
    AlterReplicaLogDirsRequest [results.partitions.error_code],
    DescribeLogDirsRequest [error_code, results.error_code],
    SaslAuthenticateRequest [error_code]: without_throttle_time,
    CreatePartitionsRequest [results.error_code],
    CreateDelegationTokenRequest [error_code],
    RenewDelegationTokenRequest [error_code],
    ExpireDelegationTokenRequest [error_code],
    DescribeDelegationTokenRequest [error_code],
    DeleteGroupsRequest [results.error_code],
    ElectLeadersRequest [error_code, replica_election_results.partition_result.error_code],
    IncrementalAlterConfigsRequest [responses.error_code],
    AlterPartitionReassignmentsRequest [error_code, responses.partitions.error_code],
    ListPartitionReassignmentsRequest [error_code],
    OffsetDeleteRequest [error_code, topics.partitions.error_code],
    DescribeClientQuotasRequest [error_code],
    AlterClientQuotasRequest [entries.error_code],
    DescribeUserScramCredentialsRequest [error_code, results.error_code],
    AlterUserScramCredentialsRequest [results.error_code],
    DescribeQuorumRequest [error_code, topics.partitions.error_code]: without_throttle_time,
    UpdateFeaturesRequest [error_code, results.error_code],
    DescribeClusterRequest [error_code],
    DescribeProducersRequest [topics.partitions.error_code],
    UnregisterBrokerRequest [error_code],
    DescribeTransactionsRequest [transaction_states.error_code],
    ListTransactionsRequest [error_code],
    ConsumerGroupHeartbeatRequest [error_code],
    ConsumerGroupDescribeRequest [groups.error_code],
    ListConfigResourcesRequest [error_code],
    DescribeTopicPartitionsRequest [topics.error_code, topics.partitions.error_code],
    ShareGroupHeartbeatRequest [error_code],
    ShareGroupDescribeRequest [groups.error_code],
    ShareFetchRequest [error_code, responses.partitions.error_code, responses.partitions.acknowledge_error_code],
    ShareAcknowledgeRequest [error_code, responses.partitions.error_code],
    AddRaftVoterRequest [error_code],
    RemoveRaftVoterRequest [error_code],
    StreamsGroupHeartbeatRequest [error_code],
    StreamsGroupDescribeRequest [groups.error_code],
    DescribeShareGroupOffsetsRequest [groups.error_code, groups.topics.partitions.error_code],
    AlterShareGroupOffsetsRequest [error_code, responses.partitions.error_code],
    DeleteShareGroupOffsetsRequest [error_code, responses.error_code],
}

/// Whether producers and consumers send this API all the time. Only such APIs are optimised: see `kraft-rare-apis`.
pub(crate) const fn is_frequent(key: i16) -> bool {
    matches!(
        key,
        ProduceRequest::KEY
            | FetchRequest::KEY
            | ListOffsetsRequest::KEY
            | MetadataRequest::KEY
            | OffsetCommitRequest::KEY
            | OffsetFetchRequest::KEY
            | JoinGroupRequest::KEY
            | HeartbeatRequest::KEY
            | SyncGroupRequest::KEY
            | AddPartitionsToTxnRequest::KEY
            | AddOffsetsToTxnRequest::KEY
            | EndTxnRequest::KEY
            | TxnOffsetCommitRequest::KEY
            | ConsumerGroupHeartbeatRequest::KEY
            | ShareFetchRequest::KEY
            | ShareAcknowledgeRequest::KEY
    )
}

/// Decodes a body of a served API and version, whose shape has been checked.
pub fn decode<V: Visitor>(
    key: i16,
    version: i16,
    body: &mut Bytes,
    visitor: V,
) -> Result<V::Output, ProtoError> {
    match is_frequent(key) {
        true => decode_among::<true, V>(key, version, body, visitor),
        false => decode_among::<false, V>(key, version, body, visitor),
    }
}

pub(crate) fn find(key: i16) -> Option<&'static Row> {
    TABLE.iter().find(|api| api.key == key)
}
