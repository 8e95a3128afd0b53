//! Using a partition's log.

use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_model::{LeaderEpoch, Offset, TopicId};
use kraft_records::Records;
use kraft_storage::{LogConfig, OpenState, PartitionLog, StorageError};

use crate::support::{
    Home, TOPIC, append, bases, batch, directory, from_producer, last_end, open_files, small,
};

#[test]
fn a_read_returns_whole_batches_from_the_offset_up_to_the_limit() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..10).for_each(|_| append(&mut log, 4, batch(3, 50, 1)));
    let size = log.size() as usize / 10;
    let read = |from, max_bytes, below| {
        let plan = log.read(Offset(from), max_bytes, Offset(below)).unwrap();
        let bytes = plan.run().unwrap();
        if bytes.is_empty() {
            return (0, 0);
        }
        let records = Records::parse(bytes).unwrap();
        (records.base.0, records.end.0)
    };
    assert_eq!(read(0, size * 2 + 1, 30), (0, 6), "whole batches that fit");
    assert_eq!(
        read(4, 1, 30),
        (3, 6),
        "at least one, beginning with the one that contains the offset"
    );
    assert_eq!(read(4, size * 9, 12), (3, 12), "none that begins at the bound");
    assert_eq!(read(4, size * 9, 10), (3, 12), "one that begins below the bound");
    assert_eq!(read(12, size * 9, 12), (0, 0), "nothing at the bound");
    assert_eq!(read(30, size, 30), (0, 0), "nothing at the end");
}

#[test]
fn a_leader_sets_offset_and_epoch_without_changing_the_clients_batch() {
    let home = Home::new(small());
    let mut log = home.create();
    let sent = batch(2, 20, 5);
    append(&mut log, 7, sent.clone());
    append(&mut log, 7, sent.clone());
    let bytes = log.read(Offset(2), 1 << 20, log.end()).unwrap().run().unwrap();
    let records = Records::parse(bytes).unwrap();
    assert_eq!((records.base, records.end, records.last_epoch), (Offset(2), Offset(4), 7));
    assert_eq!(records.bytes[16..], sent.bytes[16..]);
    assert_eq!(sent.base, Offset(0));
}

#[test]
fn an_epoch_ends_where_the_next_one_begins_also_after_truncation_and_restart() {
    let home = Home::new(small());
    let mut log = home.create();
    for (epoch, count) in [(1, 3), (4, 5), (9, 2)] {
        append(&mut log, epoch, batch(count, 30, 1));
    }
    let ends = |log: &PartitionLog| {
        [0, 1, 3, 4, 20].map(|epoch| {
            let end = log.end_of_epoch(epoch);
            (end.epoch, end.end.0)
        })
    };
    assert_eq!(ends(&log), [(0, 0), (1, 3), (1, 3), (4, 8), (9, 10)]);
    log.truncate(Offset(8));
    assert_eq!(ends(&log), [(0, 0), (1, 3), (1, 3), (4, 8), (4, 8)]);
    home.close(log);
    let (log, recovery) = home.reopen(OpenState::default());
    assert!(!recovery.epochs_rebuilt);
    assert_eq!(ends(&log), [(0, 0), (1, 3), (1, 3), (4, 8), (4, 8)]);
    assert_eq!(log.epoch_at(Offset(2)), Some(LeaderEpoch(1)));
}

#[test]
fn a_flush_counts_only_for_records_that_were_not_truncated_meanwhile() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..10).for_each(|_| append(&mut log, 1, batch(1, 50, 1)));
    let job = log.flush_job();
    log.truncate(Offset(4));
    (0..10).for_each(|_| append(&mut log, 2, batch(1, 50, 1)));
    log.flushed_up_to(job.run().unwrap());
    assert_eq!(log.flushed(), Offset(4));
    let job = log.flush_job();
    log.flushed_up_to(job.run().unwrap());
    assert_eq!(log.flushed(), Offset(14));
}

#[test]
fn a_flush_after_a_truncation_counts_completely_while_an_earlier_one_still_waits() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..10).for_each(|_| append(&mut log, 1, batch(1, 50, 1)));
    let earlier = log.flush_job();
    log.truncate(Offset(4));
    (0..10).for_each(|_| append(&mut log, 2, batch(1, 50, 1)));
    let later = log.flush_job();
    log.flushed_up_to(earlier.run().unwrap());
    assert_eq!(log.flushed(), Offset(4));
    log.flushed_up_to(later.run().unwrap());
    assert_eq!(log.flushed(), Offset(14));
}

#[test]
fn an_interrupted_restart_of_a_log_is_completed() {
    for start in [0, 30, 500] {
        let home = Home::new(small());
        let mut log = home.create();
        (0..50).for_each(|_| append(&mut log, 1, batch(1, 200, 1)));
        let flushed = log.flush_job().run().unwrap();
        log.flushed_up_to(flushed);
        let state = OpenState { recovery_point: log.flushed(), ..OpenState::default() };
        drop(log);
        // The first step of a restart is done, and some old segments are already renamed.
        std::fs::write(home.path().join(format!("{start:020}.log.begun")), "").unwrap();
        let first = &home.files(".log")[0];
        std::fs::rename(first, format!("{}.1.deleted", first.display())).unwrap();
        let (mut log, recovery) = home.open(state);
        assert_eq!((log.start().0, log.end().0, recovery.damage), (start, start, None));
        assert_eq!((home.files(".log").len(), home.files(".begun").len()), (1, 0));
        append(&mut log, 2, batch(1, 10, 1));
        assert_eq!(bases(&log), [start]);
    }
}

#[test]
fn a_truncation_during_a_flush_invalidates_the_producer_snapshot_without_an_error() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..200).for_each(|i| append(&mut log, 1, from_producer(1, i64::from(i % 3), i / 3)));
    for to in [130, 70, 10] {
        let job = log.flush_job();
        log.truncate(Offset(to));
        log.flushed_up_to(job.run().unwrap());
        assert_eq!(log.flushed(), Offset(to));
        assert_eq!(last_end(&log), Some(Offset(to)));
        (0..100).for_each(|i| append(&mut log, 2, from_producer(1, 7, i)));
    }
}

/// The bytes that this thread has read from files.
#[cfg(target_os = "linux")]
fn bytes_read() -> usize {
    let counts = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    counts.lines().find_map(|line| line.strip_prefix("rchar: ")?.parse().ok()).unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn a_small_result_takes_neither_a_large_read_nor_a_large_buffer() {
    let home = Home::new(LogConfig::default());
    let mut log = home.create();
    [20, 900_000, 900_000].into_iter().for_each(|size| append(&mut log, 1, batch(1, size, 1)));
    // The next batch does not fit, or belongs to an open transaction.
    for (max_bytes, below) in [(800_000, 3), (2_000_000, 1)] {
        let before = bytes_read();
        let bytes = log.read(Offset(0), max_bytes, Offset(below)).unwrap().run().unwrap();
        assert!(bytes_read() - before < 50_000);
        assert!((20..200).contains(&bytes.len()));
        assert!(bytes.try_into_mut().unwrap().capacity() < 400);
    }
    let bytes = log.read(Offset(0), 2_000_000, Offset(2)).unwrap().run().unwrap();
    assert_eq!(Records::parse(bytes).unwrap().end, Offset(2));
}

#[test]
fn the_producer_state_from_snapshots_equals_that_from_the_log() {
    let home = Home::new(small());
    let mut log = home.create();
    for i in 0..200 {
        append(&mut log, 1, from_producer(1, i64::from(i % 3), i / 3));
    }
    let (from_log, at_30) = (log.producers_at(log.end()), log.producers_at(Offset(30)));
    assert_eq!(from_log.len(), 3);
    let job = log.sealed_flush_job().expect("segments were sealed");
    log.flushed_up_to(job.run().unwrap());
    assert!(!home.files(".snapshot").is_empty());
    assert_eq!(log.producers_at(log.end()), from_log);
    log.truncate(Offset(30));
    assert_eq!(log.producers_at(log.end()), at_30);
}

/// Otherwise a power failure could leave records of an unknown topic.
#[test]
fn partition_metadata_is_synced_with_the_first_full_segment() {
    let home = Home::new(small());
    let mut log = home.create();
    for i in 0..200 {
        append(&mut log, 1, from_producer(1, i64::from(i % 3), i / 3));
    }
    let metadata = home.path().join("partition.metadata");
    std::fs::remove_file(&metadata).unwrap();
    // /dev/null supports no fsync.
    std::os::unix::fs::symlink("/dev/null", &metadata).unwrap();
    let job = log.sealed_flush_job().expect("segments were sealed");
    assert!(job.run().is_err(), "the file was not synced");
}

#[test]
fn a_failed_append_on_a_full_disk_is_reported_and_leaves_no_data() {
    let home = Home::new(small());
    let mut log = home.create();
    let target = home.path().join("00000000000000000000.log");
    std::os::unix::fs::symlink("/dev/full", target).unwrap();
    log.append_as_leader(LeaderEpoch(1), batch(1, 10, 1));
    assert!(log.failure().is_some_and(StorageError::is_full), "{:?}", log.failure());
    assert_eq!((log.end(), log.size()), (Offset(0), 0));
    log.append_as_leader(LeaderEpoch(1), batch(1, 10, 1));
    assert_eq!(log.end(), Offset(0), "the log accepts nothing more");
}

#[test]
fn a_log_that_restarts_at_its_leaders_start_keeps_that_start_after_a_crash() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..50).for_each(|_| append(&mut log, 1, batch(1, 200, 1)));
    let before = log.flush_job();
    log.restart_at(Offset(500));
    log.flushed_up_to(before.run().expect("a disk that works"));
    assert!(log.flushed() < log.end(), "the new start is not flushed");
    let flushed = log.flush_job().run().expect("a disk that works");
    log.flushed_up_to(flushed);
    assert_eq!(log.flushed(), log.end());
    assert_eq!((log.start(), log.end(), log.size()), (Offset(500), Offset(500), 0));
    assert_eq!(log.last_epoch(), 0);
    let (mut log, _) = home.crash();
    assert_eq!((log.start(), log.end()), (Offset(500), Offset(500)));
    append(&mut log, 2, batch(1, 10, 1));
    assert_eq!(bases(&log), [500]);
}

#[test]
fn truncating_the_batch_in_which_a_log_starts_leaves_an_empty_log_at_that_offset() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..3).for_each(|_| append(&mut log, 1, batch(3, 20, 1)));
    log.advance_start(Offset(7));
    log.truncate(Offset(8));
    assert_eq!((log.start(), log.end(), log.flushed()), (Offset(8), Offset(8), Offset(8)));
    let (mut log, _) = home.crash();
    assert_eq!((log.start(), log.end()), (Offset(8), Offset(8)), "deleted records stay deleted");
    append(&mut log, 2, batch(1, 20, 1));
    assert_eq!(bases(&log), [8]);
}

#[test]
fn a_directory_of_another_topic_is_refused_and_not_changed() {
    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, batch(1, 10, 1));
    drop(log);
    let other = TopicId(TOPIC.0 + 1);
    let opened =
        PartitionLog::open(&home.path(), other, small(), open_files(4), OpenState::default());
    assert!(matches!(opened, Err(StorageError::TopicId { found: Some(TOPIC), .. })));
    std::fs::write(home.path().join("partition.metadata"), "").unwrap();
    assert!(matches!(
        home.try_open(OpenState::default()),
        Err(StorageError::TopicId { found: None, .. })
    ));
}

#[test]
fn empty_partitions_need_two_directory_entries_each_and_no_open_file() {
    let dir = directory();
    let files = open_files(100);
    let logs: Vec<_> = (0..1000)
        .map(|i| {
            let path = dir.path().join(format!("t-{i}"));
            PartitionLog::create(&path, TOPIC, small(), files.clone(), false, || Ok(())).unwrap()
        })
        .collect();
    assert_eq!(files.open_count(), 0);
    assert_eq!(std::fs::read_dir(logs[0].dir()).unwrap().count(), 1);
    assert!(size_of::<PartitionLog>() < 1024, "{} bytes", size_of::<PartitionLog>());
}

#[test]
fn the_number_of_open_files_is_limited_with_many_partitions() {
    let dir = directory();
    let files = open_files(10);
    let mut logs: Vec<_> = (0..50)
        .map(|i| {
            let path = dir.path().join(format!("t-{i}"));
            PartitionLog::create(&path, TOPIC, small(), files.clone(), false, || Ok(())).unwrap()
        })
        .collect();
    for round in 0..20 {
        for log in &mut logs {
            append(log, 1, batch(1, 300, round));
            assert!(files.open_count() <= 10);
        }
    }
    logs.iter().for_each(|log| assert_eq!(bases(log).len(), 20));
}

#[test]
fn a_deleted_partition_frees_its_name_at_once() {
    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, batch(1, 10, 1));
    let job = log.delete().unwrap();
    assert!(!home.path().exists());
    let log = home.create();
    assert_eq!(log.end(), Offset(0));
    job.run().unwrap();
    assert_eq!(std::fs::read_dir(home.dir.path()).unwrap().count(), 1);
}
