//! Which logs the next process considers lost or damaged.

use super::*;

/// Opens a log with six committed records after `loss` has hit it between two processes.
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
    let lose_the_copy =
        |log: &Path| fs::remove_file(log.with_file_name(".kraft_checkpoint")).expect("a file");
    let losses: [&dyn Fn(&Path); 5] = [
        &half,
        &|log| fs::remove_file(segment(log)).expect("a segment"),
        &|log| fs::remove_dir_all(log).expect("a log"),
        &|log| {
            lose_the_copy(log);
            fs::write(log.join("partition.metadata"), "").expect("a file");
        },
        &|log| {
            lose_the_copy(log);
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
fn only_segments_that_retention_has_renamed_explain_a_missing_first_one() {
    for (suffix, start) in [("1.deleted", SIX), ("1.replaced.deleted", Offset(0))] {
        let (_, opened) = after(|log| {
            let mut renamed = segment(log).into_os_string();
            renamed.push(format!(".{suffix}"));
            fs::rename(segment(log), renamed).expect("a segment");
            let next = log.join("00000000000000000006.log");
            fs::write(next, batch(6, 1, &[b"a"]).bytes).expect("a segment");
        });
        assert_eq!(opened.logs[0].1.log.start(), start, "{suffix}");
        assert_eq!(opened.logs[0].1.log.has_holes(), start < SIX, "{suffix}");
    }
}

#[test]
fn a_log_that_is_younger_than_the_checkpoints_begins_at_zero_unless_its_release_noted_no_starts() {
    for is_of_early_release in [false, true] {
        let home = tempfile::tempdir().expect("a temporary directory");
        drop(create(&running(home.path()), 1));
        let log = home.path().join("t-0");
        fs::remove_file(segment(&log)).expect("a segment");
        fs::write(log.join("00000000000000000006.log"), batch(6, 1, &[b"a"]).bytes)
            .expect("a segment");
        if is_of_early_release {
            fs::remove_file(home.path().join(".kraft_checkpoint")).expect("it was written");
        }
        let (_, opened) = open(home.path(), true);
        assert_eq!(opened.logs[0].1.log.has_holes(), !is_of_early_release);
    }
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
pub(super) fn on_both(homes: &[tempfile::TempDir; 2]) -> (LogManager, Opened) {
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
    let (both, _) = on_both(&homes);
    both.losses_are_known().expect("the checkpoints are written");
    let old = create(&both, 1);
    both.checkpoint(vec![mark(&old, 1, SIX)]).expect("it is written");
    assert_eq!(both.take_offline(&old.directory), Some(true));
    assert_ne!(new(&both, 2, LogConfig::default()).directory, old.directory);
    fs::remove_dir_all(old.log.dir()).expect("a log");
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

#[test]
fn the_first_flush_writes_a_removed_partition_metadata_again() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let runtime = deletes();
    let _within = runtime.enter();
    let disks = running(home.path());
    let (mut log, dir) = (create(&disks, 1).log, home.path().join("t-0"));
    fs::remove_file(dir.join("partition.metadata")).expect("a file");
    log.flush_job().run().expect("the disk has not failed");
    assert_eq!(
        crate::state_files::topic_file::read_topic(&dir).expect("it is readable"),
        Some(id(1).topic)
    );
}
