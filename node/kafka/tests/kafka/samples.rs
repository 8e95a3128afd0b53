//! Requests of every API in each supported version. Most are generated from their API's schema. If
//! a test needs certain values, there is a separate sample.

use bytes::Bytes;
use kraft_protocol::{Api, Row, TABLE, Values, Visitor, decode};
use proto_kafka::messages::*;
use proto_kafka::protocol::{Request, StrBytes};

use crate::client::batch;

pub const TOPIC: &str = "orders";
/// The id of the first topic of a [`FakeBackend`](crate::fake::FakeBackend).
pub const TOPIC_ID: uuid::Uuid = uuid::Uuid::from_u128(0x1000);

pub fn string(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

pub fn name(text: &str) -> TopicName {
    TopicName(string(text))
}

/// Calls a function with requests of every API and version.
pub trait Visit {
    fn visit<R: Request + 'static>(&mut self, request: R, version: i16);
}

pub fn every_version(visit: &mut impl Visit) {
    for api in TABLE {
        for version in api.versions(true) {
            let mut body = filled(api, version);
            let made = decode(api.key, version, &mut body, Made(visit, version));
            made.unwrap_or_else(|error| panic!("{} {version}: {error}", api.schema.name));
            assert!(body.is_empty(), "{} {version} leaves {body:?}", api.schema.name);
        }
    }
    samples::<ProduceRequest>(visit);
    samples::<FetchRequest>(visit);
    samples::<CreateTopicsRequest>(visit);
    samples::<InitProducerIdRequest>(visit);
    samples::<ElectLeadersRequest>(visit);
    samples::<FindCoordinatorRequest>(visit);
    samples::<JoinGroupRequest>(visit);
}

/// The body of a request that is generated from its schema.
pub fn filled(api: &Row, version: i16) -> Bytes {
    api.schema.generate(version, &mut Filling)
}

fn samples<R: Sample>(visit: &mut impl Visit) {
    let api = TABLE.iter().find(|api| api.key == R::KEY).expect("a served API");
    (api.min..=api.max).for_each(|version| visit.visit(R::sample(version), version));
}

/// A request that is generated from its schema.
struct Made<'a, V>(&'a mut V, i16);

impl<V: Visit> Visitor for Made<'_, V> {
    type Output = ();
    fn visit<A: Api>(self, request: A) {
        self.0.visit(request, self.1);
    }
}

/// A body without missing parts: each array has one element, each text and id is that of [`TOPIC`], and each
/// number is 2, which is the resource type of topics and the number of an existing partition.
struct Filling;

impl Values for Filling {
    fn number(&mut self, size: usize) -> i128 {
        if size == size_of::<uuid::Uuid>() { TOPIC_ID.as_u128() as i128 } else { 2 }
    }

    fn text(&mut self) -> Option<String> {
        Some(TOPIC.to_owned())
    }

    fn bytes(&mut self) -> Option<Bytes> {
        Some(Bytes::from(TOPIC))
    }

    fn count(&mut self) -> Option<usize> {
        Some(1)
    }
}

/// A request with the values that tests need.
pub trait Sample: Request + 'static {
    fn sample(version: i16) -> Self;
}

impl Sample for ProduceRequest {
    fn sample(_: i16) -> Self {
        let data = produce_request::PartitionProduceData::default()
            .with_index(0)
            .with_records(Some(batch(1, b"record").freeze()));
        let topic = produce_request::TopicProduceData::default()
            .with_name(name(TOPIC))
            .with_topic_id(TOPIC_ID)
            .with_partition_data(vec![data]);
        ProduceRequest::default().with_acks(-1).with_timeout_ms(1000).with_topic_data(vec![topic])
    }
}

impl Sample for FetchRequest {
    fn sample(version: i16) -> Self {
        let partition = fetch_request::FetchPartition::default()
            .with_partition(0)
            .with_partition_max_bytes(1 << 20);
        let topic = fetch_request::FetchTopic::default()
            .with_topic(name(TOPIC))
            .with_topic_id(TOPIC_ID)
            .with_partitions(vec![partition]);
        let forgotten = fetch_request::ForgottenTopic::default()
            .with_topic(name("gone"))
            .with_partitions(vec![1, 2]);
        let request = FetchRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_max_bytes(1 << 20)
            .with_topics(vec![topic]);
        let request = if version >= 7 {
            request.with_forgotten_topics_data(vec![forgotten]).with_session_epoch(0)
        } else {
            request
        };
        let request = if version >= 11 { request.with_rack_id(string("r1")) } else { request };
        if version >= 12 { request.with_cluster_id(Some(string("cluster"))) } else { request }
    }
}

impl Sample for ApiVersionsRequest {
    fn sample(version: i16) -> Self {
        let request = ApiVersionsRequest::default();
        if version < 3 {
            return request;
        }
        request
            .with_client_software_name(string("kraft-test"))
            .with_client_software_version(string("1.0"))
    }
}

impl Sample for CreateTopicsRequest {
    fn sample(version: i16) -> Self {
        let config = create_topics_request::CreatableTopicConfig::default()
            .with_name(string("retention.ms"))
            .with_value(Some(string("1000")));
        let by_count = create_topics_request::CreatableTopic::default()
            .with_name(name(&format!("counted-{version}")))
            .with_num_partitions(2)
            .with_replication_factor(1)
            .with_configs(vec![config]);
        let assignment = create_topics_request::CreatableReplicaAssignment::default()
            .with_broker_ids(vec![BrokerId(1)]);
        let assigned = create_topics_request::CreatableTopic::default()
            .with_name(name(&format!("assigned-{version}")))
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_assignments(vec![assignment]);
        CreateTopicsRequest::default().with_topics(vec![by_count, assigned]).with_timeout_ms(1000)
    }
}

impl Sample for InitProducerIdRequest {
    fn sample(_: i16) -> Self {
        InitProducerIdRequest::default().with_transactional_id(None).with_transaction_timeout_ms(1)
    }
}

impl Sample for FindCoordinatorRequest {
    fn sample(version: i16) -> Self {
        match version {
            0..4 => FindCoordinatorRequest::default().with_key(string("readers")),
            _ => FindCoordinatorRequest::default().with_coordinator_keys(vec![string("readers")]),
        }
    }
}

impl Sample for JoinGroupRequest {
    fn sample(version: i16) -> Self {
        let protocol = join_group_request::JoinGroupRequestProtocol::default()
            .with_name(string("range"))
            .with_metadata(b"subscription"[..].into());
        JoinGroupRequest::default()
            .with_group_id(GroupId(string("readers")))
            .with_session_timeout_ms(10_000)
            .with_rebalance_timeout_ms(if version == 0 { -1 } else { 60_000 })
            .with_group_instance_id((version >= 5).then(|| string("first")))
            .with_protocol_type(string("consumer"))
            .with_protocols(vec![protocol])
    }
}

impl Sample for IncrementalAlterConfigsRequest {
    fn sample(_: i16) -> Self {
        let config = incremental_alter_configs_request::AlterableConfig::default()
            .with_name(string("retention.ms"))
            .with_config_operation(0)
            .with_value(Some(string("6000")));
        let resource = incremental_alter_configs_request::AlterConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(string(TOPIC))
            .with_configs(vec![config]);
        IncrementalAlterConfigsRequest::default().with_resources(vec![resource])
    }
}

impl Sample for DescribeLogDirsRequest {
    fn sample(_: i16) -> Self {
        let topic = describe_log_dirs_request::DescribableLogDirTopic::default()
            .with_topic(name(TOPIC))
            .with_partitions(vec![0, 1]);
        DescribeLogDirsRequest::default().with_topics(Some(vec![topic]))
    }
}

impl Sample for ElectLeadersRequest {
    fn sample(_: i16) -> Self {
        let topic = elect_leaders_request::TopicPartitions::default()
            .with_topic(name(TOPIC))
            .with_partitions(vec![0, 99]);
        ElectLeadersRequest::default()
            .with_topic_partitions(Some(vec![topic]))
            .with_timeout_ms(1000)
    }
}

impl Sample for AlterPartitionReassignmentsRequest {
    fn sample(_: i16) -> Self {
        let partition = alter_partition_reassignments_request::ReassignablePartition::default()
            .with_replicas(Some(vec![BrokerId(2)]));
        let topic = alter_partition_reassignments_request::ReassignableTopic::default()
            .with_name(name(TOPIC))
            .with_partitions(vec![partition]);
        AlterPartitionReassignmentsRequest::default().with_topics(vec![topic])
    }
}

impl Sample for DescribeQuorumRequest {
    fn sample(_: i16) -> Self {
        let topic = describe_quorum_request::TopicData::default()
            .with_topic_name(name("__cluster_metadata"))
            .with_partitions(vec![describe_quorum_request::PartitionData::default()]);
        DescribeQuorumRequest::default().with_topics(vec![topic])
    }
}
