//! Records that their topic refuses, and batches that take long to check.

use kraft_base::limits::RECOMPRESSING;
use kraft_model::ErrorCode;
use kraft_model::metadata::ResourceKind;
use kraft_protocol::ConnectionLimits;
use kraft_records::{Codec, RecordBatch};
use proto_kafka::messages::*;

use crate::client::{Client, batch, batch_of, run};
use crate::data::{one_topic, produce, produced};
use crate::fake::FakeBackend;
use crate::memory::{settle, stage};
use crate::samples::{Sample, TOPIC};

fn now_ms() -> i64 {
    std::time::UNIX_EPOCH.elapsed().expect("a clock of our times").as_millis() as i64
}

fn configure(backend: &FakeBackend, key: &str, value: &str) {
    let set = [(key.to_owned(), value.to_owned())].into();
    backend.edit(|image| {
        image.configs.insert((ResourceKind::Topic, TOPIC.to_owned()), std::sync::Arc::new(set));
    });
}

/// Produces a batch of records with these keys and timestamps. Returns the error and the invalid
/// records.
async fn answered(
    client: &mut Client,
    codec: Codec,
    records: &[(Option<&[u8]>, i64)],
) -> (i16, Vec<i32>) {
    let records = records.iter().map(|&(key, time)| (key, &b"value"[..], time));
    let request = produce(TOPIC, 0, 1, batch_of(codec, records).freeze());
    let answer = produced(client, &request, 8).await;
    assert_eq!(answer.error_message.is_some(), answer.error_code != 0);
    let named = answer.record_errors.iter().inspect(|error| {
        let message = error.batch_index_error_message.as_ref();
        assert!(message.is_some_and(|message| !message.is_empty()));
    });
    (answer.error_code, named.map(|error| error.batch_index).collect())
}

#[test]
fn a_compacted_topic_refuses_records_without_keys_and_names_them() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let key = Some(&b"k"[..]);
        for policy in ["compact", "compact,delete"] {
            configure(&backend, "cleanup.policy", policy);
            for codec in Codec::ALL {
                let records = [(key, 0), (None, 0), (key, 0), (None, 0)];
                let invalid = ErrorCode::InvalidRecord.code();
                assert_eq!(answered(&mut client, codec, &records).await, (invalid, vec![1, 3]));
                assert_eq!(backend.submitted().len(), 0);
            }
        }
        assert_eq!(answered(&mut client, Codec::None, &[(key, 0)]).await, (0, vec![]));
        configure(&backend, "cleanup.policy", "delete");
        assert_eq!(answered(&mut client, Codec::None, &[(None, 0)]).await, (0, vec![]));
    });
}

#[test]
fn a_timestamp_outside_the_topics_bounds_is_refused_unless_the_topic_uses_append_time() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let minute = 60_000;
        let (now, invalid) = (now_ms(), ErrorCode::InvalidTimestamp.code());
        let ahead = [(None, now), (None, now + 61 * minute)];
        assert_eq!(answered(&mut client, Codec::None, &ahead).await, (invalid, vec![1]));
        let nanoseconds = [(None, now * 1_000_000)];
        assert_eq!(answered(&mut client, Codec::Zstd, &nanoseconds).await, (invalid, vec![0]));
        let old = [(None, 0), (None, -1), (None, now + 55 * minute)];
        assert_eq!(answered(&mut client, Codec::Gzip, &old).await, (0, vec![]));
        configure(&backend, "message.timestamp.before.max.ms", &(5 * minute).to_string());
        assert_eq!(answered(&mut client, Codec::Gzip, &old).await, (invalid, vec![0]));
        configure(&backend, "message.timestamp.type", "LogAppendTime");
        assert_eq!(answered(&mut client, Codec::None, &nanoseconds).await, (0, vec![]));
    });
}

#[test]
fn a_wrong_largest_timestamp_of_a_batch_is_corrected() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let mut lying = batch(2, b"value");
        lying[35..43].copy_from_slice(&i64::MAX.to_be_bytes());
        crate::client::seal(&mut lying);
        let answer = produced(&mut client, &produce(TOPIC, 0, 1, lying.freeze()), 8).await;
        assert_eq!(answer.error_code, 0);
        assert_eq!(backend.submitted(), [batch(2, b"value").freeze()]);
        let header = RecordBatch::read(&backend.submitted()[0]).expect("a whole batch");
        header.verify(&backend.submitted()[0]).expect("its checksum fits");
    });
}

#[test]
fn others_are_served_while_a_batch_is_decompressed_and_its_connection_keeps_its_order() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let mut other = Client::connect(&backend);
        other.call(&ApiVersionsRequest::sample(3), 3).await;
        let zeros = vec![0; 4_000_000];
        let large = batch_of(Codec::Gzip, [(None, &zeros[..], 0)].into_iter());
        let small = batch(1, b"small");
        client.send(&produce(TOPIC, 0, 0, large.clone().freeze()), 9).await;
        client.send(&produce(TOPIC, 0, 0, small.clone().freeze()), 9).await;
        let mut answers = 0;
        while backend.submitted().len() < 2 {
            other.call(&ApiVersionsRequest::sample(3), 3).await;
            answers += 1;
        }
        assert!(answers > 3, "{answers} answers meanwhile");
        assert_eq!(backend.submitted(), [large.freeze(), small.freeze()]);
    });
}

#[test]
fn a_leader_compresses_records_as_their_topic_requires() {
    run(async {
        let (backend, _, mut client) = one_topic();
        let records = [(None, 0); 50];
        for (value, stored) in [("uncompressed", Codec::None), ("zstd", Codec::Zstd)] {
            configure(&backend, "compression.type", value);
            for codec in Codec::ALL {
                assert_eq!(answered(&mut client, codec, &records).await, (0, vec![]));
                let batch = backend.submitted().pop().expect("the batch is appended");
                let header = RecordBatch::read(&batch).expect("a batch");
                header.verify(&batch).expect("its checksum is right");
                assert_eq!((header.codec(), header.record_count), (Ok(stored), 50));
            }
        }
        configure(&backend, "compression.type", "producer");
        assert_eq!(answered(&mut client, Codec::Gzip, &records).await, (0, vec![]));
        let batch = backend.submitted().pop().expect("the batch is appended");
        assert_eq!(RecordBatch::read(&batch).expect("a batch").codec(), Ok(Codec::Gzip));
    });
}

#[test]
fn a_batch_that_its_topic_stores_uncompressed_needs_memory_for_that() {
    run(async {
        let (backend, limits) = stage(1 << 20, 64 << 10);
        configure(&backend, "compression.type", "uncompressed");
        let mut client = Client::connect_with(&backend, limits);
        for (size, error) in [(500_000, ErrorCode::RequestTimedOut.code()), (5_000, 0)] {
            let zeros = vec![0; size];
            let batch = batch_of(Codec::Gzip, [(None, &zeros[..], 0)].into_iter());
            let request = produce(TOPIC, 0, 1, batch.freeze());
            assert_eq!(produced(&mut client, &request, 8).await.error_code, error);
        }
    });
}

#[test]
fn a_batch_is_compressed_again_in_a_turn_of_its_user_while_those_of_others_are_served() {
    run(async {
        let (backend, own) = stage(1 << 20, 1 << 20);
        configure(&backend, "compression.type", "zstd");
        let other = ConnectionLimits { memory: own.memory.share(), ..own.clone() };
        let all =
            own.memory.turns.recompressing.clone().acquire_many_owned(RECOMPRESSING as u32).await;
        let mut client = Client::connect_with(&backend, own);
        let id = client.send(&produce(TOPIC, 0, 1, batch(1, b"x").freeze()), 9).await;
        settle().await;
        let mut other = Client::connect_with(&backend, other);
        assert_eq!(answered(&mut other, Codec::Gzip, &[(None, 0)]).await, (0, vec![]));
        assert_eq!(backend.submitted().len(), 1);
        drop(all);
        client.receive::<ProduceRequest>(id, 9).await;
    });
}

#[test]
fn a_batch_that_expands_beyond_the_brokers_limit_is_refused_with_the_name_of_its_key() {
    run(async {
        let backend = FakeBackend::with_settings(&[("message.max.decompressed.bytes", "40000000")]);
        backend.add_topic(TOPIC, 1);
        let mut client = Client::connect(&backend);
        for (size, is_refused) in [(39_000_000, false), (41_000_000, true)] {
            let batch = batch_of(Codec::Zstd, [(None, &vec![0; size][..], 0)].into_iter());
            let answer = produced(&mut client, &produce(TOPIC, 0, 1, batch.freeze()), 9).await;
            assert_eq!(answer.error_code == ErrorCode::MessageTooLarge.code(), is_refused);
            let message = answer.error_message.unwrap_or_default();
            assert_eq!(message.ends_with("message.max.decompressed.bytes"), is_refused);
        }
    });
}
