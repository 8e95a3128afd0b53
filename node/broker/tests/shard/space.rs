//! Full disks, and work that is too much for one turn.

use std::sync::atomic::Ordering::Relaxed;

use kraft_model::replica::Acks;
use kraft_model::{ErrorCode, LeaderEpoch, NodeId, Offset};
use kraft_records::Records;

use crate::shard_support::{Cluster, eventually, fetch, id, produce, run, values};

/// No disk has so much.
const FULL: &str = "log.min.free.bytes=9000000000000000000";

#[test]
fn a_full_leader_refuses_producers_and_serves_everybody_else() {
    run(async {
        let mut cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1, &[1]);
        assert!(produce(&cluster.broker(1), 0, "old", Acks::All).await.is_ok());
        cluster.stop(1).await;
        cluster.set(FULL.to_owned());
        cluster.boot(NodeId(1), true).await;
        let broker = cluster.broker(1);
        assert_eq!(produce(&broker, 0, "new", Acks::All).await, Err(ErrorCode::KafkaStorageError));
        let commit = Records::build(Offset::ZERO, 0, 1_000, false, [&b"commit"[..]].into_iter());
        assert_eq!(broker.append_as(id(0), LeaderEpoch(0), commit.bytes).await, Ok(Offset(1)));
        assert_eq!(values(&broker, 0).await, ["old", "commit"]);
    });
}

#[test]
fn a_full_follower_copies_nothing_but_follows_the_leaders_start() {
    run(async {
        let mut cluster = Cluster::start(2, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1, &[1, 2]);
        for value in ["a", "b"] {
            assert!(produce(&cluster.broker(1), 0, value, Acks::All).await.is_ok());
        }
        cluster.stop(2).await;
        cluster.elect(0, 1, &[1]);
        assert!(produce(&cluster.broker(1), 0, "c", Acks::All).await.is_ok());
        cluster.set(FULL.to_owned());
        cluster.boot(NodeId(2), true).await;
        let (leader, follower) = (cluster.broker(1), cluster.broker(2));
        let has_fetched = async || follower.metrics().replication_bytes_in.load(Relaxed) > 0;
        eventually("the leader has sent the record", has_fetched).await;
        assert_eq!(leader.delete_records(id(0), 1).await, Ok(Offset(1)));
        eventually("the follower has the new start, and the old end", async || {
            let read = fetch(&follower, 0, 1, std::time::Duration::ZERO).await;
            read.is_ok_and(|it| (it.log_start, it.high_watermark) == (Offset(1), Offset(2)))
        })
        .await;
        assert_eq!(cluster.isr(0), [1]);
    });
}

#[test]
fn requests_are_served_while_many_partitions_are_created() {
    run(async {
        let cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        let broker = cluster.broker(1);
        cluster.create_topic(3_000, &[1]);
        // Both are queued at once, however late this thread runs again.
        let (dirs, last) = tokio::join!(broker.log_dirs(), produce(&broker, 2_999, "a", Acks::All));
        assert!(last.is_ok(), "the partition that a client wants comes first");
        assert!(dirs[0].replicas.len() < 3_000);
        eventually("all exist", async || broker.metrics().leaders.load(Relaxed) == 3_000).await;
    });
}

#[test]
fn logs_are_no_strays_while_their_metadata_waits() {
    run(async {
        let mut cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1_000, &[1]);
        assert!(produce(&cluster.broker(1), 999, "a", Acks::All).await.is_ok());
        for _ in 0..2 {
            let broker = cluster.broker(1);
            eventually("all exist", async || broker.metrics().leaders.load(Relaxed) == 1_000).await;
            assert_eq!(values(&broker, 999).await, ["a"]);
            cluster.stop(1).await;
            cluster.boot(NodeId(1), true).await;
            cluster.broker(1).look_at_strays();
        }
    });
}

#[test]
fn retention_and_delete_records_reach_all_of_many_segments() {
    run(async {
        let settings = [
            "min.insync.replicas=1",
            "log.retention.ms=-1",
            "log.retention.check.interval.ms=500",
            "replica.high.watermark.checkpoint.interval.ms=10",
            "log.roll.ms=1",
        ];
        let cluster = Cluster::start(1, &settings).await;
        let broker = cluster.broker(1);
        cluster.create_topic(1, &[1]);
        for time in (0..200).map(|number| 1_000 + 10 * number) {
            let batch = Records::build(Offset::ZERO, 0, time, false, [&b"a"[..]].into_iter());
            assert!(broker.append_as(id(0), LeaderEpoch(0), batch.bytes).await.is_ok());
        }
        let segments = || {
            let files = std::fs::read_dir(cluster.home(1).join("orders-0")).expect("a log");
            files.flatten().filter(|it| it.file_name().to_string_lossy().contains(".log")).count()
        };
        assert_eq!(broker.delete_records(id(0), 100).await, Ok(Offset(100)));
        eventually("the first half is deleted", async || segments() == 100).await;
        cluster.configure("retention.ms", "1");
        eventually("the rest is deleted", async || segments() == 1).await;
    });
}
