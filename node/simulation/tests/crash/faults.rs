//! Stories on disks that are full, fail or have changed, and with jobs that run in pieces.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;

use kraft_model::log::Log;
use kraft_model::raft::SnapshotId;
use kraft_simulation::disk::{Damaged, Disk, Missing, State, is_derived};
use kraft_storage::{LogConfig, SnapshotWriter, Snapshots};

use crate::Failure;
use crate::answers;
use crate::broker::Promises;
use crate::explore::{Crash, Judged};
use crate::process::{CONFIG, HOME, Process, content, first_start};
use crate::stories::{STORIES, Story, append};
use crate::witness::{T, Witness};

/// No story has so many file operations.
const MOST_ENDS: usize = 5_000;

fn stories_of_brokers() -> impl Iterator<Item = (&'static str, fn(&mut Witness))> {
    STORIES.iter().filter_map(|(name, story)| match story {
        Story::Broker(story) => Some((*name, *story)),
        _ => None,
    })
}

/// Starts the next process on what the last one has left.
fn judge(witness: &Witness, left: State, crash: Crash, when: &str) {
    Disk::insert(left);
    let judged = witness.history.last().judge(crash);
    judged.unwrap_or_else(|error| panic!("{when}: {error}"));
}

/// A process ends when its disk is full. The next one starts when there is room again.
#[test]
fn a_full_disk_breaks_no_promise() {
    // A compaction that fails does not end a process.
    for (name, story) in stories_of_brokers().filter(|(name, _)| *name != "compaction") {
        let mut ends = 0;
        for room in (0..).step_by(2) {
            let mut witness = Witness::running(Missing::Nothing);
            witness.history.disk.set_room(room);
            let ended = catch_unwind(AssertUnwindSafe(|| story(&mut witness)));
            let left = witness.history.disk.state();
            judge(&witness, left, Crash::Kill, &format!("{name}, room for {room}"));
            if ended.is_ok() {
                break;
            }
            ends += 1;
            assert!(ends < MOST_ENDS, "{name}: ends without a reason");
        }
        assert!(ends > 10, "{name}: the disk was full {ends} times");
    }
}

/// It would take the last room until the next snapshot.
#[test]
fn a_metadata_snapshot_that_finds_no_room_leaves_no_file() {
    let fits = |room: &usize| {
        let disk = Disk::insert(State::new());
        first_start().unwrap();
        let before = disk.state().paths();
        disk.set_room(*room);
        let writer = Snapshots::new(HOME.as_ref()).create(SnapshotId::default(), 0, &[]);
        let fits = writer.and_then(SnapshotWriter::finish).is_ok();
        assert!(fits || disk.state().paths() == before, "with room for {room}");
        fits
    };
    assert!((0..MOST_ENDS).find(fits) > Some(1));
}

/// If an fsync fails, the kernel drops what was not written. The process ends at once, as if another thread had failed too.
#[test]
fn a_failing_disk_breaks_no_promise() {
    for (name, story) in stories_of_brokers().filter(|(name, _)| *name != "compaction") {
        let mut ends = 0;
        for good in 0.. {
            let mut witness = Witness::running(Missing::Nothing);
            witness.history.disk.fail_sync_after(good);
            if catch_unwind(AssertUnwindSafe(|| story(&mut witness))).is_ok() {
                break;
            }
            let left = witness.history.disk.left();
            let when = format!("{name}, {good} good fsyncs");
            judge(&witness, left, Crash::PowerFailure(0), &when);
            ends += 1;
            assert!(ends < MOST_ENDS, "{name}: ends without a reason");
        }
        assert!(ends > 2, "{name}: the disk has failed {ends} times");
    }
}

/// With `log.flush=before-ack`, a follower acknowledges all records that it finds at its start.
#[test]
fn records_that_a_start_has_flushed_survive_a_power_failure() {
    let mut witness = Witness::running(Missing::Nothing);
    witness.create(T);
    witness.append(T, 0, 10);
    let disk = Disk::insert(witness.history.disk.state());
    let process = Process::start_with(LogConfig { flushes_before_ack: true, ..CONFIG }).unwrap();
    assert_eq!(process.logs[&T].log.flushed().0, 1);
    Disk::insert(Crash::PowerFailure(0).apply(&disk.state()));
    assert_eq!(Process::start().unwrap().logs.get(&T).map(|found| found.log.end().0), Some(1));
}

/// I1: their producer may still repeat a batch.
#[test]
fn the_producers_of_deleted_records_survive_a_power_failure() {
    let mut witness = Witness::running(Missing::Nothing);
    witness.use_journal();
    witness.create(T);
    (0..6).for_each(|_| witness.append(T, 1, 400));
    witness.flush(T, |_| {});
    witness.advance_start(T, 6);
    Disk::insert(Crash::PowerFailure(0).apply(&witness.history.disk.state()));
    let process = Process::start().unwrap();
    assert_eq!(process.logs[&T].log.start().0, 6);
    assert_eq!(process.logs[&T].producers.entries().count(), 1);
}

/// Other threads may do anything between two file operations of a job.
#[test]
fn jobs_in_pieces_break_no_promise() {
    for (name, story) in stories_of_brokers() {
        for point in 0.. {
            let mut witness = Witness::running(Missing::Nothing);
            witness.point = Some(point);
            story(&mut witness);
            for crash in [Crash::Kill, Crash::PowerFailure(0)] {
                let left = crash.apply(&witness.history.disk.state());
                judge(&witness, left, crash, &format!("{name}, {crash:?}, other work at {point}"));
            }
            if !witness.has_reached_point {
                break;
            }
        }
    }
}

/// A file is missing, or the disk returns something else than was written to it.
#[test]
fn a_broker_notices_what_its_disk_has_lost() {
    let mut witness = Witness::running(Missing::Nothing);
    append(&mut witness);
    witness.flush(T, |_| {});
    witness.checkpoint();
    let (moment, promises) = witness.history.moments().pop().unwrap();
    let mut problems = Vec::new();
    for Damaged { path, how, state } in moment.state.with_damage() {
        Disk::insert(state);
        let noticed = match catch_unwind(Process::start) {
            Err(_) => Err("a panic".into()),
            // An operator has to restore the file, or to format the directory again.
            Ok(Err(_)) if !path.starts_with("/data/t-0") => Ok(()),
            Ok(started) => started.and_then(|process| notices(&process, promises, &path)),
        };
        if let Err(problem) = noticed {
            problems.push(format!("{how}: {problem}"));
        }
    }
    assert!(problems.is_empty(), "\n{}", problems.join("\n"));
}

/// A running broker answers without its indexes and snapshots, too.
#[test]
fn files_that_can_be_made_again_are_not_needed() {
    let mut witness = Witness::running(Missing::Nothing);
    append(&mut witness);
    witness.flush(T, |_| {});
    witness.checkpoint();
    let disk = Disk::insert(witness.history.disk.state());
    let process = Process::start().unwrap();
    for Damaged { path, how, state } in disk.state().with_damage() {
        if is_derived(&path) {
            disk.set_state(state);
            let answers = answers::check(&process.logs[&T].log);
            answers.unwrap_or_else(|error| panic!("{how}: {error}"));
        }
    }
}

/// Whether the process reports the damage, or has all records.
fn notices(process: &Process, promises: &Promises, damaged: &Path) -> Result<(), Failure> {
    let has_holes = process.logs.get(&T).is_some_and(|found| found.log.has_holes());
    if has_holes && damaged.ends_with("leader-epoch-checkpoint") {
        // D9: no checksum says whether the file or the batch has the wrong epoch.
        return Ok(());
    } else if is_derived(damaged) {
        // Nothing is lost, because such a file can be made again.
        let found = process.logs.get(&T).ok_or("the log is missing")?;
        answers::check(&found.log)?;
    } else if process.is_damaged || process.logs.get(&T).is_some_and(|log| content(log).is_err()) {
        // Data that is not read at a start is checked by its readers.
        return Ok(());
    }
    promises.check(process, Crash::PowerFailure(0))
}
