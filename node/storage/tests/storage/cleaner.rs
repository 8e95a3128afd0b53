//! Compaction of a partition's log, including crashes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_model::cleaner::{CleaningPolicy, PurgePoint};
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_model::{EpochEnd, Offset, ProducerId};
use kraft_records::{BatchBuilder, BatchIter, Codec, Identity, Records};
use kraft_storage::{
    Cleaned, CleaningOrder, DataView, Depth, LogConfig, OpenFiles, OpenState, PartitionLog,
};

use crate::support::{Home, Random, TOPIC, append, bases, change, read_all, repair, small};

const ORDER: CleaningOrder = CleaningOrder {
    policy: CleaningPolicy {
        min_dirty_ratio: 0,
        min_lag_ms: 0,
        max_lag_ms: i64::MAX,
        delete_retention_ms: 1_000_000,
    },
    now_ms: 5_000,
    everywhere: Offset(i64::MAX),
    producers: BTreeSet::new(),
    memory: 1 << 20,
    bytes_per_second: f64::MAX,
};

/// Each key with its newest value.
type Table = BTreeMap<Vec<u8>, Vec<u8>>;

fn keyed(records: &[(&str, Option<&str>)], codec: Codec, identity: Identity) -> Records {
    let mut builder = BatchBuilder::new(0);
    for (key, value) in records {
        builder.append(1_000, Some(key.as_bytes()), value.map(str::as_bytes));
    }
    Records::parse(builder.seal(codec, identity).unwrap().bytes).unwrap()
}

fn put(log: &mut PartitionLog, epoch: i32, records: &[(&str, Option<&str>)]) {
    append(log, epoch, keyed(records, Codec::None, Identity::NONE));
}

/// Ends the active segment, and flushes everything.
fn seal(log: &mut PartitionLog, config: LogConfig) {
    log.set_config(LogConfig { segment_ms: -1, ..config });
    put(log, log.last_epoch(), &[("last", Some("x"))]);
    log.set_config(config);
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
}

/// Runs the jobs of a cleaning to the end, or at most `most` of them. Returns the last result.
fn run(log: &mut PartitionLog, order: CleaningOrder, most: usize) -> Option<Cleaned> {
    let mut job = log.start_cleaning(order, log.end());
    for _ in 1..most {
        job = log.cleaned(job?.run().unwrap());
    }
    Some(job?.run().unwrap())
}

fn clean(log: &mut PartitionLog, order: CleaningOrder) {
    assert!(run(log, order, usize::MAX).is_none());
    assert!(log.failure().is_none(), "{:?}", log.failure());
}

/// The records that a consumer gets if it reads everything.
fn table(log: &PartitionLog) -> Table {
    let (mut table, mut from, mut scratch) = (Table::new(), log.start(), Vec::new());
    while let Some(records) = read_all(log, from) {
        for batch in BatchIter::new(records.bytes.clone()) {
            let note = |record: kraft_records::Record<'_>| {
                let key = record.key.unwrap().to_vec();
                match record.value {
                    Some(value) => table.insert(key, value.to_vec()),
                    None => table.remove(&key),
                };
            };
            batch.unwrap().for_each_record(&mut scratch, note).unwrap();
        }
        from = records.end;
    }
    assert_eq!(from, log.end(), "no offset is missing");
    table
}

fn ends(log: &PartitionLog) -> Vec<EpochEnd> {
    (0..6).map(|epoch| log.end_of_epoch(epoch)).collect()
}

/// A log of many small segments with a few keys and several epochs.
fn filled(home: &Home, seed: u64) -> PartitionLog {
    let (mut log, mut random) = (home.create(), Random(seed));
    for step in 0..300 {
        let keys = ["a", "b", "c", "d", "e", "f", "g"];
        let mut record = || {
            let value = format!("{step}-{}", "x".repeat(random.below(60) as usize));
            (keys[random.below(7) as usize], (random.below(5) > 0).then_some(value))
        };
        let records = [record(), record()];
        let records = records.each_ref().map(|(key, value)| (*key, value.as_deref()));
        let codec = [Codec::None, Codec::Lz4][step % 2];
        append(&mut log, step as i32 / 80, keyed(&records, codec, Identity::NONE));
    }
    seal(&mut log, home.config);
    log
}

#[test]
fn a_compacted_log_has_the_newest_record_of_each_key_and_all_offsets() {
    for seed in 0..5 {
        let home = Home::new(small());
        let mut log = filled(&home, seed);
        let (before, size, epochs) = (table(&log), log.size(), ends(&log));
        assert!(log.segment_count() > 5);
        clean(&mut log, ORDER);
        assert_eq!((table(&log), ends(&log)), (before.clone(), epochs.clone()));
        assert!(log.size() < size / 5, "{} of {size}", log.size());
        assert_eq!(log.dirt(log.end()).dirty_bytes, 0);

        let mut view = DataView::open(&home.path(), Depth::Checksums).unwrap();
        assert!(!view.read_below(log.end()).unwrap().is_empty());
        assert_eq!((view.end(), view.stop()), (log.end(), None));
        drop(log);
        let (mut log, recovery) = home.crash();
        assert_eq!((recovery.damage, table(&log), ends(&log)), (None, before, epochs));
        put(&mut log, 5, &[("a", Some("new")), ("b", Some("new"))]);
        seal(&mut log, home.config);
        let before = table(&log);
        clean(&mut log, ORDER);
        assert_eq!((table(&log), log.segment_count()), (before, 2));
    }
}

#[test]
fn keys_beyond_the_memory_are_compacted_by_the_next_cleanings() {
    let home = Home::new(small());
    let mut log = home.create();
    for key in (0..2_000).chain(0..2_000) {
        let key = key.to_string();
        put(&mut log, 1, &[(&key, Some("value"))]);
    }
    seal(&mut log, home.config);
    let (before, order) = (table(&log), CleaningOrder { memory: 1, ..ORDER });
    let mut points = vec![log.clean_point()];
    while log.dirt(log.end()).dirty_bytes > 0 {
        clean(&mut log, order.clone());
        assert!(log.clean_point() > points[points.len() - 1], "{points:?}");
        assert_eq!(table(&log), before);
        points.push(log.clean_point());
    }
    assert!(points.len() > 3, "{points:?}");
    let records = bases(&log).len();
    assert!(records < 2_100, "{records}");
}

#[test]
fn a_tombstone_stays_until_its_time_has_passed_and_every_replica_is_clean() {
    let home = Home::new(small());
    let mut log = home.create();
    put(&mut log, 1, &[("a", Some("old"))]);
    put(&mut log, 1, &[("a", None)]);
    seal(&mut log, home.config);
    let has_tombstone = |log: &PartitionLog| {
        let records = read_all(log, Offset(1)).unwrap();
        records.batches().next().unwrap().1.record_count > 0
    };
    clean(&mut log, ORDER);
    assert!(has_tombstone(&log), "consumers may not have read it yet");
    let later = CleaningOrder { now_ms: 3_000_000, ..ORDER };
    clean(&mut log, CleaningOrder { now_ms: 900_000, ..ORDER });
    clean(&mut log, CleaningOrder { everywhere: Offset(1), ..later.clone() });
    assert!(has_tombstone(&log), "another replica may still have the old record");
    clean(&mut log, later);
    assert!(!has_tombstone(&log));
    assert_eq!(bases(&log).first(), Some(&0), "no offset is missing");
}

#[test]
fn the_last_batches_of_a_producer_are_still_recognised() {
    let home = Home::new(small());
    let mut log = home.create();
    for base_sequence in 0..20 {
        let identity = Identity { producer_id: 7, producer_epoch: 0, base_sequence };
        append(&mut log, 1, keyed(&[("a", Some("value"))], Codec::None, identity));
    }
    put(&mut log, 1, &[("a", Some("newest"))]);
    seal(&mut log, home.config);
    let before = log.producers_at(log.end());
    assert_eq!(before.len(), 1);
    clean(&mut log, CleaningOrder { producers: [ProducerId(7)].into(), ..ORDER });
    std::fs::read_dir(home.path()).unwrap().map(|entry| entry.unwrap().path()).for_each(|path| {
        if path.extension().is_some_and(|suffix| suffix == "snapshot") {
            std::fs::remove_file(path).unwrap();
        }
    });
    assert_eq!(log.producers_at(log.end()), before, "from the batches alone");
    assert!(bases(&log).len() < 10);
}

#[test]
fn merged_segments_leave_no_producer_snapshots() {
    let home = Home::new(small());
    let mut log = home.create();
    for _ in 0..10 {
        seal(&mut log, home.config);
    }
    let all = home.files(".snapshot");
    clean(&mut log, ORDER);
    clean(&mut log, ORDER);
    let bases: Vec<_> =
        home.files(".log").iter().map(|file| file.with_extension("snapshot")).collect();
    assert!(bases.len() < 4 && all.len() == 9, "{bases:?}");
    assert_eq!(home.files(".snapshot"), bases[1..]);
    // An earlier release has left this one.
    std::fs::write(&all[2], "").unwrap();
    home.close(log);
    home.reopen(OpenState::default());
    assert_eq!(home.files(".snapshot"), bases[1..]);
}

#[test]
fn a_follower_continues_where_its_leader_has_removed_everything() {
    let (home, other) = (Home::new(small()), Home::new(small()));
    let (mut leader, mut follower) = (home.create(), other.create());
    for _ in 0..50 {
        put(&mut leader, 1, &[("a", Some("value")), ("b", Some("value"))]);
    }
    seal(&mut leader, home.config);
    follower.append(read_all(&leader, Offset(0)).unwrap());
    follower.truncate(Offset(20));
    clean(&mut leader, ORDER);
    assert!(bases(&leader).iter().all(|base| *base == 0 || *base > 20), "{:?}", bases(&leader));
    while let Some(records) = read_all(&leader, follower.end()) {
        assert_eq!(records.base, follower.end());
        follower.append(records);
        assert!(follower.failure().is_none());
    }
    assert_eq!((follower.end(), table(&follower)), (leader.end(), table(&leader)));
    assert_eq!(ends(&follower), ends(&leader));

    // Truncated in the middle of a gap that the leader's compaction has left.
    let flushed = follower.flush_job().run().unwrap();
    follower.flushed_up_to(flushed);
    follower.truncate(Offset(50));
    assert!(follower.end() <= Offset(50) && follower.failure().is_none());
    while let Some(records) = read_all(&leader, follower.end()) {
        follower.append(records);
    }
    assert_eq!((follower.end(), table(&follower)), (leader.end(), table(&leader)));
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let to = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy(&entry.path(), &to)
        } else {
            assert!(std::fs::copy(entry.path(), to).is_ok())
        }
    }
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    crate::support::files(dir, ".log")
}

/// C10: the steps by which a new segment replaces others, as the files show them.
fn steps(dir: &Path) -> Vec<(PathBuf, PathBuf)> {
    let swap = crate::support::files(dir, ".swap").pop().expect("a segment is ready");
    let name = swap.file_name().unwrap().to_string_lossy().into_owned();
    let (base, end) = name.trim_end_matches(".swap").split_once('-').unwrap();
    let mut steps = Vec::new();
    for old in segments(dir) {
        let stem = old.file_stem().unwrap().to_string_lossy().into_owned();
        if (base..end).contains(&stem.as_str()) {
            for kind in ["log", "index", "timeindex"] {
                let file = old.with_extension(kind);
                steps.push((file.clone(), file.with_extension(format!("{kind}.99.deleted"))));
            }
        }
    }
    for kind in ["log", "index", "timeindex"] {
        let file = format!("{base}.{kind}");
        steps.push((swap.join(&file), dir.join(&file)));
    }
    steps
}

#[test]
fn a_kill_at_any_step_of_a_compaction_changes_no_record() {
    let home = Home::new(LogConfig { segment_bytes: 1500, ..small() });
    let mut log = filled(&home, 3);
    let (before, epochs, end) = (table(&log), ends(&log), log.end());
    // The second group, so that there are older and newer segments.
    let ready = run(&mut log, CleaningOrder { memory: 1, ..ORDER }, 1);
    assert!(matches!(ready, Some(Cleaned::Group(..))));
    let count = steps(&home.path()).len();
    assert!(count > 12, "{count}");
    for done in 0..=count {
        let place = crate::support::directory();
        let dir = place.path().join("orders-0");
        copy(&home.path(), &dir);
        std::fs::create_dir(dir.join("00000000000000000900.cleaned")).unwrap();
        for (from, to) in steps(&dir).into_iter().take(done) {
            // A small segment has no index.
            let _ = std::fs::rename(from, to);
        }
        let state = OpenState { recovery_point: end, high_watermark: end, ..OpenState::default() };
        for state in [state, OpenState::default(), OpenState { clean: true, ..state }] {
            let (log, recovery) =
                PartitionLog::open(&dir, TOPIC, home.config, OpenFiles::new(64), state).unwrap();
            assert_eq!(recovery.damage, None, "after {done} steps");
            assert_eq!((log.end(), table(&log), ends(&log)), (end, before.clone(), epochs.clone()));
        }
        let mut left = std::fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
        assert!(left.find(|path| path.is_dir()).is_none(), "after {done} steps");
    }
}

#[test]
fn records_truncated_during_a_compaction_do_not_return() {
    for is_restarted in [false, true] {
        let home = Home::new(small());
        let mut log = filled(&home, 4);
        let ready = run(&mut log, ORDER, 1).expect("a segment is ready");
        if is_restarted {
            log.restart_at(Offset(30))
        } else {
            log.truncate(Offset(30))
        }
        let end = log.end();
        assert!(log.cleaned(ready).is_none(), "it is too late");
        assert!(log.failure().is_none() && log.end() == end);
        put(&mut log, 5, &[("new", Some("value"))]);
        let (before, end) = (table(&log), log.end());
        drop(log);
        let (log, recovery) = home.crash();
        assert_eq!((recovery.damage, log.end(), table(&log)), (None, end, before));
    }
}

#[test]
fn records_that_replace_truncated_ones_are_compacted_too() {
    let home = Home::new(small());
    let mut log = filled(&home, 5);
    clean(&mut log, ORDER);
    assert!(log.clean_point() > Offset(100));
    log.truncate(Offset(100));
    assert_eq!(log.clean_point(), Offset(0));
    drop(log);
    let (log, _) = home.crash();
    assert_eq!(log.clean_point(), Offset(0));
}

#[test]
fn a_damaged_log_is_not_compacted() {
    let home = Home::new(small());
    let mut log = filled(&home, 6);
    let path = &segments(&home.path())[1];
    let mut content = std::fs::read(path).unwrap();
    content[200] ^= 1;
    std::fs::write(path, content).unwrap();
    let job = log.start_cleaning(ORDER, log.end()).unwrap();
    assert!(job.run().is_err());
    log.end_cleaning();
    assert!(home.files(".cleaned").is_empty() && home.files(".swap").is_empty());
}

/// A log whose key `ada` is deleted without a trace, and its first segment from before that.
fn purged(home: &Home) -> (PartitionLog, Vec<u8>) {
    let mut log = home.create();
    put(&mut log, 1, &[("ada", Some("1")), ("bob", Some("2"))]);
    let older = std::fs::read(&home.files(".log")[0]).unwrap();
    put(&mut log, 1, &[("ada", None)]);
    seal(&mut log, home.config);
    clean(&mut log, ORDER);
    clean(&mut log, CleaningOrder { now_ms: 9_000_000, ..ORDER });
    assert!(!table(&log).contains_key(&b"ada"[..]));
    (log, older)
}

#[test]
fn a_cleaning_notes_how_far_it_may_have_removed_tombstones() {
    let home = Home::new(small());
    home.close(purged(&home).0);
    assert_eq!(home.reopen(OpenState::default()).0.purge_point().0, Offset(3));
}

#[test]
fn an_older_copy_of_a_compacted_segment_is_not_read_but_fetched_again() {
    for restarts in [false, true] {
        let (home, other) = (Home::new(small()), Home::new(small()));
        let ((mut log, older), (healthy, _)) = (purged(&home), purged(&other));
        let put_back = || change(&home.files(".log")[0], |bytes| *bytes = older);
        if restarts {
            home.close(log);
            put_back();
            log = home.reopen(OpenState::default()).0;
        } else {
            put_back();
        }
        assert!(log.read(Offset::ZERO, 1_000, log.end()).and_then(|plan| plan.run()).is_err());
        repair(&mut log, Offset::ZERO, Some(&healthy));
        assert_eq!((log.holes(), table(&log)), (vec![], table(&healthy)));
        home.close(log);
        assert_eq!(home.reopen(OpenState::default()).0.holes(), []);
    }
}

#[test]
fn an_older_segment_counts_only_where_no_replica_has_sent_records() {
    for (patched_from, has_deleted_key) in [(0, false), (2, true)] {
        let (home, other) = (Home::new(small()), Home::new(small()));
        let ((mut log, older), (healthy, _)) = (purged(&home), purged(&other));
        change(&home.files(".log")[0], |bytes| *bytes = older);
        let checked = log.check_job(Offset::ZERO).run().unwrap();
        log.checked(checked).unwrap();
        let mut job = log.repair_job(Offset::ZERO).unwrap();
        job.patch.extend(read_all(&healthy, Offset(patched_from)));
        job.accepts_loss = true;
        assert!(log.repaired(job.run().unwrap()));
        let keys = table(&log);
        assert!(keys.contains_key(&b"bob"[..]));
        assert_eq!(keys.contains_key(&b"ada"[..]), has_deleted_key);
    }
}

#[test]
fn an_older_directory_that_the_running_log_has_written_to_is_not_believed() {
    let writes: [fn(&mut PartitionLog); 2] = [
        |log| log.set_purge_point(PurgePoint(log.end())),
        |log| {
            log.roll();
            put(log, 1, &[("eve", Some("3"))]);
        },
    ];
    for write in writes {
        let home = Home::new(small());
        let (mut log, older) = purged(&home);
        let first = home.files(".log").remove(0);
        for file in home.files("").iter().filter(|file| !file.ends_with("partition.metadata")) {
            std::fs::remove_file(file).unwrap();
        }
        std::fs::write(first, older).unwrap();
        write(&mut log);
        assert!(log.failure().is_none());
        drop(log);
        let (log, _) = home.reopen(OpenState::default());
        assert_eq!(log.holes().first().map(|hole| hole.from), Some(Offset::ZERO));
    }
}

#[test]
fn a_log_whose_directory_was_removed_begins_its_next_segment() {
    let home = Home::new(small());
    let (mut log, _) = purged(&home);
    std::fs::remove_dir_all(home.path()).unwrap();
    log.roll();
    put(&mut log, 1, &[("eve", Some("3"))]);
    assert!(log.failure().is_none(), "{:?}", log.failure());
    assert_eq!(log.take_suspicion(), Some(Offset::ZERO));
}

#[test]
fn a_compacted_segment_that_was_the_last_at_a_stop_gets_no_more_records() {
    let home = Home::new(small());
    let (mut log, _) = purged(&home);
    log.roll();
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
    clean(&mut log, ORDER);
    home.close(log);
    let (mut log, _) = home.reopen(OpenState::default());
    put(&mut log, 1, &[("eve", Some("3"))]);
    log.roll();
    assert_eq!(table(&log).len(), 3);
}
