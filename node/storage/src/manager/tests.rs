//! Names and checkpoints of logs that are created and deleted, and what the next process finds
//! after a kill.

use std::path::PathBuf;
use std::sync::Barrier;
use std::time::{Duration, Instant};
use std::{fs, thread};

use kraft_model::TopicId;
use kraft_model::log::Log;

use super::offsets::next_number;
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
fn a_partition_that_returns_does_not_inherit_its_earlier_checkpoints() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let old = create(&disks, 1);
    let late = mark(&old, 1, SIX);
    disks.delete(old.log, &old.topic, id(1));
    let new = create(&disks, 1);
    disks.checkpoint(vec![late]).expect("it is written");
    assert_eq!(found(home.path(), true), (vec![Offset(0)], false));
    disks.checkpoint(vec![mark(&new, 1, Offset(0))]).expect("it is written");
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
    assert_eq!(names.collect::<Vec<_>>(), ["partition.metadata"]);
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

/// What happens to a log with six committed records between two processes.
fn after(loss: impl Fn(&Path)) -> (tempfile::TempDir, Opened) {
    let home = with_log(Offset(0));
    assert!(!open(home.path(), true).1.has_damage, "a kill is no loss");
    loss(&home.path().join("t-0"));
    let (_, opened) = open(home.path(), true);
    (home, opened)
}

/// The directory after a process with a log of six committed records, of which this number was
/// flushed.
fn with_log(flushed: Offset) -> tempfile::TempDir {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let log = create(&disks, 1);
    disks.checkpoint(vec![mark(&log, 1, flushed)]).expect("it is written");
    home
}

fn segment(log: &Path) -> PathBuf {
    log.join("00000000000000000000.log")
}

#[test]
fn a_log_that_lacks_committed_records_is_damaged_until_the_controller_knows() {
    let half = |log: &Path| {
        let file = fs::File::options().write(true).open(segment(log)).expect("a segment");
        // Between two batches, so that no batch is incomplete.
        file.set_len(file.metadata().expect("its size").len() / 2).expect("it is cut");
    };
    let losses: [&dyn Fn(&Path); 5] = [
        &half,
        &|log| fs::remove_file(segment(log)).expect("a segment"),
        &|log| fs::remove_dir_all(log).expect("a log"),
        &|log| fs::write(log.join("partition.metadata"), "").expect("a file"),
        &|log| {
            fs::remove_file(log.with_file_name("recovery-point-offset-checkpoint")).expect("a file")
        },
    ];
    for (number, loss) in losses.into_iter().enumerate() {
        let (home, opened) = after(loss);
        assert!(opened.is_damaged, "loss {number}");
        // Killed before it has registered, or stopped.
        fs::create_dir(home.path().join("t-9.01-delete")).expect("the log was deleted");
        let (disks, opened) = open(home.path(), true);
        assert!(opened.is_damaged, "loss {number}, found again");
        disks.checkpoint(Vec::new()).expect("nothing is written");
        let runtime = deletes();
        let within = runtime.enter();
        disks.delete_doomed();
        drop(within);
        // Waits for deletions in progress.
        drop(runtime);
        let (disks, opened) = open(home.path(), true);
        assert!(opened.is_damaged, "loss {number}, after an orderly stop");
        let runtime = deletes();
        let _within = runtime.enter();
        disks.losses_are_known().expect("the checkpoints are written");
        assert!(!open(home.path(), true).1.has_damage, "loss {number}, when it is known");
    }
}

#[test]
fn after_a_kill_a_missing_log_is_lost_also_if_it_was_empty_at_the_checkpoint() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let log = create(&disks, 1);
    let empty = Mark { high_watermark: Offset(0), ..mark(&log, 1, Offset(0)) };
    disks.checkpoint(vec![empty]).expect("it is written");
    let log = home.path().join("t-0");
    fs::remove_dir_all(&log).expect("a log");
    assert!(open(home.path(), true).1.is_damaged);
    fs::create_dir(&log).expect("only its files are lost");
    assert!(open(home.path(), true).1.is_damaged);
    let stopped = DirectoryState { path: home.path().to_owned(), was_clean: true, is_intact: true };
    let disks = LogManager::new(vec![stopped], 16, background).expect("checkpoints");
    let opened = disks.open_all(LogConfig::default(), 1).expect("it is readable");
    assert!(!opened.is_damaged, "after an orderly stop the checkpoints are exact");
}

#[test]
fn logs_without_partition_metadata_are_kept() {
    let (home, _) = after(|log| fs::remove_file(log.join("partition.metadata")).expect("a file"));
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    new(&disks, 1, LogConfig::default());
    let strays = entries(home.path(), "-stray");
    assert_eq!(strays.len(), 1);
    assert!(fs::metadata(segment(&strays[0])).expect("its records").len() > 0);
}

#[test]
fn a_power_failure_loses_only_what_was_flushed() {
    let losses: [&dyn Fn(&Path); 3] = [
        &|log| fs::remove_dir_all(log).expect("a log"),
        &|log| fs::write(log.join("partition.metadata"), "").expect("a file"),
        &|log| {
            fs::remove_file(log.join("partition.metadata")).expect("a file");
            fs::write(segment(log), "").expect("a segment");
        },
    ];
    for (number, loss) in losses.into_iter().enumerate() {
        for flushed in [Offset(0), SIX] {
            let home = with_log(flushed);
            loss(&home.path().join("t-0"));
            let (disks, opened) = open(home.path(), false);
            let is_lost = flushed > Offset(0);
            assert_eq!((opened.is_damaged, opened.has_damage), (is_lost, is_lost), "{number}");
            let runtime = deletes();
            let _within = runtime.enter();
            disks.losses_are_known().expect("the checkpoints are written");
            assert_eq!(entries(home.path(), "-stray").len(), usize::from(number == 1));
            assert!(!open(home.path(), true).1.has_damage, "loss {number}, when it is known");
        }
    }
}

#[test]
fn a_log_whose_deletion_was_interrupted_by_a_kill_is_not_missing() {
    let on_its_way: [&dyn Fn(&Path); 2] = [
        &|log| fs::rename(log, log.with_file_name("t-0.01-delete")).expect("a log"),
        // A new log with the same name was about to replace it.
        &|log| {
            fs::rename(log, log.with_file_name("t-0.01-stray")).expect("a log");
            fs::create_dir(log.with_file_name("t-0.02-new")).expect("a directory");
        },
    ];
    for leave in on_its_way {
        let (home, opened) = after(leave);
        assert!(!opened.has_damage);
        let runtime = deletes();
        let _within = runtime.enter();
        drop(running(home.path()));
        wait_for_deletions(home.path());
        assert!(!open(home.path(), true).1.has_damage, "nothing shows any more why it is gone");
    }
}

#[test]
fn a_log_that_a_new_one_has_replaced_before_a_power_failure_is_not_missing() {
    let replaced = |log: &Path| {
        fs::rename(log, log.with_file_name("t-0.01-stray")).expect("a log");
        fs::create_dir(log).expect("a directory");
        fs::write(log.join("partition.metadata"), "").expect("a file without its content");
    };
    for (leave, is_lost) in [
        (&replaced as &dyn Fn(&Path), false),
        (
            &|log| {
                fs::rename(log, log.with_file_name("u-0.01-stray")).expect("a log");
                fs::create_dir(log).expect("a directory");
            },
            true,
        ),
    ] {
        let home = with_log(SIX);
        leave(&home.path().join("t-0"));
        assert_eq!(open(home.path(), false).1.has_damage, is_lost);
    }
}

#[test]
fn a_deletion_is_repeated_if_the_checkpoints_cannot_be_written() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let within = runtime.enter();
    let disks = running(home.path());
    let log = create(&disks, 1);
    let obstacle = home.path().join("replication-offset-checkpoint.tmp");
    fs::create_dir(&obstacle).expect("a directory");
    disks.delete(log.log, &log.topic, id(1));
    drop(within);
    // Waits for deletions in progress.
    drop(runtime);
    assert_eq!(entries(home.path(), "-delete").len(), 1);
    fs::remove_dir(&obstacle).expect("it is empty");
    let runtime = deletes();
    let _within = runtime.enter();
    disks.delete_doomed();
    wait_for_deletions(home.path());
}

/// A process on two disks, after a kill.
fn on_both(homes: &[tempfile::TempDir; 2]) -> (LogManager, Opened) {
    let directory = |home: &tempfile::TempDir| DirectoryState {
        path: home.path().to_owned(),
        was_clean: false,
        is_intact: true,
    };
    let both = LogManager::new(homes.iter().map(directory).collect(), 8, background);
    let both = both.expect("the directories are usable");
    let opened = both.open_all(LogConfig::default(), 1).expect("they open");
    (both, opened)
}

#[test]
fn checkpoints_of_another_disk_do_not_apply_to_a_new_log() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    homes.iter().for_each(|home| drop(disks(home.path(), true)));
    let runtime = deletes();
    let _within = runtime.enter();
    let (both, _) = on_both(&homes);
    both.losses_are_known().expect("the checkpoints are written");
    let old = create(&both, 1);
    both.checkpoint(vec![mark(&old, 1, SIX)]).expect("it is written");
    let stale = homes[0].path().join("replication-offset-checkpoint");
    let content = fs::read(&stale).expect("a checkpoint");
    both.create(&"t".into(), id(2), Offset(2), LogConfig::default()).expect("it is created");
    assert!(homes[1].path().join("t-0").exists(), "where the fewest are");
    both.delete(old.log, &old.topic, id(1));
    wait_for_deletions(homes[0].path());
    // As if the kill had come before the checkpoint was written.
    fs::write(&stale, content).expect("a checkpoint");
    let (_, opened) = on_both(&homes);
    assert!(!opened.has_damage);
    assert_eq!(opened.logs[0].1.high_watermark, Offset(0));
}

#[test]
fn a_log_that_an_operator_has_moved_to_another_disk_is_not_missing() {
    let homes = [(); 2].map(|()| tempfile::tempdir().expect("a temporary directory"));
    let runtime = deletes();
    let _within = runtime.enter();
    let first = running(homes[0].path());
    let log = create(&first, 1);
    first.checkpoint(vec![mark(&log, 1, Offset(0))]).expect("it is written");
    drop(disks(homes[1].path(), true));
    let [from, to] = homes.each_ref().map(|home| home.path().join("t-0"));
    fs::create_dir(&to).expect("a directory");
    for entry in fs::read_dir(&from).expect("a log").flatten() {
        fs::rename(entry.path(), to.join(entry.file_name())).expect("it is moved");
    }
    fs::remove_dir(&from).expect("it is empty");
    let (both, mut opened) = on_both(&homes);
    assert!(!opened.has_damage);
    assert_eq!(opened.logs[0].1.high_watermark, SIX);
    both.losses_are_known().expect("the checkpoints are written");
    assert_eq!(on_both(&homes).1.logs[0].1.high_watermark, SIX, "it is named where it is now");
    // The old directory contains no evidence that would report it missing.
    let (id, moved) = opened.logs.remove(0);
    both.delete(moved.log, &moved.topic, id);
    wait_for_deletions(homes[1].path());
    assert!(!on_both(&homes).1.has_damage);
}
