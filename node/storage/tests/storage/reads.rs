//! Reads that need no copy, no file or no index return what a plain read returns.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::time::UNIX_EPOCH;

use bytes::Bytes;
use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_storage::{FileRange, LogConfig, PartitionLog, Records};

use crate::support::{Home, Random, append, batch, read_all};

const ALL: usize = 1 << 30;

/// 400 offsets in about a megabyte.
fn filled() -> (Home, PartitionLog) {
    let (home, mut random) = (Home::new(LogConfig::default()), Random(1));
    let mut log = home.create();
    (0..200).for_each(|time| append(&mut log, 1, batch(2, random.below(5_000) as usize, time)));
    (home, log)
}

fn segment(home: &Home) -> File {
    File::options().write(true).open(&home.files(".log")[0]).unwrap()
}

fn range(log: &PartitionLog, from: i64) -> Option<FileRange> {
    log.read(Offset(from), ALL, log.end()).unwrap().range(ALL)
}

fn read(log: &PartitionLog, from: Offset, max_bytes: usize, below: Offset) -> Bytes {
    log.read(from, max_bytes, below).unwrap().run().unwrap()
}

#[test]
fn only_checked_batches_stay_in_their_file_also_while_the_log_grows() {
    let (_home, mut log) = filled();
    assert!(range(&log, 0).is_none());
    read(&log, Offset(100), ALL, Offset(300));
    append(&mut log, 1, batch(1, 10, 0));
    let ends = [98, 101, 300].map(|from| range(&log, from).map(|range| range.end.0));
    assert_eq!(ends, [None, Some(300), None]);
}

#[test]
fn a_write_of_another_program_is_noticed_although_an_append_follows() {
    let (home, mut log) = filled();
    // The clock of files may be too coarse to tell the two writes apart.
    segment(&home).set_modified(UNIX_EPOCH).unwrap();
    read_all(&log, Offset::ZERO);
    assert!(range(&log, 0).is_some());
    segment(&home).write_all_at(b"damage", 30).unwrap();
    append(&mut log, 1, batch(1, 10, 0));
    assert!(range(&log, 0).is_none());
    assert!(log.read(Offset::ZERO, ALL, log.end()).unwrap().run().is_err());
}

#[test]
fn a_range_has_the_first_batches_of_a_plain_read() {
    let ((_home, log), (_other, plain)) = (filled(), filled());
    let (mut random, mut ranges) = (Random(2), 0);
    for _ in 0..500 {
        let from = Offset(random.below(400) as i64);
        let (below, max_bytes) =
            (from.plus(random.below(200) as i64), random.below(300_000) as usize);
        let mut expected = plain.read(from, max_bytes, below).unwrap();
        expected.skip_checksums();
        let expected = expected.run().unwrap();
        if let Some(range) = log.read(from, max_bytes, below).unwrap().range(ALL) {
            let bytes = range.file.read_at(range.position, range.size).unwrap();
            assert!(expected.starts_with(&bytes));
            assert_eq!(Records::parse(bytes.into()).unwrap().end, range.end);
            ranges += 1;
        }
        assert_eq!(read(&log, from, max_bytes, below), expected);
    }
    assert!(ranges > 200, "{ranges}");
}

#[test]
fn a_consumer_continues_where_its_last_read_has_ended() {
    let (home, log) = filled();
    let size = read(&log, Offset::ZERO, ALL, Offset(50)).len();
    std::fs::write(&home.files(".index")[0], "").unwrap();
    let rest = segment(&home).metadata().unwrap().len() as usize - size;
    assert_eq!(log.read(Offset(50), ALL, log.end()).unwrap().at_most(), rest);
}

#[test]
fn the_last_appends_are_read_without_their_file() {
    let ((home, mut log), (_other, mut plain)) = (filled(), filled());
    log.keep_appends();
    for log in [&mut log, &mut plain] {
        (0..5).for_each(|time| append(log, 2, batch(2, 100, time)));
    }
    segment(&home).set_len(0).unwrap();
    for (from, below) in (400..=410).flat_map(|from| (from..=410).map(move |below| (from, below))) {
        for max_bytes in [0, 300, 700, ALL] {
            let read = |log| read(log, Offset(from), max_bytes, Offset(below));
            assert_eq!(read(&log), read(&plain), "{from} {below} {max_bytes}");
        }
    }
}

#[test]
fn truncated_appends_are_not_read_from_memory() {
    let (_home, mut log) = filled();
    log.keep_appends();
    (0..2).for_each(|time| append(&mut log, 2, batch(1, 100, time)));
    log.truncate(Offset(401));
    let other = Records::build(Offset(401), 3, 0, false, [&b"other"[..]].into_iter());
    log.append(other.clone());
    assert_eq!(read_all(&log, Offset(401)), Some(other));
}
