//! Hostile requests of a client that may read and write the topic [`OWN`], and nothing else.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};

use kraft_model::ErrorCode;
use kraft_tests::producer::{Producer, batch};
use kraft_tests::wait::{PATIENCE, eventually};
use kraft_tests::wire::{self, Connection};
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{
    BrokerId, DescribeConfigsRequest, FetchRequest, ListTransactionsRequest, MetadataRequest,
    UnregisterBrokerRequest,
};

pub const OWN: &str = "own";
pub const FOREIGN: &str = "foreign";

const TOPIC_DENIED: i16 = ErrorCode::TopicAuthorizationFailed as i16;
const CLUSTER_DENIED: i16 = ErrorCode::ClusterAuthorizationFailed as i16;
const PEER_PREFACE: &[u8] = b"\xffKRF";

pub fn connect(broker: SocketAddr) -> Connection {
    let connection = Connection::open(broker).expect("it listens");
    connection.set_timeout(PATIENCE).expect("it is open");
    connection
}

pub fn use_other_topics(broker: SocketAddr) {
    let mut connection = connect(broker);
    for topic in [FOREIGN, "__consumer_offsets", "__cluster_metadata"] {
        let (code, _, records) = wire::fetch(&mut connection, topic, 0, 0).expect("a response");
        assert_eq!((code, records.len()), (TOPIC_DENIED, 0), "{topic}");
        let forged = batch(&[b"forged"], Producer::NONE);
        let (code, _) = wire::produce(&mut connection, topic, 0, -1, forged).expect("a response");
        assert_eq!(code, TOPIC_DENIED, "{topic}");
    }
    let all =
        connection.call(9, &MetadataRequest::default().with_topics(None)).expect("a response");
    let names: Vec<_> = all.topics.into_iter().filter_map(|topic| topic.name).collect();
    assert_eq!(names, [wire::topic_name(OWN)]);
}

/// Kafka's followers fetch without a permission for the topic.
pub fn pose_as_follower(broker: SocketAddr) {
    let partition = FetchPartition::default().with_partition_max_bytes(1 << 20);
    let topic = FetchTopic::default()
        .with_topic(wire::topic_name(FOREIGN))
        .with_partitions(vec![partition]);
    for replica in [-2, 1, 2, 3] {
        let request = FetchRequest::default()
            .with_replica_id(BrokerId(replica))
            .with_topics(vec![topic.clone()]);
        // The broker may close a connection of the attacker, who has too many.
        let response = eventually("a response", || connect(broker).call(11, &request).ok());
        for partition in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            assert!(partition.error_code != 0 && partition.records.unwrap_or_default().is_empty());
        }
    }
}

/// Requests that would be expensive or destructive if they were allowed.
pub fn administer(broker: SocketAddr) {
    let names: Vec<String> = (0..1_000).map(|number| format!("new-{number}")).collect();
    // These calls have a short timeout, and wait behind the attacker's own crowd.
    let codes = eventually("a response", || wire::create_topics(broker, &names, 9_000, 3).ok());
    assert!(codes.len() == names.len() && !codes.contains(&0));
    assert_eq!(eventually("a response", || wire::delete_topic(broker, FOREIGN).ok()), TOPIC_DENIED);

    let mut connection = connect(broker);
    let named =
        |name: &String| MetadataRequestTopic::default().with_name(Some(wire::topic_name(name)));
    let create = MetadataRequest::default()
        .with_topics(Some(names.iter().map(named).collect()))
        .with_allow_auto_topic_creation(true);
    let topics = connection.call(9, &create).expect("a response").topics;
    assert!(topics.iter().all(|topic| topic.error_code == TOPIC_DENIED));

    let node =
        DescribeConfigsResource::default().with_resource_type(4).with_resource_name("1".into());
    let describe = DescribeConfigsRequest::default().with_resources(vec![node; 20_000]);
    let results = connection.call(3, &describe).expect("a response").results;
    // Only 16 repeats are answered.
    assert_eq!(results.iter().map(|it| it.error_code).collect::<Vec<_>>(), [CLUSTER_DENIED; 17]);

    let unregister = UnregisterBrokerRequest::default().with_broker_id(BrokerId(2));
    assert_eq!(connection.call(0, &unregister).expect("a response").error_code, CLUSTER_DENIED);
}

/// This request needs no permission. The whole automaton of its pattern would take seconds.
pub fn send_expensive_pattern(broker: SocketAddr) {
    let even_bytes: String = (0..250).step_by(2).map(|byte| format!("\\x{byte:02x}")).collect();
    let pattern = format!("(?:[{even_bytes}]?){{900}}");
    let list =
        ListTransactionsRequest::default().with_transactional_id_pattern(Some(pattern.into()));
    assert_eq!(connect(broker).call(2, &list).expect("a response").transaction_states, []);
}

/// Batches with a right checksum that would stop consumers, use offsets up, or turn retention off.
pub fn produce_false_batches(broker: SocketAddr) {
    const CRC: usize = 17;
    const ATTRIBUTES: usize = 21;
    const LAST_OFFSET: usize = 23;
    const TIMESTAMPS: usize = 27;
    const COUNT: usize = 57;
    const RECORDS: usize = 61;
    let number = |value: i32| value.to_be_bytes().to_vec();
    let mut connection = connect(broker);
    for (what, changes) in [
        ("missing records", vec![(LAST_OFFSET, number(i32::MAX - 1)), (COUNT, number(i32::MAX))]),
        ("false gzip", vec![(ATTRIBUTES, vec![0, 1])]),
        ("a control batch", vec![(ATTRIBUTES, vec![0, 0x20])]),
        ("a negative length", vec![(RECORDS, vec![0x7f])]),
        ("the far future", vec![(TIMESTAMPS, i64::MAX.to_be_bytes().repeat(2))]),
    ] {
        let mut bytes = batch(&[b"value"], Producer::NONE).to_vec();
        changes.iter().for_each(|(at, new)| bytes[*at..][..new.len()].copy_from_slice(new));
        let crc = crc32c::crc32c(&bytes[ATTRIBUTES..]);
        bytes[CRC..ATTRIBUTES].copy_from_slice(&crc.to_be_bytes());
        let (code, _) =
            wire::produce(&mut connection, OWN, 0, -1, bytes.into()).expect("a response");
        let refusals =
            [ErrorCode::InvalidRecord, ErrorCode::CorruptMessage, ErrorCode::InvalidTimestamp];
        assert!(refusals.map(ErrorCode::code).contains(&code), "{what}: {code}");
    }
}

/// A random body for each API.
pub fn send_garbage(broker: SocketAddr) {
    let mut random = fastrand::Rng::with_seed(1);
    let sent = (0..93).map(|api| {
        let header = [0, 0, 0, 74, 0, api, 0, random.u8(..5), 0, 0, 0, 1, 0, 0];
        let body = std::iter::repeat_with(|| random.u8(..)).take(64);
        let stream = send(broker, &header.into_iter().chain(body).collect::<Vec<_>>());
        // The broker may have closed the connection already.
        let _ = stream.shutdown(Shutdown::Write);
        stream
    });
    for stream in sent.collect::<Vec<_>>() {
        rest(stream);
    }
}

/// The node must close the connection without a response, before a Hello.
pub fn pose_as_node(listener: SocketAddr) {
    assert_eq!(rest(send(listener, PEER_PREFACE)), b"");
}

/// TLS handshakes that never end.
pub fn hold_handshakes(listener: SocketAddr) -> Vec<TcpStream> {
    (0..100).map(|_| send(listener, &[0x16, 3, 1, 2, 0])).collect()
}

/// Connections that ask for all topics thousands of times, and never read a response.
pub fn pipeline_without_reading(broker: SocketAddr) -> Vec<TcpStream> {
    let request = wire::frame(9, 0, &MetadataRequest::default().with_topics(None));
    let requests = request.expect("a valid request").repeat(3_000);
    let push = |_| {
        let mut stream = send(broker, &[]);
        stream.set_nonblocking(true).expect("it is open");
        assert!(stream.write(&requests).expect("the socket has room") > 0);
        stream
    };
    (0..10).map(push).collect()
}

fn send(address: SocketAddr, bytes: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.write_all(bytes).expect("it is open");
    stream
}

/// The bytes up to the end of the connection.
fn rest(mut stream: TcpStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
    if let Err(error) = stream.read_to_end(&mut bytes) {
        assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    }
    bytes
}
