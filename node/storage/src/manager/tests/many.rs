//! The checkpoints of a directory with many logs.

use super::counting::count;
use super::*;
use crate::limits::{CHANGE_LOG_FROM_LOGS, CHANGE_LOG_LINES_PER_LOG};

/// A process whose last log has six records. Only the journal says so.
fn many(home: &Path) -> (LogManager, Vec<FoundLog>) {
    let disks = registered(home, false).0;
    let create = |topic| {
        let created =
            disks.create(&format!("t{topic}").into(), id(topic), SIX, LogConfig::default());
        created.expect("it is created").expect("its name is free")
    };
    let mut logs: Vec<_> = (0..=LAST).map(create).collect();
    let marks = logs.iter_mut().zip(0..).map(|(log, topic)| mark_of(log, topic));
    disks.last_checkpoint(marks.collect()).expect("it is written");
    for _ in 0..6 {
        disks.checkpoint(vec![grow(&mut logs, LAST)]).expect("it is written");
    }
    (disks, logs)
}

const LAST: u64 = CHANGE_LOG_FROM_LOGS as u64;

fn grow(logs: &mut [FoundLog], topic: u64) -> Mark {
    let found = &mut logs[topic as usize];
    found.log.append(batch(found.log.end().0, 1, &[b"a"]));
    found.high_watermark = found.log.end();
    mark_of(found, topic)
}

/// The highest high watermark that the next process finds, and whether it finds a loss.
fn highest(home: &Path) -> (Offset, bool) {
    let (offsets, has_damage) = found(home, true);
    (offsets.into_iter().max().unwrap_or_default(), has_damage)
}

#[test]
fn a_checkpoint_writes_only_what_has_changed_and_still_shows_a_loss() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (disks, mut logs) = many(home.path());
    let mark = grow(&mut logs, LAST);
    let ((), work) = count(|| disks.checkpoint(vec![mark]).expect("it is written"));
    assert!(work.written < 200, "{work:?}");
    assert_eq!(highest(home.path()), (Offset(7), false));
    let all = read_high_watermarks(home.path()).expect("they are readable");
    assert_eq!(all.into_values().max(), Some(Offset(7)));
    edit(&entries(&logs[LAST as usize].log.dir(), ".log")[0], Vec::clear);
    assert_eq!(highest(home.path()), (Offset(0), true));
}

#[test]
fn no_single_damaged_file_loses_a_change() {
    let home = tempfile::tempdir().expect("a temporary directory");
    many(home.path());
    let own = changes::NAMES.into_iter().chain([checked_offsets::NAME]);
    for name in
        own.chain([Checkpoint::HighWatermark, Checkpoint::RecoveryPoint].map(Checkpoint::file_name))
    {
        let path = home.path().join(name);
        let content = fs::read(&path).expect("a file");
        for damage in DAMAGES {
            damage(&path);
            assert_eq!(highest(home.path()), (SIX, false), "{name}");
            fs::write(&path, &content).expect("it is restored");
        }
    }
}

#[test]
fn the_journal_from_before_a_truncation_does_not_count() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (disks, mut logs) = many(home.path());
    let path = home.path().join(changes::NAMES[0]);
    let (old, last) = (fs::read(&path).expect("a journal"), &mut logs[LAST as usize]);
    last.log.truncate(Offset(2));
    last.high_watermark = Offset(2);
    disks.checkpoint(vec![mark_of(last, LAST)]).expect("it is written");
    assert!(!path.exists());
    fs::write(&path, old).expect("it is restored");
    assert_eq!(highest(home.path()), (Offset(2), false));
}

#[test]
fn the_journal_ends_when_it_is_long_when_a_file_is_missing_and_at_a_stop() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let (disks, mut logs) = many(home.path());
    let kafkas =
        || Checkpoint::HighWatermark.read(home.path()).expect("a file").into_values().max();
    for _ in 0..CHANGE_LOG_LINES_PER_LOG {
        assert_eq!(kafkas(), Some(Offset(0)));
        disks
            .checkpoint((0..LAST).map(|partition| grow(&mut logs, partition)).collect())
            .expect("it is written");
    }
    assert_eq!(kafkas(), Some(SIX));
    fs::remove_file(home.path().join(checked_offsets::NAME)).expect("a file");
    disks.checkpoint(vec![grow(&mut logs, LAST)]).expect("it is written");
    assert_eq!(kafkas(), Some(Offset(7)));
    disks.last_checkpoint(vec![grow(&mut logs, LAST)]).expect("it is written");
    assert_eq!(kafkas(), Some(Offset(8)));
}
