//! The limits for the memory of clients' requests, and that no client blocks the others with it.

use std::rc::Rc;
use std::time::Duration;

use kraft_base::limits::memory::Memory;
use kraft_protocol::{ConnectionError, ConnectionLimits, FrameError, SendError};
use proto_kafka::messages::{ApiVersionsRequest, FetchRequest, MetadataRequest, ProduceRequest};
use tokio::io::AsyncWriteExt;
use tokio::sync::Notify;

use crate::client::{Client, batch, run};
use crate::data::{fetch, produce};
use crate::fake::FakeBackend;
use crate::samples::{Sample, TOPIC};

pub const MIB: usize = 1 << 20;

/// A broker with a topic, and with these limits for the memory of requests and responses.
pub fn stage(requests: usize, answers: usize) -> (FakeBackend, ConnectionLimits) {
    let backend = FakeBackend::new();
    backend.add_topic(TOPIC, 1);
    let memory = Memory::new(requests, answers);
    (backend, ConnectionLimits { memory, ..Default::default() })
}

pub async fn settle() {
    for _ in 0..200 {
        tokio::task::yield_now().await;
    }
}

#[test]
fn a_frame_takes_memory_for_the_bytes_that_arrived_and_not_for_its_declared_length() {
    run(async {
        let (backend, limits) = stage(512 * MIB, 512 * MIB);
        let mut all = Vec::new();
        for _ in 0..20 {
            let mut client = Client::connect_with(&backend, limits.clone());
            client.stream.write_all(&(100 * MIB as i32).to_be_bytes()).await.expect("taken");
            client.stream.write_all(&[0; 65_536]).await.expect("taken");
            all.push(client);
        }
        settle().await;
        assert!(limits.memory.requests.free() > 500 * MIB);
        // There is memory for a large request at once.
        let mut other = Client::connect_with(&backend, limits);
        other.call(&produce(TOPIC, 0, 1, batch(1, &[7; 900_000]).freeze()), 9).await;
    });
}

#[test]
fn without_free_memory_requests_are_completed_one_after_the_other() {
    run(async {
        let (backend, limits) = stage(MIB, 512 * MIB);
        let mut all: Vec<_> =
            (0..4).map(|_| Client::connect_with(&backend, limits.clone())).collect();
        for client in &mut all {
            client.send(&produce(TOPIC, 0, 1, batch(1, &[7; 2_000_000]).freeze()), 9).await;
        }
        for client in &mut all {
            client.receive::<ProduceRequest>(1, 9).await;
        }
        assert_eq!(limits.memory.requests.free(), MIB);
    });
}

#[test]
fn a_small_request_is_answered_while_large_ones_use_their_whole_share_of_memory() {
    run(async {
        let (backend, limits) = stage(4 * MIB, 512 * MIB);
        let large: Vec<_> =
            std::iter::from_fn(|| limits.memory.requests.try_take(100 * 1024)).collect();
        assert!(!large.is_empty());
        Client::connect_with(&backend, limits).call(&ApiVersionsRequest::sample(3), 3).await;
    });
}

#[test]
fn a_batch_that_waits_for_replicas_has_freed_its_requests_memory() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        *backend.gate.borrow_mut() = Some(Rc::new(Notify::new()));
        let mut client = Client::connect_with(&backend, limits.clone());
        for _ in 0..20 {
            client.send(&produce(TOPIC, 0, -1, batch(1, &[7; 900_000]).freeze()), 9).await;
        }
        while backend.submitted().len() < 20 {
            tokio::task::yield_now().await;
        }
        settle().await;
        assert!(limits.memory.requests.free() > 63 * MIB);
    });
}

#[test]
fn a_waiting_fetch_has_freed_its_requests_memory_and_ends_with_its_client() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        let mut client = Client::connect_with(&backend, limits.clone());
        let mut waiting = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(300_000);
        waiting.unknown_tagged_fields.insert(99, vec![0; 900_000].into());
        client.send(&waiting, 12).await;
        settle().await;
        assert_eq!(limits.memory.requests.free(), 64 * MIB);
        assert!(limits.memory.waiting.free() < limits.memory.waiting.all());
        client.stream.shutdown().await.expect("half closed");
        client.receive::<FetchRequest>(1, 12).await;
        client.end().await.expect("an orderly end");
        assert_eq!(limits.memory.waiting.free(), limits.memory.waiting.all());
    });
}

#[test]
fn a_second_fetch_of_a_client_ends_the_wait_of_the_first() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        let mut client = Client::connect_with(&backend, limits);
        let waiting = fetch(TOPIC, 0, 0).with_min_bytes(1).with_max_wait_ms(300_000);
        client.send(&waiting, 11).await;
        settle().await;
        client.send(&waiting, 11).await;
        client.receive::<FetchRequest>(1, 11).await;
    });
}

#[test]
fn answers_take_memory_until_they_are_sent() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        backend.add_topic("wide", 20_000);
        let all = limits.memory.answers.free();
        let mut clients = Vec::new();
        for _ in 0..8 {
            let mut client = Client::connect_with(&backend, limits.clone());
            // More than the socket's buffer holds, several times, while the client does not read.
            for _ in 0..8 {
                client.send(&MetadataRequest::default().with_topics(None), 9).await;
            }
            clients.push(client);
        }
        settle().await;
        let taken = all - limits.memory.answers.free();
        assert!((MIB..=all / 2).contains(&taken), "{taken} bytes, and a half for small answers");
        Client::connect_with(&backend, limits.clone()).call(&fetch(TOPIC, 0, 0), 11).await;
        for client in clients {
            // Whether it ends with an error depends on its state at that moment.
            let _ = client.end().await;
        }
        settle().await;
        assert_eq!(limits.memory.answers.free(), all);
    });
}

#[test]
fn a_client_that_does_not_read_is_closed_while_others_wait_for_memory() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        for _ in 0..4 {
            let mut producer = Client::connect_with(&backend, limits.clone());
            producer.call(&produce(TOPIC, 0, 1, batch(1, &[7; 900_000]).freeze()), 9).await;
        }
        let mut stuck = Client::connect_with(&backend, limits.clone());
        stuck.send(&fetch(TOPIC, 0, 0), 11).await;
        settle().await;
        assert!(!stuck.served.is_finished());
        while !stuck.served.is_finished() {
            assert!(limits.memory.answers.try_take(usize::MAX).is_none(), "a request waits");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let ended = stuck.end().await;
        assert!(matches!(ended, Err(ConnectionError::Send(SendError::Timeout))), "{ended:?}");
    });
}

#[test]
fn a_client_that_does_not_finish_its_request_is_closed_while_others_wait_for_memory() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 64 * MIB);
        let mut stuck = Client::connect_with(&backend, limits.clone());
        stuck.stream.write_all(&(10 * MIB as i32).to_be_bytes()).await.expect("taken");
        stuck.stream.write_all(&[0; 900_000]).await.expect("taken");
        while !stuck.served.is_finished() {
            assert!(limits.memory.requests.try_take(usize::MAX).is_none(), "a request waits");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let ended = stuck.end().await;
        assert!(matches!(ended, Err(ConnectionError::Frame(FrameError::Slow))), "{ended:?}");
    });
}

/// Responses are sent in order: one that waited for the memory of later ones would wait forever.
#[test]
fn an_answer_never_waits_for_memory_that_later_ones_of_its_connection_hold() {
    run(async {
        let (backend, limits) = stage(64 * MIB, 16 * MIB);
        backend.add_topic("wide", 10_000);
        // Other connections take all memory for a moment.
        let others: Vec<_> =
            std::iter::from_fn(|| limits.memory.answers.try_take(64 * 1024)).collect();
        let mut client = Client::connect_with(&backend, limits.clone());
        let all = MetadataRequest::default().with_topics(None);
        let ids =
            [client.send(&all, 9).await, client.send(&all, 9).await, client.send(&all, 9).await];
        settle().await;
        drop(others);
        for id in ids {
            client.receive::<MetadataRequest>(id, 9).await;
        }
    });
}
