//! The logs that a broker finds after a kill, and after changes of the metadata during its absence.

use kraft_model::log::Log;
use kraft_model::metadata::Record;
use kraft_model::replica::Acks;
use kraft_model::{NodeId, Offset};
use kraft_peer::record;
use kraft_storage::{Checkpoint, LogConfig, OpenFiles, OpenState, PartitionLog, Records, Recovery};

use crate::shard_support::{Cluster, TOPIC, eventually, id, produce, run, values};

/// A partition's log as the next process would find it if this one were killed now.
fn after_a_kill(home: &std::path::Path) -> (PartitionLog, Recovery) {
    let copy = tempfile::tempdir().expect("a directory for the test");
    for entry in std::fs::read_dir(home.join("orders-0")).expect("a log").flatten() {
        // Files that are deleted meanwhile do not belong to the log.
        let _ = std::fs::copy(entry.path(), copy.path().join(entry.file_name()));
    }
    let of = |checkpoint: Checkpoint| {
        let all = checkpoint.read(home).expect("a checkpoint");
        all.get(&("orders".to_owned(), 0)).copied().unwrap_or(Offset::ZERO)
    };
    let state = OpenState {
        recovery_point: of(Checkpoint::RecoveryPoint),
        log_start: of(Checkpoint::LogStart),
        high_watermark: of(Checkpoint::HighWatermark),
        intact: true,
        ..OpenState::default()
    };
    PartitionLog::open(copy.path(), TOPIC, LogConfig::default(), OpenFiles::new(8), state)
        .expect("the log opens")
}

#[test]
fn truncated_records_do_not_count_as_lost_after_a_kill() {
    run(async {
        let mut cluster = Cluster::start(3, &[]).await;
        cluster.create_topic(1, &[1, 2, 3]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        cluster.cut(1);
        for value in ["lost", "lost too"] {
            assert!(produce(&cluster.broker(1), 0, value, Acks::Leader).await.is_ok());
        }
        // Everything is flushed, and the checkpoints contain it.
        assert!(cluster.stop(1).await);
        cluster.elect(0, 2, &[2, 3]);
        assert!(produce(&cluster.broker(2), 0, "b", Acks::All).await.is_ok());
        cluster.mend(1);
        cluster.boot(NodeId(1), true).await;
        eventually("the old leader has what the new one has", async || {
            values(&cluster.broker(1), 0).await == ["a", "b"]
        })
        .await;
        let (log, recovery) = after_a_kill(cluster.home(1));
        assert_eq!((log.end(), recovery.damage), (Offset(2), None));
    });
}

#[test]
fn a_log_that_restarts_below_its_start_does_not_count_as_lost_after_a_kill() {
    run(async {
        let mut cluster = Cluster::start(2, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1, &[1, 2]);
        for value in ["a", "b", "c"] {
            assert!(produce(&cluster.broker(1), 0, value, Acks::All).await.is_ok());
        }
        assert_eq!(cluster.broker(1).delete_records(id(0), 2).await, Ok(Offset(2)));
        // The start is in the checkpoints of broker 1. Broker 2 loses its disk, and becomes the
        // leader.
        assert!(cluster.stop(1).await && cluster.stop(2).await);
        std::fs::remove_dir_all(cluster.home(2).join("orders-0")).expect("a log");
        cluster.boot(NodeId(2), true).await;
        cluster.elect(0, 2, &[2]);
        assert!(produce(&cluster.broker(2), 0, "new", Acks::All).await.is_ok());
        cluster.boot(NodeId(1), true).await;
        eventually("it has what the leader has", async || {
            values(&cluster.broker(1), 0).await == ["new"]
        })
        .await;
        let (log, recovery) = after_a_kill(cluster.home(1));
        assert_eq!((log.start(), log.end(), recovery.damage), (Offset(0), Offset(1), None));
    });
}

#[test]
fn a_partition_whose_creation_was_interrupted_is_created_again() {
    run(async {
        let mut cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(3, &[1]);
        assert!(produce(&cluster.broker(1), 1, "kept", Acks::All).await.is_ok());
        let home = cluster.home(1).to_owned();
        let path = |log| home.join(log).join("partition.metadata");
        let are_created = async || path("orders-0").exists() && path("orders-2").exists();
        eventually("the other logs are created", are_created).await;
        cluster.stop(1).await;
        // The power failed before one of the files, or the name of the other, was on disk.
        std::fs::write(path("orders-0"), "").expect("the file of a partition");
        std::fs::remove_file(path("orders-2")).expect("the file of a partition");
        cluster.boot(NodeId(1), true).await;
        for partition in [0, 2] {
            eventually("the partition takes records", async || {
                produce(&cluster.broker(1), partition, "new", Acks::All).await.is_ok()
            })
            .await;
            assert_eq!(values(&cluster.broker(1), partition).await, ["new"]);
        }
        assert_eq!(values(&cluster.broker(1), 1).await, ["kept"]);
    });
}

/// Directories in `home` whose names have this suffix.
fn directories(home: &std::path::Path, end: &str) -> Vec<std::path::PathBuf> {
    let entries = std::fs::read_dir(home).expect("the directory is there").flatten();
    let paths = entries.map(|entry| entry.path()).filter(|path| path.is_dir());
    paths.filter(|path| path.to_string_lossy().ends_with(end)).collect()
}

#[test]
fn an_unknown_log_is_deleted_only_if_its_topic_was_deleted() {
    run(async {
        for is_ordered in [false, true] {
            let mut cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
            cluster.create_topic(1, &[1]);
            assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
            cluster.stop(1).await;
            cluster.delete_topic();
            if is_ordered {
                let log = cluster.home(1).join("__cluster_metadata-0");
                std::fs::create_dir(&log).expect("a directory");
                let deleted = Record::RemoveTopic { id: TOPIC };
                let deleted = record::encode(&deleted).expect("it can be encoded");
                let batch = Records::build(Offset(0), 0, 0, false, [&deleted[..]].into_iter());
                std::fs::write(log.join("00000000000000000000.log"), batch.bytes)
                    .expect("a segment");
            }
            cluster.boot(NodeId(1), true).await;
            cluster.broker(1).look_at_strays();
            eventually("it is out of the way", async || {
                directories(cluster.home(1), "orders-0").is_empty()
            })
            .await;
            let strays = directories(cluster.home(1), "-stray");
            assert_eq!(strays.len(), usize::from(!is_ordered));
            for stray in strays {
                let segment = std::fs::read(stray.join("00000000000000000000.log"));
                assert!(!segment.expect("a segment").is_empty(), "its records are kept");
            }
        }
    });
}

#[test]
fn a_topic_that_is_not_in_a_snapshot_of_the_metadata_is_kept() {
    run(async {
        let cluster = Cluster::start(1, &["min.insync.replicas=1"]).await;
        cluster.create_topic(1, &[1]);
        assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
        cluster.broker(1).skipped();
        cluster.delete_topic();
        eventually("it is set aside", async || directories(cluster.home(1), "-stray").len() == 1)
            .await;
    });
}

#[test]
fn a_replica_that_was_reassigned_meanwhile_is_deleted_unless_the_metadata_is_restored() {
    run(async {
        for is_restored in [false, true] {
            let mut cluster = Cluster::start(2, &["min.insync.replicas=1"]).await;
            cluster.create_topic(1, &[1, 2]);
            assert!(produce(&cluster.broker(1), 0, "a", Acks::All).await.is_ok());
            cluster.stop(1).await;
            if is_restored {
                cluster.restore(0);
            }
            cluster.elect(0, 2, &[2]);
            cluster.assign(0, &[2]);
            cluster.boot(NodeId(1), true).await;
            cluster.broker(1).look_at_strays();
            eventually("it is out of the way", async || {
                directories(cluster.home(1), "orders-0").is_empty()
            })
            .await;
            assert_eq!(directories(cluster.home(1), "-stray").len(), usize::from(is_restored));
        }
    });
}
