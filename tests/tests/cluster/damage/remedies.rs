//! Each remedy works in the state for which it is advised.

use std::fs;
use std::path::PathBuf;
use std::process::Command;
use std::time::UNIX_EPOCH;

use kraft_tests::eventually;

use super::files::{copy, of_log};
use super::operator::{IN_RECORDS, Operator};

const MAGIC: usize = 16;

/// A file system in memory as a node's log directory. Only that has free space which a test controls.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn of(kafka: &Operator, node: i32, mebibytes: u32) -> SmallDisk {
        let (data, before) = (kafka.data(node), kafka.0.dir.path().join("before"));
        let disk = SmallDisk(data.clone());
        kafka.while_down(node, || {
            copy(&data, &before);
            let size = format!("size={mebibytes}m");
            let mount = Command::new("mount")
                .args(["-t", "tmpfs", "-o", &size, "tmpfs"])
                .arg(&data)
                .output();
            assert!(mount.is_ok_and(|done| done.status.success()), "only root can mount a tmpfs");
            copy(&before, &data);
        });
        disk
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Its node still runs.
        drop(Command::new("umount").arg("--lazy").arg(&self.0).output());
    }
}

/// Whether the broker takes 100 records of 10 kB, which all have the same key.
fn takes_a_megabyte(kafka: &Operator) -> bool {
    let file = kafka.0.dir.path().join("megabyte");
    let line = format!("{{\"key\": \"k\", \"value\": \"{}\"}}\n", "x".repeat(10_000));
    fs::write(file, line.repeat(100)).expect("the directory is ours");
    kafka.attempt("produce t --json --file megabyte --timeout-ms 2000").status.success()
}

fn fill(kafka: &Operator) {
    let is_full =
        || String::from_utf8_lossy(&kafka.attempt("health").stdout).contains("refuses producers");
    // Attempts count, not seconds: on a busy machine they are slow, and some time out.
    assert!((0..200).any(|_| !takes_a_megabyte(kafka) && is_full()), "the disk does not fill");
}

#[test]
fn a_segment_that_is_put_back_ends_the_hole_that_a_start_has_noted() {
    let kafka = Operator::up("--combined 1");
    kafka.create("1", "");
    kafka.write_thirty();
    let segment = kafka.segments(1, "t-0").swap_remove(0);
    let backup = fs::read(&segment).expect("a segment");
    kafka.restart_with_damage(1, "t-0");
    let holes = || of_log(&kafka.data(1).join("t-0"), ".hole");
    eventually("the start finds the damage", || holes().pop());
    kafka.while_down(1, || fs::write(&segment, backup).expect("it is ours"));
    eventually("all records are read", || kafka.offsets().filter(|it| it.len() == 30));
    eventually("the hole is forgotten", || holes().is_empty().then_some(()));
}

#[test]
fn health_names_the_last_records_that_every_replica_has_lost() {
    type Damage = fn(&Operator, i32);
    let damages: [(Damage, &str); 2] = [
        (|kafka, node| kafka.flip(node, "t-0", 2, IN_RECORDS), "offsets 20 to 29"),
        (
            |kafka, node| fs::remove_dir_all(kafka.data(node).join("t-0")).expect("it is ours"),
            "offsets 0 to 29",
        ),
    ];
    for (damage, offsets) in damages {
        let kafka = Operator::up("--controllers 1 --brokers 2");
        kafka.create("2,3", "");
        kafka.write_thirty();
        kafka.run("down");
        [2, 3].into_iter().for_each(|node| damage(&kafka, node));
        kafka.run("up --detach");
        let loss = format!("committed records are lost: t/0 at {offsets}");
        eventually(&loss, || {
            let health = kafka.attempt("health");
            let is_named = String::from_utf8_lossy(&health.stdout).contains(&loss);
            (is_named && !health.status.success()).then_some(())
        });
    }
}

#[test]
fn retention_passes_a_damaged_segment_of_an_only_replica() {
    for limit in ["retention.ms=1000", "retention.bytes=1"] {
        let kafka = Operator::up("--combined 1 --set log.retention.check.interval.ms=200");
        kafka.create("1", "-c segment.ms=1000");
        let now = UNIX_EPOCH.elapsed().expect("a clock").as_millis();
        for minutes in [3, 2, 1] {
            kafka.write(
                10,
                &format!(r#"{{"value": "v", "timestamp_ms": {}}}"#, now - minutes * 60_000),
            );
        }
        kafka.run("down");
        assert_eq!(kafka.segments(1, "t-0").len(), 3);
        kafka.flip(1, "t-0", 0, MAGIC);
        kafka.run("up --detach");
        kafka.run(&format!("topics alter t --set {limit}"));
        let has_passed = || (kafka.segments(1, "t-0").len() <= 1).then_some(());
        eventually(&format!("{limit} deletes the sealed segments"), has_passed);
    }
}

#[test]
#[ignore = "it needs root: `.ci/long operations` runs it"]
fn a_trim_inside_the_active_segment_makes_room_on_a_full_disk() {
    let kafka = Operator::up("--combined 1");
    let _disk = SmallDisk::of(&kafka, 1, 24);
    kafka.create("1", "");
    fill(&kafka);
    let kept = kafka.offsets().and_then(|all| all.last_chunk::<10>().copied()).expect("records");
    kafka.run(&format!("topics trim t --before {}", kept[0]));
    eventually("producers continue", || takes_a_megabyte(&kafka).then_some(()));
    assert_eq!(kafka.offsets().expect("records")[..10], kept);
}

#[test]
#[ignore = "it needs root: `.ci/long operations` runs it"]
fn compaction_of_the_active_segment_makes_room_on_a_full_disk() {
    let kafka = Operator::up("--combined 1 --set log.cleaner.backoff.ms=200");
    let _disk = SmallDisk::of(&kafka, 1, 24);
    kafka.create("1", "-c cleanup.policy=compact");
    fill(&kafka);
    kafka.run("topics alter t --set max.compaction.lag.ms=1000");
    eventually("producers continue", || takes_a_megabyte(&kafka).then_some(()));
}

#[test]
#[ignore = "it needs root: `.ci/long operations` runs it"]
fn a_replica_is_repaired_on_a_disk_without_room_for_a_second_copy_of_its_segment() {
    let scan = "--set log.scrub.interval.ms=500 --set log.scrub.bytes.per.second=200000000";
    let room = "--set log.min.free.bytes=2000000 --set log.journal.bytes=131072";
    let kafka = Operator::up(&format!("--controllers 1 --brokers 2 {scan} {room}"));
    let _disk = SmallDisk::of(&kafka, 2, 24);
    kafka.create("3,2", "");
    for _ in 0..13 {
        eventually("the records are written", || takes_a_megabyte(&kafka).then_some(()));
    }
    kafka.run("wait");
    kafka.flip(2, "t-0", 0, IN_RECORDS);
    let bytes = |node| {
        let read = |segment| fs::read(segment).unwrap_or_default();
        Vec::from_iter(kafka.segments(node, "t-0").into_iter().map(read)).concat()
    };
    eventually("the replicas are equal", || {
        let log = fs::read_to_string(kafka.data(2).with_file_name("node.log")).unwrap_or_default();
        assert!(!log.contains("no storage space"), "a repair has filled the disk");
        (kafka.attempt("health").status.success() && bytes(2) == bytes(3)).then_some(())
    });
}
