//! Aborted transactions, which consumers of committed records skip.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kraft_model::cleaner::CleaningPolicy;
use kraft_model::log::Log;
use kraft_model::replica::{BatchHeader, DataLog, Marker, Producers};
use kraft_model::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};
use kraft_records::{BatchBuilder, BatchIter, Identity, Records, marker_batch};
use kraft_storage::{CleaningOrder, LogConfig, OpenState, PartitionLog};

use crate::support::{Home, append, bases, change, read_all, small};

/// Appends as a replica does.
fn write(log: &mut PartitionLog, producers: &mut Producers, records: Records) {
    let producer = PartitionLog::headers(&records).next().and_then(|header| header.producer);
    let base = log.end();
    append(log, 1, records);
    let header = BatchHeader { base, end: log.end(), epoch: LeaderEpoch(1), producer };
    if let Some(ended) = producers.replay(&header)
        && !ended.commits
    {
        let stable = producers.first_open().unwrap_or(log.end());
        log.note_aborted(&ended, stable);
    }
}

fn data(id: i64, sequence: i32) -> Records {
    let mut builder = BatchBuilder::new(0);
    builder.append(1, None, Some(&[7; 100]));
    let identity = Identity { producer_id: id, producer_epoch: 0, base_sequence: sequence };
    Records::parse(builder.seal_transactional(identity).bytes).unwrap()
}

fn end(id: i64, commits: bool) -> Records {
    let marker = Marker { commits, coordinator_epoch: 1 };
    Records::parse(marker_batch(ProducerId(id), ProducerEpoch(0), marker, 1)).unwrap()
}

/// The first offsets of the aborted transactions from an offset on.
fn aborted(log: &PartitionLog, from: i64, below: i64) -> Vec<i64> {
    let (aborted, end) = log.aborted_transactions(Offset(from), Offset(below)).unwrap();
    assert_eq!(end, Offset(below));
    aborted.iter().map(|aborted| aborted.first.0).collect()
}

/// Every third transaction is aborted, and one stays open meanwhile. Each has two records and a marker.
fn filled(home: &Home) -> PartitionLog {
    let (mut log, mut producers) = (home.create(), Producers::default());
    write(&mut log, &mut producers, data(99, 0));
    for number in 0..60 {
        write(&mut log, &mut producers, data(1, number * 2));
        write(&mut log, &mut producers, data(1, number * 2 + 1));
        write(&mut log, &mut producers, end(1, number % 3 != 0));
    }
    write(&mut log, &mut producers, end(99, false));
    log
}

#[test]
fn aborted_transactions_are_found_also_after_a_crash_and_a_truncation() {
    let home = Home::new(small());
    let mut log = filled(&home);
    assert!(home.files(".txnindex").len() > 2);
    let expected = |from: i64, below: i64| -> Vec<i64> {
        let ends = |first: &i64| first + 2 >= from && *first < below;
        let ordinary = (0..60).step_by(3).map(|number| 1 + number * 3).filter(ends);
        ordinary.chain([0]).collect()
    };
    let check = |log: &PartitionLog| {
        for (from, below) in [(0, 182), (0, 1), (1, 2), (3, 50), (90, 182), (181, 182)] {
            assert_eq!(aborted(log, from, below), expected(from, below), "{from} to {below}");
        }
    };
    check(&log);
    drop(log);
    for name in home.files(".txnindex") {
        std::fs::remove_file(name).unwrap();
    }
    log = home.crash().0;
    check(&log);
    home.close(log);
    log = home.reopen(OpenState::default()).0;
    check(&log);
    let ending = log.ended_from(Offset(90)).unwrap();
    let firsts: Vec<i64> = ending.iter().map(|ended| ended.first.0).collect();
    let expected: Vec<i64> = (29..60).map(|number| 1 + number * 3).chain([0]).collect();
    assert_eq!(firsts, expected, "their markers may not be committed");
    log.truncate(Offset(100));
    let left: Vec<i64> = (0..33).step_by(3).map(|number| 1 + number * 3).collect();
    assert_eq!(aborted(&log, 0, 100), left, "the last transaction is open again");
}

#[test]
fn a_transaction_whose_marker_is_lost_is_not_aborted() {
    let first = data(1, 0).bytes.len();
    let remove = |segment: &Path| std::fs::remove_file(segment).unwrap();
    let cut = |segment: &Path| change(segment, |bytes| bytes.truncate(first));
    for (lose, left) in [(&remove as &dyn Fn(&Path), 0), (&cut, 1)] {
        let home = Home::new(LogConfig::default());
        let (mut log, mut producers) = (home.create(), Producers::default());
        write(&mut log, &mut producers, data(1, 0));
        write(&mut log, &mut producers, end(1, false));
        home.close(log);
        lose(&home.files(".log")[0]);
        log = home.reopen(OpenState { recovery_point: Offset(2), ..OpenState::default() }).0;
        assert_eq!(log.end(), Offset(left));
        // The next leader has another outcome.
        producers = log.producers_at(log.end());
        write(&mut log, &mut producers, data(1, left as i32));
        write(&mut log, &mut producers, end(1, true));
        assert_eq!(aborted(&log, 0, log.end().0), [0; 0], "with {left} records left");
    }
}

#[test]
fn a_long_transaction_does_not_make_the_list_of_aborted_ones_long() {
    let home = Home::new(LogConfig { segment_bytes: 1 << 20, ..small() });
    let (mut log, mut producers) = (home.create(), Producers::default());
    write(&mut log, &mut producers, data(99, 0));
    for number in 0..1_200 {
        write(&mut log, &mut producers, data(1, number));
        write(&mut log, &mut producers, end(1, false));
    }
    write(&mut log, &mut producers, end(99, false));
    let (found, below) = log.aborted_transactions(Offset(0), log.end()).unwrap();
    let firsts: Vec<i64> = found.iter().map(|aborted| aborted.first.0).collect();
    assert_eq!(below, Offset(2_001), "the read ends after 1,000 markers");
    assert_eq!(firsts, (1..2_001).step_by(2).chain([0]).collect::<Vec<_>>());
    assert_eq!(aborted(&log, below.0, log.end().0).len(), 201);
}

/// As [`data`], for a compacted topic.
fn keyed(id: i64, sequence: i32, key: &str, value: Option<&str>) -> Records {
    let mut builder = BatchBuilder::new(0);
    builder.append(1, Some(key.as_bytes()), value.map(str::as_bytes));
    let identity = Identity { producer_id: id, producer_epoch: 0, base_sequence: sequence };
    Records::parse(builder.seal_transactional(identity).bytes).unwrap()
}

/// The committed value of each key, and the number of batches with records.
fn table(log: &PartitionLog) -> (BTreeMap<String, String>, usize) {
    let (aborted, _) = log.aborted_transactions(Offset(0), log.end()).unwrap();
    let mut aborted: BTreeSet<_> =
        aborted.iter().map(|aborted| (aborted.first, aborted.producer)).collect();
    let (mut table, mut skipped, mut batches) = (BTreeMap::new(), BTreeSet::new(), 0);
    let mut from = log.start();
    while let Some(records) = read_all(log, from) {
        for view in BatchIter::new(records.bytes.clone()) {
            let view = view.unwrap();
            let producer = view.header.producer_id;
            while let Some(&(first, aborting)) = aborted.first()
                && first < view.header.end()
            {
                aborted.pop_first();
                skipped.insert(aborting);
            }
            if view.header.is_control() {
                skipped.remove(&producer);
                continue;
            }
            batches += usize::from(view.header.record_count > 0);
            let is_skipped = skipped.contains(&producer);
            view.for_each_record(&mut Vec::new(), |record| {
                let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
                let key = text(record.key.unwrap());
                match record.value.filter(|_| !is_skipped) {
                    Some(value) => drop(table.insert(key, text(value))),
                    None if !is_skipped => drop(table.remove(&key)),
                    None => {}
                }
            })
            .unwrap();
        }
        from = records.end;
    }
    (table, batches)
}

#[test]
fn compaction_removes_aborted_records_and_their_markers_and_changes_no_committed_value() {
    let home = Home::new(small());
    let (mut log, mut producers) = (home.create(), Producers::default());
    for number in 0..300 {
        let (id, key) = (i64::from(number % 3), format!("key {}", number % 7));
        let value = (number % 11 != 5).then(|| format!("value {number}"));
        write(&mut log, &mut producers, keyed(id, number / 3, &key, value.as_deref()));
        write(&mut log, &mut producers, end(id, number % 4 != 0));
    }
    let (expected, before) = table(&log);
    for (now_ms, everywhere) in [(1_000, Offset(0)), (i64::MAX / 2, Offset(i64::MAX))] {
        let flushed = log.flush_job().run().unwrap();
        log.flushed_up_to(flushed);
        let order = CleaningOrder { now_ms, everywhere, ..order() };
        let mut job = log.start_cleaning(order, log.end());
        while let Some(next) = job {
            job = log.cleaned(next.run().unwrap());
        }
        let (compacted, after) = table(&log);
        assert_eq!(compacted, expected);
        assert!(after < before / 2, "{after} of {before} batches are left");
        let state = log.producers_at(log.end());
        assert_eq!(state.first_open(), None);
        assert_eq!(in_transactions_below(&log, log.clean_point()), 0);
        // More data, so that there is something to clean again.
        for number in 300..400 {
            write(&mut log, &mut producers, keyed(9, number - 300, "last", Some("x")));
        }
        write(&mut log, &mut producers, end(9, false));
        producers = log.producers_at(log.end());
        log = reopened(&home, log);
        assert_eq!(table(&log).0, expected);
    }
    let markers = bases(&log).len() - table(&log).1;
    assert!(markers < 300, "{markers} markers are left");
}

#[test]
fn a_transaction_that_is_aborted_during_a_cleaning_does_not_disturb_it() {
    let home = Home::new(small());
    let (mut log, mut producers) = (home.create(), Producers::default());
    let mut abort = |log: &mut PartitionLog, sequence| {
        write(log, &mut producers, keyed(1, sequence, "key", Some("value")));
        write(log, &mut producers, end(1, false));
    };
    (0..300).for_each(|sequence| abort(&mut log, sequence));
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
    let mut job = log.start_cleaning(order(), log.end());
    abort(&mut log, 300);
    while let Some(next) = job {
        job = log.cleaned(next.run().unwrap());
    }
    assert!(log.clean_point() > Offset(0));
    assert_eq!(table(&log).0, BTreeMap::new());
}

/// C13: the number of batches that wait for a marker.
fn in_transactions_below(log: &PartitionLog, end: Offset) -> usize {
    let (mut from, mut count) = (log.start(), 0);
    while let Some(records) = read_all(log, from) {
        let headers = BatchIter::new(records.bytes.clone()).map(|view| view.unwrap().header);
        count += headers
            .filter(|header| header.base < end && header.is_transactional() && !header.is_control())
            .count();
        from = records.end;
    }
    count
}

fn reopened(home: &Home, log: PartitionLog) -> PartitionLog {
    drop(log);
    home.crash().0
}

fn order() -> CleaningOrder {
    let (min_dirty_ratio, min_lag_ms, max_lag_ms) = (0, 0, i64::MAX);
    CleaningOrder {
        policy: CleaningPolicy { min_dirty_ratio, min_lag_ms, max_lag_ms, delete_retention_ms: 1 },
        now_ms: 0,
        everywhere: Offset(0),
        producers: BTreeSet::new(),
        memory: 1 << 20,
        bytes_per_second: f64::MAX,
    }
}

#[test]
fn a_divided_segment_loses_only_its_deleted_beginning() {
    let home = Home::new(LogConfig::default());
    let (mut log, mut producers) = (home.create(), Producers::default());
    for number in 0..600 {
        write(&mut log, &mut producers, data(1, number));
        write(&mut log, &mut producers, end(1, number % 3 != 0));
    }
    log.advance_start(Offset(1_101));
    log.roll_for_room();
    assert!(log.trim_job().is_none(), "the snapshot at its end comes first");
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
    let (size, before) = (log.size(), (aborted(&log, 1_101, 1_200), read_all(&log, log.start())));
    let job = log.trim_job().unwrap();
    assert!(log.repaired(job.run().unwrap()));
    log.drop_hidden();
    assert!(log.size() < size / 10);
    assert_eq!((aborted(&log, 1_101, 1_200), read_all(&log, log.start())), before);
    assert_eq!(log.producers_at(log.end()), producers);
}
