//! If a request repeats a name, the response contains it once.

use proto_kafka::messages::*;

use crate::client::{Client, run};
use crate::data::fetch;
use crate::fake::FakeBackend;
use crate::samples::{TOPIC, TOPIC_ID, name, string};

const REPEATED: usize = 1_000;

fn of_two_topics() -> Client {
    let backend = FakeBackend::new();
    backend.add_topic(TOPIC, 2);
    backend.add_topic("other", 1);
    Client::connect(&backend)
}

#[test]
fn metadata_lists_a_topic_once() {
    run(async {
        let named =
            |topic| metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)));
        let mut topics = vec![named(TOPIC); REPEATED];
        topics.push(named("other"));
        let request = MetadataRequest::default().with_topics(Some(topics));
        let answer = of_two_topics().call(&request, 12).await;
        let names: Vec<_> = answer.topics.iter().filter_map(|topic| topic.name.clone()).collect();
        assert_eq!(names, [name(TOPIC), name("other")]);
    });
}

#[test]
fn metadata_lists_a_topic_once_if_its_id_comes_with_different_names() {
    run(async {
        let by_id = metadata_request::MetadataRequestTopic::default().with_topic_id(TOPIC_ID);
        let topics = (0..REPEATED).map(|it| by_id.clone().with_name(Some(name(&it.to_string()))));
        let request = MetadataRequest::default().with_topics(Some(topics.collect()));
        assert_eq!(of_two_topics().call(&request, 12).await.topics.len(), 1);
    });
}

#[test]
fn the_configuration_of_a_broker_is_described_only_a_few_times() {
    run(async {
        let resource = describe_configs_request::DescribeConfigsResource::default()
            .with_resource_type(4)
            .with_resource_name(string("1"))
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource; REPEATED]);
        assert_eq!(of_two_topics().call(&request, 4).await.results.len(), 17);
    });
}

/// Java clients repeat a topic if its partitions are not in a row.
#[test]
fn a_fetch_reads_each_partition_once_and_omits_none() {
    run(async {
        let mut request = fetch(TOPIC, 0, 0);
        for (topic, partition) in [("other", 0), (TOPIC, 1), (TOPIC, 0)] {
            request.topics.extend(fetch(topic, partition, 0).topics);
        }
        let answer = of_two_topics().call(&request, 12).await;
        let partitions = answer.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|one| (topic.topic.as_str(), one.partition_index))
        });
        assert_eq!(partitions.collect::<Vec<_>>(), [("other", 0), (TOPIC, 1), (TOPIC, 0)]);
    });
}

#[test]
fn the_records_of_a_partition_are_deleted_once() {
    run(async {
        let partitions = vec![delete_records_request::DeleteRecordsPartition::default(); REPEATED];
        let topic = delete_records_request::DeleteRecordsTopic::default().with_name(name(TOPIC));
        let request =
            DeleteRecordsRequest::default().with_topics(vec![topic.with_partitions(partitions)]);
        assert_eq!(of_two_topics().call(&request, 2).await.topics[0].partitions.len(), 1);
    });
}
