//! A49: clients above their quotas get a throttle time, and their connections pause.

use std::time::{Duration, Instant};

use kraft_model::ErrorCode;
use kraft_model::quota::QuotaKind;
use kraft_protocol::{ConnectionError, ConnectionLimits, FrameError};
use proto_kafka::messages::*;

use crate::client::{Client, base_offsets, batch, run};
use crate::data::{fetch, one_topic, produce};
use crate::fake::FakeBackend;
use crate::samples::{TOPIC, name, string};

const EACH_USER: (&str, Option<&str>) = ("user", None);
const EXCEEDED: i16 = ErrorCode::ThrottlingQuotaExceeded as i16;
const TIMED_OUT: i16 = ErrorCode::RequestTimedOut as i16;
const INVALID: i16 = ErrorCode::InvalidRequest as i16;

fn write(bytes: usize, acks: i16) -> ProduceRequest {
    produce(TOPIC, 0, acks, batch(1, &vec![0; bytes]).freeze())
}

#[test]
fn a_producer_above_its_quota_gets_its_response_at_once_with_the_throttle_time() {
    run(async {
        let (backend, _, mut client) = one_topic();
        backend.set_quota(("client-id", Some("other")), QuotaKind::Produce, 1.0);
        assert_eq!(client.call(&write(100_000, 1), 9).await.throttle_time_ms, 0);
        backend.set_quota(("client-id", Some("test")), QuotaKind::Produce, 100.0);
        assert_eq!(client.call(&write(500, 1), 9).await.throttle_time_ms, 0, "the burst");
        let millis = client.call(&write(100_000, 1), 9).await.throttle_time_ms;
        assert!((970_000..1_000_000).contains(&millis), "{millis}");
        assert_eq!(backend.submitted().len(), 3);

        let limits = ConnectionLimits { idle: Duration::from_millis(50), ..Default::default() };
        let mut second = Client::connect_with(&backend, limits);
        second.send(&write(1, 1), 9).await;
        second.send(&write(1, 1), 9).await;
        let end = second.served.await.expect("serving does not panic");
        assert!(matches!(end, Err(ConnectionError::Frame(FrameError::Throttled))), "{end:?}");
        assert_eq!(backend.submitted().len(), 4, "connections share the debt");
    });
}

#[test]
fn a_client_that_ignores_the_throttle_time_has_to_wait() {
    run(async {
        let (backend, _, mut client) = one_topic();
        backend.set_quota(("user", Some("ANONYMOUS")), QuotaKind::Produce, 10_000.0);
        let start = Instant::now();
        client.send(&write(102_000, 0), 9).await;
        assert_eq!(client.call(&MetadataRequest::default(), 12).await.throttle_time_ms, 0);
        assert!(start.elapsed() >= Duration::from_millis(200));
    });
}

#[test]
fn a_consumer_gets_a_batch_larger_than_its_burst_and_then_nothing() {
    run(async {
        let (backend, _, mut client) = one_topic();
        backend.set_quota(EACH_USER, QuotaKind::Fetch, 100.0);
        assert_eq!(client.call(&write(100_000, 1), 9).await.throttle_time_ms, 0);
        let mut first = client.call(&fetch(TOPIC, 0, 0), 12).await;
        let records = first.responses[0].partitions[0].records.take().expect("records");
        assert_eq!((base_offsets(records), backend.fetch_bytes.get()), (vec![0], 1000));
        let second = Client::connect(&backend).call(&fetch(TOPIC, 0, 0), 12).await;
        assert!(second.responses.is_empty());
        assert!(
            [first, second].iter().all(|it| (970_000..1_000_000).contains(&it.throttle_time_ms))
        );
    });
}

#[test]
fn the_time_of_requests_counts_and_causes_a_short_pause() {
    run(async {
        let backend = FakeBackend::with_settings(&[("quota.window.size.seconds", "100")]);
        backend.set_quota(EACH_USER, QuotaKind::Request, 1e-12);
        let answer = Client::connect(&backend).call(&MetadataRequest::default(), 12).await;
        assert!((80_000..=100_000).contains(&answer.throttle_time_ms));
    });
}

/// The errors of new topics with 20 partitions each, and whether the client is throttled.
async fn create(backend: &FakeBackend, topics: &[&str], version: i16) -> (Vec<i16>, bool) {
    let topics = topics.iter().map(|topic| {
        let new = create_topics_request::CreatableTopic::default().with_name(name(topic));
        new.with_num_partitions(20).with_replication_factor(1)
    });
    let request = CreateTopicsRequest::default().with_topics(topics.collect());
    let answer = Client::connect(backend).call(&request, version).await;
    (answer.topics.iter().map(|it| it.error_code).collect(), answer.throttle_time_ms > 0)
}

#[test]
fn topics_above_the_mutation_quota_are_refused_if_the_client_knows_the_error() {
    run(async {
        let (backend, ..) = one_topic();
        backend.set_quota(EACH_USER, QuotaKind::Mutation, 0.1);
        let exists = ErrorCode::TopicAlreadyExists.code();
        assert_eq!(create(&backend, &[TOPIC], 6).await, (vec![exists], false), "it is refunded");
        assert_eq!(create(&backend, &["a", "b"], 6).await, (vec![0, EXCEEDED], true));
        assert_eq!(create(&backend, &["b"], 5).await, (vec![TIMED_OUT], true));
        let missing = metadata_request::MetadataRequestTopic::default().with_name(Some(name("b")));
        let automatic = MetadataRequest::default().with_topics(Some(vec![missing]));
        let answer = Client::connect(&backend).call(&automatic, 12).await;
        assert_eq!(answer.topics[0].error_code, ErrorCode::UnknownTopicOrPartition.code());
        assert!(kraft_protocol::Backend::image(&backend).topic_named("b").is_none());
        let more =
            create_partitions_request::CreatePartitionsTopic::default().with_assignments(None);
        let more = vec![more.with_name(name("a")).with_count(30)];
        let grow = CreatePartitionsRequest::default().with_timeout_ms(1).with_topics(more);
        let delete =
            DeleteTopicsRequest::default().with_timeout_ms(1).with_topic_names(vec![name("a")]);
        // The debt stays at 20 partitions, less the burst.
        for (older, error) in [(0, EXCEEDED), (1, TIMED_OUT)] {
            let grown = Client::connect(&backend).call(&grow, 3 - older).await;
            let deleted = Client::connect(&backend).call(&delete, 5 - older).await;
            assert_eq!([grown.results[0].error_code, deleted.responses[0].error_code], [error; 2]);
            for millis in [grown.throttle_time_ms, deleted.throttle_time_ms] {
                assert!((169..=189).contains(&(millis / 1000)), "{millis}");
            }
        }
    });
}

#[test]
fn the_mutation_quota_holds_for_the_legacy_versions() {
    run(async {
        let backend = FakeBackend::with_legacy_clients();
        backend.set_quota(EACH_USER, QuotaKind::Mutation, 0.1);
        for (topic, version, error) in [("a", 0, 0), ("b", 0, TIMED_OUT), ("b", 1, TIMED_OUT)] {
            let new = kraft_messages::CreatableTopic::default().with_name(name(topic));
            let topics = vec![new.with_num_partitions(20).with_replication_factor(1)];
            let request = kraft_messages::CreateTopicsRequest::default().with_topics(topics);
            let answer = Client::connect(&backend).call(&request, version).await;
            assert_eq!(answer.topics[0].error_code, error, "{topic} in version {version}");
        }
    });
}

#[test]
fn quotas_are_altered_and_described_with_one_notation_of_an_address() {
    use alter_client_quotas_request::{EntityData, EntryData, OpData};
    let entry = |(of, name, key)| {
        let part = EntityData::default().with_entity_type(string(of));
        let op = OpData::default().with_key(string(key)).with_value(5.0);
        let entity = vec![part.with_entity_name(Some(string(name)))];
        EntryData::default().with_entity(entity).with_ops(vec![op])
    };
    let filter = |of, name: Option<&str>| {
        let part = describe_client_quotas_request::ComponentData::default();
        let part = part.with_entity_type(string(of)).with_match(name.map(string));
        DescribeClientQuotasRequest::default().with_components(vec![part])
    };
    run(async {
        let mut client = Client::connect(&FakeBackend::new());
        let entries = [
            ("ip", "localhost", "connection_creation_rate"),
            ("ip", "0:0:0:0:0:0:0:1", "connection_creation_rate"),
            ("group", "ann", "producer_byte_rate"),
            ("user", "ann", "byte_rate"),
            ("user", "ann", "producer_byte_rate"),
        ];
        let request = AlterClientQuotasRequest::default().with_entries(entries.map(entry).to_vec());
        let altered = client.call(&request, 1).await.entries;
        let errors: Vec<_> = altered.iter().map(|it| it.error_code).collect();
        assert_eq!(errors, [INVALID, 0, INVALID, INVALID, 0]);
        let found = client.call(&filter("ip", Some("0::1")), 1).await.entries.expect("entries");
        assert_eq!((found.len(), found[0].values[0].value), (1, 5.0));
        assert_eq!(found[0].entity[0].entity_name, Some(string("::1")));
        assert_eq!(client.call(&filter("user", None), 1).await.error_code, INVALID);
    });
}

#[test]
fn an_old_request_waits_out_the_debt_of_another_connection() {
    run(async {
        let backend = FakeBackend::with_settings(&[("controller.quota.window.num", "1")]);
        backend.set_quota(EACH_USER, QuotaKind::Mutation, 16.0);
        let start = Instant::now();
        for topic in ["a", "b"] {
            assert_eq!(create(&backend, &[topic], 5).await.0, [0]);
        }
        assert!(start.elapsed() >= Duration::from_millis(250));
    });
}

#[test]
fn added_and_deleted_partitions_count() {
    run(async {
        let (backend, _, mut client) = one_topic();
        backend.set_quota(EACH_USER, QuotaKind::Mutation, 10.0);
        let more =
            create_partitions_request::CreatePartitionsTopic::default().with_assignments(None);
        let more = vec![more.with_name(name(TOPIC)).with_count(110)];
        let grow = CreatePartitionsRequest::default().with_timeout_ms(1).with_topics(more);
        assert_eq!(client.call(&grow, 2).await.throttle_time_ms, 0);
        let delete =
            DeleteTopicsRequest::default().with_timeout_ms(1).with_topic_names(vec![name(TOPIC)]);
        assert!((1..=10_901).contains(&client.call(&delete, 4).await.throttle_time_ms));
    });
}

#[test]
fn waiting_fetches_share_one_burst() {
    run(async {
        let (backend, _, mut producer) = one_topic();
        backend.set_quota(EACH_USER, QuotaKind::Fetch, 100.0);
        let request = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(3_600_000);
        let mut waiting = Vec::new();
        for _ in 0..3 {
            let mut client = Client::connect(&backend);
            backend.fetch_bytes.set(0);
            waiting.push((client.send(&request, 12).await, client));
            while backend.fetch_bytes.get() == 0 {
                tokio::task::yield_now().await;
            }
        }
        producer.call(&write(10_000, 1), 9).await;
        let mut served = 0;
        for (id, mut client) in waiting {
            served += client.receive::<FetchRequest>(id, 12).await.responses.len();
        }
        assert_eq!(served, 1);
    });
}
