//! Partitions on shards and the replication between brokers: several brokers' partitions in one
//! process, over real logs.

mod compaction;
mod coordinated;
mod disks;
mod fetching;
mod shard_support;
mod space;

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use kraft_base::partitions::ListOffset;
use kraft_model::replica::Acks;
use kraft_model::{ErrorCode, NodeId, Offset};
use kraft_peer::LinkId;
use shard_support::{Cluster, eventually, id, produce, run, values};

/// Followers leave the ISR after 300 ms instead of Kafka's 30 s.
const LAG: &[&str] = &["replica.lag.time.max.ms=300", "replica.fetch.wait.max.ms=100"];

#[test]
fn an_acknowledged_record_is_on_every_in_sync_replica() {
    run(async {
        let cluster = Cluster::start(3, &[]).await;
        cluster.create_topic(2, &[1, 2, 3]);
        for (index, value) in ["a", "b", "c"].into_iter().enumerate() {
            let produced = produce(&cluster.broker(1), 0, value, Acks::All).await;
            assert_eq!(produced.map(|produced| produced.base), Ok(Offset(index as i64)));
        }
        for broker in 1..=3 {
            eventually("every replica knows that the records are committed", async || {
                values(&cluster.broker(broker), 0).await == ["a", "b", "c"]
            })
            .await;
        }
        let refused = produce(&cluster.broker(2), 0, "d", Acks::All).await;
        assert_eq!(refused.map(|_| ()), Err(ErrorCode::NotLeaderOrFollower));
    });
}

/// Both brokers dial each other. The newer of the two links breaks.
#[test]
fn replication_continues_over_the_remaining_link() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        cluster.create_topic(1, &[1, 2]);
        let leader = cluster.broker(1);
        produce(&leader, 0, "a", Acks::All).await.expect("both have it");
        let second = LinkId(u64::MAX);
        for (broker, peer) in [(1, 2), (2, 1)] {
            cluster.router(broker).link_up(NodeId(peer), second);
        }
        produce(&leader, 0, "b", Acks::All).await.expect("both have it");
        for (broker, peer) in [(1, 2), (2, 1)] {
            cluster.router(broker).link_down(NodeId(peer), second);
        }
        produce(&leader, 0, "c", Acks::All).await.expect("both have it");
        assert_eq!(cluster.isr(0), [1, 2]);
    });
}

#[test]
fn a_stopped_follower_leaves_the_isr_and_rejoins_it() {
    run(async {
        let mut cluster = Cluster::start(3, LAG).await;
        cluster.create_topic(1, &[1, 2, 3]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        assert!(cluster.stop(3).await, "an orderly stop is clean");
        let produced = produce(&cluster.broker(1), 0, "b", Acks::All).await;
        assert!(produced.is_ok(), "the record waits until the ISR is without the follower");
        assert_eq!(cluster.isr(0), [1, 2]);
        cluster.boot(kraft_model::NodeId(3), true).await;
        eventually("the follower is in sync again", async || cluster.isr(0) == [1, 2, 3]).await;
        eventually("it has what it missed", async || {
            values(&cluster.broker(3), 0).await == ["a", "b"]
        })
        .await;
    });
}

#[test]
fn a_disconnected_follower_leaves_the_isr_and_rejoins_it() {
    run(async {
        let cluster = Cluster::start(3, LAG).await;
        cluster.create_topic(1, &[1, 2, 3]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        cluster.cut(2);
        assert!(produce(&cluster.broker(1), 0, "b", Acks::All).await.is_ok());
        assert_eq!(cluster.isr(0), [1, 3]);
        cluster.mend(2);
        eventually("it is in sync again", async || cluster.isr(0) == [1, 2, 3]).await;
    });
}

#[test]
fn a_deposed_leader_truncates_uncommitted_records() {
    run(async {
        let cluster = Cluster::start(3, &[]).await;
        cluster.create_topic(1, &[1, 2, 3]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        cluster.cut(1);
        let lost = produce(&cluster.broker(1), 0, "lost", Acks::Leader).await;
        assert_eq!(lost.map(|lost| lost.base), Ok(Offset(1)));
        cluster.elect(0, 2, &[2, 3]);
        assert!(produce(&cluster.broker(2), 0, "b", Acks::All).await.is_ok());
        assert!(produce(&cluster.broker(2), 0, "c", Acks::All).await.is_ok());
        cluster.mend(1);
        eventually("all logs are one", async || {
            let mut all = Vec::new();
            for broker in 1..=3 {
                all.push(values(&cluster.broker(broker), 0).await);
            }
            all.iter().all(|values| *values == ["a", "b", "c"])
        })
        .await;
        eventually("the old leader is in sync", async || cluster.isr(0) == [1, 2, 3]).await;
        assert!(cluster.violations().is_empty(), "{:?}", cluster.violations());
    });
}

#[test]
fn acknowledgements_wait_for_the_disk_if_configured() {
    run(async {
        let cluster = Cluster::start(2, &["log.flush=before-ack"]).await;
        cluster.create_topic(1, &[1, 2]);
        for value in ["a", "b"] {
            assert!(produce(&cluster.broker(1), 0, value, Acks::All).await.is_ok());
        }
        eventually("the follower has flushed and learned of the commit", async || {
            values(&cluster.broker(2), 0).await == ["a", "b"]
        })
        .await;
    });
}

#[test]
fn a_follower_whose_limits_are_zero_gets_one_batch_at_a_time() {
    for limit in ["replica.fetch.max.bytes=0", "replica.fetch.response.max.bytes=0"] {
        run(async {
            let cluster = Cluster::start(2, &[limit]).await;
            cluster.create_topic(1, &[1, 2]);
            for value in ["a", "b"] {
                let produced = produce(&cluster.broker(1), 0, value, Acks::All).await;
                assert!(produced.is_ok(), "{limit}: {produced:?}");
            }
        });
    }
}

#[test]
fn idle_partitions_cost_one_message_per_session_and_interval() {
    run(async {
        let cluster = Cluster::start(2, &["replica.fetch.wait.max.ms=200"]).await;
        cluster.create_topic(500, &[1, 2]);
        for partition in [0, 499] {
            assert!(produce(&cluster.broker(1), partition, "a", Acks::All).await.is_ok());
        }
        let turns = || cluster.broker(1).metrics().turns.load(Relaxed);
        // Two fetchers send one message each per interval of 200 ms, and there may be one more at
        // both ends.
        let costs = async || {
            let (began, messages, turns_before) = (Instant::now(), cluster.messages(), turns());
            eventually("ten messages", async || cluster.messages() - messages >= 10).await;
            let intervals = began.elapsed().as_millis() as usize / 200 + 1;
            (cluster.messages() - messages, (turns() - turns_before) as usize, intervals)
        };
        eventually("the brokers come to rest", async || {
            let (sent, _, intervals) = costs().await;
            sent <= 2 * intervals
        })
        .await;
        let (sent, turns, intervals) = costs().await;
        assert!(sent <= 2 * intervals, "{sent} messages in {intervals} intervals");
        assert!(turns <= 7 * intervals, "{turns} turns in {intervals} intervals");
    });
}

#[test]
fn a_thousand_partitions_are_created_led_and_written_to() {
    run(async {
        let cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1_000, &[1]);
        let broker = cluster.broker(1);
        eventually("the broker leads them all", async || {
            broker.metrics().leaders.load(std::sync::atomic::Ordering::Relaxed) == 1_000
        })
        .await;
        assert!(produce(&broker, 999, "a", Acks::All).await.is_ok());
    });
}

#[test]
fn the_logs_of_a_deleted_topic_are_deleted() {
    run(async {
        let cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(3, &[1]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        let log = cluster.home(1).join("orders-0");
        assert!(log.is_dir());
        cluster.delete_topic();
        let refused = produce(&cluster.broker(1), 0, "b", Acks::All).await;
        assert_eq!(refused.map(|_| ()), Err(ErrorCode::UnknownTopicOrPartition));
        assert!(!log.exists());
        eventually("the files are deleted", async || {
            let left = std::fs::read_dir(cluster.home(1)).expect("the directory is there");
            left.flatten().all(|entry| !entry.path().is_dir())
        })
        .await;
    });
}

#[test]
fn the_leader_answers_queries_for_offsets() {
    run(async {
        let cluster = Cluster::start(2, &[]).await;
        cluster.create_topic(1, &[1, 2]);
        let leader = cluster.broker(1);
        for value in ["a", "b", "c"] {
            assert!(produce(&leader, 0, value, Acks::All).await.is_ok());
        }
        let listed = async |query| leader.list_offset(id(0), None, query).await.map(|it| it.offset);
        assert_eq!(listed(ListOffset::Earliest).await, Ok(0));
        assert_eq!(listed(ListOffset::Latest).await, Ok(3));
        assert_eq!(listed(ListOffset::Timestamp(1_000)).await, Ok(0));
        assert_eq!(listed(ListOffset::Timestamp(1_001)).await, Ok(-1));
        let elsewhere = cluster.broker(2).list_offset(id(0), None, ListOffset::Latest).await;
        assert_eq!(elsewhere.map(|_| ()), Err(ErrorCode::NotLeaderOrFollower));
        let end = leader.end_of_epoch(id(0), None, kraft_model::LeaderEpoch(0)).await;
        assert_eq!(end.map(|end| end.end), Ok(Offset(3)));
        assert_eq!(leader.delete_records(id(0), 2).await, Ok(Offset(2)));
        assert_eq!(listed(ListOffset::Earliest).await, Ok(2));
        assert_eq!(leader.delete_records(id(0), 4).await, Err(ErrorCode::OffsetOutOfRange));
    });
}

/// Kafka's reassignment tool sets these keys with `--throttle`.
#[test]
fn a_new_replica_is_copied_no_faster_than_its_throttle() {
    for (side, replica) in [("leader", "0:1"), ("follower", "0:2")] {
        run(async move {
            let rate = format!("{side}.replication.throttled.rate=100000");
            let cluster = Cluster::start(2, &[&rate, "replica.fetch.max.bytes=10000"]).await;
            cluster.create_topic(1, &[1]);
            let leader = cluster.broker(1);
            for _ in 0..30 {
                let value = "x".repeat(10_000);
                produce(&leader, 0, &value, Acks::Leader).await.expect("it is written");
            }
            cluster.configure(&format!("{side}.replication.throttled.replicas"), replica);
            let start = std::time::Instant::now();
            cluster.assign(0, &[1, 2]);
            eventually("the replica has everything", async || cluster.isr(0) == [1, 2]).await;
            // 300 kB, of which hardly more than the last batch is free.
            let took = start.elapsed();
            assert!(took > Duration::from_millis(2_500), "{side}: {took:?}");
        });
    }
}
