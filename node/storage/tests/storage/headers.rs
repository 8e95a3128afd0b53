//! D10: no header decides anything before its batch is checked.

use kraft_model::log::Log;
use kraft_model::replica::DataLog;
use kraft_model::{LeaderEpoch, Offset, ProducerId};
use kraft_records::HEADER;
use kraft_storage::{Hole, LogConfig, OpenState, PartitionLog};

use crate::support::{Home, append, bases, batch, change, from_producer, read_all, repair, small};

const DAY: i64 = 86_400_000;
/// The bit that is worth 35 years in `maxTimestamp`.
const YEARS: (usize, u8) = (37, 1);

fn flip(home: &Home, segment: usize, (byte, mask): (usize, u8)) {
    change(&home.files(".log")[segment], |bytes| bytes[byte] ^= mask);
}

fn reopened(home: &Home, end: i64) -> PartitionLog {
    let (log, _) = home.reopen(OpenState { recovery_point: Offset(end), ..Default::default() });
    log
}

/// Segments of one batch of ten records each, with these timestamps.
fn segments(home: &Home, timestamps: &[i64]) -> PartitionLog {
    let mut log = home.create();
    for &timestamp in timestamps {
        log.roll();
        append(&mut log, 1, batch(10, 10, timestamp));
    }
    log
}

#[test]
fn no_bit_in_the_last_header_gives_a_log_an_end_that_it_never_had() {
    let size = batch(10, 10, 0).bytes.len();
    for bit in 0..HEADER * 8 {
        let home = Home::new(small());
        let mut log = home.create();
        (0..3).for_each(|time| append(&mut log, 1, batch(10, 10, time)));
        home.close(log);
        flip(&home, 0, (2 * size + bit / 8, 1 << (bit % 8)));
        let state = OpenState { recovery_point: Offset(30), ..OpenState::default() };
        let (log, recovery) = home.reopen(state);
        let is_epoch = (12..16).contains(&(bit / 8));
        let found = (log.end().0, recovery.damage.is_some());
        assert!(found == (20, true) || is_epoch && found == (30, false), "bit {bit}: {found:?}");
    }
}

#[test]
fn a_changed_timestamp_deletes_nothing_and_asks_for_a_check() {
    let (home, now) = (Home::new(small()), kraft_storage::clock::now_ms());
    home.close(segments(&home, &[now, now]));
    flip(&home, 0, YEARS);
    let mut log = reopened(&home, 20);
    assert_eq!(log.retention_start(now, log.end()).unwrap(), Offset::ZERO);
    assert_eq!(log.take_suspicion(), Some(Offset::ZERO));
    assert!(log.offset_for_timestamp(now - DAY).run().is_err());
}

#[test]
fn a_segment_that_has_lost_its_young_end_is_not_old() {
    let (home, now) = (Home::new(small()), kraft_storage::clock::now_ms());
    let mut log = segments(&home, &[now - 8 * DAY]);
    let older = std::fs::read(&home.files(".log")[0]).unwrap();
    log.set_config(LogConfig { segment_ms: i64::MAX, ..small() });
    append(&mut log, 1, batch(10, 10, now));
    log.roll();
    append(&mut log, 1, batch(10, 10, now));
    home.close(log);
    change(&home.files(".log")[0], |bytes| *bytes = older);
    assert_eq!(reopened(&home, 30).retention_start(now, Offset(30)).unwrap(), Offset::ZERO);
}

#[test]
fn a_damaged_segment_is_as_old_as_the_file_of_the_next_one() {
    let (home, now) = (Home::new(small()), kraft_storage::clock::now_ms());
    home.close(segments(&home, &[now, now, now + 6 * DAY]));
    flip(&home, 0, (16, 1));
    let mut log = reopened(&home, 30);
    assert_eq!(log.retention_start(now + 6 * DAY, log.end()).unwrap(), Offset::ZERO);
    assert_eq!(log.retention_start(now + 8 * DAY, log.end()).unwrap(), Offset(20));
}

#[test]
fn zeros_behind_a_segment_do_not_count_for_retention_bytes() {
    let home = Home::new(LogConfig { retention_bytes: 5_000, retention_ms: -1, ..small() });
    home.close(segments(&home, &[1, 2, 3]));
    change(&home.files(".log")[1], |bytes| bytes.resize(10_000, 0));
    let mut log = reopened(&home, 30);
    assert_eq!(log.retention_start(0, log.end()).unwrap(), Offset::ZERO);
    assert_eq!(log.take_suspicion(), Some(Offset(10)));
}

#[test]
fn a_cut_time_index_hides_no_young_record_however_far_the_next_ones_are() {
    for old_batches in [10, 100] {
        let config = LogConfig { segment_ms: i64::MAX, ..LogConfig::default() };
        let (home, now) = (Home::new(config), kraft_storage::clock::now_ms());
        let mut log = home.create();
        let times = [1, 2, now].into_iter().chain(std::iter::repeat_n(2, old_batches));
        times.for_each(|time| append(&mut log, 1, batch(1, 64 << 10, time)));
        let end = log.end().0;
        home.close(log);
        change(&home.files(".timeindex")[0], |bytes| bytes.truncate(12));
        let mut log = reopened(&home, end);
        (0..2).for_each(|_| append(&mut log, 1, batch(1, 64 << 10, 3)));
        home.close(log);
        let mut log = reopened(&home, end + 2);
        let hit = log.offset_for_timestamp(now).run().unwrap();
        assert_eq!(hit.map(|hit| hit.offset), Some(Offset(2)));
        assert_eq!(log.retention_start(now, log.end()).unwrap(), Offset::ZERO);
    }
}

#[test]
fn a_changed_header_gets_into_no_producer_snapshot() {
    let home = Home::new(small());
    let mut log = home.create();
    append(&mut log, 1, from_producer(1, 7, 0));
    flip(&home, 0, (50, 8));
    log.roll();
    log.sealed_flush_job().unwrap().run().unwrap();
    assert_eq!((home.files(".snapshot").len(), log.take_suspicion()), (0, Some(Offset::ZERO)));
}

/// As a release without D10 has left it.
#[test]
fn a_repair_discards_snapshots_that_contradict_the_log() {
    let written = |id| {
        let home = Home::new(small());
        let mut log = home.create();
        append(&mut log, 1, from_producer(1, id, 0));
        for _ in 0..2 {
            log.roll();
            append(&mut log, 1, batch(1, 10, 1));
        }
        home.close(log);
        home
    };
    let (home, healthy) = (written(15), written(7));
    flip(&home, 0, (70, 1));
    let mut log = reopened(&home, 3);
    repair(&mut log, Offset::ZERO, Some(&reopened(&healthy, 3)));
    let ids: Vec<_> = log.producers_at(log.end()).entries().map(|entry| entry.id).collect();
    assert_eq!(ids, [ProducerId(7)]);
}

#[test]
fn a_truncation_at_damage_keeps_the_records_before_it_as_a_hole() {
    let size = batch(10, 10, 0).bytes.len();
    let (home, other) = (Home::new(small()), Home::new(small()));
    let [mut log, healthy] = [&home, &other].map(|home| {
        let mut log = home.create();
        (0..4).for_each(|time| append(&mut log, 1, batch(10, 10, time)));
        log
    });
    flip(&home, 0, (size + 26, 64));
    log.truncate(Offset(20));
    assert_eq!((log.end(), log.failure().is_none()), (Offset(20), true));
    let at = log.take_suspicion().unwrap();
    assert_eq!(repair(&mut log, at, Some(&healthy)), [Hole { from: Offset(10), to: Offset(20) }]);
    assert_eq!(read_all(&log, Offset::ZERO).unwrap().end, Offset(20));
}

#[test]
fn an_only_replica_gets_its_epoch_back_into_a_batch() {
    let home = Home::new(small());
    let mut log = segments(&home, &[1, 2]);
    let before = read_all(&log, Offset::ZERO);
    flip(&home, 0, (14, 1));
    let checked = log.check_job(Offset::ZERO).run().unwrap();
    log.checked(checked).unwrap();
    assert!(log.has_holes() && log.has_wrong_epochs(Offset::ZERO));
    let mut job = log.repair_job(Offset::ZERO).unwrap();
    job.corrects_epochs = true;
    assert!(log.repaired(job.run().unwrap()));
    assert_eq!((log.holes(), read_all(&log, Offset::ZERO)), (vec![], before));
}

#[test]
fn a_wrong_epoch_is_corrected_in_one_batch_while_the_next_one_is_fetched() {
    let size = batch(10, 10, 0).bytes.len();
    let (home, other) = (Home::new(small()), Home::new(small()));
    let [mut log, healthy] = [&home, &other].map(|home| {
        let mut log = home.create();
        (0..2).for_each(|time| append(&mut log, 1, batch(10, 10, time)));
        log.roll();
        append(&mut log, 1, batch(10, 10, 2));
        log
    });
    flip(&home, 0, (14, 1));
    flip(&home, 0, (size + HEADER + 1, 1));
    let checked = log.check_job(Offset::ZERO).run().unwrap();
    log.checked(checked).unwrap();
    assert_eq!(log.first_outside_holes(Offset::ZERO), Offset(20));
    let mut job = log.repair_job(Offset::ZERO).unwrap();
    job.patch.extend(read_all(&healthy, Offset(10)));
    job.corrects_epochs = true;
    assert!(log.repaired(job.run().unwrap()));
    assert_eq!(read_all(&log, Offset::ZERO), read_all(&healthy, Offset::ZERO));
}

#[test]
fn a_last_batch_from_an_epoch_that_its_partition_has_not_reached_is_doubted() {
    let home = Home::new(small());
    drop(segments(&home, &[1, 2]));
    flip(&home, 1, (14, 1));
    let (mut log, _) = home.crash();
    assert_eq!(log.doubt_epoch_above(LeaderEpoch(257), Offset::ZERO), None);
    assert_eq!(log.doubt_epoch_above(LeaderEpoch(5), Offset::ZERO), Some(Offset(10)));
    assert_eq!(log.last_epoch(), 1);
}

#[test]
fn a_segment_that_is_put_back_ends_its_hole() {
    let home = Home::new(small());
    let mut log = segments(&home, &[1, 2]);
    let intact = std::fs::read(&home.files(".log")[0]).unwrap();
    flip(&home, 0, (70, 1));
    repair(&mut log, Offset::ZERO, None);
    assert_eq!(home.files(".hole").len(), 1);
    home.close(log);
    change(&home.files(".log")[0], |bytes| *bytes = intact);
    let mut log = reopened(&home, 20);
    let checked = log.check_job(Offset::ZERO).run().unwrap();
    log.checked(checked).unwrap();
    assert_eq!((log.holes(), home.files(".hole")), (vec![], vec![]));
    assert_eq!(read_all(&log, Offset::ZERO).unwrap().end, Offset(10));
}

#[test]
fn the_producers_of_a_hole_that_a_start_has_scanned_are_back_after_its_repair() {
    let (home, other) = (Home::new(small()), Home::new(small()));
    let [mut log, healthy] = [&home, &other].map(|home| {
        let mut log = home.create();
        append(&mut log, 1, from_producer(1, 7, 0));
        log.roll();
        append(&mut log, 1, batch(1, 10, 1));
        log
    });
    flip(&home, 0, (70, 1));
    repair(&mut log, Offset::ZERO, None);
    drop(log);
    let (mut log, _) = home.crash();
    repair(&mut log, Offset::ZERO, Some(&healthy));
    assert_eq!(log.producers_at(log.end()), healthy.producers_at(log.end()));
}

#[test]
fn a_segment_with_a_wrong_name_gets_its_name_back() {
    for (segment, name) in [(0, 1), (1, 11), (1, 1_010), (2, 21), (2, 1_020)] {
        let home = Home::new(small());
        home.close(segments(&home, &[1, 2, 3]));
        let files = home.files(".log");
        std::fs::rename(&files[segment], home.path().join(format!("{name:020}.log"))).unwrap();
        let log = reopened(&home, 30);
        assert_eq!((bases(&log), home.files(".log")), (vec![0, 10, 20], files), "{name}");
    }
}

#[test]
fn a_changed_note_of_the_start_deletes_nothing() {
    let home = Home::new(small());
    let mut log = segments(&home, &[1, 2]);
    log.advance_start(Offset(1));
    home.close(log);
    assert_eq!(reopened(&home, 20).start(), Offset(1));
    let note = home.files(".start").remove(0);
    std::fs::rename(&note, note.to_string_lossy().replace("0001.", "0009.")).unwrap();
    assert_eq!(reopened(&home, 20).start(), Offset::ZERO);
}
