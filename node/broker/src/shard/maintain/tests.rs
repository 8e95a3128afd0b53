//! Which stops are clean, and when maintenance is due.

use std::path::Path;

use kraft_model::log::Log;
use kraft_model::metadata::Partition;
use kraft_model::replica::View;
use kraft_model::{BrokerEpoch, NodeId, Offset};
use kraft_storage::Checkpoint;

use super::super::command::Command;
use super::super::testing::{ID, batch, create, shard, shard_with_short_slices};
use super::*;

/// Stops the shard in an orderly way.
async fn stop(shard: &mut Shard) -> Durability {
    let (done, is_done) = oneshot::channel();
    shard.shut_down(done);
    is_done.await.expect("the stop ends")
}

fn recovery_point(home: &Path) -> Option<Offset> {
    let all = Checkpoint::RecoveryPoint.read(home).expect("it is readable");
    all.get(&("t".to_owned(), 0)).copied()
}

#[tokio::test]
async fn a_stop_during_a_flush_is_clean_if_the_flush_succeeds() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, _commands) = shard(home.path());
    create(&mut shard).log.append(batch(0, 1, &[b"a"]));
    shard.flushes.want(ID);
    shard.start_flush();
    assert_eq!(stop(&mut shard).await, Durability::OnDisk);
    assert_eq!(recovery_point(home.path()), Some(Offset(1)));
}

#[tokio::test]
async fn a_stop_after_a_full_disk_is_not_clean_but_loses_nothing() {
    for is_moved_away in [false, true] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut shard, _commands) = shard(home.path());
        let slot = create(&mut shard);
        let target = slot.log.dir().join("00000000000000000000.log");
        std::os::unix::fs::symlink("/dev/full", target).expect("a link is made");
        slot.log.append(batch(0, 1, &[b"a"]));
        shard.step(ID, Event::FollowerSilent(NodeId(2)));
        assert!(shard.slots[&ID].is_offline);
        if is_moved_away {
            shard.slots.remove(&ID);
        }
        assert_eq!(stop(&mut shard).await, Durability::InCache);
    }
}

#[tokio::test]
async fn a_stop_that_finds_the_disk_full_loses_nothing() {
    for in_log in [true, false] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut shard, _commands) = shard(home.path());
        let log = &mut create(&mut shard).log;
        log.append(batch(0, 1, &[b"a"]));
        let target = match in_log {
            true => log.dir().join("leader-epoch-checkpoint.tmp"),
            false => home.path().join(format!("{}.tmp", Checkpoint::RecoveryPoint.file_name())),
        };
        std::os::unix::fs::symlink("/dev/full", target).expect("a link is made");
        assert_eq!(stop(&mut shard).await, Durability::InCache);
    }
}

#[tokio::test]
async fn a_failed_fsync_counts_before_and_after_a_full_disk() {
    for order in [[true, false], [false, true]] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut shard, _commands) = shard(home.path());
        create(&mut shard);
        for is_full in order {
            shard.fail(ID, &DiskFailure { cause: String::new(), is_full });
        }
        assert_eq!(stop(&mut shard).await, Durability::Unknown);
    }
}

#[tokio::test]
async fn a_stop_is_not_clean_if_a_flush_has_failed_or_is_about_to() {
    for is_told in [false, true] {
        let home = tempfile::tempdir().expect("a directory for the test");
        let (mut shard, mut commands) = shard(home.path());
        shard.flushes.created(&home.path().join("nowhere/t-0"));
        shard.start_flush();
        if is_told {
            let command = commands.recv().await.expect("the flush ends").command;
            let Command::Flushed { group, named } = command else {
                panic!("a flush was under way")
            };
            shard.flushed(group, named);
        }
        assert_eq!(stop(&mut shard).await, Durability::Unknown);
    }
}

#[tokio::test]
async fn logs_without_metadata_are_flushed_too() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut killed, _commands) = shard(home.path());
    create(&mut killed).log.append(batch(0, 1, &[b"a"]));
    drop(killed);
    let (mut shard, _commands) = shard(home.path());
    assert_eq!(shard.found.len(), 1);
    assert_eq!(stop(&mut shard).await, Durability::OnDisk);
    assert_eq!(recovery_point(home.path()), Some(Offset(1)));
}

#[test]
fn checkpoints_and_retention_run_at_the_configured_times() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let settings = [
        ("replica.high.watermark.checkpoint.interval.ms", "70"),
        ("log.retention.check.interval.ms", "9000"),
    ];
    let config = NodeConfig::on_loopback(NodeId(1), home.path(), &settings).expect("it is legal");
    let now = Instant::now();
    let maintenance = Maintenance::new(now, &config);
    assert_eq!(maintenance.next_due(true), Some(now + Duration::from_millis(70)));
    assert_eq!(maintenance.next_due(false), Some(now + Duration::from_secs(9)));
}

#[test]
fn the_first_retention_is_soon_after_a_start_but_not_at_once() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let config = NodeConfig::on_loopback(NodeId(1), home.path(), &[]).expect("it is right");
    let now = Instant::now();
    assert_eq!(Maintenance::new(now, &config).next_due(false), Some(now + FIRST_RETENTION));
    assert!(config.retention_check_interval > FIRST_RETENTION);
}

#[tokio::test]
async fn a_round_of_retention_continues_where_its_time_slice_has_ended() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let mut shard = shard_with_short_slices(home.path());
    let settings = create(&mut shard).settings.clone();
    let other = TopicPartition { partition: 1, ..ID };
    shard.create(other, "t".into(), &settings).expect("it is created");
    for slot in shard.slots.values_mut() {
        // Its timestamp is of 1970, so retention ends its segment.
        slot.log.append(batch(0, 1, &[b"a"]));
    }
    for id in [ID, other] {
        let (me, replicas) = (NodeId(1), [NodeId(1)].into_iter().collect());
        let partition =
            Partition { replicas, isr: replicas, leader: Some(me), ..Default::default() };
        let brokers = [(me, BrokerEpoch(1), true)].into_iter().collect();
        // Nothing is flushed and committed, so no segment is deleted.
        let view = View { partition, min_isr: 1, brokers, flush_before_ack: true };
        shard.step(id, Event::View(Box::new(view)));
    }
    shard.maintenance.first_retention_at = shard.now;
    for checked in 1..=2 {
        shard.now = shard.maintenance.retention_at;
        shard.maintain();
        let rolled = shard.slots.values().filter(|slot| slot.log.segment_count() == 2);
        assert_eq!(rolled.count(), checked);
        assert_eq!(shard.maintenance.retention_at <= Instant::now(), checked == 1);
    }
}

#[tokio::test]
async fn files_that_a_killed_process_has_renamed_are_deleted_without_another_append() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut killed, _commands) = shard(home.path());
    let dir = create(&mut killed).log.dir();
    drop(killed);
    let renamed = dir.join("00000000000000000000.log.1.deleted");
    std::fs::write(&renamed, "old").expect("the directory is writable");
    let (mut next, _commands) = shard(home.path());
    create(&mut next);
    next.now = next.maintenance.checkpoint_at;
    next.maintain();
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(10);
    while renamed.exists() {
        assert!(std::time::Instant::now() < deadline, "the old segment is still there");
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
}
