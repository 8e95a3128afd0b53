//! Stories of logs whose records only the journal has on disk, and crashes and damage that concern it alone.

use kraft_model::{BrokerEpoch, TopicId, TopicPartition};
use kraft_simulation::disk::{Damaged, Disk, Missing};

use crate::explore::{Crash, crash_again, samples, try_crash};
use crate::process::{LARGE, Process};
use crate::witness::{IDLE, T, Witness};

const OTHER: TopicPartition = TopicPartition { partition: 2, ..T };

/// Two logs share commits while the files take turns. One of them has a batch that goes past the journal.
pub fn turns(witness: &mut Witness) {
    witness.use_journal();
    witness.create(T);
    witness.create(OTHER);
    for round in 1..5 {
        witness.append(T, round, 500);
        witness.append(OTHER, 1, 10);
        witness.flush(T, |witness| witness.append(T, round, 20));
        witness.flush(OTHER, |_| {});
    }
    witness.append(OTHER, 1, LARGE);
    witness.append(OTHER, 1, 10);
    witness.append(T, 5, 10);
    witness.flush(T, |_| {});
    witness.flush(OTHER, |witness| witness.append(OTHER, 1, 10));
    witness.flush(OTHER, |_| {});
    witness.checkpoint();
}

/// A file is not used again while one log has its only copy there.
pub fn held_up(witness: &mut Witness) {
    witness.use_journal();
    witness.create(IDLE);
    witness.append(IDLE, 1, 10);
    witness.flush(IDLE, |_| {});
    witness.create(T);
    for _ in 0..4 {
        witness.append(T, 1, 1100);
        witness.flush(T, |_| {});
    }
}

pub fn truncations(witness: &mut Witness) {
    witness.use_journal();
    witness.create(T);
    (0..4).for_each(|_| witness.append(T, 1, 10));
    witness.flush(T, |_| {});
    witness.truncate(T, 3);
    witness.flush(T, |_| {});
    (0..2).for_each(|_| witness.append(T, 2, 10));
    witness.flush(T, |witness| witness.append(T, 2, 10));
    witness.flush(T, |witness| witness.truncate(T, 2));
    (0..3).for_each(|_| witness.append(T, 3, 10));
    witness.commit(T, 4);
    witness.checkpoint();
    witness.flush(T, |_| {});
    witness.append(T, 3, 10);
    witness.flush(T, |_| {});
}

pub fn deletions(witness: &mut Witness) {
    witness.use_journal();
    for (topic, is_checkpointed) in
        [(1 << 70, false), (3 << 70 | 3, true), (5 << 70 | 5 << 30, true)]
    {
        let id = TopicPartition { topic: TopicId(topic), ..T };
        witness.create(id);
        for _ in 0..2 {
            witness.append(id, 1, 10);
            witness.flush(id, |_| {});
        }
        witness.delete(id);
        if is_checkpointed {
            witness.checkpoint();
        }
    }
}

/// The files are emptied while the process runs. A truncation in the later one makes entries of the earlier one void.
pub fn releases(witness: &mut Witness) {
    witness.use_journal();
    witness.create(T);
    (0..3).for_each(|_| witness.append(T, 1, 10));
    witness.flush(T, |_| {});
    witness.release_journal(|witness| {
        witness.truncate(T, 2);
        witness.append(T, 2, 10);
    });
    witness.flush(T, |_| {});
    witness.append(T, 2, 10);
    witness.release_journal(|_| {});
    witness.create(IDLE);
    witness.append(IDLE, 1, 10);
    witness.flush(IDLE, |_| {});
    witness.release_journal(|_| {});
    witness.checkpoint();
}

/// The next process empties the journal.
pub fn stops(witness: &mut Witness) {
    witness.use_journal();
    witness.create(T);
    witness.append(T, 1, 10);
    witness.flush(T, |_| {});
    witness.kill(BrokerEpoch(6));
    for size in [1100, 10] {
        witness.append(T, 1, size);
        witness.flush(T, |_| {});
    }
    witness.checkpoint();
    witness.stop();
    witness.start(BrokerEpoch(7));
    witness.append(T, 1, 10);
    witness.flush(T, |_| {});
}

/// The session's file has reached the disk, and the boot id is the same, so only the journal shows what has happened.
#[test]
fn a_disk_that_returns_without_a_reboot_has_all_flushed_records() {
    for story in [turns, held_up, truncations, deletions, releases] {
        let mut witness = Witness::running(Missing::Nothing);
        let session = kraft_storage::fs::open("/data/.kraft_session").unwrap();
        session.sync_all().unwrap();
        kraft_storage::sync_parent("/data/.kraft_session".as_ref()).unwrap();
        let first = witness.history.moments().len();
        story(&mut witness);
        let moments = witness.history.moments().into_iter().enumerate().skip(first);
        for (number, (moment, promises)) in moments.filter(|(_, (moment, _))| !moment.is_within) {
            let random_seeds = (0..=samples()).map(|sample| sample + number as u64 * 10_000);
            for crash in [0].into_iter().chain(random_seeds).map(Crash::LostCache) {
                let judged = try_crash(&moment.after, &crash.apply(&moment.state), promises, crash);
                judged.unwrap_or_else(|problem| panic!("{problem}"));
            }
        }
    }
}

#[test]
fn a_crash_during_the_replay_breaks_no_promise() {
    for story in [turns, held_up, truncations] {
        let mut witness = Witness::running(Missing::Nothing);
        story(&mut witness);
        for crash in [Crash::Kill, Crash::PowerFailure(0), Crash::PowerFailure(7)] {
            let left = crash.apply(&witness.history.disk.state());
            let crashes = crash_again("the story", left, witness.history.last(), crash);
            assert!(crashes.unwrap_or_else(|problem| panic!("{problem}")) > 10);
        }
    }
}

#[test]
fn a_damaged_journal_is_reported_unless_it_has_lost_nothing() {
    let mut witness = Witness::running(Missing::Nothing);
    held_up(&mut witness);
    witness.append(IDLE, 1, 10);
    witness.flush(IDLE, |_| {});
    witness.checkpoint();
    let crash = Crash::PowerFailure(0);
    let all = crash.apply(&witness.history.disk.state()).with_damage().into_iter();
    // Only a node with `log.flush=before-ack` is sure to have had the files.
    let of_journal =
        all.filter(|it| it.how.contains(".kraft_wal") && it.state.find(&it.path).is_ok());
    let mut reported = 0;
    for Damaged { how, state, .. } in of_journal {
        Disk::insert(state);
        let process = Process::start().unwrap();
        if process.is_damaged {
            drop(process);
            assert!(Process::start().unwrap().is_damaged, "{how}: also before the registration");
            reported += 1;
        } else {
            witness
                .history
                .last()
                .check(&process, crash)
                .unwrap_or_else(|error| panic!("{how}: {error}"));
        }
    }
    assert!(reported > 10, "{reported}");
}
