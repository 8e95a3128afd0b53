//! The memory for responses whose size only a coordinator or a partition knows.

use kraft_base::limits::memory::Memory;
use kraft_model::group::*;
use kraft_model::replica::ProducerEntry;
use kraft_model::{ErrorCode, Offset, ProducerEpoch, TopicId, TopicPartition};
use kraft_protocol::ConnectionLimits;
use proto_kafka::messages::*;
use proto_kafka::protocol::Request as ApiRequest;

use crate::client::{Client, run};
use crate::fake::FakeBackend;
use crate::groups::{coordinated, group_id};
use crate::memory::{MIB, settle};
use crate::samples::{TOPIC, name, string};

/// The requests that a client sends before it reads the first response.
const REQUESTS: usize = 32;

/// Sends the same request often, and returns the error codes. Each response of the coordinator takes
/// a megabyte, and the connection may use four.
async fn flood<R: ApiRequest>(
    request: R,
    version: i16,
    response: Response,
    error: impl Fn(R::Response) -> i16,
) -> Vec<i16> {
    let (backend, _) = coordinated(move |_| response.clone());
    flood_broker(&backend, request, version, error).await
}

async fn flood_broker<R: ApiRequest>(
    backend: &FakeBackend,
    request: R,
    version: i16,
    error: impl Fn(R::Response) -> i16,
) -> Vec<i16> {
    let memory = Memory::new(64 * MIB, 16 * MIB);
    let limits = ConnectionLimits { memory, ..Default::default() };
    let mut client = Client::connect_with(backend, limits.clone());
    let mut ids = Vec::new();
    for _ in 0..REQUESTS {
        ids.push(client.send(&request, version).await);
    }
    settle().await;
    let mut errors = Vec::new();
    for id in ids {
        errors.push(error(client.receive::<R>(id, version).await));
    }
    settle().await;
    assert_eq!(limits.memory.answers.free(), limits.memory.answers.all());
    errors
}

fn check(errors: &[i16]) {
    let full = errors.iter().filter(|error| **error == 0).count();
    // Responses in the client's socket do not count.
    assert!((1..=8).contains(&full), "{full} responses were in memory");
    let rest = errors.iter().filter(|error| **error != 0);
    assert!(rest.copied().all(|error| error == ErrorCode::CoordinatorLoadInProgress.code()));
}

#[test]
fn committed_offsets_are_returned_only_if_there_is_memory_for_their_metadata() {
    run(async {
        let offsets = (0..250).map(|partition| {
            let metadata = "x".repeat(4_096);
            let committed = Committed { offset: Offset(1), leader_epoch: None, metadata };
            FetchedOffset { partition, topic_id: TopicId::ZERO, committed: Ok(Some(committed)) }
        });
        let topic = FetchedTopic { topic: TOPIC.to_owned(), partitions: offsets.collect() };
        let wanted = offset_fetch_request::OffsetFetchRequestTopic::default()
            .with_name(name(TOPIC))
            .with_partition_indexes((0..250).collect());
        let request =
            OffsetFetchRequest::default().with_group_id(group_id()).with_topics(Some(vec![wanted]));
        let response = Response::FetchOffsets(Ok(vec![topic]));
        check(&flood(request, 7, response, |response| response.error_code).await);
    });
}

#[test]
fn groups_are_described_only_if_there_is_memory_for_their_members() {
    run(async {
        let member = DescribedMember {
            member: "m-1".to_owned(),
            instance: None,
            client_id: String::new(),
            client_host: String::new(),
            metadata: Vec::new(),
            assignment: vec![0; MIB],
        };
        let group = GroupDescription {
            phase: GroupPhase::Stable,
            protocol_type: "consumer".to_owned(),
            protocol: "range".to_owned(),
            members: vec![member],
        };
        let request = DescribeGroupsRequest::default().with_groups(vec![group_id()]);
        let response = Response::DescribeGroup(Ok(group));
        check(&flood(request, 5, response, |response| response.groups[0].error_code).await);
    });
}

#[test]
fn a_heartbeat_closes_its_connection_if_there_is_no_memory_for_the_assignment() {
    run(async {
        let topic = TopicId(1);
        let partitions = (0..250_000).map(|partition| TopicPartition { topic, partition });
        let beat = Beat {
            member: "m-1".to_owned(),
            epoch: 2,
            interval: 5_000,
            assignment: Some(partitions.collect()),
            unresolved: None,
        };
        let (backend, _) = coordinated(move |_| Response::ConsumerHeartbeat(Ok(beat.clone())));
        let memory = Memory::new(64 * MIB, 16 * MIB);
        let limits = ConnectionLimits { memory, ..Default::default() };
        let mut client = Client::connect_with(&backend, limits);
        let heartbeat = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(group_id())
            .with_member_id(string("m-1"))
            .with_member_epoch(1);
        for _ in 0..REQUESTS {
            client.send(&heartbeat, 1).await;
        }
        settle().await;
        let mut responses = 0;
        while client.frame().await.is_some() {
            responses += 1;
        }
        assert!(responses <= 8, "{responses} responses were in memory");
    });
}

#[test]
fn producers_are_described_only_if_there_is_memory_for_them() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let producer = ProducerEntry {
            id: kraft_model::ProducerId(1),
            epoch: ProducerEpoch(0),
            batches: Default::default(),
            end: Offset(1),
            timestamp: 0,
            transaction: None,
            coordinator_epoch: -1,
            idle_since: None,
        };
        backend.producers.replace(vec![producer; 20_000]);
        let topic = describe_producers_request::TopicRequest::default().with_name(name(TOPIC));
        let request = DescribeProducersRequest::default()
            .with_topics(vec![topic.with_partition_indexes(vec![0])]);
        let errors = flood_broker(&backend, request, 0, |it| it.topics[0].partitions[0].error_code);
        let full = errors.await.iter().filter(|error| **error == 0).count();
        // The last requests wait for memory, and get it when the client reads.
        assert!((1..REQUESTS / 2).contains(&full), "{full} responses were in memory");
    });
}
