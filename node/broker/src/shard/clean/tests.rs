//! How far all replicas of a partition have compacted their logs.

use kraft_model::PartitionEpoch;

use super::super::testing::{ID, create, register, shard};
use super::*;

#[tokio::test]
async fn clean_points_count_only_for_the_present_replicas() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, _commands) = shard(home.path());
    let have = |shard: &mut Shard, replicas: &[i32], epoch| {
        let partition = &mut shard.slots.get_mut(&ID).expect("it is there").partition;
        partition.replicas = replicas.iter().map(|&id| NodeId(id)).collect();
        partition.partition_epoch = PartitionEpoch(epoch);
    };
    let point = |epoch, end| {
        [CleanPoint { id: ID, partition_epoch: PartitionEpoch(epoch), end: Offset(end) }]
    };
    create(&mut shard);
    (2..=4).for_each(|id| register(&mut shard, NodeId(id), 10));
    have(&mut shard, &[1], 4);
    assert_eq!(shard.clean_everywhere(ID), Offset(i64::MAX), "there are no others");
    have(&mut shard, &[1, 2, 3], 5);
    shard.note_clean_points(NodeId(2), &point(5, 90));
    shard.note_clean_points(NodeId(4), &point(5, 10));
    assert_eq!(shard.clean_everywhere(ID), Offset(0), "the third one has not reported yet");
    shard.note_clean_points(NodeId(3), &point(4, 80));
    assert_eq!(shard.clean_everywhere(ID), Offset(0), "its report is for other replicas");
    shard.note_clean_points(NodeId(3), &point(5, 80));
    assert_eq!(shard.clean_everywhere(ID), Offset(80));
    register(&mut shard, NodeId(3), 11);
    assert_eq!(shard.clean_everywhere(ID), Offset(0), "it may have another disk now");
    shard.note_clean_points(NodeId(3), &point(5, 80));
    assert_eq!(shard.clean_everywhere(ID), Offset(80));
    have(&mut shard, &[1, 2, 3], 6);
    assert_eq!(shard.clean_everywhere(ID), Offset(0), "another replica may have been added");
}

#[tokio::test]
async fn a_search_for_dirt_leaves_out_a_log_that_is_no_longer_compacted() {
    let home = tempfile::tempdir().expect("a directory for the test");
    let (mut shard, _commands) = shard(home.path());
    create(&mut shard);
    shard.cleaner.expect_dirt(ID, shard.now);
    assert_eq!(shard.compacted().count(), 1);
    shard.look_for_dirt();
    assert_eq!((shard.compacted().count(), shard.cleaner.next_due()), (0, None));
}
