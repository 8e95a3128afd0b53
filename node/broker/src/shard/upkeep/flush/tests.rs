//! The results of flushes, and for which log they count.

use std::sync::Arc;

use kraft_model::metadata::Image;
use kraft_storage::LogConfig;
use tokio::sync::mpsc::UnboundedReceiver;

use super::*;
use crate::shard::core::Settings;
use crate::shard::handle::Envelope;
use crate::shard::testing::{ID, batch, core, create};
use crate::shard::upkeep::segment_syncs::Queue;
use crate::shard::upkeep::testing::upkeep;

const WITHOUT_JOURNAL: fn(u64) -> LogConfig =
    |segment_bytes| LogConfig { segment_bytes, ..LogConfig::default() };

fn want(upkeep: &mut Upkeep, core: &Core, id: TopicPartition) {
    upkeep.flushes.want(id, &core.slots[&id].log);
}

async fn next(commands: &mut UnboundedReceiver<Envelope>) -> UpkeepCommand {
    match commands.recv().await.map(|envelope| envelope.command) {
        Some(Command::Upkeep(command)) => command,
        _ => panic!("a flush was under way"),
    }
}

/// Creates so many logs with a record each, and wants them flushed.
fn want_many(upkeep: &mut Upkeep, core: &mut Core, count: i32, log: LogConfig) {
    let settings = Arc::new(Settings { log, ..Settings::of("t", &Image::default(), &core.config) });
    for partition in 0..count {
        let id = TopicPartition { partition, ..ID };
        core.create(id, "t".into(), &settings, None).expect("it is created");
        core.slots.get_mut(&id).expect("it is there").log.append(batch(0, 1, &[b"a"]));
        want(upkeep, core, id);
    }
}

#[tokio::test]
async fn a_flush_of_an_earlier_log_does_not_count_for_the_present_one() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, mut commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    let log = &mut create(&mut core).log;
    log.append(batch(0, 1, &[b"a"]));
    let earlier = log.number();
    want(&mut upkeep, &core, ID);
    upkeep.start_flush(&mut core);
    let late = next(&mut commands).await;

    // The partition is removed and added again.
    let gone = core.remove(ID).expect("it is there");
    core.disks.delete(gone.log, &gone.topic, ID);
    create(&mut core).log.append(batch(0, 1, &[b"b"]));
    upkeep.handle(&mut core, late);
    assert_eq!(core.slots[&ID].log.flushed().0, 0, "nothing of the new log is flushed");
    let failure = DiskFailure { cause: "it is gone".to_owned(), is_full: false };
    let failed = FlushedLog { id: ID, log: earlier, result: Err(failure) };
    upkeep.flushed(&mut core, 0, vec![failed]);
    assert!(!core.slots[&ID].is_offline);

    want(&mut upkeep, &core, ID);
    upkeep.start_flush(&mut core);
    upkeep.handle(&mut core, next(&mut commands).await);
    assert_eq!(core.slots[&ID].log.flushed().0, 1);
}

#[tokio::test]
async fn one_commit_flushes_all_new_logs_and_no_segment() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, mut commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    want_many(
        &mut upkeep,
        &mut core,
        30,
        LogConfig { flushes_before_ack: true, ..LogConfig::default() },
    );
    upkeep.start_flush(&mut core);
    upkeep.handle(&mut core, next(&mut commands).await);
    let offsets =
        core.slots.values().map(|slot| (slot.log.flushed().0, slot.log.recovery_point().0));
    assert_eq!(Vec::from_iter(offsets), [(1, 0); 30]);
    assert!(upkeep.flushes.segments.is_idle());
}

#[tokio::test]
async fn segments_that_become_full_during_a_flush_are_flushed_after_it() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, mut commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    create(&mut core).log.set_config(WITHOUT_JOURNAL(1));
    let append = |core: &mut Core, base| {
        core.slots.get_mut(&ID).expect("it is there").log.append(batch(base, 1, &[b"a"]));
    };
    (0..2).for_each(|base| append(&mut core, base));
    want(&mut upkeep, &core, ID);
    upkeep.start_flush(&mut core);
    (2..5).for_each(|base| append(&mut core, base));
    for flushed in [2, 4] {
        upkeep.handle(&mut core, next(&mut commands).await);
        assert_eq!(core.slots[&ID].log.flushed().0, flushed);
        upkeep.start_flush(&mut core);
    }
    assert!(upkeep.flushes.segments.is_idle(), "only the active segment is left");
}

#[tokio::test]
async fn the_groups_of_a_shard_are_limited_by_the_number_of_open_files() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, mut commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    Arc::make_mut(&mut core.config).open_files = 40;
    want_many(&mut upkeep, &mut core, 20, WITHOUT_JOURNAL(1000));
    let mut groups = Vec::new();
    while groups.iter().sum::<usize>() < 20 {
        upkeep.start_flush(&mut core);
        let UpkeepCommand::Flushed { number, group } = next(&mut commands).await else {
            panic!("these logs have no journal")
        };
        groups.push(group.len());
        upkeep.flushed(&mut core, number, group);
    }
    assert_eq!(groups.iter().max(), Some(&2), "each has its segment and its partition.metadata");
}

#[test]
fn each_log_is_flushed_even_if_the_first_ones_are_wanted_again_at_once() {
    let id = |partition| TopicPartition { partition, ..ID };
    let (mut queue, busy) = (Queue::default(), BTreeSet::from([id(2)]));
    (0..5).for_each(|partition| queue.want(id(partition), Extent::Everything));
    let mut turns = Vec::new();
    for _ in 0..6 {
        let (id, extent) = queue.next_turn(&busy).expect("all logs are wanted");
        queue.want(id, extent);
        turns.push(id.partition);
    }
    assert_eq!(turns, [0, 1, 3, 4, 0, 1]);
}

#[tokio::test]
async fn many_full_segments_are_flushed_in_several_groups() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut core, mut commands) = core(home.path());
    let mut upkeep = upkeep(&core);
    let log = &mut create(&mut core).log;
    log.set_config(WITHOUT_JOURNAL(1));
    (0..20).for_each(|base| log.append(batch(base, 1, &[b"a"])));
    want(&mut upkeep, &core, ID);
    for flushed in [8, 16, 20] {
        upkeep.start_flush(&mut core);
        upkeep.handle(&mut core, next(&mut commands).await);
        assert_eq!(core.slots[&ID].log.flushed().0, flushed);
    }
}
