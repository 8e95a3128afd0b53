//! Nodes begin with a snapshot of the metadata when the log no longer has its beginning.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_tests::{Cluster, Layout, eventually, wire};

const SNAPSHOT_BYTES: &str = "metadata.log.max.record.bytes.between.snapshots";

/// The newest snapshot that contains records. The name begins with its end.
fn snapshot(log: &Path) -> Option<PathBuf> {
    let files = fs::read_dir(log).ok()?.flatten().map(|entry| entry.path());
    let is_snapshot = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        name.ends_with(".checkpoint") && !name.starts_with(&"0".repeat(20))
    };
    files.filter(is_snapshot).max()
}

/// A byte on the controller's disk has changed. The broker once stopped, and each time that it started again.
#[test]
fn a_damaged_snapshot_is_replaced_before_a_new_disk_gets_it() {
    let mut cluster = Cluster::start(&Layout::split(1, 2).set(SNAPSHOT_BYTES, "2000"));
    let (controller, brokers) = (cluster.controllers()[0], cluster.brokers());
    let [stays, loses] = [brokers[0], brokers[1]];
    cluster.node_mut(loses).kill();
    let log = cluster.node(controller).data_dir().join("__cluster_metadata-0");
    let address = cluster.node(stays).address();
    let mut topics = 0;
    let snapshot = eventually("the controller writes a snapshot", || {
        topics += 1;
        wire::create_topic(address, &format!("t{topics}"), 10, 1, &[]).ok()?;
        snapshot(&log)
    });
    let mut content = fs::read(&snapshot).expect("the snapshot");
    let middle = content.len() / 2;
    content[middle] ^= 1;
    fs::write(&snapshot, content).expect("the snapshot is ours");
    cluster.node(loses).replace_disk(&cluster.cluster_id, &[]);
    cluster.node_mut(loses).start();
    let address = cluster.node(loses).address();
    eventually("the broker with the new disk knows the first topic", || {
        wire::describe(address, "t1").ok().filter(|partitions| partitions.len() == 10)
    });
    assert!(cluster.node(loses).is_running());
}

/// The entries of `dir` whose names contain `part`.
fn entries(dir: &Path, part: &str) -> Vec<fs::DirEntry> {
    let all = fs::read_dir(dir).expect("a directory").flatten();
    all.filter(|entry| entry.file_name().to_string_lossy().contains(part)).collect()
}

#[test]
fn the_segments_before_a_snapshot_are_deleted() {
    let cluster = Cluster::start(&Layout::combined(1).set(SNAPSHOT_BYTES, "500000"));
    let node = cluster.node(1);
    let replicas = vec!["0:1000000000"; 2_000].join(",");
    // About 4 MB.
    for _ in 0..150 {
        let configs = [("leader.replication.throttled.replicas", &*replicas)];
        assert_eq!(wire::create_topic(node.address(), "t", 1, 1, &configs).expect("an answer"), 0);
        assert_eq!(wire::delete_topic(node.address(), "t").expect("an answer"), 0);
    }
    eventually("the metadata log is small", || {
        let segments = entries(&node.data_dir().join("__cluster_metadata-0"), ".log");
        let bytes: u64 = segments.iter().filter_map(|it| Some(it.metadata().ok()?.len())).sum();
        (bytes < 2_000_000).then_some(())
    });
}

#[test]
fn a_topic_that_was_deleted_before_a_fetched_snapshot_leaves_no_log() {
    let mut cluster = Cluster::start(&Layout::split(1, 2).set(SNAPSHOT_BYTES, "10000"));
    let (address, home) = (cluster.node(2).address(), cluster.node(3).data_dir());
    assert_eq!(wire::create_topic(address, "deleted", 1, 2, &[]).expect("an answer"), 0);
    eventually("the broker has the log", || home.join("deleted-0").exists().then_some(()));
    cluster.node_mut(3).terminate();
    cluster.node_mut(3).wait_for_end();
    assert_eq!(wire::delete_topic(address, "deleted").expect("an answer"), 0);
    assert_eq!(wire::create_topic(address, "large", 300, 1, &[]).expect("an answer"), 0);
    eventually("the controller has a snapshot", || {
        cluster.node(1).log().contains("metadata snapshot written").then_some(())
    });
    cluster.node_mut(3).start();
    eventually("the log is deleted", || entries(&home, "deleted-0").is_empty().then_some(()));
    assert!(cluster.node(3).log().contains("snapshot loaded"));
}

#[test]
fn a_node_responds_while_it_replays_a_long_log() {
    let mut cluster = Cluster::start(&Layout::combined(1));
    let address = cluster.node(1).address();
    for topic in 0..30 {
        assert_eq!(
            wire::create_topic(address, &format!("t{topic}"), 100, 1, &[]).expect("an answer"),
            0
        );
    }
    let end = cluster.node(1).metric("kraft_metadata_offset").expect("it responds");
    // A busy test can miss the replay.
    eventually("a part of the log is replayed", || {
        cluster.node_mut(1).kill();
        cluster.node_mut(1).start();
        let replayed = eventually("the replay has begun", || {
            cluster.node(1).metric("kraft_metadata_offset").filter(|offset| *offset > 0)
        });
        (replayed < end).then_some(())
    });
}
