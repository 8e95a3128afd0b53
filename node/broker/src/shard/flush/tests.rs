//! The results of flushes, and for which log they count.

use std::sync::Arc;

use kraft_model::metadata::Image;
use kraft_storage::LogConfig;

use super::super::hosted::Settings;
use super::super::publish::ShardDelta;
use super::super::testing::{ID, batch, create, shard};
use super::*;

#[tokio::test]
async fn a_flush_of_an_earlier_log_does_not_count_for_the_present_one() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, mut commands) = shard(home.path());
    let log = &mut create(&mut shard).log;
    log.append(batch(0, 1, &[b"a"]));
    let earlier = log.number();
    shard.flushes.want(ID);
    shard.start_flush();
    let late = commands.recv().await.expect("the flush ends").command;

    // The partition is removed and added again.
    let image = std::sync::Arc::clone(&shard.image);
    let (present, gone) = (Vec::new(), vec![ID]);
    shard.apply(ShardDelta { image, present, gone, has_skipped: false });
    create(&mut shard).log.append(batch(0, 1, &[b"b"]));
    let Command::Flushed { group, named } = late else { panic!("a flush was under way") };
    shard.flushed(group, named);
    assert_eq!(shard.slots[&ID].log.flushed().0, 0, "nothing of the new log is flushed");
    let failure = DiskFailure { cause: "it is gone".to_owned(), is_full: false };
    let failed = FlushedLog { id: ID, log: earlier, result: Err(failure) };
    shard.flushed(vec![failed], None);
    assert!(!shard.slots[&ID].is_offline);

    shard.flushes.want(ID);
    shard.start_flush();
    let Some(Command::Flushed { group, named }) =
        commands.recv().await.map(|envelope| envelope.command)
    else {
        panic!("a flush was under way")
    };
    shard.flushed(group, named);
    assert_eq!(shard.slots[&ID].log.flushed().0, 1);
}

#[tokio::test]
async fn segments_that_become_full_during_a_flush_are_flushed_after_it() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, mut commands) = shard(home.path());
    let segment_of_a_batch = LogConfig { segment_bytes: 1, ..LogConfig::default() };
    create(&mut shard).log.set_config(segment_of_a_batch);
    let append = |shard: &mut Shard, base| {
        shard.slots.get_mut(&ID).expect("it is there").log.append(batch(base, 1, &[b"a"]));
    };
    (0..2).for_each(|base| append(&mut shard, base));
    shard.flushes.want(ID);
    shard.start_flush();
    (2..5).for_each(|base| append(&mut shard, base));
    for flushed in [2, 4] {
        let over = commands.recv().await.map(|envelope| envelope.command);
        let Some(Command::Flushed { group, named }) = over else { panic!("a flush was under way") };
        shard.flushed(group, named);
        assert_eq!(shard.slots[&ID].log.flushed().0, flushed);
        shard.start_flush();
    }
    assert!(shard.flushes.running.is_none(), "only the active segment is left");
}

#[tokio::test]
async fn a_flush_group_is_limited_by_the_number_of_open_files() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, mut commands) = shard(home.path());
    Arc::make_mut(&mut shard.config).open_files = 8;
    let settings = Arc::new(Settings::of("t", &Image::default(), &shard.config));
    for partition in 0..5 {
        let id = TopicPartition { partition, ..ID };
        shard.create(id, "t".into(), &settings).expect("it is created");
        shard.slots.get_mut(&id).expect("it is there").log.append(batch(0, 1, &[b"a"]));
        shard.flushes.want(id);
    }
    let mut groups = Vec::new();
    while groups.iter().sum::<usize>() < 5 {
        shard.start_flush();
        let over = commands.recv().await.map(|envelope| envelope.command);
        let Some(Command::Flushed { group, named }) = over else { panic!("a flush was under way") };
        groups.push(group.len());
        shard.flushed(group, named);
    }
    assert_eq!(groups, [2, 2, 1]);
}

#[test]
fn each_log_is_flushed_even_if_the_first_ones_are_wanted_again_at_once() {
    let id = |partition| TopicPartition { partition, ..ID };
    let mut flushes = Flushes::default();
    (0..5).for_each(|partition| flushes.want(id(partition)));
    let mut turns = Vec::new();
    for _ in 0..7 {
        let (id, _) = flushes.next_turn().expect("all logs are wanted");
        flushes.want(id);
        turns.push(id.partition);
    }
    assert_eq!(turns, [0, 1, 2, 3, 4, 0, 1]);
}

#[tokio::test]
async fn many_full_segments_are_flushed_in_several_groups() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, mut commands) = shard(home.path());
    let log = &mut create(&mut shard).log;
    log.set_config(LogConfig { segment_bytes: 1, ..LogConfig::default() });
    (0..20).for_each(|base| log.append(batch(base, 1, &[b"a"])));
    shard.flushes.want(ID);
    for flushed in [8, 16, 20] {
        shard.start_flush();
        let over = commands.recv().await.map(|envelope| envelope.command);
        let Some(Command::Flushed { group, named }) = over else { panic!("a flush was under way") };
        shard.flushed(group, named);
        assert_eq!(shard.slots[&ID].log.flushed().0, flushed);
    }
    assert!(shard.flushes.is_empty());
}
