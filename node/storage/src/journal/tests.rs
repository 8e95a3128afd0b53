//! The bounds of a journal, and its sharing of syncs. The crash tests of the simulator have the power failures.

use std::sync::Barrier;

use kraft_model::{Offset, TopicId};
use kraft_records::Records;

use super::*;

const ID: TopicPartition = TopicPartition { topic: TopicId(7), partition: 0 };
const BYTES: u64 = 128 * 1024;

fn begun(dir: &Path) -> Arc<Journal> {
    let journal = Journal::of(dir.into());
    journal.begin(JournalLimits { bytes: BYTES }).expect("the directory is usable");
    journal
}

fn offer(journal: &Journal, base: i64, size: usize) -> Option<Arc<Pin>> {
    let batch = Records::build(Offset(base), 1, 0, false, [&vec![7; size][..]].into_iter()).bytes;
    journal.offer(ID, &Entry::Appended { previous_epoch: Some(1), batches: &[&batch] })
}

fn size(dir: &Path) -> u64 {
    FILES.iter().map(|name| fs::status(dir.join(name)).expect("it exists").size).sum()
}

fn commit(journal: &Arc<Journal>) {
    assert_eq!(journal.commit().run().expect("the disk works"), Outcome::Synced);
}

#[test]
fn a_journal_that_is_held_up_refuses_records_at_its_bound_and_goes_on_when_it_is_free() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let (journal, mut pins) = (begun(dir.path()), Vec::new());
    while let Some(pin) = offer(&journal, pins.len() as i64, 1000) {
        pins.push(pin);
        commit(&journal);
    }
    assert!((BYTES * 2 / 5..=BYTES).contains(&size(dir.path())));
    assert!(journal.take_turn() && pins[0].is_earlier());
    let replay = Replay::read(dir.path()).expect("it is readable");
    assert_eq!((replay.logs[&ID].len(), replay.damage), (pins.len(), None));

    pins.clear();
    journal.checkpoint().expect("the disk works");
    assert!(offer(&journal, 0, 1000).is_some());
}

#[test]
fn files_are_used_again_and_are_empty_after_an_orderly_stop() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let journal = begun(dir.path());
    let empty = size(dir.path());
    for base in 0..200 {
        offer(&journal, base, 1000).expect("nothing holds it up");
        commit(&journal);
    }
    assert!(size(dir.path()) < BYTES / 8);
    journal.close().expect("the disk works");
    assert_eq!(size(dir.path()), empty);
    let replay = Replay::read(dir.path()).expect("it is readable");
    assert!(replay.logs.is_empty() && replay.damage.is_none() && !replay.is_missing);
}

#[test]
fn a_large_batch_is_not_written_twice() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    assert!(offer(&begun(dir.path()), 0, BYTES as usize / 16).is_none());
}

#[test]
fn threads_that_wait_together_share_a_frame() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let (journal, barrier) = (begun(dir.path()), Barrier::new(4));
    std::thread::scope(|scope| {
        for base in 0..4 {
            let (journal, barrier) = (&journal, &barrier);
            scope.spawn(move || {
                let _pin = offer(journal, base, 10);
                barrier.wait();
                commit(journal);
            });
        }
    });
    let frames =
        FILES.map(|name| file::read(&dir.path().join(name)).expect("readable").frames.len());
    assert_eq!(frames.iter().sum::<usize>(), 1);
}

#[test]
fn only_batches_that_continue_a_log_are_replayed() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let journal = begun(dir.path());
    offer(&journal, 5, 10);
    commit(&journal);
    let replay = Replay::read(dir.path()).expect("it is readable");
    let continues = |end, epoch| replay.logs[&ID][0].continuing(Offset(end), epoch).is_some();
    assert!(continues(5, Some(1)) && continues(5, None));
    assert!(!continues(5, Some(2)), "the log has other records before them");
    assert!(!continues(4, Some(1)) && !continues(6, Some(1)));
}

/// Looks at the journal as a broker does. Returns whether there was work.
fn look(journal: &Journal, is_disk_full: bool) -> bool {
    let has_work = journal.look(is_disk_full);
    if has_work {
        journal.release().expect("the disk works");
    }
    has_work
}

#[test]
fn a_quiet_journal_gives_up_its_space_when_the_segments_are_synced() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let journal = begun(dir.path());
    let empty = size(dir.path());
    assert!((0..100).all(|_| !look(&journal, true)), "an empty journal syncs nothing");
    let pin = offer(&journal, 0, 10).expect("there is room");
    commit(&journal);
    assert_eq!((1..100).find(|_| look(&journal, false)), Some(13), "after a quiet minute");
    assert!(journal.take_turn() && pin.is_earlier());

    assert!(!look(&journal, false));
    let replay = Replay::read(dir.path()).expect("it is readable");
    assert_eq!(replay.logs[&ID].len(), 1, "only the journal has this record on disk");

    drop(pin);
    assert!(look(&journal, false));
    assert_eq!(size(dir.path()), empty);
    assert!((0..100).all(|_| !look(&journal, false)));
}

#[test]
fn a_deleted_log_and_a_full_disk_do_not_wait_for_a_quiet_minute() {
    for is_disk_full in [false, true] {
        let dir = tempfile::tempdir().expect("a directory for the test");
        let journal = begun(dir.path());
        let empty = size(dir.path());
        offer(&journal, 0, 10);
        if !is_disk_full {
            journal.add(ID, &Entry::Removed);
        }
        assert!(look(&journal, is_disk_full));
        assert_eq!(size(dir.path()), empty);
    }
}

#[test]
fn a_journal_with_few_writes_keeps_a_record_for_ten_minutes() {
    let dir = tempfile::tempdir().expect("a directory for the test");
    let journal = begun(dir.path());
    let released = (0..200).find(|base| {
        offer(&journal, *base, 1);
        look(&journal, false)
    });
    assert_eq!(released, Some(120));
    assert!(Replay::read(dir.path()).expect("it is readable").logs.is_empty());
}
