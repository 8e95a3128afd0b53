//! The permissions that each API needs in Kafka.

use std::fmt::Debug;

use bytes::Bytes;
use kraft_node::kafka::{Row, TABLE};
use proto_kafka::messages::*;
use proto_kafka::protocol::{Decodable, HeaderVersion, Request};

use crate::client::{encoded, framed};
use crate::samples::{Sample, TOPIC, TOPIC_ID, filled, name, string};

const BROKER: i8 = 4;

/// One form of a request.
pub struct Need {
    pub api: &'static Row,
    /// Alternatives are separated by `|`. Permissions that are needed together are joined by `+`, in the order of
    /// their errors.
    pub permissions: &'static str,
    /// The request in each version that has this form.
    pub frames: Vec<(i16, Bytes)>,
    /// Decodes a response to text.
    pub show: fn(Bytes, i16) -> String,
}

impl Need {
    fn since(mut self, first: i16) -> Need {
        self.frames.retain(|(version, _)| *version >= first);
        self
    }
}

fn of<R: Request<Response: Debug>>(permissions: &'static str) -> Need {
    edited::<R>(permissions, |_, _| {})
}

fn sampled<R: Sample + Request<Response: Debug>>(permissions: &'static str) -> Need {
    edited::<R>(permissions, |request, version| *request = R::sample(version))
}

fn edited<R: Request<Response: Debug>>(permissions: &'static str, edit: fn(&mut R, i16)) -> Need {
    let api = TABLE.iter().find(|api| api.key == R::KEY).expect("a served API");
    let frames = (api.min..=api.max).map(|version| {
        let mut request = R::decode(&mut filled(api, version), version).expect("a request");
        edit(&mut request, version);
        (version, framed(&encoded(&request, version, 1)))
    });
    let show = |mut frame: Bytes, version| {
        ResponseHeader::decode(&mut frame, R::Response::header_version(version)).expect("a header");
        format!("{:?}", R::Response::decode(&mut frame, version).expect("a response"))
    };
    Need { api, permissions, frames: frames.collect(), show }
}

#[rustfmt::skip]
pub fn table() -> Vec<Need> {
    vec![
        of::<AddOffsetsToTxnRequest>("Write id + Read group"),
        of::<AddPartitionsToTxnRequest>("Write id + Write topic"),
        of::<AddRaftVoterRequest>("Alter cluster"),
        of::<AlterClientQuotasRequest>("AlterConfigs cluster"),
        of::<AlterConfigsRequest>("AlterConfigs topic"),
        edited::<AlterConfigsRequest>("AlterConfigs cluster", |it, _| it.resources[0].resource_type = BROKER),
        of::<AlterPartitionReassignmentsRequest>("Alter cluster"),
        of::<AlterUserScramCredentialsRequest>("Alter cluster"),
        of::<ApiVersionsRequest>(""),
        of::<ConsumerGroupDescribeRequest>("Describe group"),
        of::<ConsumerGroupHeartbeatRequest>("Read group + Describe topic"),
        of::<CreateAclsRequest>("Alter cluster"),
        of::<CreatePartitionsRequest>("Alter topic"),
        sampled::<CreateTopicsRequest>("Create cluster | Create topic"),
        of::<DeleteAclsRequest>("Alter cluster"),
        of::<DeleteGroupsRequest>("Delete group"),
        of::<DeleteRecordsRequest>("Delete topic"),
        of::<DeleteTopicsRequest>("Delete cluster | Delete topic"),
        edited::<DeleteTopicsRequest>("Delete cluster | Delete topic", by_id).since(6),
        of::<DescribeAclsRequest>("Describe cluster"),
        of::<DescribeClientQuotasRequest>("DescribeConfigs cluster"),
        of::<DescribeClusterRequest>(""),
        of::<DescribeConfigsRequest>("DescribeConfigs topic"),
        edited::<DescribeConfigsRequest>("DescribeConfigs cluster", |it, _| it.resources[0].resource_type = BROKER),
        of::<DescribeGroupsRequest>("Describe group"),
        of::<DescribeLogDirsRequest>("Describe cluster"),
        of::<DescribeProducersRequest>("Read topic"),
        sampled::<DescribeQuorumRequest>("Describe cluster"),
        of::<DescribeTopicPartitionsRequest>("Describe topic"),
        of::<DescribeTransactionsRequest>("Describe id"),
        of::<DescribeUserScramCredentialsRequest>("Describe cluster"),
        sampled::<ElectLeadersRequest>("Alter cluster"),
        of::<EndTxnRequest>("Write id"),
        sampled::<FetchRequest>("Read topic"),
        sampled::<FindCoordinatorRequest>("Describe group"),
        edited::<FindCoordinatorRequest>("Describe id", |it, version| it.key_type = (version > 0).into()).since(1),
        of::<HeartbeatRequest>("Read group"),
        sampled::<IncrementalAlterConfigsRequest>("AlterConfigs topic"),
        edited::<IncrementalAlterConfigsRequest>("AlterConfigs cluster", |it, _| it.resources[0].resource_type = BROKER),
        of::<InitProducerIdRequest>("Write id"),
        sampled::<InitProducerIdRequest>("Write topic | IdempotentWrite cluster"),
        sampled::<JoinGroupRequest>("Read group"),
        of::<LeaveGroupRequest>("Read group"),
        of::<ListConfigResourcesRequest>("DescribeConfigs cluster"),
        of::<ListGroupsRequest>(""),
        of::<ListOffsetsRequest>("Describe topic"),
        of::<ListPartitionReassignmentsRequest>("Describe cluster"),
        of::<ListTransactionsRequest>(""),
        edited::<MetadataRequest>("Describe topic", |it, _| ask_for(it, TOPIC)),
        edited::<MetadataRequest>("Describe topic", ask_for_id).since(12),
        edited::<MetadataRequest>("Describe topic + Create cluster | Describe topic + Create topic", |it, _| ask_for(it, "missing")),
        of::<OffsetCommitRequest>("Read group + Read topic"),
        of::<OffsetDeleteRequest>("Delete group + Read topic"),
        of::<OffsetFetchRequest>("Describe group + Describe topic"),
        of::<OffsetForLeaderEpochRequest>("Describe topic"),
        sampled::<ProduceRequest>("Write topic"),
        edited::<ProduceRequest>("Write id + Write topic", transactional),
        of::<RemoveRaftVoterRequest>("Alter cluster"),
        of::<SaslAuthenticateRequest>(""),
        of::<SaslHandshakeRequest>(""),
        of::<SyncGroupRequest>("Read group"),
        of::<TxnOffsetCommitRequest>("Write id + Read group + Read topic"),
        of::<UnregisterBrokerRequest>("Alter cluster"),
        of::<WriteTxnMarkersRequest>("ClusterAction cluster | Alter cluster"),
    ]
}

fn by_id(request: &mut DeleteTopicsRequest, _: i16) {
    for topic in &mut request.topics {
        (topic.name, topic.topic_id) = (None, TOPIC_ID);
    }
}

fn ask_for(request: &mut MetadataRequest, topic: &str) {
    let wanted = metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)));
    request.topics = Some(vec![wanted]);
}

fn ask_for_id(request: &mut MetadataRequest, version: i16) {
    for topic in request.topics.iter_mut().flatten().filter(|_| version >= 12) {
        (topic.name, topic.topic_id) = (None, TOPIC_ID);
    }
}

fn transactional(request: &mut ProduceRequest, version: i16) {
    let id = TransactionalId(string(TOPIC));
    *request = ProduceRequest::sample(version).with_transactional_id(Some(id));
}
