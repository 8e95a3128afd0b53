//! Fetch sessions (KIP-227), and what a fetch reads with and without one.

use std::time::Duration;

use kraft_base::limits::SESSION_REFRESH;
use kraft_model::ErrorCode;
use proto_kafka::messages::fetch_request::ForgottenTopic;
use proto_kafka::messages::{FetchRequest, FetchResponse};
use tokio::time::{Instant, pause, sleep};

use crate::client::{Client, base_offsets, batch, run};
use crate::data::{fetch, produce, produced};
use crate::fake::FakeBackend;
use crate::memory::stage;
use crate::samples::{TOPIC, name};

const VERSION: i16 = 12;
const PARTITIONS: i32 = 100;

/// A consumer of all partitions, which have no records yet.
struct Consumer {
    backend: FakeBackend,
    client: Client,
    id: i32,
    epoch: i32,
}

/// A request for partitions, each with its offset.
fn wanting(positions: impl IntoIterator<Item = (i32, i64)>) -> FetchRequest {
    let mut request = fetch(TOPIC, 0, 0).with_min_bytes(1);
    let partitions = positions.into_iter().flat_map(|(partition, offset)| {
        fetch(TOPIC, partition, offset).topics.remove(0).partitions
    });
    request.topics[0].partitions = partitions.collect();
    request
}

fn all() -> FetchRequest {
    wanting((0..PARTITIONS).map(|partition| (partition, 0)))
}

/// Each partition with its error and the first offsets of its batches.
fn told(response: &FetchResponse) -> Vec<(i32, i16, Vec<i64>)> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    let offsets = |records: &Option<_>| records.clone().map(base_offsets).unwrap_or_default();
    partitions.map(|it| (it.partition_index, it.error_code, offsets(&it.records))).collect()
}

async fn write(backend: &FakeBackend, partition: i32) {
    let request = produce(TOPIC, partition, 1, batch(1, b"value").freeze());
    assert_eq!(produced(&mut Client::connect(backend), &request, 9).await.error_code, 0);
}

impl Consumer {
    /// Its partitions have been idle for long enough to be left out. The clock is paused from now on: it moves only
    /// when every task waits, so a sleep ends when the fetch is parked, and takes no time.
    async fn idle() -> Consumer {
        pause();
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, PARTITIONS);
        let mut client = Client::connect(&backend);
        let first = client.call(&all().with_session_epoch(0), VERSION).await;
        assert_eq!(told(&first).len(), PARTITIONS as usize);
        assert!(first.session_id > 0);
        let mut consumer = Consumer { backend, client, id: first.session_id, epoch: 0 };
        assert_eq!(consumer.next(wanting([])).await, []);
        consumer.backend.items_read.take();
        consumer
    }

    async fn next(&mut self, changes: FetchRequest) -> Vec<(i32, i16, Vec<i64>)> {
        self.epoch += 1;
        let request = changes.with_session_id(self.id).with_session_epoch(self.epoch);
        let response = self.client.call(&request, VERSION).await;
        assert_eq!((response.error_code, response.session_id), (0, self.id));
        told(&response)
    }
}

#[test]
fn a_session_reads_and_names_only_the_partitions_that_have_changed() {
    run(async {
        let mut consumer = Consumer::idle().await;
        write(&consumer.backend, 7).await;
        assert_eq!(consumer.next(wanting([])).await, [(7, 0, vec![0])]);
        assert_eq!(consumer.next(wanting([])).await, [(7, 0, vec![0])], "it has not moved on");
        assert_eq!(consumer.next(wanting([(7, 1)])).await, []);
        assert_eq!(consumer.backend.items_read.take(), 3);
        assert_eq!(consumer.next(wanting([])).await, []);
        assert_eq!(consumer.next(wanting([(7, 0)])).await, [(7, 0, vec![0])], "it seeks");
    });
}

#[test]
fn a_record_in_an_idle_partition_ends_the_wait_and_nothing_else_does() {
    run(async {
        let mut consumer = Consumer::idle().await;
        let (backend, began) = (consumer.backend.clone(), Instant::now());
        let later = async {
            sleep(Duration::from_secs(1)).await;
            write(&backend, 42).await;
        };
        let (told, ()) = tokio::join!(consumer.next(wanting([]).with_max_wait_ms(60_000)), later);
        assert_eq!((told, began.elapsed().as_secs()), (vec![(42, 0, vec![0])], 1));
        assert_eq!(consumer.next(wanting([(42, 1)]).with_max_wait_ms(2_000)).await, []);
        assert_eq!(began.elapsed().as_secs(), 3);
    });
}

#[test]
fn a_fetch_for_many_bytes_gathers_them_from_idle_partitions_in_two_rounds() {
    run(async {
        let mut consumer = Consumer::idle().await;
        let backend = consumer.backend.clone();
        let later = async {
            for partition in 0..20 {
                sleep(Duration::from_millis(10)).await;
                write(&backend, partition).await;
            }
        };
        let bytes = 20 * batch(1, b"value").len() as i32;
        let request = wanting([]).with_min_bytes(bytes).with_max_wait_ms(60_000);
        let (told, ()) = tokio::join!(consumer.next(request), later);
        assert_eq!(told.len(), 20);
        assert!(backend.items_read.take() <= PARTITIONS as usize + 1);
    });
}

#[test]
fn partitions_take_turns_in_full_responses() {
    run(async {
        let mut consumer = Consumer::idle().await;
        for partition in [3, 5] {
            write(&consumer.backend, partition).await;
        }
        let mut with_records = Vec::new();
        for _ in 0..4 {
            let told = consumer.next(wanting([]).with_max_bytes(1)).await;
            with_records.extend(told.iter().filter(|it| !it.2.is_empty()).map(|it| it.0));
        }
        assert_eq!(with_records, [3, 5, 3, 5]);
    });
}

#[test]
fn a_forgotten_partition_is_not_read_and_the_last_one_ends_the_session() {
    run(async {
        let mut consumer = Consumer::idle().await;
        let forget = |partitions| {
            let topic = ForgottenTopic::default().with_topic(name(TOPIC));
            wanting([]).with_forgotten_topics_data(vec![topic.with_partitions(partitions)])
        };
        write(&consumer.backend, 7).await;
        assert_eq!(consumer.next(forget(vec![7])).await, []);
        assert_eq!(consumer.next(forget((2..PARTITIONS).collect())).await, []);
        write(&consumer.backend, 1).await;
        assert_eq!(consumer.next(wanting([])).await, [(1, 0, vec![0])]);
        let last = forget(vec![0, 1]).with_session_id(consumer.id).with_session_epoch(5);
        let response = consumer.client.call(&last, VERSION).await;
        assert_eq!((response.error_code, response.session_id), (0, 0));
    });
}

#[test]
fn idle_partitions_are_authorized_again_after_a_change_of_the_metadata_and_from_time_to_time() {
    for is_edited in [true, false] {
        run(async {
            let mut consumer = Consumer::idle().await;
            consumer.backend.authorize_by(|_, _| false);
            match is_edited {
                true => consumer.backend.edit(|_| ()),
                false => sleep(SESSION_REFRESH).await,
            }
            let refused = |at| (at, ErrorCode::TopicAuthorizationFailed.code(), Vec::new());
            let refused = Vec::from_iter((0..PARTITIONS).map(refused));
            assert_eq!(consumer.next(wanting([])).await, refused);
        });
    }
}

#[test]
fn a_request_that_is_not_the_next_of_its_session_changes_nothing() {
    run(async {
        let mut consumer = Consumer::idle().await;
        let next = wanting([(0, 9)]).with_session_id(consumer.id).with_session_epoch(2);
        let wrong = [
            (next.clone().with_session_id(consumer.id ^ 1), 12, ErrorCode::FetchSessionIdNotFound),
            (next.clone().with_session_epoch(1), 12, ErrorCode::InvalidFetchSessionEpoch),
            (next.clone(), 13, ErrorCode::FetchSessionTopicIdError),
        ];
        for (request, version, error) in wrong {
            let response = consumer.client.call(&request, version).await;
            assert_eq!((response.error_code, response.session_id), (error.code(), 0));
        }
        let elsewhere = Client::connect(&consumer.backend).call(&next, VERSION).await;
        assert_eq!(elsewhere.error_code, ErrorCode::FetchSessionIdNotFound.code());
        assert_eq!(consumer.next(wanting([])).await, []);
    });
}

#[test]
fn a_client_without_a_session_gets_all_partitions_but_only_changed_ones_are_read() {
    run(async {
        // No refresh may fall between the requests.
        pause();
        let backend = FakeBackend::new();
        backend.add_topic(TOPIC, PARTITIONS);
        let mut client = Client::connect(&backend);
        for _ in 0..2 {
            client.call(&all(), VERSION).await;
        }
        write(&backend, 7).await;
        // Some clients begin each request with another partition.
        let rotated = wanting((50..PARTITIONS).chain(0..40).map(|partition| (partition, 0)));
        backend.items_read.take();
        let response = client.call(&rotated, VERSION).await;
        assert_eq!(backend.items_read.take(), 1);
        assert_eq!(response, Client::connect(&backend).call(&rotated, VERSION).await);
        assert_eq!((response.session_id, told(&response)[57].clone()), (0, (7, 0, vec![0])));
    });
}

#[test]
fn sessions_leave_half_of_the_memory_to_requests_that_must_wait() {
    run(async {
        let (backend, limits) = stage(512 << 20, 512 << 20);
        let (mut client, waiting) =
            (Client::connect_with(&backend, limits.clone()), &limits.memory.waiting);
        let begin = wanting([(0, 0)]).with_session_epoch(0);
        let id = client.call(&begin, VERSION).await.session_id;
        assert!(id > 0);
        let mut others = Vec::new();
        while waiting.free() >= waiting.all() / 2 {
            others.push(waiting.try_take(1 << 20).expect("it is free"));
        }
        let next = wanting([]).with_session_id(id).with_session_epoch(1);
        let ended = client.call(&next, VERSION).await;
        assert_eq!(ended.error_code, ErrorCode::FetchSessionIdNotFound.code());
        let whole = client.call(&begin, VERSION).await;
        assert_eq!((whole.session_id, told(&whole)), (0, vec![(0, 0, Vec::new())]));
    });
}
