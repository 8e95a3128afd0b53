//! The connections of ordinary clients in unusual cases.

use std::net::SocketAddr;

use kraft_tests::producer::{Producer, batch, values};
use kraft_tests::wire::{self, Connection, PRODUCE_VERSION, produce_request};
use kraft_tests::{Cluster, Layout, eventually};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::{BrokerId, FetchRequest};

fn start() -> (Cluster, SocketAddr) {
    let cluster = Cluster::start(&Layout::combined(1).set("num.io.threads", "2"));
    let broker = cluster.node(1).address();
    assert_eq!(wire::create_topic(broker, "t", 4, 1, &[]).expect("an answer"), 0);
    (cluster, broker)
}

fn one(value: &str) -> bytes::Bytes {
    batch(&[value.as_bytes()], Producer::NONE)
}

#[test]
fn with_acks_0_a_producer_keeps_its_connection_and_loses_no_record() {
    let (_cluster, broker) = start();
    let mut connection = Connection::open(broker).expect("it listens");
    for number in 0..50 {
        let request = produce_request("t", number % 4, 0, one("x"));
        connection.send(PRODUCE_VERSION, &request).expect("it is sent");
    }
    for partition in 0..4 {
        let sent = if partition < 2 { 13 } else { 12 };
        // The requests of a connection run concurrently, so a fetch may not see all earlier batches yet.
        let stored = eventually("all records can be fetched", || {
            let (error, _, records) =
                wire::fetch(&mut connection, "t", partition, 0).expect("answers");
            assert_eq!(error, 0);
            Some(values(&records).len()).filter(|stored| *stored >= sent)
        });
        assert_eq!(stored, sent);
    }
}

#[test]
fn with_acks_0_a_refused_batch_closes_the_connection() {
    let (_cluster, broker) = start();
    let mut connection = Connection::open(broker).expect("it listens");
    let request = produce_request("nowhere", 0, 0, one("x"));
    connection.send(PRODUCE_VERSION, &request).expect("it is sent");
    assert!(wire::latest_offset(&mut connection, "t", 0).is_err());
}

#[test]
fn a_fetch_with_a_small_limit_still_gets_one_batch() {
    let (_cluster, broker) = start();
    let mut connection = Connection::open(broker).expect("it listens");
    for partition in 0..4 {
        wire::produce(&mut connection, "t", partition, -1, one("x")).expect("an answer");
    }
    let partition =
        |index| FetchPartition::default().with_partition(index).with_partition_max_bytes(1);
    let topic = FetchTopic::default()
        .with_topic(wire::topic_name("t"))
        .with_partitions((0..4).map(partition).collect());
    let request = FetchRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_max_wait_ms(100)
        .with_max_bytes(1)
        .with_topics(vec![topic]);
    eventually("a record is read", || {
        let response = connection.call(11, &request).ok()?;
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        let records = partitions.filter_map(|partition| partition.records.as_ref());
        records.map(|records| records.len()).max().filter(|size| *size > 0)
    });
}

/// The directory of its first partition would have the same name as the metadata log.
#[test]
fn a_topic_with_the_name_of_the_metadata_log_cannot_be_created() {
    /// INVALID_REQUEST
    const INVALID: i16 = 42;
    let (mut cluster, broker) = start();
    let name = "__cluster_metadata";
    assert_eq!(wire::create_topic(broker, name, 1, 1, &[]).expect("an answer"), INVALID);
    cluster.node_mut(1).kill();
    cluster.node_mut(1).start();
    eventually("what was created is there", || {
        wire::describe(broker, "t").ok().filter(|partitions| partitions.len() == 4)
    });
}

/// Kafka's tools do not accept a lower level.
#[test]
fn metadata_version_is_offered_from_the_first_level_of_kraft() {
    let cluster = Cluster::start(&Layout::combined(1));
    let mut connection = wire::Connection::open(cluster.node(1).address()).expect("it listens");
    let text = proto_kafka::protocol::StrBytes::from_static_str("test");
    let asked = proto_kafka::messages::ApiVersionsRequest::default()
        .with_client_software_name(text.clone())
        .with_client_software_version(text);
    let answer = connection.call(3, &asked).expect("an answer");
    let mut features = answer.supported_features.iter();
    let found = features.find(|feature| &*feature.name == "metadata.version").expect("a feature");
    assert_eq!(found.min_version, 7);
}

#[test]
fn log_directories_are_described_with_the_sizes_of_logs_and_disks() {
    let (_cluster, broker) = start();
    let mut connection = Connection::open(broker).expect("it listens");
    wire::produce(&mut connection, "t", 0, -1, one("x")).expect("an answer");
    let asked = proto_kafka::messages::DescribeLogDirsRequest::default().with_topics(None);
    let answer = connection.call(4, &asked).expect("an answer");
    let [dir] = &answer.results[..] else { panic!("one directory: {answer:?}") };
    assert!(dir.error_code == 0 && dir.total_bytes > dir.usable_bytes && dir.usable_bytes > 0);
    let mut partitions = dir.topics.iter().flat_map(|topic| &topic.partitions);
    let written = partitions.find(|it| it.partition_index == 0).expect("the partition");
    assert!(written.partition_size > 0 && !written.is_future_key, "{written:?}");
}

/// The first response is copied, and the others are sent from the files: more than a socket takes at once.
#[test]
fn records_that_are_fetched_again_are_the_same() {
    let (_cluster, broker) = start();
    let mut connection = Connection::open(broker).expect("it listens");
    for number in 0..40 {
        let numbers = if number % 4 == 2 { 1 } else { 50_000 };
        let value: String = (number..number + numbers).map(|it| format!("{it} ")).collect();
        wire::produce(&mut connection, "t", number % 4, -1, one(&value)).expect("an answer");
    }
    let partition =
        |index| FetchPartition::default().with_partition(index).with_partition_max_bytes(1 << 24);
    let topic = FetchTopic::default()
        .with_topic(wire::topic_name("t"))
        .with_partitions((0..4).map(partition).collect());
    let request = FetchRequest::default().with_max_bytes(1 << 26).with_topics(vec![topic]);
    let responses = [11, 11, 12].map(|version| {
        let mut response = connection.call(version, &request).expect("an answer");
        let partitions = response.responses.remove(0).partitions.into_iter();
        partitions.map(|it| it.records.unwrap_or_default()).collect::<Vec<_>>()
    });
    assert!(responses[0].iter().all(|it| values(it).len() == 10));
    assert!(responses.iter().all(|it| *it == responses[0]));
}
