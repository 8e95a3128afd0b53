//! Which stops are clean.

use std::path::Path;

use kraft_model::log::Log;
use kraft_model::replica::Event;
use kraft_model::{NodeId, Offset};
use kraft_storage::Checkpoint;

use super::*;
use crate::shard::command::Command;
use crate::shard::testing::{ID, batch, core, create, reopened};
use crate::shard::upkeep::testing::upkeep;

/// Stops the shard in an orderly way.
async fn stop(
    mut upkeep: Upkeep,
    core: &mut Core,
    found: HashMap<TopicPartition, FoundLog>,
) -> Durability {
    while let Some(notice) = core.next_notice() {
        upkeep.notice(core, &notice);
    }
    let (done, is_done) = oneshot::channel();
    upkeep.shut_down(core, found, done);
    is_done.await.expect("the stop ends")
}

fn recovery_point(home: &Path) -> Option<Offset> {
    let all = Checkpoint::RecoveryPoint.read(home).expect("it is readable");
    all.get(&("t".to_owned(), 0)).copied()
}

#[tokio::test]
async fn a_stop_during_a_flush_is_clean_if_the_flush_succeeds() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, _commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    create(&mut core).log.append(batch(0, 1, &[b"a"]));
    upkeep.flushes.want(ID, &core.slots[&ID].log);
    upkeep.start_flush(&mut core);
    assert_eq!(stop(upkeep, &mut core, HashMap::new()).await, Durability::OnDisk);
    assert_eq!(recovery_point(home.path()), Some(Offset(1)));
}

#[tokio::test]
async fn a_stop_after_a_full_disk_is_not_clean_but_loses_nothing() {
    for is_moved_away in [false, true] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut core, _commands) = core(home.path());
        let upkeep = upkeep(&core);
        let slot = create(&mut core);
        let target = slot.log.dir().join("00000000000000000000.log");
        std::os::unix::fs::symlink("/dev/full", target).expect("a link is made");
        slot.log.append(batch(0, 1, &[b"a"]));
        core.step(ID, Event::FollowerSilent(NodeId(2)));
        assert!(core.slots[&ID].is_offline);
        if is_moved_away {
            core.slots.remove(&ID);
        }
        assert_eq!(stop(upkeep, &mut core, HashMap::new()).await, Durability::InCache);
    }
}

#[tokio::test]
async fn a_stop_that_finds_the_disk_full_loses_nothing() {
    for in_log in [true, false] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut core, _commands) = core(home.path());
        let upkeep = upkeep(&core);
        let log = &mut create(&mut core).log;
        log.append(batch(0, 1, &[b"a"]));
        let target = match in_log {
            true => log.dir().join("leader-epoch-checkpoint.tmp"),
            false => home.path().join(format!("{}.tmp", Checkpoint::RecoveryPoint.file_name())),
        };
        std::os::unix::fs::symlink("/dev/full", target).expect("a link is made");
        assert_eq!(stop(upkeep, &mut core, HashMap::new()).await, Durability::InCache);
    }
}

#[tokio::test]
async fn a_failed_fsync_counts_before_and_after_a_full_disk() {
    for order in [[true, false], [false, true]] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut core, _commands) = core(home.path());
        let upkeep = upkeep(&core);
        create(&mut core);
        for is_full in order {
            core.fail(ID, &DiskFailure { cause: String::new(), is_full });
        }
        assert_eq!(stop(upkeep, &mut core, HashMap::new()).await, Durability::Unknown);
    }
}

#[tokio::test]
async fn a_stop_is_not_clean_if_a_flush_has_failed_or_is_about_to() {
    for is_told in [false, true] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut core, mut commands) = core(home.path());
        let mut upkeep = upkeep(&core);
        create(&mut core);
        upkeep.flushes.want(ID, &core.slots[&ID].log);
        // The name of the new log cannot be synced. The log itself is gone when the stop begins.
        let away = home.path().with_extension("away");
        std::fs::rename(home.path(), &away).expect("it is renamed");
        upkeep.start_flush(&mut core);
        let Command::Upkeep(command) = commands.recv().await.expect("the flush ends").command
        else {
            panic!("a flush was under way")
        };
        std::fs::rename(&away, home.path()).expect("it is renamed");
        if is_told {
            upkeep.handle(&mut core, command);
            while let Some(notice) = core.next_notice() {
                upkeep.notice(&core, &notice);
            }
        }
        core.slots.clear();
        assert_eq!(stop(upkeep, &mut core, HashMap::new()).await, Durability::Unknown);
    }
}

#[tokio::test]
async fn logs_without_metadata_are_flushed_too() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut killed, _commands) = core(home.path());
    create(&mut killed).log.append(batch(0, 1, &[b"a"]));
    drop(killed);
    let (mut core, found) = reopened(home.path());
    assert_eq!(found.len(), 1);
    assert_eq!(stop(upkeep(&core), &mut core, found).await, Durability::OnDisk);
    assert_eq!(recovery_point(home.path()), Some(Offset(1)));
}
