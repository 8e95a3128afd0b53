//! Deleting the oldest records, and beginning new segments by age.

use kraft_model::log::Log;
use kraft_model::replica::{DataLog, Producers};
use kraft_model::{Offset, ProducerId};
use kraft_storage::{LogConfig, OpenState, SEGMENTS_AT_ONCE};

use crate::support::{Home, append, bases, batch, from_producer, last_end, small};

#[test]
fn retention_deletes_whole_segments_below_the_high_watermark() {
    let mut config = small();
    config.retention_bytes = 3 * 4096;
    config.retention_ms = 1_000;
    let home = Home::new(config);
    let mut log = home.create();
    (0..100).for_each(|i| append(&mut log, 1, batch(1, 300, i)));
    let segments = log.segment_count();
    assert!(segments > 6);

    assert_eq!(
        log.retention_start(0, Offset(5)).unwrap(),
        Offset(0),
        "nothing above the high watermark is deleted"
    );
    let start = log.retention_start(0, log.end()).unwrap();
    assert!(start > Offset(50), "{start}");
    log.advance_start(start);
    assert_eq!(bases(&log).first(), Some(&start.0));
    assert!(log.size() <= 4 * 4096);
    log.take_garbage().expect("files to delete").run().unwrap();
    assert!(home.files(".deleted").is_empty());

    let end = log.end();
    assert_eq!(log.retention_start(10_000, end).unwrap(), end, "all of it is too old");
    log.advance_start(end);
    assert_eq!((log.start(), log.size()), (end, 0));
    assert_eq!(log.last_epoch(), 1, "the epoch is still known");
    // A kill before the log's start was recorded in a checkpoint.
    let (mut log, recovery) = home.crash();
    assert_eq!((log.start(), log.end(), recovery.damage), (end, end, None));
    append(&mut log, 2, batch(1, 10, 1));
    assert_eq!(bases(&log), [end.0], "no offset is used twice");
}

#[test]
fn segments_without_a_valid_timestamp_expire_by_their_files_modification_time() {
    let hour = 3_600_000;
    let now = std::time::UNIX_EPOCH.elapsed().expect("a clock of our times").as_millis() as i64;
    // Retention deletes segments without a timestamp, and those with a timestamp far in the future, which
    // earlier versions accepted.
    for timestamp in [-1, now + 9_000 * hour, i64::MAX] {
        let mut config = small();
        config.retention_ms = 24 * hour;
        let home = Home::new(config);
        let mut log = home.create();
        (0..30).for_each(|_| append(&mut log, 1, batch(1, 300, timestamp)));
        assert!(log.segment_count() > 2);
        let end = log.end();
        let mut start = |now| log.retention_start(now, end).unwrap();
        assert_eq!(start(now + hour), Offset(0), "written an hour ago, at {timestamp}");
        assert_eq!(start(now + 25 * hour), end, "written a day ago, at {timestamp}");
    }
}

#[test]
fn records_without_a_timestamp_do_not_end_segments() {
    let home = Home::new(LogConfig { segment_ms: 86_400_000, ..small() });
    let mut log = home.create();
    let now = std::time::UNIX_EPOCH.elapsed().expect("a clock of our times").as_millis() as i64;
    [-1, now, -1, now].into_iter().for_each(|time| append(&mut log, 1, batch(1, 10, time)));
    assert_eq!(log.segment_count(), 1);
    home.close(log);
    let (mut log, _) = home.reopen(OpenState::default());
    append(&mut log, 1, batch(1, 10, now));
    assert_eq!(log.segment_count(), 1);
}

#[test]
fn producer_snapshots_are_deleted_with_their_segments() {
    let home = Home::new(small());
    let mut log = home.create();
    (0..200).for_each(|i| append(&mut log, 1, from_producer(1, i64::from(i % 3), i / 3)));
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
    let all = home.files(".snapshot");
    assert!(all.len() > 2);
    log.advance_start(Offset(150));
    let first = home.files(".log")[0].file_stem().unwrap().to_owned();
    let left = home.files(".snapshot");
    assert!(!left.is_empty() && left.len() < all.len(), "{left:?}");
    assert!(left.iter().all(|path| path.file_stem() >= Some(&*first)), "{left:?}");
    assert_eq!(last_end(&log), Some(log.end()));
    // A snapshot that a running flush has written too late is deleted at the next start.
    std::fs::write(&all[0], "").unwrap();
    let (log, _) =
        home.open(OpenState { log_start: Offset(150), intact: true, ..OpenState::default() });
    assert_eq!((home.files(".snapshot"), log.start()), (left, Offset(150)));
}

#[test]
fn many_segments_are_deleted_in_steps() {
    let home = Home::new(LogConfig { segment_bytes: 1, retention_ms: 1, ..small() });
    let mut log = home.create();
    let step = SEGMENTS_AT_ONCE as i64;
    (0..5 * step).for_each(|i| append(&mut log, 1, batch(1, 10, i)));
    let flushed = log.flush_job().run().unwrap();
    log.flushed_up_to(flushed);
    assert_eq!(log.retention_start(10_000, log.end()).unwrap(), Offset(step));

    // As DeleteRecords or a leader does.
    let start = Offset(4 * step + 3);
    log.advance_start(start);
    assert_eq!(home.files(".log").len(), 4 * SEGMENTS_AT_ONCE);
    assert_eq!(bases(&log).first(), Some(&start.0), "all are hidden at once");
    assert_eq!(log.offset_for_timestamp(0).run().unwrap().unwrap().offset, start);
    while log.has_hidden_segments() {
        log.drop_hidden();
    }
    for suffix in [".log", ".snapshot"] {
        assert_eq!(home.files(suffix).len(), SEGMENTS_AT_ONCE - 3, "{suffix}");
    }
}

#[test]
fn a_kill_between_two_steps_does_not_bring_records_back() {
    let home = Home::new(LogConfig { segment_bytes: 1, ..small() });
    let mut log = home.create();
    (0..100).for_each(|i| append(&mut log, 1, batch(1, 10, i)));
    log.advance_start(Offset(90));
    let (log, recovery) = home.open(OpenState { log_start: Offset(90), ..OpenState::default() });
    assert_eq!((bases(&log), recovery.damage), ((90..100).collect(), None));
}

#[test]
fn snapshots_leave_out_the_producers_that_have_expired() {
    for is_truncated in [false, true] {
        let home = Home::new(LogConfig { segment_bytes: 1, ..small() });
        let mut log = home.create();
        (1..=2).for_each(|id| append(&mut log, 1, from_producer(1, id, 0)));
        append(&mut log, 1, from_producer(1, 2, 1));
        let known = log.producers_at(log.end()).get(ProducerId(2)).copied();
        log.producers_expired(&Producers::from_entries(known));
        if is_truncated {
            log.truncate(Offset(2));
        }
        (0..3).for_each(|_| append(&mut log, 1, batch(1, 10, 1)));
        let flushed = log.flush_job().run().unwrap();
        log.flushed_up_to(flushed);
        let ids = |to| log.producers_at(to).entries().map(|entry| entry.id.0).collect::<Vec<_>>();
        assert_eq!(ids(log.end()), if is_truncated { vec![1, 2] } else { vec![2] });
        assert_eq!(ids(Offset(2)), [1, 2], "a truncation would need the earlier batch of 2");
    }
}

#[test]
fn the_producers_of_deleted_records_outlast_a_kill_and_a_truncation() {
    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, from_producer(2, 7, 0));
    let known = log.producers_at(log.end());
    log.advance_start(Offset(2));
    let sync = log.sealed_flush_job().expect("the snapshot is not synced yet");
    assert_eq!(sync.open_files(), 1);
    assert!(!log.has_unflushed_segments());

    let (mut log, _) = home.crash();
    assert_eq!(log.producers_at(Offset(2)), known);
    append(&mut log, 1, from_producer(1, 8, 0));
    log.truncate(Offset(2));
    assert_eq!(log.producers_at(Offset(2)), known);
}

#[test]
fn a_restarted_log_has_only_the_producers_that_it_was_given() {
    let leaders_home = Home::new(small());
    let mut leaders = leaders_home.create();
    append(&mut leaders, 1, from_producer(5, 7, 0));
    let given = leaders.producers_at(Offset(5));

    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, from_producer(1, 8, 0));
    log.restart_with(Offset(5), &given);
    let (mut log, recovery) = home.crash();
    assert_eq!((log.end(), recovery.damage), (Offset(5), None));
    assert_eq!(log.producers_at(Offset(5)), given);

    log.restart_at(Offset(5));
    assert_eq!(log.producers_at(Offset(5)), Producers::default());
}
