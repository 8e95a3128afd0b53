//! Authorization: each API requires the same operation as in Kafka, and reads or changes nothing
//! without it.

mod needs;
mod walk;

use kraft_protocol::{Operation, Resource};
use proto_kafka::messages::*;

use crate::client::{Client, run};
use crate::data::{fetch, produce};
use crate::fake::FakeBackend;
use crate::samples::{TOPIC, name};

const TOPIC_DENIED: i16 = 29;

#[test]
fn a_topic_that_is_denied_is_answered_like_one_that_does_not_exist() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 3);
        backend.authorize_by(|_, _| false);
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
