//! Requests that could use up all memory or processor time for clients.

use std::time::Duration;

use futures_util::FutureExt;
use kraft_base::limits::budget::Taken;
use kraft_base::limits::{LONGEST_TURN, REQUESTS_IN_FLIGHT};
use kraft_protocol::{ConnectionError, ConnectionLimits, FrameError};
use proto_kafka::messages::*;
use rustix::time::{ClockId, clock_gettime};
use tokio::io::AsyncWriteExt;

use crate::client::{Client, batch, run};
use crate::data::{fetch, produce};
use crate::fake::FakeBackend;
use crate::memory::{MIB, settle, stage};
use crate::samples::{TOPIC, name, string};

const CREATE_TOPICS: i16 = 19;

/// Takes all memory for responses.
fn all_answers(limits: &ConnectionLimits) -> Vec<Taken> {
    std::iter::from_fn(|| limits.memory.answers.try_take(1024)).collect()
}

fn describe_topics(count: usize) -> DescribeConfigsRequest {
    let resources = (0..count).map(|number| {
        describe_configs_request::DescribeConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(string(&format!("t{number}")))
            .with_configuration_keys(None)
    });
    DescribeConfigsRequest::default().with_resources(resources.collect())
}

#[test]
fn the_refusals_of_a_produce_are_not_made_before_there_is_memory_for_them() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let others = all_answers(&limits);
        let mut client = Client::connect_with(&backend, limits.clone());
        let mut request = produce(TOPIC, 0, 1, batch(1, b"x").freeze());
        request.transactional_id = Some(TransactionalId(string("t")));
        let data = produce_request::PartitionProduceData::default();
        request.topic_data[0].partition_data = vec![data; 10_000];
        let id = client.send(&request, 9).await;
        settle().await;
        assert!(client.frame().now_or_never().is_none(), "there is no memory");
        drop(others);
        let answer = client.receive::<ProduceRequest>(id, 9).await;
        assert_eq!(answer.responses[0].partition_responses.len(), 10_000);
    });
}

#[test]
fn without_memory_a_refused_batch_is_answered_without_its_faulty_records() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        backend.configure(TOPIC, "cleanup.policy", "compact");
        let mut client = Client::connect_with(&backend, limits.clone());
        let without_keys = produce(TOPIC, 0, 1, batch(900, b"x").freeze());
        let mut blamed = async || {
            let mut answer = client.call(&without_keys, 9).await;
            let answer = answer.responses.remove(0).partition_responses.remove(0);
            assert_ne!(answer.error_code, 0);
            answer.record_errors.len()
        };
        assert_eq!(blamed().await, 900);
        let _others = all_answers(&limits);
        assert_eq!(blamed().await, 0);
    });
}

#[test]
fn an_answer_to_a_fetch_that_names_many_partitions_takes_memory_until_it_is_sent() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let mut client = Client::connect_with(&backend, limits.clone());
        let mut request = fetch("unknown", 0, 0);
        let partition = request.topics[0].partitions[0].clone();
        let partitions = (0..50_000).map(|index| partition.clone().with_partition(index));
        request.topics[0].partitions = partitions.collect();
        // More than the socket's buffer can hold.
        let id = client.send(&request, 11).await;
        settle().await;
        let taken = limits.memory.waiting.all() - limits.memory.waiting.free();
        assert!(taken > 2 * MIB, "{taken} bytes");
        client.receive::<FetchRequest>(id, 11).await;
        settle().await;
        assert_eq!(limits.memory.waiting.free(), limits.memory.waiting.all());
    });
}

#[test]
fn a_change_of_many_configurations_does_not_block_its_thread() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let resources = (0..200_000).map(|number| {
            incremental_alter_configs_request::AlterConfigsResource::default()
                .with_resource_type(2)
                .with_resource_name(string(&format!("topic-{number}")))
        });
        let request = IncrementalAlterConfigsRequest::default().with_resources(resources.collect());
        let mut client = Client::connect_with(&backend, limits);
        // Time on the processor, so that other programs do not count.
        let seconds = || clock_gettime(ClockId::ThreadCPUTime).tv_sec as u64;
        let begun = seconds();
        let answer = client.call(&request, 1).await;
        assert_eq!(answer.responses.len(), 200_000);
        let took = seconds() - begun;
        assert!(
            !crate::client::judges_times() || took < LONGEST_TURN.as_secs() / 2,
            "it took {took} s"
        );
    });
}

#[test]
fn answers_behind_a_fetch_that_waits_leave_when_others_need_their_memory() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        backend.add_topic("t0", 1);
        let mut client = Client::connect_with(&backend, limits.clone());
        let waiting = fetch(TOPIC, 0, 0).with_min_bytes(i32::MAX).with_max_wait_ms(300_000);
        let fetched = client.send(&waiting, 11).await;
        let described = client.send(&describe_topics(1), 4).await;
        settle().await;
        assert!(client.frame().now_or_never().is_none(), "only the fetch waits");
        assert!(limits.memory.answers.free() < limits.memory.answers.all());
        let others_wait = async {
            loop {
                assert!(limits.memory.answers.try_take(usize::MAX).is_none(), "a request waits");
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        let answers = async {
            client.receive::<FetchRequest>(fetched, 11).await;
            client.receive::<DescribeConfigsRequest>(described, 4).await;
        };
        tokio::select! {
            () = others_wait => {}
            () = answers => {}
        }
        settle().await;
        assert_eq!(limits.memory.answers.free(), limits.memory.answers.all());
    });
}

#[test]
fn a_fetch_behind_others_does_not_wait_if_another_follows() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        let mut client = Client::connect_with(&backend, limits);
        let waiting = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(300_000);
        for _ in 0..3 {
            client.send(&waiting, 11).await;
        }
        client.receive::<FetchRequest>(1, 11).await;
        client.receive::<FetchRequest>(2, 11).await;
    });
}

#[test]
fn many_topics_are_described_while_other_clients_of_the_address_hold_some_memory() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        for number in 0..1_000 {
            backend.add_topic(&format!("t{number}"), 1);
        }
        let _other = limits.memory.answers.try_take(MIB).expect("it is free");
        let mut client = Client::connect_with(&backend, limits);
        let plain = describe_topics(1_000);
        let full = plain.clone().with_include_documentation(true).with_include_synonyms(true);
        for request in [plain, full] {
            assert_eq!(client.call(&request, 4).await.results.len(), 1_000);
        }
    });
}

/// Declares the largest possible frame for the controller, but sends only 64 KiB of it.
async fn announce(backend: &FakeBackend, limits: &ConnectionLimits) -> Client {
    let mut client = Client::connect_with(backend, limits.clone());
    client.stream.write_all(&(100 * MIB as i32).to_be_bytes()).await.expect("taken");
    client.stream.write_all(&CREATE_TOPICS.to_be_bytes()).await.expect("taken");
    client.stream.write_all(&[0; 65_534]).await.expect("taken");
    settle().await;
    client
}

#[test]
fn a_client_that_declares_a_large_controller_request_and_sends_it_slowly_is_closed() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let stuck = announce(&backend, &limits).await;
        let topics = (0..1_000).map(|number| {
            create_topics_request::CreatableTopic::default()
                .with_name(name(&format!("{number:0100}")))
                .with_num_partitions(1)
                .with_replication_factor(1)
        });
        let large = CreateTopicsRequest::default()
            .with_topics(topics.collect())
            .with_validate_only(true)
            .with_timeout_ms(1_000);
        Client::connect_with(&backend, limits).call(&large, 5).await;
        let ended = stuck.end().await;
        assert!(matches!(ended, Err(ConnectionError::Frame(FrameError::Slow))), "{ended:?}");
    });
}

#[test]
fn a_client_that_disconnects_while_it_waits_for_memory_frees_its_place() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let first = announce(&backend, &limits).await;
        let second = announce(&backend, &limits).await;
        let ended = second.end().await;
        assert!(matches!(ended, Err(ConnectionError::Frame(FrameError::Cut))), "{ended:?}");
        assert!(
            !first.served.is_finished(),
            "it has the memory that the second one has waited for"
        );
    });
}

#[test]
fn large_answers_do_not_block_their_thread() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        backend.add_topic("wide", 9_000);
        let mut greedy = Client::connect_with(&backend, limits.clone());
        let mut other = Client::connect_with(&backend, limits.clone());
        let all = MetadataRequest::default().with_topics(None);
        for _ in 0..REQUESTS_IN_FLIGHT {
            greedy.send(&all, 9).await;
        }
        other.call(&ApiVersionsRequest::default(), 0).await;
        let taken = limits.memory.answers.all() - limits.memory.answers.free();
        assert!(taken < 4 * MIB, "the other client waited for many answers: {taken} bytes");
    });
}
