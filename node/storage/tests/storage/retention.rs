//! Deleting the oldest records, and beginning new segments by age.

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_storage::{LogConfig, OpenState};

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
    let (log, _) = home.open(OpenState { log_start: Offset(150), ..OpenState::default() });
    assert_eq!((home.files(".snapshot"), log.start()), (left, Offset(150)));
}
