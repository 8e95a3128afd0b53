//! Metadata: brokers, topics and their leaders, and the creation of missing topics.

use kraft_model::ErrorCode;
use kraft_model::{NodeId, TopicPartition};
use proto_kafka::messages::*;
use uuid::Uuid;

use crate::client::{Client, run};
use crate::fake::{FakeBackend, NODE};
use crate::samples::{TOPIC, name};

fn metadata(topics: &[&str]) -> MetadataRequest {
    let topics = topics.iter().map(|topic| {
        metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)))
    });
    MetadataRequest::default().with_topics(Some(topics.collect()))
}

#[test]
fn metadata_names_brokers_of_the_listener_and_an_unfenced_one_as_controller() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        for version in 0..=13 {
            let response = client.call(&metadata(&[]), version).await;
            let brokers: Vec<_> =
                response.brokers.iter().map(|b| (b.node_id.0, &*b.host, b.port)).collect();
            // Broker 2 is fenced. Broker 3 was fenced recently, and is still listed.
            assert_eq!(brokers, [(1, "broker.example", 9001), (3, "broker.example", 9003)]);
            if version >= 1 {
                assert_eq!(response.controller_id, BrokerId(1));
            }
            if version >= 2 {
                assert_eq!(response.cluster_id.as_deref(), Some("AAAAAAAAAAAAAAAAAAAAwQ"));
            }
        }
    });
}

#[test]
fn a_fenced_broker_lists_itself_and_closes_the_connection_rather_than_list_nobody() {
    run(async {
        let backend = FakeBackend::new();
        backend.edit(|image| {
            let mut own = (*image.brokers[&NODE]).clone();
            own.fenced = true;
            image.brokers = Default::default();
            image.brokers.insert(NODE, own.into());
        });
        let mut client = Client::connect(&backend);
        let listed = client.call(&metadata(&[]), 12).await.brokers;
        assert_eq!(Vec::from_iter(listed.iter().map(|broker| broker.node_id.0)), [NODE.0]);
        backend.edit(|image| image.brokers = Default::default());
        client.send(&metadata(&[]), 12).await;
        assert_eq!(client.frame().await, None);
    });
}

#[test]
fn metadata_has_the_leader_epoch_the_offline_replicas_and_an_error_without_a_leader() {
    run(async {
        let backend = FakeBackend::new();
        let topic = backend.add_topic(TOPIC, 2);
        backend.edit_partition(TopicPartition { topic, partition: 1 }, |partition| {
            partition.replicas.push(NodeId(2));
            partition.leader = Some(NodeId(2));
        });
        let mut client = Client::connect(&backend);
        let response = client.call(&metadata(&[TOPIC]), 12).await;
        let topic = &response.topics[0];
        assert_eq!((topic.error_code, topic.topic_id.is_nil()), (0, false));
        let led = &topic.partitions[0];
        assert_eq!((led.error_code, led.leader_id, led.leader_epoch), (0, BrokerId(1), 5));
        let fenced = &topic.partitions[1];
        assert_eq!(fenced.error_code, ErrorCode::LeaderNotAvailable.code());
        assert_eq!(fenced.leader_id, BrokerId(-1));
        assert_eq!(fenced.offline_replicas, [BrokerId(2)]);
    });
}

#[test]
fn an_empty_topic_list_means_all_in_version_0_and_none_later() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic("a", 1);
        backend.add_topic("b", 1);
        let mut client = Client::connect(&backend);
        assert_eq!(client.call(&metadata(&[]), 0).await.topics.len(), 2);
        assert_eq!(client.call(&metadata(&[]), 1).await.topics.len(), 0);
        let all = MetadataRequest::default().with_topics(None);
        assert_eq!(client.call(&all, 1).await.topics.len(), 2);
    });
}

#[test]
fn a_topic_is_found_by_its_id_and_an_unknown_id_is_an_error_of_its_own() {
    run(async {
        let backend = FakeBackend::new();
        let id = backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let by_id = |id, name| {
            let topic = metadata_request::MetadataRequestTopic::default()
                .with_topic_id(Uuid::from_u128(id))
                .with_name(name);
            MetadataRequest::default().with_topics(Some(vec![topic]))
        };
        // Java clients send an empty name, others none.
        for no_name in [None, Some(name(""))] {
            let response = client.call(&by_id(id.0, no_name.clone()), 12).await;
            assert_eq!(response.topics[0].name, Some(name(TOPIC)));
            let response = client.call(&by_id(5, no_name), 12).await;
            let topic = &response.topics[0];
            assert_eq!(topic.error_code, ErrorCode::UnknownTopicId.code());
            assert_eq!(topic.topic_id, Uuid::from_u128(5), "the client finds its answer by the id");
        }
    });
}

#[test]
fn metadata_creates_a_missing_topic_only_if_client_and_broker_allow_it() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        let request = metadata(&["new"]).with_allow_auto_topic_creation(false);
        let response = client.call(&request, 9).await;
        assert_eq!(response.topics[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
        let request = metadata(&["new", "bad name"]).with_allow_auto_topic_creation(true);
        let response = client.call(&request, 9).await;
        let errors: Vec<_> = response.topics.iter().map(|topic| topic.error_code).collect();
        assert_eq!(
            errors,
            [ErrorCode::UnknownTopicOrPartition.code(), ErrorCode::InvalidTopic.code()]
        );
        assert_eq!(
            client.call(&request, 9).await.topics[0].error_code,
            0,
            "the next request sees it"
        );

        let strict = FakeBackend::with_settings(&[("auto.create.topics.enable", "false")]);
        let mut client = Client::connect(&strict);
        let response = client.call(&request, 9).await;
        assert_eq!(response.topics[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
    });
}

#[test]
fn metadata_requests_create_no_topic_in_a_full_cluster_and_no_internal_topic() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        let mut asked = async |topic: &str| {
            let request = metadata(&[topic]).with_allow_auto_topic_creation(true);
            client.call(&request, 12).await;
            client.call(&request, 12).await.topics[0].error_code
        };
        let unknown = ErrorCode::UnknownTopicOrPartition.code();
        assert_eq!(asked("__consumer_offsets").await, unknown);
        for number in 0..9_999 {
            backend.add_topic(&format!("t{number}"), 1);
        }
        assert_eq!(asked("the-last").await, 0);
        assert_eq!(asked("one-too-many").await, unknown);
    });
}

#[test]
fn a_topic_that_metadata_creates_has_the_partitions_of_the_brokers_file() {
    run(async {
        let backend = FakeBackend::with_settings(&[("num.partitions", "7")]);
        let request = metadata(&["new"]).with_allow_auto_topic_creation(true);
        Client::connect(&backend).call(&request, 9).await;
        let response = Client::connect(&backend).call(&request, 9).await;
        assert_eq!(response.topics[0].partitions.len(), 7);
    });
}
