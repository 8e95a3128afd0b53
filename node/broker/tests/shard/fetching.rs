//! Fetches of consumers: how long they wait, and what they may read.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crate::shard_support::{
    Cluster, asks, eventually, fetch, only, produce, produce_batch, run, wanted,
};
use futures_util::future::select_all;
use kraft_base::limits::budget::Budget;
use kraft_base::partitions::{FetchItem, FetchSpec, FileRanges, Waits};
use kraft_model::ErrorCode;
use kraft_model::replica::Acks;

#[test]
fn a_fetch_that_waits_for_many_bytes_reads_them_once() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        let value = "x".repeat(10_000);
        let spec = asks(wanted(0, 0), Duration::from_secs(60));
        let spec = FetchSpec { min_bytes: 50 * value.len(), ..spec };
        let producing = async {
            for _ in 0..60 {
                produce(&leader, 0, &value, Acks::All).await.expect("it is written");
            }
        };
        let waits = Waits::default();
        let (fetched, ()) = tokio::join!(leader.fetch(spec, &waits), producing);
        let read = only(fetched).expect("it is read");
        let bytes: usize = read.records.iter().map(bytes::Bytes::len).sum();
        assert!(bytes >= 50 * value.len());
        let read = leader.metrics().bytes_read.load(Relaxed) as usize;
        assert!(read < 2 * bytes, "{read} bytes were read for an answer of {bytes}");
    });
}

#[test]
fn a_watch_knows_of_a_record_when_its_producer_has_the_response() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let (leader, watch, id) = (cluster.broker(1), Arc::default(), wanted(0, 0).partition);
        produce(&leader, 0, "first", Acks::All).await.expect("it is written");
        leader.watch(&watch, vec![id]).await;
        assert_eq!(watch.take(), []);
        produce(&leader, 0, "second", Acks::All).await.expect("it is written");
        assert_eq!(watch.take(), [id]);
    });
}

/// The shard knows no border behind the first batch, and expects that too. So each fetch reads, and finds too little.
#[test]
fn many_fetches_that_wait_do_not_read_their_records_again_and_again() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let (leader, large) = (cluster.broker(1), "x".repeat(500_000));
        for values in [&[&large[..20_000]][..], &["a", "b"], &[&large]] {
            produce_batch(&leader, 0, values, Acks::All).await.expect("it is written");
        }
        fetch(&leader, 0, 0, Duration::ZERO).await.expect("it is read");
        let waits = Waits::default();
        let spec =
            || FetchSpec { min_bytes: 510_000, ..asks(wanted(0, 1), Duration::from_secs(60)) };
        let fetches = select_all((0..40).map(|_| Box::pin(leader.fetch(spec(), &waits))));
        let began = Instant::now();
        let ((fetched, ..), _) = tokio::join!(fetches, produce(&leader, 0, "c", Acks::All));
        assert!(began.elapsed() < Duration::from_secs(30));
        assert!(!only(fetched).expect("it is read").records.is_empty());
    });
}

/// Whole batches take a little less than a limit.
#[test]
fn a_fetch_does_not_wait_for_more_bytes_than_its_limits_allow() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        for _ in 0..20 {
            produce(&leader, 0, &"x".repeat(10_000), Acks::All).await.expect("it is written");
        }
        const LIMIT: usize = 105_000;
        let limited = |of_partition, of_all, min_bytes| {
            let item = FetchItem { max_bytes: of_partition, ..wanted(0, 0) };
            FetchSpec { max_bytes: of_all, min_bytes, ..asks(item, Duration::from_secs(60)) }
        };
        for spec in [
            limited(LIMIT, 1 << 20, LIMIT),
            limited(1 << 20, LIMIT, LIMIT),
            limited(1 << 20, LIMIT, 1 << 30),
            limited(LIMIT, 1 << 20, 1 << 30),
        ] {
            let begun = Instant::now();
            let read = only(leader.fetch(spec, &Waits::default()).await).expect("it is read");
            let bytes: usize = read.records.iter().map(bytes::Bytes::len).sum();
            assert!((90_000..LIMIT).contains(&bytes), "{bytes} bytes");
            assert!(begun.elapsed() < Duration::from_secs(30), "the fetch has waited");
        }
    });
}

#[test]
fn a_fetch_reserves_memory_and_reads_less_if_there_is_little() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        let value = "x".repeat(900_000);
        for _ in 0..10 {
            produce(&leader, 0, &value, Acks::All).await.expect("it is written");
        }
        let ask = async |memory: &std::sync::Arc<Budget>| {
            let item = FetchItem { max_bytes: 8 << 20, ..wanted(0, 0) };
            let spec = asks(item, Duration::from_secs(60));
            let spec = FetchSpec { max_bytes: 8 << 20, memory: memory.clone(), ..spec };
            let fetched = leader.fetch(spec, &Waits::default()).await;
            let taken: usize = fetched.memory.iter().map(|taken| taken.bytes()).sum();
            let bytes: usize =
                only(fetched).expect("it is read").records.iter().map(bytes::Bytes::len).sum();
            (taken, bytes)
        };
        let (taken, much) = ask(&Budget::new(1 << 30)).await;
        assert_eq!(taken, much);
        assert!(much > 7 << 20);
        let (taken, little) = ask(&Budget::new(8 << 20)).await;
        assert_eq!(taken, little);
        assert!((value.len()..3 << 20).contains(&little), "{little} bytes");
        assert_eq!(ask(&Budget::new(1 << 10)).await, (0, 0), "and the client asks again");
    });
}

/// However large the batches of its topic may be, and however small the consumer's limit.
#[test]
fn a_fetch_gets_the_first_batch_if_there_is_memory_for_its_real_size() {
    run(async {
        let cluster = Cluster::start(1, &["message.max.bytes=2147483647"]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        let value = "x".repeat(900_000);
        // The first batches are read from the disk, the last is still in memory.
        for _ in 0..20 {
            produce(&leader, 0, &value, Acks::All).await.expect("it is written");
        }
        let ask = async |offset, max_bytes, memory: &std::sync::Arc<Budget>| {
            let item = FetchItem { max_bytes, ..wanted(0, offset) };
            let spec = asks(item, Duration::from_millis(1));
            let spec = FetchSpec { max_bytes: 8 << 20, memory: memory.clone(), ..spec };
            let fetched = leader.fetch(spec, &Waits::default()).await;
            let taken: usize = fetched.memory.iter().map(|taken| taken.bytes()).sum();
            let read = only(fetched).expect("it is read");
            assert_eq!(taken, read.records.iter().map(bytes::Bytes::len).sum::<usize>());
            taken
        };
        let memory = Budget::new(8 << 20);
        for offset in [0, 19] {
            for max_bytes in [0, 1, 100_000, 1 << 20, 8 << 20] {
                let bytes = ask(offset, max_bytes, &memory).await;
                assert!(bytes > value.len(), "{bytes} bytes from {offset} on, of {max_bytes}");
            }
            assert_eq!(ask(offset, 1, &Budget::new(1 << 19)).await, 0, "and the client asks again");
        }
    });
}

#[test]
fn the_wait_of_a_fetch_ends_when_its_client_disconnects() {
    run(async {
        let cluster = Cluster::start(1, &[]).await;
        cluster.create_topic(1, &[1]);
        let leader = cluster.broker(1);
        let waiting = || leader.metrics().fetches_waiting.load(Relaxed);
        let fetching = leader.clone();
        let fetching =
            actix_rt::spawn(async move { fetch(&fetching, 0, 0, Duration::from_secs(60)).await });
        eventually("the fetch waits", async || waiting() == 1).await;
        fetching.abort();
        eventually("no fetch waits", async || waiting() == 0).await;
    });
}

#[test]
fn only_the_leader_answers_clients_that_cannot_read_from_followers() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        cluster.create_topic(1, &[1, 2]);
        let ask = async |broker: i32, from_leader_only| {
            let item = FetchItem { from_leader_only, ..wanted(0, 0) };
            let spec = asks(item, Duration::ZERO);
            only(cluster.broker(broker).fetch(spec, &Waits::default()).await).map(|_| ())
        };
        eventually("the follower answers", async || ask(2, false).await == Ok(())).await;
        assert_eq!(ask(1, true).await, Ok(()));
        assert_eq!(ask(2, true).await, Err(ErrorCode::NotLeaderOrFollower));
    });
}

#[test]
fn a_consumer_that_waits_is_woken_by_the_commit() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        cluster.create_topic(1, &[1, 2]);
        let (leader, started) = (cluster.broker(1), Instant::now());
        let waiting = fetch(&leader, 0, 0, Duration::from_secs(60));
        let producing = async {
            tokio::task::yield_now().await;
            produce(&leader, 0, "a", Acks::All).await
        };
        let (read, produced) = tokio::join!(waiting, producing);
        assert!(produced.is_ok());
        assert_eq!(read.map(|read| read.records.len()), Ok(1));
        assert!(started.elapsed() < Duration::from_secs(30), "it did not wait its time out");
        let nothing = fetch(&leader, 0, 1, Duration::from_millis(20)).await;
        assert_eq!(nothing.map(|read| read.records.len()), Ok(0));
        let beyond = fetch(&leader, 0, 9, Duration::ZERO).await;
        assert_eq!(beyond.map(|_| ()), Err(ErrorCode::OffsetOutOfRange));
    });
}

#[test]
fn records_that_were_read_before_stay_in_a_limited_number_of_open_files() {
    run(async {
        let cluster = Cluster::start(1, &["open.files=64"]).await;
        cluster.create_topic(1, &[1]);
        let (leader, waits) = (cluster.broker(1), Waits::default());
        produce(&leader, 0, &"x".repeat(100_000), Acks::All).await.expect("it is written");
        let is_in_file = async |ranges: &FileRanges| {
            let spec = asks(wanted(0, 0), Duration::ZERO);
            let read = only(leader.fetch_ranges(spec, &waits, Some(ranges)).await);
            ranges.behind(&read.expect("it is read").records[0]).is_some()
        };
        let unsent = FileRanges::default();
        for number in 0..20 {
            assert_eq!(is_in_file(&unsent).await, (1..=16).contains(&number), "{number}");
        }
        drop(unsent);
        assert!(is_in_file(&FileRanges::default()).await);
    });
}
