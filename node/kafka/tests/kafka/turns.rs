//! Work that all users share: each user waits for its own turns.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join_all;
use kraft_base::limits::{CONTROLLER_TURNS, TIME_SLICE};
use kraft_protocol::ConnectionLimits;
use kraft_records::Codec;
use proto_kafka::messages::*;
use tokio::task::{spawn_local, yield_now};

use crate::client::{Client, batch, batch_of, run};
use crate::data::produce;
use crate::fake::FakeBackend;
use crate::memory::settle;
use crate::samples::{Sample, TOPIC, name, string};

#[test]
fn a_search_by_time_waits_for_the_turn_of_its_user_and_not_for_that_of_others() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let request = search_by_time();
        let own = ConnectionLimits::default();
        let other = ConnectionLimits { memory: own.memory.share(), ..own.clone() };
        let turn = own.memory.turns.slow_work.clone().lock_owned().await;
        let mut client = Client::connect_with(&backend, own);
        let id = client.send(&request, 7).await;
        Client::connect_with(&backend, other).call(&request, 7).await;
        assert_eq!(backend.reached().len(), 1);
        drop(turn);
        client.receive::<ListOffsetsRequest>(id, 7).await;
    });
}

/// Over TLS, as through this buffer, a write succeeds and the flush waits for the client.
#[test]
fn a_client_that_blocks_the_flush_of_a_response_keeps_no_turn() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let limits = ConnectionLimits::default();
        let slow_work = limits.memory.turns.slow_work.clone();
        let turn = slow_work.lock().await;
        let (stream, server) = tokio::io::duplex(16);
        let mut client =
            Client::connect_over(stream, tokio::io::BufWriter::new(server), &backend, limits);
        client.send(&MetadataRequest::default(), 1).await;
        client.send(&search_by_time(), 7).await;
        settle().await;
        drop(turn);
        settle().await;
        assert!(slow_work.try_lock().is_ok());
    });
}

#[test]
fn a_compressed_batch_waits_for_a_turn_of_its_user() {
    run(async {
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, 1);
        let limits = ConnectionLimits::default();
        let turns = limits.memory.turns.clone();
        let turn = turns.for_inflating().await;
        let other = ConnectionLimits { memory: limits.memory.share(), ..limits.clone() };
        let mut client = Client::connect_with(&backend, limits);
        client.call(&produce(TOPIC, 0, 1, batch(1, b"x").freeze()), 9).await;
        let compressed = batch_of(Codec::Gzip, [(None, &b"x"[..], 0)].into_iter());
        let request = produce(TOPIC, 0, 1, compressed.freeze());
        let id = client.send(&request, 9).await;
        Client::connect_with(&backend, other).call(&request, 9).await;
        let answered = client.receive::<ProduceRequest>(id, 9);
        assert!(tokio::time::timeout(Duration::from_millis(100), answered).await.is_err());
        drop(turn);
        client.receive::<ProduceRequest>(id, 9).await;
    });
}

#[test]
fn a_request_for_the_controller_waits_for_a_turn_of_its_user_and_not_for_those_of_others() {
    run(async {
        let backend = FakeBackend::new();
        let own = ConnectionLimits::default();
        let other = ConnectionLimits { memory: own.memory.share(), ..own.clone() };
        let turns = own.memory.turns.clone();
        let mut all = join_all((0..CONTROLLER_TURNS).map(|_| turns.for_controller())).await;
        let request = CreateTopicsRequest::sample(7).with_timeout_ms(10_000);
        let mut client = Client::connect_with(&backend, own);
        let id = client.send(&request, 7).await;
        settle().await;
        assert!(backend.reached().is_empty());
        Client::connect_with(&backend, other).call(&request, 7).await;
        all.drain(..).for_each(|mut turn| turn.is_answered = true);
        client.receive::<CreateTopicsRequest>(id, 7).await;
        assert_eq!(backend.reached(), ["controller"; 2]);
    });
}

#[test]
fn a_request_with_a_timeout_of_zero_is_carried_out() {
    run(async {
        let backend = FakeBackend::new();
        let request = CreateTopicsRequest::sample(7).with_timeout_ms(0);
        let response = Client::connect(&backend).call(&request, 7).await;
        assert_eq!(response.topics[0].error_code, 0);
        assert_eq!(backend.reached(), ["controller"]);
    });
}

fn search_by_time() -> ListOffsetsRequest {
    let by_time = list_offsets_request::ListOffsetsPartition::default().with_timestamp(5);
    let topic = list_offsets_request::ListOffsetsTopic::default().with_name(name(TOPIC));
    let partitions = vec![by_time.with_current_leader_epoch(-1)];
    ListOffsetsRequest::default().with_topics(vec![topic.with_partitions(partitions)])
}

/// Each topic takes a whole time slice here, as thousands do in a real request.
#[test]
fn other_tasks_run_while_the_configuration_of_many_topics_is_described() {
    run(async {
        let (backend, rounds) = (FakeBackend::new(), Rc::new(Cell::new(0)));
        let counter = Rc::clone(&rounds);
        spawn_local(async move {
            loop {
                counter.set(counter.get() + 1);
                yield_now().await;
            }
        });
        let seen = Rc::new(RefCell::new(BTreeSet::new()));
        let noted = Rc::clone(&seen);
        backend.authorize_by(move |_, _| {
            noted.borrow_mut().insert(rounds.get());
            std::thread::sleep(TIME_SLICE);
            true
        });
        let resources = ["a", "b", "c"].map(|topic| {
            backend.add_topic(topic, 1);
            describe_configs_request::DescribeConfigsResource::default()
                .with_resource_type(2)
                .with_resource_name(string(topic))
        });
        let request = DescribeConfigsRequest::default().with_resources(resources.into());
        let results = Client::connect(&backend).call(&request, 4).await.results;
        assert_eq!(Vec::from_iter(results.iter().map(|result| result.error_code)), [0; 3]);
        assert!(seen.borrow().len() > 1, "all were described in one turn of the thread");
    });
}
