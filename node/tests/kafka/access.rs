//! Authorization: each API requires the same operation as in Kafka, and reads or changes nothing
//! without it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use bytes::Bytes;
use kraft_node::kafka::{Operation, Resource, TABLE};
use proto_kafka::messages::*;
use proto_kafka::protocol::Request;
use tokio::io::AsyncWriteExt;

use crate::client::{Client, encoded, framed, run};
use crate::data::{fetch, produce};
use crate::fake::FakeBackend;
use crate::samples::{TOPIC, Visit, every_version, name, string};

const NONE: i16 = 0;
const TOPIC_DENIED: i16 = 29;
const GROUP_DENIED: i16 = 30;
const CLUSTER_DENIED: i16 = 31;
const ID_DENIED: i16 = 53;

/// The operations that each API requests until one is refused, and the error in its response.
#[rustfmt::skip]
const NEEDS: &[(&str, &[&str], i16)] = &[
    ("AddOffsetsToTxn", &["Write transactional id"], ID_DENIED),
    ("AddPartitionsToTxn", &["Write transactional id"], ID_DENIED),
    ("AddRaftVoter", &["Alter cluster"], CLUSTER_DENIED),
    ("AlterClientQuotas", &["AlterConfigs cluster"], CLUSTER_DENIED),
    ("AlterConfigs", &["AlterConfigs topic"], TOPIC_DENIED),
    ("AlterPartitionReassignments", &["Alter cluster"], CLUSTER_DENIED),
    ("AlterUserScramCredentials", &["Alter cluster"], CLUSTER_DENIED),
    ("ApiVersions", &[], NONE),
    ("ConsumerGroupDescribe", &["Describe group"], GROUP_DENIED),
    ("ConsumerGroupHeartbeat", &["Read group"], GROUP_DENIED),
    ("CreateAcls", &["Alter cluster"], CLUSTER_DENIED),
    ("CreatePartitions", &["Alter topic"], TOPIC_DENIED),
    ("CreateTopics", &["Create cluster", "Create topic"], TOPIC_DENIED),
    ("DeleteAcls", &["Alter cluster"], CLUSTER_DENIED),
    ("DeleteGroups", &["Delete group"], GROUP_DENIED),
    ("DeleteRecords", &["Delete topic"], TOPIC_DENIED),
    ("DeleteTopics", &["Delete topic"], TOPIC_DENIED),
    ("DescribeAcls", &["Describe cluster"], CLUSTER_DENIED),
    ("DescribeClientQuotas", &["DescribeConfigs cluster"], CLUSTER_DENIED),
    // Without the permission the response only lacks the operations on the cluster.
    ("DescribeCluster", &["Describe cluster"], NONE),
    ("DescribeConfigs", &["DescribeConfigs topic"], TOPIC_DENIED),
    ("DescribeGroups", &["Describe group"], GROUP_DENIED),
    ("DescribeLogDirs", &["Describe cluster"], CLUSTER_DENIED),
    ("DescribeProducers", &["Read topic"], TOPIC_DENIED),
    ("DescribeQuorum", &["Describe cluster"], CLUSTER_DENIED),
    ("DescribeTopicPartitions", &["Describe topic"], TOPIC_DENIED),
    ("DescribeTransactions", &["Describe transactional id"], ID_DENIED),
    ("DescribeUserScramCredentials", &["Describe cluster"], CLUSTER_DENIED),
    ("ElectLeaders", &["Alter cluster"], CLUSTER_DENIED),
    ("EndTxn", &["Write transactional id"], ID_DENIED),
    ("Fetch", &["Read topic"], TOPIC_DENIED),
    ("FindCoordinator", &["Describe group"], GROUP_DENIED),
    ("Heartbeat", &["Read group"], GROUP_DENIED),
    ("IncrementalAlterConfigs", &["AlterConfigs topic"], TOPIC_DENIED),
    ("InitProducerId", &["IdempotentWrite cluster", "Write topic", "Write transactional id"], CLUSTER_DENIED),
    ("JoinGroup", &["Read group"], GROUP_DENIED),
    ("LeaveGroup", &["Read group"], GROUP_DENIED),
    ("ListConfigResources", &["DescribeConfigs cluster"], CLUSTER_DENIED),
    // Without the permission it lists the groups that the client may describe.
    ("ListGroups", &["Describe cluster"], NONE),
    ("ListOffsets", &["Describe topic"], TOPIC_DENIED),
    ("ListPartitionReassignments", &["Describe cluster"], CLUSTER_DENIED),
    // It lists the transactional ids that the client may describe.
    ("ListTransactions", &[], NONE),
    ("Metadata", &["Describe cluster", "Describe topic"], TOPIC_DENIED),
    ("OffsetCommit", &["Read group"], GROUP_DENIED),
    ("OffsetDelete", &["Delete group"], GROUP_DENIED),
    ("OffsetFetch", &["Describe group"], GROUP_DENIED),
    ("OffsetForLeaderEpoch", &["Describe topic"], TOPIC_DENIED),
    ("Produce", &["Write topic", "Write transactional id"], TOPIC_DENIED),
    ("RemoveRaftVoter", &["Alter cluster"], CLUSTER_DENIED),
    // At a listener without logins.
    ("SaslAuthenticate", &[], NONE),
    ("SaslHandshake", &[], NONE),
    ("SyncGroup", &["Read group"], GROUP_DENIED),
    ("TxnOffsetCommit", &["Read topic"], TOPIC_DENIED),
    ("UnregisterBroker", &["Alter cluster"], CLUSTER_DENIED),
    ("WriteTxnMarkers", &["Alter cluster", "ClusterAction cluster"], CLUSTER_DENIED),
];

/// A broker with a topic, which refuses every operation and records the requested ones.
fn refusing() -> (FakeBackend, Rc<RefCell<BTreeSet<String>>>) {
    let backend = FakeBackend::new();
    backend.add_topic(TOPIC, 3);
    let asked = Rc::<RefCell<BTreeSet<String>>>::default();
    let questions = Rc::clone(&asked);
    backend.authorize_by(move |operation, resource| {
        let kind = match resource {
            Resource::Topic(_) => "topic",
            Resource::Group(_) => "group",
            Resource::TransactionalId(_) => "transactional id",
            Resource::Cluster => "cluster",
        };
        questions.borrow_mut().insert(format!("{operation:?} {kind}"));
        false
    });
    (backend, asked)
}

/// The frames of all requests, by the names of their APIs.
#[derive(Default)]
struct Frames(BTreeMap<&'static str, Vec<Bytes>>);

impl Visit for Frames {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16) {
        let api = TABLE.iter().find(|api| api.key == R::KEY).expect("a served API");
        let frame = framed(&encoded(&request, version, 1));
        self.0.entry(api.schema.name).or_default().push(frame);
    }
}

#[test]
fn every_api_requires_the_same_permission_as_in_kafka() {
    run(async {
        let mut frames = Frames::default();
        every_version(&mut frames);
        let mut answered = BTreeMap::new();
        for (api, frames) in frames.0 {
            let (backend, asked) = refusing();
            let mut codes = BTreeSet::new();
            for frame in frames {
                let mut client = Client::connect(&backend);
                client.stream.write_all(&frame).await.expect("the server takes the request");
                let answer = client.frame().await.expect("a response");
                let has = |code: &i16| answer.windows(2).any(|two| two == code.to_be_bytes());
                codes.extend(
                    [TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, ID_DENIED].into_iter().filter(has),
                );
            }
            if api == "InitProducerId" {
                // The requests without a transactional id.
                codes.remove(&ID_DENIED);
            }
            if api == "ApiVersions" {
                // The keys of three APIs are the same numbers.
                codes.clear();
            }
            assert!(backend.reached().is_empty(), "{api} reaches {:?}", backend.reached());
            answered.insert(api, (asked.take(), codes));
        }
        let needs = NEEDS.iter().map(|(api, asked, code)| {
            let asked: BTreeSet<_> = asked.iter().map(|&asked| asked.to_owned()).collect();
            (*api, (asked, BTreeSet::from_iter((*code != NONE).then_some(*code))))
        });
        assert_eq!(answered, needs.collect());
    });
}

#[test]
fn a_topic_that_is_denied_is_answered_like_one_that_does_not_exist() {
    run(async {
        let (backend, _) = refusing();
        let mut client = Client::connect(&backend);
        let codes = |answer: ProduceResponse| answer.responses[0].partition_responses[0].error_code;
        for topic in [TOPIC, "missing"] {
            let batch = crate::client::batch(1, b"x").freeze();
            let produced = client.call(&produce(topic, 0, 1, batch), 9).await;
            assert_eq!(codes(produced), TOPIC_DENIED);
            let fetched = client.call(&fetch(topic, 0, 0), 12).await;
            assert_eq!(fetched.responses[0].partitions[0].error_code, TOPIC_DENIED);
            let wanted =
                metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)));
            let request = MetadataRequest::default()
                .with_topics(Some(vec![wanted]))
                .with_allow_auto_topic_creation(true);
            let described = client.call(&request, 12).await.topics.remove(0);
            assert_eq!((described.error_code, described.partitions.len()), (TOPIC_DENIED, 0));
            assert!(described.topic_id.is_nil());
        }
    });
}

#[test]
fn lists_of_all_topics_leave_out_those_that_are_denied() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        backend.add_topic("secret", 1);
        backend.authorize_by(|_, resource| resource != Resource::Topic("secret"));
        let mut client = Client::connect(&backend);
        let listed = client.call(&MetadataRequest::default().with_topics(None), 12).await;
        let names: Vec<_> = listed.topics.into_iter().filter_map(|topic| topic.name).collect();
        assert_eq!(names, [name(TOPIC)]);
        let listed = client.call(&DescribeTopicPartitionsRequest::default(), 0).await;
        let names: Vec<_> = listed.topics.into_iter().filter_map(|topic| topic.name).collect();
        assert_eq!(names, [name(TOPIC)]);
    });
}

#[test]
fn the_configuration_of_a_broker_needs_a_permission_on_the_cluster() {
    run(async {
        let (backend, asked) = refusing();
        let mut client = Client::connect(&backend);
        let resource = describe_configs_request::DescribeConfigsResource::default()
            .with_resource_type(4)
            .with_resource_name(string("1"));
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
        assert_eq!(client.call(&request, 4).await.results[0].error_code, CLUSTER_DENIED);
        let resource = incremental_alter_configs_request::AlterConfigsResource::default()
            .with_resource_type(4)
            .with_resource_name(string("1"));
        let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
        assert_eq!(client.call(&request, 1).await.responses[0].error_code, CLUSTER_DENIED);
        let asked: Vec<_> = asked.take().into_iter().collect();
        assert_eq!(asked, ["AlterConfigs cluster", "DescribeConfigs cluster"]);
    });
}

#[test]
fn the_authorized_operations_are_those_that_the_authorizer_allows() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let request = MetadataRequest::default()
            .with_topics(None)
            .with_include_topic_authorized_operations(true)
            .with_include_cluster_authorized_operations(true);
        let operations = async |client: &mut Client| {
            let answer = client.call(&request, 8).await;
            (answer.topics[0].topic_authorized_operations, answer.cluster_authorized_operations)
        };
        // Read, write, create, delete, alter, describe, describe and alter the configuration. For
        // the cluster: create, alter, describe, cluster action, describe and alter the
        // configuration, idempotent write.
        let all = (0b1101_1111_1000, 0b1_1111_1010_0000);
        assert_eq!(operations(&mut client).await, all);
        backend.authorize_by(|operation, _| operation == Operation::Describe);
        assert_eq!(operations(&mut client).await, (1 << 8, 1 << 8));
    });
}
