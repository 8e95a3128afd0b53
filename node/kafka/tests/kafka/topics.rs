//! The creation, deletion and description of topics.

use kraft_model::ErrorCode;
use kraft_protocol::Backend;
use proto_kafka::messages::*;
use uuid::Uuid;

use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::memory::settle;
use crate::samples::{Sample, TOPIC, name};

#[test]
fn the_topic_of_committed_offsets_gets_no_more_partitions() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        let topic = |of| {
            create_partitions_request::CreatePartitionsTopic::default()
                .with_name(name(of))
                .with_assignments(None)
                .with_count(60)
        };
        let topics = ["__consumer_offsets", TOPIC].map(topic).into();
        let request = CreatePartitionsRequest::default().with_timeout_ms(1000).with_topics(topics);
        let results = client.call(&request, 3).await.results;
        let codes: Vec<_> = results.iter().map(|result| result.error_code).collect();
        assert_eq!(codes, [ErrorCode::InvalidPartitions.code(), 0]);
    });
}

#[test]
fn a_created_topic_is_in_this_brokers_metadata_before_the_answer() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        let response = client.call(&CreateTopicsRequest::sample(7), 7).await;
        assert!(backend.image().topic_ids.contains_key("counted-7"), "no waiting was needed");
        let counted = &response.topics[0];
        assert_eq!((counted.error_code, counted.num_partitions), (0, 2));
        assert!(!counted.topic_id.is_nil());
        let configs = counted.configs.as_ref().expect("the topic's configuration");
        let retention = configs.iter().find(|config| &*config.name == "retention.ms");
        let retention = retention.expect("retention.ms");
        assert_eq!((retention.value.as_deref(), retention.config_source), (Some("1000"), 1));
        let again = client.call(&CreateTopicsRequest::sample(7), 7).await;
        assert_eq!(again.topics[0].error_code, ErrorCode::TopicAlreadyExists.code());
        assert_eq!(again.topics[0].error_message.as_deref(), Some("topic 'counted-7' exists"));
    });
}

#[test]
fn a_malformed_creation_is_refused_topic_by_topic() {
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let topic = |of: &str| {
            create_topics_request::CreatableTopic::default()
                .with_name(name(of))
                .with_num_partitions(1)
                .with_replication_factor(1)
        };
        let assignment = create_topics_request::CreatableReplicaAssignment::default()
            .with_partition_index(1)
            .with_broker_ids(vec![BrokerId(1)]);
        let gap = topic("gap")
            .with_num_partitions(-1)
            .with_replication_factor(-1)
            .with_assignments(vec![assignment]);
        let request = CreateTopicsRequest::default().with_topics(vec![
            topic("ok"),
            topic("twice"),
            topic("twice"),
            topic(".."),
            gap,
        ]);
        let response = client.call(&request, 6).await;
        let errors: Vec<_> = response.topics.iter().map(|topic| topic.error_code).collect();
        let twice = ErrorCode::InvalidRequest.code();
        let invalid = ErrorCode::InvalidTopic.code();
        assert_eq!(errors, [0, twice, invalid, ErrorCode::InvalidReplicaAssignment.code()]);
    });
}

#[test]
fn without_a_controller_every_topic_is_answered_with_a_time_out_and_the_reason() {
    run(async {
        let backend = FakeBackend::new();
        backend.lose_controller();
        let mut client = Client::connect(&backend);
        let response = client.call(&CreateTopicsRequest::sample(7), 7).await;
        for topic in &response.topics {
            assert_eq!(topic.error_code, ErrorCode::RequestTimedOut.code());
            let message = topic.error_message.as_deref().unwrap_or_default();
            assert!(message.contains("controller"), "{message}");
        }
    });
}

#[test]
fn a_deleted_topic_is_named_whether_it_was_deleted_by_name_or_id() {
    run(async {
        let backend = FakeBackend::new();
        let id = backend.add_topic("by-id", 1);
        backend.add_topic("by-name", 1);
        let mut client = Client::connect(&backend);
        let by_id = delete_topics_request::DeleteTopicState::default()
            .with_name(None)
            .with_topic_id(Uuid::from_u128(id.0));
        let by_name =
            delete_topics_request::DeleteTopicState::default().with_name(Some(name("by-name")));
        let request =
            DeleteTopicsRequest::default().with_timeout_ms(1000).with_topics(vec![by_id, by_name]);
        let response = client.call(&request, 6).await;
        let names: Vec<_> = response.responses.iter().map(|r| r.name.clone()).collect();
        assert_eq!(names, [Some(name("by-id")), Some(name("by-name"))]);
        assert!(backend.image().topics.is_empty());
    });
}

/// Another broker may have returned this id to the client just before.
#[test]
fn a_deletion_by_id_waits_until_this_broker_has_the_topic() {
    run(async {
        let backend = FakeBackend::new();
        let mut client = Client::connect(&backend);
        let topic = delete_topics_request::DeleteTopicState::default()
            .with_name(None)
            .with_topic_id(Uuid::from_u128(0x1000));
        let request = DeleteTopicsRequest::default().with_timeout_ms(1000).with_topics(vec![topic]);
        let id = client.send(&request, 6).await;
        settle().await;
        assert_eq!(backend.add_topic("new", 1).0, 0x1000);
        let response = client.receive::<DeleteTopicsRequest>(id, 6).await;
        assert_eq!(response.responses[0].name, Some(name("new")));
        assert!(backend.image().topics.is_empty());
    });
}

#[test]
fn a_broker_that_forbids_deletion_sends_no_deletion_to_the_controller() {
    run(async {
        let backend = FakeBackend::with_settings(&[("delete.topic.enable", "false")]);
        backend.add_topic("precious", 1);
        let mut client = Client::connect(&backend);
        let topic =
            delete_topics_request::DeleteTopicState::default().with_name(Some(name("precious")));
        let request = DeleteTopicsRequest::default().with_timeout_ms(1000).with_topics(vec![topic]);
        let response = client.call(&request, 6).await;
        let code = response.responses[0].error_code;
        assert_eq!(code, ErrorCode::TopicDeletionDisabled.code());
        assert_eq!(backend.image().topics.len(), 1);
    });
}

#[test]
fn described_topics_come_page_by_page_until_the_cursor_ends() {
    run(async {
        let backend = FakeBackend::new();
        for topic in ["a", "b", "c"] {
            backend.add_topic(topic, 3);
        }
        let mut client = Client::connect(&backend);
        let mut request =
            DescribeTopicPartitionsRequest::default().with_response_partition_limit(4);
        let mut seen = Vec::new();
        loop {
            let response = client.call(&request, 0).await;
            for topic in &response.topics {
                let topic_name = topic.name.as_ref().expect("a name").to_string();
                let indexes = topic.partitions.iter().map(|p| p.partition_index);
                seen.extend(indexes.map(|index| (topic_name.clone(), index)));
            }
            let Some(next) = response.next_cursor else { break };
            request.cursor = Some(
                describe_topic_partitions_request::Cursor::default()
                    .with_topic_name(next.topic_name)
                    .with_partition_index(next.partition_index),
            );
        }
        let all = ["a", "b", "c"].map(|topic| (0..3).map(move |index| (topic.to_owned(), index)));
        assert_eq!(seen, all.into_iter().flatten().collect::<Vec<_>>(), "each exactly once");
    });
}
