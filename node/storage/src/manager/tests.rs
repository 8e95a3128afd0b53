//! Names and checkpoints of logs that are created and deleted.

mod case;
mod counting;
mod journal;
mod losses;
mod many;
mod restarts;

use std::path::PathBuf;
use std::sync::Barrier;
use std::time::{Duration, Instant};
use std::{fs, thread};

use kraft_model::TopicId;
use kraft_model::log::Log;

use super::mark::next_number;
use super::*;
use crate::{Checkpoint, Records, read_topic, write_empty_checkpoints};

const SIX: Offset = Offset(6);

fn id(topic: u64) -> TopicPartition {
    TopicPartition { topic: TopicId::drawn(topic, 0), partition: 0 }
}

/// A batch at `base` in `epoch` with a record for each value.
fn batch(base: i64, epoch: i32, values: &[&[u8]]) -> Records {
    Records::build(Offset(base), epoch, 1_000, false, values.iter().copied())
}

fn background(work: Box<dyn FnOnce() + Send>) {
    drop(tokio::task::spawn_blocking(work));
}

/// The log directory as the next process finds it after a kill.
fn disks(home: &Path, is_intact: bool) -> LogManager {
    if !home.join(Checkpoint::LogStart.file_name()).exists() {
        write_empty_checkpoints(home).expect("the directory is formatted");
    }
    let directory = DirectoryState { path: home.to_owned(), was_clean: false, is_intact };
    LogManager::new(vec![directory], 64, background).expect("the directory is usable")
}

fn open(home: &Path, is_intact: bool) -> (LogManager, Opened) {
    let disks = disks(home, is_intact);
    let opened = disks.open_all(LogConfig::default(), 1).expect("it opens");
    (disks, opened)
}

/// The high watermarks that the next process finds, and whether it finds a loss.
fn found(home: &Path, is_intact: bool) -> (Vec<Offset>, bool) {
    let (_, opened) = open(home, is_intact);
    let offsets = opened.logs.iter().map(|(_, log)| log.high_watermark).collect();
    (offsets, opened.has_damage)
}

/// A process that has registered.
fn running(home: &Path) -> LogManager {
    let (disks, _) = open(home, true);
    disks.losses_are_known().expect("the checkpoints are written");
    disks
}

/// A process that has registered, and what it has found.
fn registered(home: &Path, was_clean: bool) -> (LogManager, Opened) {
    if !home.join(Checkpoint::LogStart.file_name()).exists() {
        write_empty_checkpoints(home).expect("the directory is formatted");
    }
    let directory = DirectoryState { path: home.to_owned(), was_clean, is_intact: true };
    let disks = LogManager::new(vec![directory], 64, background).expect("the directory is usable");
    let opened = disks.open_all(LogConfig::default(), 1).expect("it opens");
    disks.losses_are_known().expect("the checkpoints are written");
    (disks, opened)
}

fn mark_of(found: &mut FoundLog, topic: u64) -> Mark {
    Mark::of(id(topic), &found.topic, &found.directory, &mut found.log, found.high_watermark)
}

fn edit(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).expect("a file");
    change(&mut bytes);
    fs::write(path, bytes).expect("it is written");
}

const DAMAGES: [fn(&Path); 4] = [
    |path| fs::remove_file(path).expect("a file"),
    |path| edit(path, Vec::clear),
    |path| edit(path, |bytes| bytes.truncate(24.min(bytes.len() / 2))),
    |path| edit(path, |bytes| bytes[8] ^= 2),
];

/// For deletions in the background.
fn deletes() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().build().expect("a runtime")
}

/// The log of a new topic, which has the name of earlier ones.
fn new(disks: &LogManager, topic: u64, config: LogConfig) -> FoundLog {
    let metadata = Offset(topic as i64);
    let created = disks.create(&"t".into(), id(topic), metadata, config).expect("it is created");
    created.expect("there is no later topic")
}

/// A log with six records.
fn create(disks: &LogManager, topic: u64) -> FoundLog {
    let mut found = new(disks, topic, LogConfig::default());
    (0..6).for_each(|base| found.log.append(batch(base, 1, &[b"a"])));
    found
}

fn mark(log: &FoundLog, topic: u64, recovery_point: Offset) -> Mark {
    Mark {
        directory: log.directory.clone(),
        topic: log.topic.clone(),
        id: id(topic),
        log: log.log.number(),
        high_watermark: SIX,
        recovery_point,
        log_start: Offset(0),
        epoch: -1,
        taken: next_number(),
        cuts: None,
        garbage: None,
    }
}

/// The only file in `home` with this name, or with a name that begins with it.
fn entries(home: &Path, end: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(home).expect("a directory").flatten().map(|entry| entry.path());
    entries.filter(|path| path.to_string_lossy().ends_with(end)).collect()
}

/// Waits until all deleted and unfinished directories are gone.
fn wait_for_deletions(home: &Path) {
    let deadline = Instant::now() + Duration::from_secs(10);
    while !(entries(home, "-delete").is_empty() && entries(home, "-new").is_empty()) {
        assert!(Instant::now() < deadline, "a deleted log is still there");
        thread::yield_now();
    }
}

#[test]
fn a_high_watermark_from_before_a_power_failure_is_not_used() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let first = running(home.path());
    let log = create(&first, 1);
    first.checkpoint(vec![mark(&log, 1, Offset(0))]).expect("it is written");
    assert_eq!(found(home.path(), true), (vec![SIX], false));
    let (after, opened) = open(home.path(), false);
    assert_eq!(opened.logs[0].1.high_watermark, Offset(0));
    // Killed before it wrote a checkpoint of its own.
    after.losses_are_known().expect("the checkpoints are written");
    assert_eq!(found(home.path(), true), (vec![Offset(0)], false));
}

#[test]
fn a_new_topic_does_not_inherit_the_checkpoints_of_an_earlier_one() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let old = create(&disks, 1);
    let late = mark(&old, 1, SIX);
    disks.checkpoint(vec![mark(&old, 1, SIX)]).expect("it is written");
    disks.delete(old.log, &old.topic, id(1));
    assert_eq!(found(home.path(), true), (vec![], false), "it was deleted");
    let new = new(&disks, 2, LogConfig::default());
    assert_eq!(found(home.path(), true), (vec![Offset(0)], false));
    disks.checkpoint(vec![late]).expect("it is written");
    assert_eq!(found(home.path(), true), (vec![Offset(0)], false), "of a topic that is gone");
    drop(new);
}

#[test]
fn a_new_topic_without_records_does_not_begin_where_an_earlier_one_did() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let disks = running(home.path());
    let old = create(&disks, 1);
    disks.checkpoint(vec![Mark { log_start: SIX, ..mark(&old, 1, SIX) }]).expect("it is written");
    let _new = new(&disks, 2, LogConfig::default());
    for is_intact in [true, false] {
        let (_, opened) = open(home.path(), is_intact);
        let logs = opened.logs.iter().map(|(id, found)| (*id, found.log.start(), found.log.end()));
        assert_eq!(logs.collect::<Vec<_>>(), [(id(2), Offset::ZERO, Offset::ZERO)]);
    }
}

#[test]
fn a_partition_that_returns_does_not_inherit_its_earlier_checkpoints() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let old = create(&disks, 1);
    let late = mark(&old, 1, SIX);
    disks.delete(old.log, &old.topic, id(1));
    let mut new = create(&disks, 1);
    disks.checkpoint(vec![late]).expect("it is written");
    assert_eq!(found(home.path(), true), (vec![Offset(0)], false));
    new.high_watermark = SIX;
    disks.checkpoint(vec![mark_of(&mut new, 1)]).expect("it is written");
    assert_eq!(found(home.path(), true), (vec![SIX], false));
}

#[test]
fn a_new_topic_gets_the_name_while_another_shard_deletes_the_old_one() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let within = runtime.enter();
    let disks = running(home.path());
    let mut last = create(&disks, 1);
    drop(within);
    for topic in 2..500 {
        let start = Barrier::new(2);
        last = thread::scope(|scope| {
            let deleting = scope.spawn(|| {
                let _within = runtime.enter();
                start.wait();
                disks.delete(last.log, &last.topic, id(topic - 1));
            });
            let _within = runtime.enter();
            start.wait();
            let made = create(&disks, topic);
            deleting.join().expect("no panic");
            made
        });
        let owner = read_topic(&home.path().join("t-0")).expect("it is readable");
        assert_eq!(owner, Some(id(topic).topic), "the latest topic has the name");
    }
    drop(runtime);
    assert_eq!(entries(home.path(), "-stray"), [""; 0].map(PathBuf::from), "all were deleted");
}

#[test]
fn a_log_that_is_being_deleted_does_not_write_into_the_next_one_of_its_name() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let config = LogConfig { segment_bytes: 1, ..LogConfig::default() };
    let mut old = new(&disks, 1, config);
    old.log.append(batch(0, 7, &[b"old"]));
    old.log.append(batch(1, 7, &[b"old"]));
    let flush = old.log.flush_job();
    let new = new(&disks, 2, config);
    old.log.append(batch(2, 7, &[b"old"]));
    assert!(
        old.log.failure().is_none(),
        "its shard has not handled the deletion yet: {:?}",
        old.log.failure()
    );
    flush.run().expect("it is brought to disk");
    disks.delete(old.log, &old.topic, id(1));
    let names =
        fs::read_dir(new.log.dir()).expect("a log").flatten().map(|entry| entry.file_name());
    let others = names.filter(|name| !name.to_string_lossy().ends_with(".cut"));
    assert_eq!(others.collect::<Vec<_>>(), ["partition.metadata"]);
}

#[test]
fn an_earlier_topic_does_not_take_the_name_of_a_later_one() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let disks = running(home.path());
    let later = new(&disks, 2, LogConfig::default());
    let earlier = disks.create(&"t".into(), id(1), Offset(1), LogConfig::default());
    assert!(earlier.expect("it is no error").is_none(), "the shard is behind");
    assert_eq!(later.log.dir(), home.path().join("t-0"));
}

#[test]
fn a_partition_in_two_directories_is_refused_and_both_are_named() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    homes.iter().for_each(|home| drop(create(&disks(home.path(), true), 1)));
    let both = homes.each_ref().map(|home| home.path().to_owned());
    let both = both.map(|path| DirectoryState { path, was_clean: true, is_intact: true });
    let disks = LogManager::new(both.to_vec(), 8, background).expect("the directories are usable");
    let error = disks.open_all(LogConfig::default(), 1).err().expect("it is refused");
    for home in &homes {
        let path = home.path().join("t-0").display().to_string();
        assert!(error.to_string().contains(&path), "{error}");
    }
}

#[test]
fn a_partition_that_returns_gets_no_second_log_while_its_directory_is_offline() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    homes.iter().for_each(|home| write_empty_checkpoints(home.path()).expect("it is formatted"));
    let (disks, _) = losses::on_both(&homes);
    disks.losses_are_known().expect("the checkpoints are written");
    let log = create(&disks, 1);
    assert_eq!(disks.take_offline(&log.directory), Some(true));
    disks.delete(log.log, &log.topic, id(1));
    let again = disks.create(&log.topic, id(1), SIX, LogConfig::default());
    assert!(again.expect("it is no error").is_none());
    assert_eq!(losses::on_both(&homes).1.logs.len(), 1);
}

#[test]
fn a_partition_that_returns_stays_in_its_directory_until_the_old_log_is_gone_for_good() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    homes.iter().for_each(|home| write_empty_checkpoints(home.path()).expect("it is formatted"));
    let (disks, _) = losses::on_both(&homes);
    disks.losses_are_known().expect("the checkpoints are written");
    let first = create(&disks, 1);
    let again = || {
        let is_full = |dir: &Path| *dir == *first.directory;
        let made = disks.create_avoiding(&first.topic, id(1), SIX, LogConfig::default(), is_full);
        made.expect("it is created").expect("a log")
    };
    let stray = |found: FoundLog| Stray { id: id(1), topic: found.topic, log: found.log };
    let second = again();
    assert_eq!(second.directory, first.directory, "the first log still has its name");
    disks.replace(stray(second), "a test");
    let third = again();
    assert_eq!(third.directory, first.directory, "a power failure could undo the renaming");
    disks.replace(stray(third), "a test");
    disks
        .directories
        .iter()
        .for_each(|directory| directory.write().expect("the checkpoints are written"));
    assert_ne!(again().directory, first.directory);
}

#[test]
fn a_new_log_removes_the_remains_of_its_name_in_all_directories() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    for home in &homes {
        write_empty_checkpoints(home.path()).expect("it is formatted");
        fs::create_dir(home.path().join("t-0")).expect("a directory");
    }
    let (disks, _) = losses::on_both(&homes);
    create(&disks, 1);
    assert_eq!(homes.iter().filter(|home| home.path().join("t-0").exists()).count(), 1);
}

#[test]
fn a_deleted_segment_does_not_stay_in_a_directory_that_has_lost_its_topic() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    drop(running(home.path()));
    let log = home.path().join("gone-0");
    fs::create_dir(&log).expect("it is ours");
    fs::write(log.join("partition.metadata"), "").expect("it is ours");
    fs::write(log.join("00000000000000000000.log.1.deleted"), "records").expect("it is ours");
    let _disks = running(home.path());
    let deadline = Instant::now() + Duration::from_secs(10);
    while !entries(&log, ".deleted").is_empty() {
        assert!(Instant::now() < deadline, "the segment is still there");
        thread::yield_now();
    }
}

#[test]
fn a_new_log_avoids_a_full_directory() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a directory for the test"));
    let states = homes.iter().map(|home| {
        write_empty_checkpoints(home.path()).expect("the directory is formatted");
        DirectoryState { path: home.path().to_owned(), was_clean: true, is_intact: true }
    });
    let disks = LogManager::new(states.collect(), 64, background).expect("they are usable");
    for topic in 1..=3 {
        let (name, is_full) = (format!("t{topic}").into(), |dir: &Path| dir == homes[0].path());
        let made = disks.create_avoiding(&name, id(topic), SIX, LogConfig::default(), is_full);
        assert_eq!(&*made.expect("it is created").expect("a log").directory, homes[1].path());
    }
}

#[test]
fn a_checkpoint_without_space_gets_that_of_the_ballast() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (disks, ballast) =
        (running(home.path()), home.path().join(crate::disk::free_space::BALLAST));
    let log = create(&disks, 1);
    crate::keep_ballast(home.path()).expect("there is space");
    let target = home.path().join(format!("{}.tmp", Checkpoint::LogStart.file_name()));
    std::os::unix::fs::symlink("/dev/full", target).expect("a link is made");
    let _ = disks.checkpoint(vec![mark(&log, 1, Offset::ZERO)]);
    assert!(!ballast.exists());
}
