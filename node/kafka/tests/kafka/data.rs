//! Produce, Fetch, ListOffsets and producer ids.

use bytes::{Bytes, BytesMut};
use kraft_model::group::OFFSETS_TOPIC;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, TopicPartition};
use kraft_protocol::{AnswerError, ConnectionError, SendError};
use kraft_records::Codec;
use proto_kafka::messages::*;

use crate::client::{Client, base_offsets, batch, batch_of, run, seal};
use crate::fake::{FakeBackend, NODE, RECENTLY_FENCED};
use crate::samples::{Sample, TOPIC, TOPIC_ID, name, string};

pub fn produce(topic: &str, partition: i32, acks: i16, batch: Bytes) -> ProduceRequest {
    let data = produce_request::PartitionProduceData::default()
        .with_index(partition)
        .with_records(Some(batch));
    let topic = produce_request::TopicProduceData::default()
        .with_name(name(topic))
        .with_topic_id(TOPIC_ID)
        .with_partition_data(vec![data]);
    ProduceRequest::default().with_acks(acks).with_timeout_ms(1000).with_topic_data(vec![topic])
}

pub fn fetch(topic: &str, partition: i32, offset: i64) -> FetchRequest {
    let partition = fetch_request::FetchPartition::default()
        .with_partition(partition)
        .with_fetch_offset(offset)
        .with_partition_max_bytes(1 << 20);
    let topic = fetch_request::FetchTopic::default()
        .with_topic(name(topic))
        .with_topic_id(TOPIC_ID)
        .with_partitions(vec![partition]);
    FetchRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_max_bytes(1 << 20)
        .with_session_epoch(-1)
        .with_topics(vec![topic])
}

/// A backend with one topic of one partition, and a client of it.
pub fn one_topic() -> (FakeBackend, TopicPartition, Client) {
    let backend = FakeBackend::new();
    let topic = backend.add_topic(TOPIC, 1);
    let client = Client::connect(&backend);
    (backend, TopicPartition { topic, partition: 0 }, client)
}

pub async fn produced(
    client: &mut Client,
    request: &ProduceRequest,
    version: i16,
) -> produce_response::PartitionProduceResponse {
    let mut response = client.call(request, version).await;
    response.responses.remove(0).partition_responses.remove(0)
}

#[test]
fn produced_records_are_fetched_with_their_offsets_and_bytes() {
    run(async {
        let (_, _, mut client) = one_topic();
        for (count, base, version) in [(3, 0, 9), (2, 3, 13)] {
            let request = produce(TOPIC, 0, -1, batch(count, b"payload").freeze());
            let answer = produced(&mut client, &request, version).await;
            assert_eq!((answer.error_code, answer.base_offset), (0, base));
        }
        for version in 4..=18 {
            let request = fetch(TOPIC, 0, 1);
            let response = client.call(&request, version).await;
            let partition = &response.responses[0].partitions[0];
            assert_eq!((partition.error_code, partition.high_watermark), (0, 5));
            let records = partition.records.clone().expect("records");
            assert!(records.ends_with(b"payload\0"), "a value, and no headers");
            assert_eq!(base_offsets(records), [0, 3], "from the batch that holds offset 1 on");
        }
    });
}

#[test]
fn a_fetch_is_answered_with_no_more_than_client_and_broker_allow() {
    run(async {
        let backend = FakeBackend::with_settings(&[("fetch.max.bytes", "2000")]);
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        for (asked, allowed) in [(i32::MAX, 2000), (1500, 1500)] {
            client.call(&fetch(TOPIC, 0, 0).with_max_bytes(asked), 12).await;
            assert_eq!(backend.fetch_bytes.get(), allowed);
        }
    });
}

/// Changes the bytes of a valid batch, and expects this error and an empty log.
fn refused(error: ErrorCode, change: impl FnOnce(&mut BytesMut)) {
    run(async move {
        let (backend, _, mut client) = one_topic();
        let mut bytes = batch(2, b"payload");
        change(&mut bytes);
        let answer = produced(&mut client, &produce(TOPIC, 0, 1, bytes.freeze()), 8).await;
        assert_eq!(answer.error_code, error.code());
        assert!(answer.error_message.is_some_and(|message| !message.is_empty()));
        assert_eq!(backend.submitted().len(), 0, "nothing is appended");
    });
}

#[test]
fn a_batch_with_a_wrong_checksum_is_corrupt() {
    refused(ErrorCode::CorruptMessage, |batch| batch[65] ^= 1);
}

#[test]
fn two_batches_for_one_partition_are_refused() {
    refused(ErrorCode::InvalidRecord, |bytes| bytes.extend_from_slice(&batch(1, b"second")));
}

#[test]
fn a_partition_without_a_batch_is_refused() {
    refused(ErrorCode::InvalidRecord, BytesMut::clear);
}

#[test]
fn a_record_count_that_does_not_fit_the_offsets_is_refused() {
    refused(ErrorCode::InvalidRecord, |batch| {
        batch[57..61].copy_from_slice(&7i32.to_be_bytes());
        seal(batch);
    });
}

#[test]
fn a_control_batch_from_a_client_is_refused() {
    refused(ErrorCode::InvalidRecord, |batch| {
        batch[22] |= 0x20;
        seal(batch);
    });
}

#[test]
fn the_old_record_format_is_refused() {
    refused(ErrorCode::InvalidRecord, |batch| batch[16] = 1);
}

#[test]
fn an_unknown_compression_is_refused() {
    refused(ErrorCode::UnsupportedCompressionType, |batch| {
        batch[22] |= 6;
        seal(batch);
    });
}

#[test]
fn zstd_needs_version_7() {
    run(async {
        let (_, _, mut client) = one_topic();
        let zstd = batch_of(Codec::Zstd, [(None, &b"payload"[..], 0)].into_iter());
        let request = produce(TOPIC, 0, 1, zstd.freeze());
        let answer = produced(&mut client, &request, 6).await;
        assert_eq!(answer.error_code, ErrorCode::UnsupportedCompressionType.code());
        assert_eq!(produced(&mut client, &request, 7).await.error_code, 0);
    });
}

#[test]
fn a_batch_above_the_topics_max_message_bytes_is_too_large() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let batch = batch(1, b"payload");
        let below = (batch.len() - 1).to_string();
        let request = produce(TOPIC, 0, 1, batch.freeze());
        assert_eq!(produced(&mut client, &request, 9).await.error_code, 0);
        let resource = (kraft_model::metadata::ResourceKind::Topic, TOPIC.to_owned());
        let set = [("max.message.bytes".to_owned(), below)].into();
        backend.edit(|image| {
            image.configs.insert(resource, std::sync::Arc::new(set));
        });
        let answer = produced(&mut client, &request, 9).await;
        assert_eq!(answer.error_code, ErrorCode::MessageTooLarge.code());
    });
}

#[test]
fn without_acknowledgement_nothing_is_answered_and_an_error_closes_the_connection() {
    run(async {
        let (backend, _, mut client) = one_topic();
        client.send(&produce(TOPIC, 0, 0, batch(1, b"x").freeze()), 9).await;
        // The next response belongs to the next request.
        client.call(&ApiVersionsRequest::sample(3), 3).await;
        assert_eq!(backend.submitted().len(), 1);
        client.send(&produce("missing", 0, 0, batch(1, b"x").freeze()), 9).await;
        assert!(client.frame().await.is_none());
        assert!(matches!(
            client.end().await,
            Err(ConnectionError::Send(SendError::Answer(AnswerError::Silent(_))))
        ));
    });
}

#[test]
fn impossible_acks_are_refused_without_an_append() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let request = produce(TOPIC, 0, 2, batch(1, b"x").freeze());
        let answer = produced(&mut client, &request, 9).await;
        assert_eq!(answer.error_code, ErrorCode::InvalidRequiredAcks.code());
        assert_eq!(backend.submitted().len(), 0);
    });
}

#[test]
fn produce_answers_name_the_new_leader_and_its_address_from_version_10_on() {
    run(async {
        let (backend, id, mut client) = one_topic();
        backend.edit_partition(id, |partition| {
            partition.leader = Some(NodeId(2));
            partition.leader_epoch = LeaderEpoch(6);
        });
        let request = produce(TOPIC, 0, -1, batch(1, b"x").freeze());
        let response = client.call(&request, 10).await;
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!(partition.error_code, ErrorCode::NotLeaderOrFollower.code());
        assert_eq!(partition.current_leader.leader_id, BrokerId(2));
        assert_eq!(partition.current_leader.leader_epoch, 6);
        assert_eq!(response.node_endpoints[0].port, 9002);
        let response = client.call(&<FetchRequest as crate::samples::Sample>::sample(16), 16).await;
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.current_leader.leader_id, BrokerId(2));
    });
}

#[test]
fn a_fetch_of_a_missing_topic_does_not_wait() {
    run(async {
        let (_, _, mut client) = one_topic();
        let mut request = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(3_600_000);
        request.topics.extend(fetch("missing", 0, 0).topics);
        let response = client.call(&request, 11).await;
        let errors: Vec<_> =
            response.responses.iter().map(|topic| topic.partitions[0].error_code).collect();
        assert_eq!(errors, [0, ErrorCode::UnknownTopicOrPartition.code()]);
    });
}

#[test]
fn offsets_are_listed_by_end_time_and_largest_timestamp_and_none_is_tiered() {
    run(async {
        let (_, _, mut client) = one_topic();
        produced(&mut client, &produce(TOPIC, 0, 1, batch(4, b"x").freeze()), 9).await;
        let ends = [(-1, 4), (-2, 0), (-3, 3), (-4, 0), (-5, -1)];
        for (timestamp, offset) in ends.into_iter().chain([(1_500, 0), (9_999, -1)]) {
            let partition =
                list_offsets_request::ListOffsetsPartition::default().with_timestamp(timestamp);
            let topic = list_offsets_request::ListOffsetsTopic::default()
                .with_name(name(TOPIC))
                .with_partitions(vec![partition]);
            let request = ListOffsetsRequest::default().with_topics(vec![topic]);
            let response = client.call(&request, 10).await;
            let partition = &response.topics[0].partitions[0];
            assert_eq!((partition.error_code, partition.offset), (0, offset), "{timestamp}");
        }
    });
}

#[test]
fn every_idempotent_producer_gets_an_id_of_its_own() {
    run(async {
        let (_, _, mut client) = one_topic();
        let first = client.call(&InitProducerIdRequest::sample(4), 4).await;
        let second = client.call(&InitProducerIdRequest::sample(0), 0).await;
        assert_eq!((first.error_code, first.producer_epoch), (0, 0));
        assert_ne!(first.producer_id, second.producer_id);
    });
}

#[test]
fn clients_do_not_write_to_the_topic_of_the_coordinators() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(OFFSETS_TOPIC, 1);
        let mut client = Client::connect(&backend);
        let request = produce(OFFSETS_TOPIC, 0, -1, batch(1, b"payload").freeze());
        let answer = produced(&mut client, &request, 9).await;
        assert_eq!(answer.error_code, ErrorCode::InvalidTopic.code());
        let partition = delete_records_request::DeleteRecordsPartition::default().with_offset(-1);
        let topic = delete_records_request::DeleteRecordsTopic::default()
            .with_name(name(OFFSETS_TOPIC))
            .with_partitions(vec![partition]);
        let request = DeleteRecordsRequest::default().with_topics(vec![topic]);
        let answer = client.call(&request, 2).await;
        assert_eq!(answer.topics[0].partitions[0].error_code, ErrorCode::InvalidTopic.code());
    });
}

#[test]
fn a_produce_request_may_name_a_partition_only_once() {
    run(async {
        let (_, _, mut client) = one_topic();
        let mut request = produce(TOPIC, 0, 1, batch(1, b"x").freeze());
        let again = request.topic_data[0].clone();
        request.topic_data.push(again);
        let response = client.call(&request, 9).await;
        let partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        let errors: Vec<i16> = partitions.map(|partition| partition.error_code).collect();
        assert_eq!(errors, [0, ErrorCode::InvalidRequest.code()]);
    });
}

#[test]
fn a_topic_is_known_by_its_id_only_from_version_13_on() {
    run(async {
        let (backend, id, mut client) = one_topic();
        let unknown = uuid::Uuid::from_u128(77);
        let mut asked = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(3_600_000);
        asked.topics.extend(fetch(TOPIC, 0, 0).topics);
        asked.topics[1].topic_id = unknown;
        let response = client.call(&asked, 13).await;
        let errors = response.responses.iter().map(|it| (it.topic_id, it.partitions[0].error_code));
        let errors: Vec<_> = errors.collect();
        assert_eq!(errors, [(TOPIC_ID, 0), (unknown, ErrorCode::UnknownTopicId.code())]);

        let mut request = produce(TOPIC, 0, -1, batch(1, b"payload").freeze());
        request.topic_data[0].topic_id = unknown;
        let answer = produced(&mut client, &request, 13).await;
        assert_eq!(answer.error_code, ErrorCode::UnknownTopicId.code());

        backend.edit_partition(id, |partition| partition.leader = Some(RECENTLY_FENCED));
        let response = client.call(&fetch(TOPIC, 0, 0), 16).await;
        let partition = &response.responses[0].partitions[0];
        assert_eq!(partition.error_code, ErrorCode::NotLeaderOrFollower.code());
        assert_eq!(partition.current_leader.leader_id.0, RECENTLY_FENCED.0);
        assert_eq!(response.node_endpoints[0].node_id.0, RECENTLY_FENCED.0);
    });
}

#[test]
fn a_consumer_is_sent_to_the_in_sync_replica_in_its_rack() {
    const NEAR: NodeId = NodeId(7);
    let class = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    run(async {
        let backend = FakeBackend::with_settings(&[("replica.selector.class", class)]);
        let id = TopicPartition { topic: backend.add_topic(TOPIC, 1), partition: 0 };
        backend.edit(|image| {
            let mut near = (**image.brokers.get(&NODE).expect("this broker")).clone();
            (near.id, near.rack) = (NEAR, Some("near".to_owned()));
            image.brokers.insert(NEAR, std::sync::Arc::new(near));
        });
        let mut client = Client::connect(&backend);
        let mut ask = async |rack: &str, offset| {
            let asked = fetch(TOPIC, 0, offset).with_rack_id(string(rack));
            let response = client.call(&asked.with_min_bytes(1).with_max_wait_ms(10), 11).await;
            let partition = &response.responses[0].partitions[0];
            (partition.preferred_read_replica.0, partition.error_code)
        };
        backend.edit_partition(id, |partition| {
            partition.replicas = [NODE, NEAR].into_iter().collect()
        });
        assert_eq!(ask("near", 0).await, (-1, 0), "it is not in sync");
        backend.edit_partition(id, |partition| partition.isr = [NODE, NEAR].into_iter().collect());
        assert_eq!(ask("near", 0).await, (NEAR.0, 0));
        let out_of_range = (-1, ErrorCode::OffsetOutOfRange.code());
        assert_eq!(ask("near", 1).await, out_of_range, "the replica would send it back");
        assert_eq!((ask("far", 0).await, ask("", 0).await), ((-1, 0), (-1, 0)));
    });
}
