//! Damage deletes nothing, and neither an older copy nor a new one undoes a deletion.

use std::fs;
use std::path::Path;
use std::time::UNIX_EPOCH;

use kraft_tests::eventually;

use super::files::copy;
use super::operator::{IN_RECORDS, Operator};

/// The byte of a batch whose lowest bit makes its largest timestamp 35 years earlier.
const IN_MAX_TIMESTAMP: usize = 37;

/// Settings with which compaction removes tombstones at once.
const EAGER: &str =
    "--set segment.ms=1 --set delete.retention.ms=0 --set min.cleanable.dirty.ratio=0";

/// Whether the segment has the word "deleted". `None` if its file is gone.
fn has_deleted(segment: &Path) -> Option<bool> {
    fs::read(segment).ok().map(|bytes| bytes.windows(7).any(|it| it == b"deleted"))
}

#[test]
fn a_trim_by_time_keeps_young_records_whose_timestamp_is_damaged_on_the_leader() {
    let kafka = Operator::up("--controllers 1 --brokers 3");
    kafka.create("2,3,4", "");
    let old = UNIX_EPOCH.elapsed().expect("a clock").as_millis() - 3 * 86_400_000;
    kafka.write(10, &format!(r#"{{"value": "v", "timestamp_ms": {old}}}"#));
    kafka.write_thirty();
    kafka.flip(2, "t-0", 1, IN_MAX_TIMESTAMP);
    let trim = "topics trim t --before @-1d";
    eventually("the trim succeeds", || kafka.attempt(trim).status.success().then_some(()));
    kafka.lead("3,4,2");
    assert_eq!(kafka.offsets(), Some((10..40).collect()));
}

#[test]
fn a_broker_from_a_backup_does_not_bring_a_deleted_group_back() {
    let settings = "--set offsets.topic.num.partitions=1 --set log.cleaner.backoff.ms=100";
    let kafka = Operator::up(&format!("--controllers 1 --brokers 3 {settings}"));
    kafka.create("2,3,4", "");
    let commit = |group| {
        kafka.run(&format!("groups reset-offsets {group} --topic t --to-earliest --create"))
    };
    commit("deleted");
    let (data, backup) = (kafka.data(2), kafka.0.dir.path().join("backup"));
    kafka.run("wait");
    kafka.while_down(2, || copy(&data, &backup));
    kafka.run("wait");
    kafka.run("groups delete deleted");
    kafka.run(&format!("topics alter __consumer_offsets {EAGER}"));
    eventually("compaction has removed the tombstones", || {
        commit("kept");
        let mut segments = (2..=4).flat_map(|node| kafka.segments(node, "__consumer_offsets-0"));
        segments.all(|it| has_deleted(&it) == Some(false)).then_some(())
    });
    kafka.while_down(2, || {
        fs::remove_dir_all(&data).expect("it is ours");
        fs::rename(&backup, &data).expect("it is ours");
    });
    kafka.run("wait");
    kafka.run("partitions move __consumer_offsets/0 --to 2,3,4");
    let groups = eventually("the coordinator has loaded its groups", || {
        Some(kafka.run("groups list")).filter(|it| it.contains("kept"))
    });
    assert!(!groups.contains("deleted"), "{groups}");
}

#[test]
fn a_hole_is_not_filled_from_an_older_copy_with_deleted_keys() {
    let settings = "--set log.cleaner.backoff.ms=100 --set log.scrub.interval.ms=100";
    let kafka = Operator::up(&format!("--controllers 1 --brokers 2 {settings}"));
    let has_said = |words| {
        let said = fs::read_to_string(kafka.data(3).with_file_name("node.log"));
        said.is_ok_and(|it| it.contains(words))
    };
    kafka.create("3,2", "-c cleanup.policy=compact -c min.insync.replicas=1");
    let record = |key, value| format!(r#"{{"key": "{key}", "value": {value}}}"#);
    kafka.write(1, &[record("kept", r#""value""#), record("deleted", r#""value""#)].join("\n"));
    let (log, backup) = (kafka.data(2).join("t-0"), kafka.0.dir.path().join("backup"));
    eventually("the follower has the records", || {
        kafka.segments(2, "t-0").iter().any(|it| has_deleted(it) == Some(true)).then_some(())
    });
    copy(&log, &backup);
    kafka.write(1, &record("deleted", "null"));
    kafka.run(&format!("topics alter t {EAGER}"));
    eventually("compaction has removed the tombstone", || {
        kafka.write(1, &record("later", r#""value""#));
        let mut segments = (2..=3).flat_map(|node| kafka.segments(node, "t-0"));
        segments.all(|it| has_deleted(&it) == Some(false)).then_some(())
    });
    // No later cleaning writes the first segment again, which would undo the damage.
    kafka.run("topics compact t");

    kafka.run("topics alter t --set cleanup.policy=delete");
    kafka.while_down(2, || {
        fs::remove_dir_all(&log).expect("it is ours");
        fs::rename(&backup, &log).expect("it is ours");
        kafka.flip(3, "t-0", 0, IN_RECORDS);
        eventually("the leader has a hole", || has_said("records are damaged").then_some(()));
    });
    eventually("the leader has asked the follower", || {
        (has_said("the log is repaired") || has_said("no replica has these")).then_some(())
    });
    assert!(!has_said("the log is repaired"));
}

#[test]
fn a_record_keeps_its_skipped_age_on_a_new_replica() {
    let kafka = Operator::up("--controllers 1 --brokers 2");
    kafka.create("2", "");
    kafka.write(1, r#"{"value": "v"}"#);
    kafka.run("clock advance 6d");
    kafka.lead("3");
    assert_eq!(kafka.offsets(), Some(vec![0]));
    kafka.run("clock advance 2d");
    assert_eq!(kafka.offsets(), Some(vec![]));
}

#[test]
fn a_record_keeps_its_skipped_age_on_a_replica_that_was_down() {
    let kafka = Operator::up("--controllers 1 --brokers 2");
    kafka.create("2,3", "");
    kafka.while_down(3, || {
        kafka.write(1, r#"{"value": "v"}"#);
        kafka.run("clock advance 6d");
    });
    kafka.lead("3,2");
    kafka.run("clock advance 2d");
    assert_eq!(kafka.offsets(), Some(vec![]));
}
