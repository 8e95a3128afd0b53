//! Single requests to one broker, in a version that the test chooses, with the frames of `kraft-client`. Its `Client`
//! retries and finds other brokers, which would hide the error codes that these tests check.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use bytes::Bytes;
use kraft_client::frame::{correlation_id, decode_response, encode_request};
use proto_kafka::messages::metadata_response::MetadataResponseTopic;
use proto_kafka::messages::{
    BrokerId, CreateTopicsRequest, CreateTopicsResponse, FetchRequest, FetchResponse,
    ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse, ProduceRequest,
    ProduceResponse, TopicName,
};
use proto_kafka::protocol::{Request, StrBytes};

/// How long a response may take.
const TIMEOUT: Duration = Duration::from_secs(5);

/// One connection.
#[derive(Debug)]
pub struct Connection {
    stream: TcpStream,
    correlation: i32,
}

impl Connection {
    pub fn open(address: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        Ok(Connection { stream, correlation: 0 })
    }

    /// Sets the timeout for responses on this connection.
    pub fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.stream.set_read_timeout(Some(timeout))
    }

    /// Sends a request and waits for its response.
    pub fn call<R: Request>(&mut self, version: i16, request: &R) -> io::Result<R::Response> {
        self.send(version, request)?;
        self.receive::<R>(version)
    }

    pub fn send<R: Request>(&mut self, version: i16, request: &R) -> io::Result<()> {
        self.correlation += 1;
        self.stream.write_all(&frame(version, self.correlation, request)?)
    }

    pub fn receive<R: Request>(&mut self, version: i16) -> io::Result<R::Response> {
        let mut length = [0; 4];
        self.stream.read_exact(&mut length)?;
        let mut body = vec![0; u32::from_be_bytes(length) as usize];
        self.stream.read_exact(&mut body)?;
        if correlation_id(&body) != Some(self.correlation) {
            return Err(invalid("a response to another request"));
        }
        decode_response::<R>(body.into(), version).map_err(invalid)
    }
}

/// A request as it is sent.
pub fn frame<R: Request>(version: i16, correlation: i32, request: &R) -> io::Result<Bytes> {
    let client_id = StrBytes::from_static_str("kraft-tests");
    encode_request(request, version, correlation, &client_id).map_err(invalid)
}

fn invalid(problem: impl ToString) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem.to_string())
}

/// The brokers according to the one at `address`.
pub fn brokers(address: SocketAddr) -> io::Result<Vec<BrokerId>> {
    let request = MetadataRequest::default().with_topics(Some(Vec::new()));
    let response: MetadataResponse = Connection::open(address)?.call(9, &request)?;
    Ok(response.brokers.iter().map(|broker| broker.node_id).collect())
}

/// A partition in a metadata response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    pub index: i32,
    pub error: i16,
    pub leader: i32,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
}

/// The partitions of `topic` according to the broker at `address`.
pub fn describe(address: SocketAddr, topic: &str) -> io::Result<Vec<Partition>> {
    let wanted = proto_kafka::messages::metadata_request::MetadataRequestTopic::default()
        .with_name(Some(topic_name(topic)));
    let request = MetadataRequest::default()
        .with_topics(Some(vec![wanted]))
        .with_allow_auto_topic_creation(false);
    let response = Connection::open(address)?.call(9, &request)?;
    let found = response.topics.first().ok_or_else(|| invalid("no topic in the response"))?;
    Ok(partitions(found))
}

/// The partitions of all topics according to the broker at `address`.
pub fn describe_all(address: SocketAddr) -> io::Result<Vec<Partition>> {
    let request =
        MetadataRequest::default().with_topics(None).with_allow_auto_topic_creation(false);
    let response = Connection::open(address)?.call(9, &request)?;
    Ok(response.topics.iter().flat_map(partitions).collect())
}

/// A topic's partitions, in order.
fn partitions(topic: &MetadataResponseTopic) -> Vec<Partition> {
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    let mut partitions: Vec<Partition> = topic
        .partitions
        .iter()
        .map(|partition| Partition {
            index: partition.partition_index,
            error: partition.error_code,
            leader: partition.leader_id.0,
            leader_epoch: partition.leader_epoch,
            replicas: ids(&partition.replica_nodes),
            isr: ids(&partition.isr_nodes),
        })
        .collect();
    partitions.sort_by_key(|partition| partition.index);
    partitions
}

pub fn topic_name(name: &str) -> TopicName {
    TopicName(StrBytes::from_string(name.to_owned()))
}

/// Creates a topic, and returns the error code of the response.
pub fn create_topic(
    address: SocketAddr,
    name: &str,
    partitions: i32,
    replication_factor: i16,
    configs: &[(&str, &str)],
) -> io::Result<i16> {
    use proto_kafka::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
    let configs = configs
        .iter()
        .map(|(key, value)| {
            CreatableTopicConfig::default()
                .with_name(StrBytes::from_string((*key).to_owned()))
                .with_value(Some(StrBytes::from_string((*value).to_owned())))
        })
        .collect();
    let topic = CreatableTopic::default()
        .with_name(topic_name(name))
        .with_num_partitions(partitions)
        .with_replication_factor(replication_factor)
        .with_configs(configs);
    let request = CreateTopicsRequest::default().with_topics(vec![topic]).with_timeout_ms(5_000);
    let response: CreateTopicsResponse = Connection::open(address)?.call(5, &request)?;
    response.topics.first().map(|topic| topic.error_code).ok_or_else(|| invalid("no answer"))
}

/// Deletes a topic, and returns the error code of the response.
pub fn delete_topic(address: SocketAddr, name: &str) -> io::Result<i16> {
    use proto_kafka::messages::DeleteTopicsRequest;
    let names = vec![topic_name(name)];
    let request = DeleteTopicsRequest::default().with_topic_names(names).with_timeout_ms(5_000);
    let response = Connection::open(address)?.call(4, &request)?;
    response.responses.first().map(|topic| topic.error_code).ok_or_else(|| invalid("no answer"))
}

/// Creates several topics in one request, and returns the error codes of the response.
pub fn create_topics(
    address: SocketAddr,
    names: &[String],
    partitions: i32,
    replication_factor: i16,
) -> io::Result<Vec<i16>> {
    use proto_kafka::messages::create_topics_request::CreatableTopic;
    let topic = |name: &String| {
        CreatableTopic::default()
            .with_name(topic_name(name))
            .with_num_partitions(partitions)
            .with_replication_factor(replication_factor)
    };
    let topics = names.iter().map(topic).collect();
    let request = CreateTopicsRequest::default().with_topics(topics).with_timeout_ms(5_000);
    let response: CreateTopicsResponse = Connection::open(address)?.call(5, &request)?;
    Ok(response.topics.iter().map(|topic| topic.error_code).collect())
}

/// The version of Produce requests.
pub const PRODUCE_VERSION: i16 = 9;

/// A request that produces one batch to one partition.
pub fn produce_request(topic: &str, partition: i32, acks: i16, batch: Bytes) -> ProduceRequest {
    use proto_kafka::messages::produce_request::{PartitionProduceData, TopicProduceData};
    let data = PartitionProduceData::default().with_index(partition).with_records(Some(batch));
    let topic =
        TopicProduceData::default().with_name(topic_name(topic)).with_partition_data(vec![data]);
    ProduceRequest::default().with_acks(acks).with_timeout_ms(4_000).with_topic_data(vec![topic])
}

/// The result for the batch of a Produce request: error code and base offset.
pub fn produced(response: &ProduceResponse) -> io::Result<(i16, i64)> {
    let answer = response
        .responses
        .first()
        .and_then(|topic| topic.partition_responses.first())
        .ok_or_else(|| invalid("no partition in the response"))?;
    Ok((answer.error_code, answer.base_offset))
}

/// Produces one batch to one partition. Returns error code and base offset.
pub fn produce(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    acks: i16,
    batch: Bytes,
) -> io::Result<(i16, i64)> {
    let request = produce_request(topic, partition, acks, batch);
    produced(&connection.call(PRODUCE_VERSION, &request)?)
}

/// Fetches from one partition at `offset`. Returns error code, high watermark and record batches.
pub fn fetch(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    offset: i64,
) -> io::Result<(i16, i64, Bytes)> {
    fetch_at_most(connection, topic, partition, offset, 8 << 20)
}

/// Like [`fetch`], with a limit for the bytes. The first batch is always sent completely.
pub fn fetch_at_most(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
    offset: i64,
    max_bytes: i32,
) -> io::Result<(i16, i64, Bytes)> {
    use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
    let wanted = FetchPartition::default()
        .with_partition(partition)
        .with_fetch_offset(offset)
        .with_current_leader_epoch(-1)
        .with_partition_max_bytes(max_bytes);
    let topic = FetchTopic::default().with_topic(topic_name(topic)).with_partitions(vec![wanted]);
    let request = FetchRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_max_wait_ms(100)
        .with_min_bytes(1)
        .with_max_bytes(16 << 20)
        .with_topics(vec![topic]);
    let response: FetchResponse = connection.call(11, &request)?;
    let answer = response
        .responses
        .first()
        .and_then(|topic| topic.partitions.first())
        .ok_or_else(|| invalid("no partition in the response"))?;
    let records = answer.records.clone().unwrap_or_default();
    Ok((answer.error_code, answer.high_watermark, records))
}

/// The high watermark of a partition, by ListOffsets: error code and offset.
pub fn latest_offset(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
) -> io::Result<(i16, i64)> {
    use proto_kafka::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
    let wanted = ListOffsetsPartition::default()
        .with_partition_index(partition)
        .with_current_leader_epoch(-1)
        .with_timestamp(-1);
    let topic =
        ListOffsetsTopic::default().with_name(topic_name(topic)).with_partitions(vec![wanted]);
    let request =
        ListOffsetsRequest::default().with_replica_id(BrokerId(-1)).with_topics(vec![topic]);
    let response: ListOffsetsResponse = connection.call(5, &request)?;
    let answer = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first())
        .ok_or_else(|| invalid("no partition in the response"))?;
    Ok((answer.error_code, answer.offset))
}

/// The address of a partition's leader according to the broker at the other end of `connection`,
/// `None` if there is none.
pub fn leader_address(
    connection: &mut Connection,
    topic: &str,
    partition: i32,
) -> io::Result<Option<SocketAddr>> {
    let wanted = proto_kafka::messages::metadata_request::MetadataRequestTopic::default()
        .with_name(Some(topic_name(topic)));
    let request = MetadataRequest::default()
        .with_topics(Some(vec![wanted]))
        .with_allow_auto_topic_creation(false);
    let response: MetadataResponse = connection.call(9, &request)?;
    let leader = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.iter().find(|p| p.partition_index == partition))
        .filter(|partition| partition.error_code == 0)
        .map(|partition| partition.leader_id);
    let broker = response.brokers.iter().find(|broker| Some(broker.node_id) == leader);
    Ok(broker.and_then(|broker| format!("{}:{}", broker.host.as_str(), broker.port).parse().ok()))
}

/// A new producer id from the broker at `address`.
pub fn producer_id(address: SocketAddr) -> io::Result<i64> {
    use proto_kafka::messages::InitProducerIdRequest;
    let request = InitProducerIdRequest::default()
        .with_transactional_id(None)
        .with_transaction_timeout_ms(60_000);
    let response = Connection::open(address)?.call(2, &request)?;
    if response.error_code == 0 {
        Ok(response.producer_id.0)
    } else {
        Err(invalid(format!("InitProducerId: error {}", response.error_code)))
    }
}

/// Shows that the metadata can be changed. Each attempt has a new name, because one that has timed out may still take effect.
pub fn create_some_topic(address: SocketAddr) -> Option<String> {
    let name = format!("some-{}", fastrand::u64(..));
    (create_topic(address, &name, 1, 1, &[]).ok()? == 0).then_some(name)
}
