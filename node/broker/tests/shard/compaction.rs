//! Compacted topics on several brokers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kraft_base::partitions::{ProduceItem, ProduceOrder};
use kraft_broker::shard::Partitions;
use kraft_model::replica::{Acks, Origin};
use kraft_model::transaction::TransactionVersion;
use kraft_model::{NodeId, Offset};
use kraft_records::{BatchBuilder, BatchIter, Codec, Identity};

use crate::shard_support::{Cluster, eventually, fetch, id, run};

const COMPACTED: &[&str] = &[
    "log.cleanup.policy=compact",
    "log.segment.bytes=1048576",
    "log.cleaner.backoff.ms=10",
    "replica.high.watermark.checkpoint.interval.ms=10",
    "replica.fetch.wait.max.ms=100",
];

/// Produces 100 kB for a key.
async fn put(broker: &Partitions, key: usize, number: usize) {
    let value = format!("{number} {}", "x".repeat(100_000));
    write(broker, key, Some(&value)).await;
}

async fn write(broker: &Partitions, key: usize, value: Option<&str>) {
    let mut builder = BatchBuilder::new(0);
    builder.append(1_000, Some(key.to_string().as_bytes()), value.map(str::as_bytes));
    let batch = builder.seal(Codec::None, Identity::NONE).expect("memory takes every write").bytes;
    append(broker, batch, Origin::Client).await;
}

async fn append(broker: &Partitions, batch: Bytes, origin: Origin) {
    let turn = ProduceOrder::new(Arc::new(tokio::sync::Mutex::new(())).lock_owned().await, None);
    let items = vec![ProduceItem { partition: id(0), batch, origin }];
    let results = broker.append(items, Acks::All, Duration::from_secs(10), turn).await;
    assert!(results.iter().all(Result::is_ok), "{results:?}");
}

/// The newest number of each key, and the offset after the last record.
async fn table(broker: &Partitions) -> (BTreeMap<String, String>, Offset) {
    let (mut table, mut offset, mut scratch) = (BTreeMap::new(), Offset(0), Vec::new());
    while let Ok(read) = fetch(broker, 0, offset.0, Duration::ZERO).await {
        let before = offset;
        for batch in read.records.into_iter().flat_map(BatchIter::new) {
            let batch = batch.expect("a whole batch");
            let note = |record: kraft_records::Record<'_>| {
                let text = |field: Option<&[u8]>| {
                    String::from_utf8_lossy(field.unwrap_or_default()).into_owned()
                };
                let number = text(record.value).split(' ').next().unwrap_or_default().to_owned();
                table.insert(text(record.key), number);
            };
            batch.for_each_record(&mut scratch, note).expect("whole records");
            offset = batch.header.end();
        }
        if offset == before {
            break;
        }
    }
    (table, offset)
}

async fn size(broker: &Partitions) -> i64 {
    broker.log_dirs().await.iter().flat_map(|dir| &dir.replicas).map(|replica| replica.1).sum()
}

#[test]
fn replicas_compact_their_logs_and_one_that_was_stopped_catches_up() {
    run(async {
        let mut cluster = Cluster::start(3, COMPACTED).await;
        cluster.create_topic(1, &[1, 2, 3]);
        let leader = cluster.broker(1);
        for number in 0..5 {
            put(&leader, number % 3, number).await;
        }
        assert!(cluster.stop(3).await);
        cluster.elect(0, 1, &[1, 2]);
        for number in 5..50 {
            put(&leader, number % 3, number).await;
        }
        let expected: BTreeMap<_, _> =
            (47..50).map(|number: usize| ((number % 3).to_string(), number.to_string())).collect();
        for broker in [1, 2] {
            eventually("the log is compacted", async || {
                size(&cluster.broker(broker)).await < 2_000_000
            })
            .await;
            eventually("consumers find the newest records", async || {
                table(&cluster.broker(broker)).await == (expected.clone(), Offset(50))
            })
            .await;
        }
        cluster.boot(NodeId(3), true).await;
        eventually("the third replica has caught up", async || cluster.isr(0) == [1, 2, 3]).await;
        cluster.elect(0, 3, &[1, 2, 3]);
        let leader = cluster.broker(3);
        eventually("it leads", async || table(&leader).await == (expected.clone(), Offset(50)))
            .await;
        put(&leader, 0, 50).await;
        for broker in 1..=3 {
            eventually("all follow the new leader", async || {
                let (table, end) = table(&cluster.broker(broker)).await;
                (table["0"].as_str(), table.len(), end) == ("50", 3, Offset(51))
            })
            .await;
        }
        assert!(cluster.violations().is_empty());
    });
}

/// Consumers read an empty value for a deleted key.
async fn has_tombstone(broker: &Partitions, key: &str) -> bool {
    table(broker).await.0.get(key).is_some_and(String::is_empty)
}

#[test]
fn a_deleted_key_leaves_no_trace_once_all_replicas_are_compacted() {
    run(async {
        let settings = ["log.cleaner.delete.retention.ms=1", "log.cleaner.min.cleanable.ratio=0"];
        let cluster = Cluster::start(2, &[COMPACTED, &settings].concat()).await;
        cluster.create_topic(1, &[1, 2]);
        let leader = cluster.broker(1);
        put(&leader, 7, 0).await;
        write(&leader, 7, None).await;
        assert!(has_tombstone(&leader, "7").await);
        let mut number = 0;
        for broker in [1, 2] {
            eventually("the tombstone is removed", async || {
                // Only full segments are compacted.
                put(&leader, number % 3, number).await;
                number += 1;
                !has_tombstone(&cluster.broker(broker), "7").await
            })
            .await;
        }
        assert!(!table(&leader).await.0.contains_key("7"), "nor is the old value there");
    });
}

#[test]
fn a_record_of_an_open_transaction_replaces_no_committed_one() {
    run(async {
        let cluster = Cluster::start(1, &COMPACTED[1..]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        write(&leader, 7, Some("committed")).await;
        // A segment has ten of these records.
        for number in 0..15 {
            put(&leader, 0, number).await;
        }
        let mut builder = BatchBuilder::new(0);
        builder.append(1_000, Some(b"7"), Some(b"open"));
        let producer = Identity { producer_id: 1, producer_epoch: 0, base_sequence: 0 };
        let joined = Origin::Joined { since: Offset(0), version: TransactionVersion::Two };
        append(&leader, builder.seal_transactional(producer).bytes, joined).await;
        for number in 15..45 {
            put(&leader, 0, number).await;
        }
        let before = size(&leader).await;
        cluster.configure("cleanup.policy", "compact");
        eventually("the log is compacted", async || size(&leader).await < before).await;
        let read = fetch(&leader, 0, 0, Duration::ZERO).await.expect("it leads");
        let first = read.records.into_iter().flat_map(BatchIter::new).next();
        let first = first.expect("a batch").expect("a whole one").header;
        assert_eq!((first.base, first.record_count), (Offset(0), 1));
    });
}
