use std::path::Path;

use kraft_model::LeaderEpoch;
use kraft_records::{RecordBatch, Records};
use kraft_storage::Depth;

use super::*;

/// Batches of so many records, with an epoch and a content.
type Content = [(i64, i32, &'static str)];

fn write(dir: &Path, start: i64, content: &Content) {
    std::fs::create_dir_all(dir).expect("a directory for the test");
    let mut base = Offset(start);
    let mut bytes = Vec::new();
    for &(count, epoch, text) in content {
        let values = std::iter::repeat_n(text.as_bytes(), count as usize);
        let batch = Records::build(base, epoch, 0, false, values);
        bytes.extend_from_slice(&batch.bytes);
        base = batch.end;
    }
    std::fs::write(dir.join(format!("{start:020}.log")), bytes).expect("writes");
}

fn subject(high_watermark: Offset, replicas: Vec<Replica>) -> Subject {
    Subject { name: "orders-0".to_owned(), high_watermark, replicas, unchecked: Vec::new() }
}

/// The replicas of nodes 4, 5 and so on; the first one leads.
fn checked(high_watermark: i64, logs: &[(i64, &Content)]) -> Checked {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let replicas = (4..).zip(logs).map(|(node, (start, content))| {
        let path = dir.path().join(node.to_string());
        write(&path, *start, content);
        Replica::new(node, Some(DataView::open(&path, Depth::Headers).expect("opens")))
    });
    let (replicas, high_watermark) = (replicas.collect(), Offset(high_watermark));
    let subject = subject(high_watermark, replicas);
    subject.check().expect("it can be read")
}

const ALL: &Content = &[(10, 1, "a"), (10, 1, "b"), (5, 2, "c")];

fn has(violations: &[String], parts: &[&str]) {
    assert_eq!(violations.len(), 1, "{violations:?}");
    for part in parts {
        assert!(violations[0].contains(part), "{part} in {}", violations[0]);
    }
}

#[test]
fn records_above_the_high_watermark_may_differ() {
    let checked = checked(20, &[(0, ALL), (0, &ALL[..2]), (0, &[ALL[0], ALL[1], (3, 9, "x")])]);
    assert!(checked.lacking.is_empty() && checked.different.is_empty(), "{checked:?}");
    assert_eq!((checked.records, checked.pairs, checked.batches), (60, 3, 6));
}

#[test]
fn a_log_that_begins_later_is_checked_from_there() {
    let checked = checked(25, &[(0, ALL), (10, &ALL[1..])]);
    assert!(checked.lacking.is_empty() && checked.different.is_empty(), "{checked:?}");
    assert_eq!(checked.records, 25 + 15);
}

#[test]
fn a_high_watermark_can_be_inside_a_batch() {
    let checked = checked(13, &[(0, ALL), (0, ALL)]);
    assert!(checked.lacking.is_empty() && checked.different.is_empty(), "{checked:?}");
    assert_eq!((checked.records, checked.batches), (26, 4));
}

#[test]
fn a_log_that_is_too_short_lacks_committed_records() {
    let checked = checked(25, &[(0, ALL), (0, &ALL[..2]), (0, ALL)]);
    has(
        &checked.lacking,
        &["node 5 lacks orders-0 at offset 20", "nodes 4, 6: the batch from 20", "ends"],
    );
    assert!(checked.different.is_empty(), "its high watermark is within its log");
}

#[test]
fn different_records_are_reported_even_on_the_leader() {
    let other: &Content = &[ALL[0], (10, 1, "x"), ALL[2]];
    let checked = checked(25, &[(0, other), (0, ALL), (0, ALL)]);
    has(
        &checked.lacking,
        &["node 4 lacks orders-0 at offset 10", "node 4: the batch", "nodes 5, 6: "],
    );
    has(&checked.different, &["orders-0 at offset 10", "node 4: the batch", "nodes 5, 6: "]);
}

#[test]
fn batches_with_other_boundaries_are_different() {
    let other: &Content = &[(5, 1, "a"), (5, 1, "a"), ALL[1], ALL[2]];
    let checked = checked(25, &[(0, ALL), (0, other), (0, ALL)]);
    has(&checked.lacking, &["node 5 lacks orders-0 at offset 0"]);
}

#[test]
fn a_record_that_no_replica_has_is_lost() {
    let checked = checked(30, &[(0, ALL), (0, ALL)]);
    assert_eq!(checked.lacking.len(), 2, "{checked:?}");
    assert!(checked.lacking[0].contains("at offset 25") && checked.different.is_empty());
}

#[test]
fn a_member_without_a_log_lacks_everything() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    write(dir.path(), 0, ALL);
    let log = DataView::open(dir.path(), Depth::Headers).expect("opens");
    let replicas = vec![Replica::new(4, Some(log)), Replica::new(5, None)];
    let subject = subject(Offset(25), replicas);
    has(
        &subject.check().expect("readable").lacking,
        &["node 5 lacks", "offset 0", "no log of this partition"],
    );
}

#[test]
fn damage_is_reported_with_its_file() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    write(dir.path(), 0, ALL);
    let path = dir.path().join("00000000000000000000.log");
    let mut bytes = std::fs::read(&path).expect("reads");
    // The length of the second batch.
    let second =
        Records::build(Offset(0), 1, 0, false, std::iter::repeat_n(&b"a"[..], 10)).bytes.len();
    bytes[second + 8..second + 12].copy_from_slice(&3i32.to_be_bytes());
    std::fs::write(&path, bytes).expect("writes");
    let log = DataView::open(dir.path(), Depth::Headers).expect("opens");
    let replicas = vec![Replica::new(4, Some(log))];
    let subject = subject(Offset(25), replicas);
    let checked = subject.check().expect("readable");
    has(&checked.damage, &["node 4, orders-0: ", "batch length 3", "offset 10", ".log"]);
    has(&checked.lacking, &["node 4 lacks orders-0 at offset 10"]);
}

#[test]
fn without_committed_records_there_is_nothing_to_check() {
    let checked = checked(0, &[(0, ALL), (0, &ALL[..1])]);
    assert_eq!((checked.records, checked.pairs, checked.batches), (0, 0, 0));
}

#[test]
fn many_windows_are_checked_as_one_log() {
    let large: &Content = &[(600_000, 1, "a"), (600_000, 1, "b"), (600_000, 2, "c")];
    let checked = checked(1_700_000, &[(0, large), (0, large)]);
    assert!(checked.lacking.is_empty() && checked.different.is_empty(), "{checked:?}");
    assert_eq!((checked.records, checked.batches), (3_400_000, 6));
}

/// Compaction has removed the first two batches of this log.
fn compacted(dir: &Path, epoch: i32) -> Replica {
    let gap = RecordBatch::gap(Offset(0), Offset(20), LeaderEpoch(epoch)).without_records();
    let rest = Records::build(Offset(20), 2, 0, false, std::iter::repeat_n(&b"c"[..], 5));
    std::fs::create_dir_all(dir).expect("a directory for the test");
    let path = dir.join(format!("{:020}.log", 0));
    std::fs::write(path, [&gap[..], &rest.bytes].concat()).expect("writes");
    Replica::new(5, Some(DataView::open(dir, Depth::Checksums).expect("opens")))
}

#[test]
fn a_compacted_log_agrees_with_one_that_was_not_if_the_epochs_are_the_same() {
    for (epoch, agrees) in [(1, true), (0, false)] {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let whole = dir.path().join("4");
        write(&whole, 0, ALL);
        let whole = Replica::new(4, Some(DataView::open(&whole, Depth::Headers).expect("opens")));
        let replicas = vec![whole, compacted(&dir.path().join("5"), epoch)];
        let checked = subject(Offset(25), replicas).check().expect("it can be read");
        assert_eq!(checked.different.is_empty(), agrees, "{checked:?}");
        assert!(checked.damage.is_empty(), "{checked:?}");
    }
}

#[test]
fn a_batch_is_the_same_after_compaction_has_taken_it_out_of_its_transaction() {
    let batch = |value: &[u8]| {
        let mut builder = kraft_records::BatchBuilder::new(0);
        builder.append(0, Some(b"key"), Some(value));
        let producer =
            kraft_records::Identity { producer_id: 7, producer_epoch: 0, base_sequence: 0 };
        builder.seal_transactional(producer).bytes.to_vec()
    };
    let violations = |logs: [Vec<u8>; 2]| {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory for the test"));
        let replicas = (4..).zip(&dirs).zip(logs).map(|((node, dir), log)| {
            std::fs::write(dir.path().join(format!("{:020}.log", 0)), log).expect("writes");
            Replica::new(node, Some(DataView::open(dir.path(), Depth::Checksums).expect("opens")))
        });
        let checked = subject(Offset(1), replicas.collect()).check().expect("it can be read");
        checked.lacking.len() + checked.different.len()
    };
    let mut cleaned = batch(b"a");
    RecordBatch::read(&cleaned).expect("a batch").clear_transactional(&mut cleaned);
    assert_eq!(violations([batch(b"a"), cleaned]), 0);
    assert_eq!(violations([batch(b"a"), batch(b"b")]), 2);
}
