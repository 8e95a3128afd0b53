//! The metadata log.

use std::path::PathBuf;

use kraft_model::log::Log;
use kraft_model::metadata::FormatLevel;
use kraft_model::raft::{RaftLog, SnapshotId, StoredState, Voters, VotersRecord};
use kraft_model::{ClusterId, DirectoryId, Epoch, NodeId, Offset, ReplicaKey};
use kraft_records::{Records, records};
use kraft_storage::{
    LogConfig, MetaProperties, MetadataLog, MetadataRecovery, StorageError, VoterEndpoint,
    VoterNode, format, format_voter, raise_level, read_quorum_state, set_quorum_epoch,
    write_quorum_state,
};

use crate::support::{directory, files};

struct Home(tempfile::TempDir);

impl Home {
    fn new() -> Home {
        Home(directory())
    }

    fn dir(&self) -> PathBuf {
        self.0.path().join("__cluster_metadata-0")
    }

    fn try_open(&self) -> Result<(MetadataLog, MetadataRecovery), StorageError> {
        let config = LogConfig { segment_bytes: 4096, ..LogConfig::default() };
        MetadataLog::open(&self.dir(), config)
    }

    fn open(&self) -> (MetadataLog, MetadataRecovery) {
        self.try_open().unwrap()
    }
}

fn propose(log: &mut MetadataLog, epoch: i32, value: &[u8]) {
    let records = Records::build(log.end(), epoch, 1, false, std::iter::once(value));
    log.append_as_leader(Epoch(epoch), records);
    assert!(log.failure().is_none());
}

fn flush(log: &mut MetadataLog) {
    let flushed = log.flush_job().run().unwrap();
    if let Some(forget) = log.flushed_up_to(flushed) {
        forget.run().unwrap();
    }
}

fn all(log: &MetadataLog) -> Vec<Vec<u8>> {
    let (mut from, mut values) = (log.start(), Vec::new());
    while from < log.end() {
        let batch = log.read(from);
        assert_eq!(batch.base, from);
        for (at, _) in batch.batches() {
            let read = records(&batch.bytes[at..]);
            values.extend(read.map(|record| record.unwrap().value.unwrap().to_vec()));
        }
        from = batch.end;
    }
    values
}

#[test]
fn an_epoch_begins_with_a_control_batch_and_memory_and_disk_have_the_same_records() {
    let home = Home::new();
    let (mut log, recovery) = home.open();
    assert_eq!(recovery, MetadataRecovery::default());
    log.append_leader_change(Epoch(3), NodeId(1));
    (0..100).for_each(|i| propose(&mut log, 3, &[i; 200]));
    log.append_leader_change(Epoch(5), NodeId(2));
    let first = log.read(Offset(0));
    let batch = first.batches().next().unwrap().1;
    assert!(batch.is_control() && batch.leader_epoch.0 == 3);
    assert!(log.read(Offset(1)).end > Offset(50), "a slow follower gets many batches at once");
    assert_eq!((log.last_epoch(), log.end_of_epoch(4).end), (5, Offset(101)));
    let from_memory = all(&log);
    drop(log);
    let (log, recovery) = home.open();
    assert_eq!((recovery.log.damage, recovery.log.truncated_bytes), (None, 0));
    assert_eq!((all(&log), log.flushed()), (from_memory, log.end()));
}

#[test]
fn truncated_records_are_removed_from_memory_too() {
    let home = Home::new();
    let (mut log, _) = home.open();
    (0..10).for_each(|i| propose(&mut log, 1, &[i]));
    log.truncate(Offset(4));
    propose(&mut log, 2, b"new");
    assert_eq!(all(&log), [&[0][..], &[1], &[2], &[3], b"new"]);
    assert_eq!(log.end_of_epoch(1).end, Offset(4));
}

#[test]
fn a_truncation_inside_a_fetched_part_leaves_no_gap_in_reads() {
    let (leaders, own) = (Home::new(), Home::new());
    let (mut leader, mut follower) = (leaders.open().0, own.open().0);
    for values in [0..1, 1..4] {
        values.for_each(|value| propose(&mut leader, 1, &[value]));
        follower.append(leader.read(follower.end()));
    }
    follower.truncate(Offset(2));
    propose(&mut follower, 2, b"new");
    assert_eq!(all(&follower), [&[0][..], &[1], b"new"]);
}

#[test]
fn a_damaged_log_keeps_its_former_end_until_it_is_repaired() {
    let home = Home::new();
    let (mut log, _) = home.open();
    (0..30).for_each(|i| propose(&mut log, 1, &vec![i; 300]));
    flush(&mut log);
    drop(log);
    let segments = files(&home.dir(), ".log");
    assert!(segments.len() > 2);
    let mut bytes = std::fs::read(&segments[1]).unwrap();
    bytes[500] ^= 1;
    std::fs::write(&segments[1], bytes).unwrap();

    let (log, recovery) = home.open();
    assert_eq!(recovery.damaged, Some(Offset(30)));
    assert!(log.end() < Offset(30));
    drop(log);
    let (mut log, recovery) = home.open();
    assert_eq!(recovery.damaged, Some(Offset(30)));
    std::fs::remove_file(home.dir().join("damaged")).unwrap();
    drop(log);
    (log, _) = home.open();
    assert_eq!(log.damaged(), Some(Offset(30)), "the damaged files are still there");

    while log.end() < Offset(30) {
        propose(&mut log, 2, b"refetched");
    }
    assert_eq!(log.damaged(), Some(Offset(30)), "the new records are not flushed yet");
    flush(&mut log);
    assert_eq!(log.damaged(), None);
    drop(log);
    assert_eq!(home.open().1.damaged, None);
}

#[test]
fn an_incomplete_last_write_is_not_damage() {
    let home = Home::new();
    let (mut log, _) = home.open();
    (0..3).for_each(|i| propose(&mut log, 1, &[i; 100]));
    drop(log);
    let path = &files(&home.dir(), ".log")[0];
    let size = std::fs::metadata(path).unwrap().len();
    std::fs::File::options().write(true).open(path).unwrap().set_len(size - 10).unwrap();
    let (log, recovery) = home.open();
    assert_eq!((log.end(), recovery.damaged), (Offset(2), None));
    assert!(recovery.log.truncated_bytes > 0);
}

const SNAPSHOT: SnapshotId = SnapshotId { end: Offset(20), epoch: Epoch(1) };

fn with_snapshot(home: &Home) -> MetadataLog {
    let (mut log, _) = home.open();
    (0..40).for_each(|i| propose(&mut log, 1, &vec![i; 300]));
    let mut writer = log.snapshots().create(SNAPSHOT, 7, &[]).unwrap();
    writer.append([&b"topic"[..], b"partition"].into_iter()).unwrap();
    writer.append(std::iter::once(&[9; 70_000][..])).unwrap();
    log.snapshot_stored(writer.finish().unwrap());
    flush(&mut log);
    log
}

#[test]
fn a_snapshot_is_fetched_in_chunks_and_the_log_continues_at_its_end() {
    let (home, other) = (Home::new(), Home::new());
    let log = with_snapshot(&home);
    let (mut follower, _) = other.open();
    let (mut position, mut last) = (0, false);
    while !last {
        let (chunk, is_last) = log.read_snapshot(SNAPSHOT, position).unwrap();
        let store = follower.snapshots();
        store.store_chunk(SNAPSHOT, position, &chunk.bytes, is_last).unwrap();
        position += chunk.bytes.len() as u64;
        last = is_last;
    }
    follower.cut_to_snapshot(SNAPSHOT);
    assert_eq!((follower.start(), follower.end()), (Offset(20), Offset(20)));
    assert_eq!((follower.last_epoch(), follower.snapshot()), (1, Some(SNAPSHOT)));
    assert_eq!(follower.end_of_epoch(3).end, Offset(20));
    assert_eq!(follower.end_of_epoch(3).epoch, 1);
    let mut reader = follower.snapshots().open(SNAPSHOT).unwrap();
    let first = reader.next_batch().unwrap().unwrap();
    assert_eq!(records(&first.bytes).next().unwrap().unwrap().value, Some(&b"topic"[..]));
    assert_eq!(reader.next_batch().unwrap().unwrap().end, Offset(4));
    assert!(reader.next_batch().unwrap().is_none());
    drop(follower);
    let (follower, _) = other.open();
    assert_eq!((follower.start(), follower.last_epoch()), (Offset(20), 1));
}

/// With an earlier epoch the node could not follow the leader, and would vote for candidates that lack records.
#[test]
fn a_kill_after_a_fetched_snapshot_does_not_bring_old_epochs_back() {
    let (home, other) = (Home::new(), Home::new());
    let (chunk, _) = with_snapshot(&home).read_snapshot(SNAPSHOT, 0).unwrap();
    let (mut follower, _) = other.open();
    propose(&mut follower, 0, b"old");
    follower.flush_job().run().unwrap();
    follower.snapshots().store_chunk(SNAPSHOT, 0, &chunk.bytes, true).unwrap();
    follower.cut_to_snapshot(SNAPSHOT);
    drop(follower);
    let (follower, _) = other.open();
    assert_eq!((follower.end(), follower.last_epoch()), (SNAPSHOT.end, SNAPSHOT.epoch.0));
}

#[test]
fn a_log_is_cut_to_its_snapshot_after_a_crash_in_between() {
    let (home, other) = (Home::new(), Home::new());
    let log = with_snapshot(&home);
    let (mut follower, _) = other.open();
    (0..5).for_each(|i| propose(&mut follower, 0, &[i]));
    drop(follower);
    std::fs::copy(log.snapshots().path(SNAPSHOT), {
        let (follower, _) = other.open();
        follower.snapshots().path(SNAPSHOT)
    })
    .unwrap();
    let (follower, _) = other.open();
    assert_eq!((follower.start(), follower.end()), (Offset(20), Offset(20)));
}

#[test]
fn a_log_without_its_beginning_and_without_a_valid_snapshot_is_refused() {
    let home = Home::new();
    let mut log = with_snapshot(&home);
    log.cut_to_snapshot(SNAPSHOT);
    assert_eq!((log.start(), log.end()), (Offset(20), Offset(40)));
    log.take_garbage().unwrap().run().unwrap();
    flush(&mut log);
    let path = log.snapshots().path(SNAPSHOT);
    drop(log);
    assert_eq!(all(&home.open().0).last(), Some(&vec![39; 300]));

    let whole = std::fs::read(&path).unwrap();
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 2;
    std::fs::write(&path, flipped).unwrap();
    assert!(matches!(home.try_open(), Err(StorageError::NoSnapshot { .. })));
    std::fs::write(&path, &whole[..whole.len() - 80]).unwrap();
    assert!(matches!(home.try_open(), Err(StorageError::NoSnapshot { .. })));
    std::fs::write(&path, &whole).unwrap();
    home.open();
}

#[test]
fn an_incomplete_fetched_snapshot_is_refused() {
    let (home, other) = (Home::new(), Home::new());
    let log = with_snapshot(&home);
    let (chunk, _) = log.read_snapshot(SNAPSHOT, 0).unwrap();
    let (follower, _) = other.open();
    let store = follower.snapshots();
    let cut = &chunk.bytes[..chunk.bytes.len() - 1];
    assert!(store.store_chunk(SNAPSHOT, 0, cut, true).is_err());
    assert!(store.store_chunk(SNAPSHOT, 1 << 30, cut, false).is_err(), "a gap");
    assert!(store.list().unwrap().is_empty());
    store.store_chunk(SNAPSHOT, 0, &chunk.bytes, true).unwrap();
    assert_eq!(store.list().unwrap(), [SNAPSHOT]);
    assert!(log.read_snapshot(SNAPSHOT, 1 << 30).is_none());
}

fn voter(id: i32) -> VoterNode {
    let key = ReplicaKey { id: NodeId(id), directory: DirectoryId(id as u128) };
    let name = "CONTROLLER".to_owned();
    let endpoint = VoterEndpoint { name, host: "127.0.0.1".to_owned(), port: 9000 + id as u16 };
    VoterNode { key, endpoints: vec![endpoint] }
}

fn keys(nodes: &[VoterNode]) -> Voters {
    nodes.iter().map(|node| node.key).collect()
}

/// The directory of a node in a quorum that was formatted with these voters.
fn formatted(voters: &[VoterNode]) -> Home {
    let home = Home::new();
    let (cluster, node) = (ClusterId(5), voters[0].key.id);
    let properties = MetaProperties { cluster, node, directory: voters[0].key.directory };
    format_voter(home.0.path(), properties, voters).unwrap();
    home
}

#[test]
fn a_formatted_log_has_its_voters_before_the_first_record() {
    let voters = [voter(1), voter(2), voter(3)];
    let home = formatted(&voters);
    let (log, _) = home.open();
    let record = log.voters_below(Offset::ZERO).unwrap();
    assert_eq!((record.offset, record.voters), (VotersRecord::BOOTSTRAP, keys(&voters)));
    assert_eq!(log.voters(), voters);
    assert_eq!(log.snapshot(), None, "the bootstrap checkpoint does not count as a snapshot");
    let other = Home::new();
    let (unformatted, _) = other.open();
    assert_eq!(unformatted.voters_below(Offset(9)), None);
}

#[test]
fn the_voters_follow_the_log_and_survive_a_restart() {
    let home = formatted(&[voter(1)]);
    let (mut log, _) = home.open();
    log.append_leader_change(Epoch(1), NodeId(1));
    log.append_voters(Epoch(1), &keys(&[voter(1)]));
    assert!(log.note_endpoints(voter(2)));
    log.append_voters(Epoch(1), &keys(&[voter(1), voter(2)]));
    propose(&mut log, 1, b"record");
    flush(&mut log);
    let (before, after) = ([voter(1)], [voter(1), voter(2)]);
    drop(log);
    let (mut log, _) = home.open();
    assert_eq!(log.voters(), after, "including the endpoints");
    assert_eq!(log.voters_below(Offset(3)).unwrap().offset, Offset(2));
    assert_eq!(log.voters_below(Offset(2)).unwrap().voters, keys(&before));
    log.truncate(Offset(2));
    assert_eq!(log.voters(), before);
    log.truncate(Offset(1));
    assert_eq!(log.voters_below(log.end()).unwrap().offset, VotersRecord::BOOTSTRAP);
}

#[test]
fn a_follower_learns_the_voters_from_fetched_records() {
    let leaders = formatted(&[voter(1)]);
    let (mut leader, _) = leaders.open();
    leader.append_leader_change(Epoch(1), NodeId(1));
    leader.append_voters(Epoch(1), &keys(&[voter(1)]));
    propose(&mut leader, 1, b"record");
    let home = Home::new();
    let (mut follower, _) = home.open();
    follower.append(leader.read(Offset::ZERO));
    assert_eq!(follower.voters(), [voter(1)]);
}

#[test]
fn a_snapshot_contains_the_voters_at_its_end() {
    let home = formatted(&[voter(1)]);
    let (mut log, _) = home.open();
    log.append_leader_change(Epoch(1), NodeId(1));
    log.append_voters(Epoch(1), &keys(&[voter(1)]));
    log.note_endpoints(voter(2));
    log.append_voters(Epoch(1), &keys(&[voter(1), voter(2)]));
    flush(&mut log);
    let id = SnapshotId { end: Offset(2), epoch: Epoch(1) };
    let writer = log.snapshots().create(id, 7, log.voters_at(id.end)).unwrap();
    writer.finish().unwrap();
    log.snapshots().delete_before(id).unwrap();
    log.cut_to_snapshot(id);
    assert_eq!(log.voters_below(id.end).unwrap().voters, keys(&[voter(1)]));
    assert_eq!(log.voters(), [voter(1), voter(2)]);
    drop(log);
    let (log, _) = home.open();
    assert_eq!(log.voters_below(id.end).unwrap().voters, keys(&[voter(1)]), "from the snapshot");
    assert_eq!(log.voters(), [voter(1), voter(2)], "from the log after the snapshot");

    // A node that fetches the snapshot gets its voters too.
    let other = Home::new();
    let (mut fetcher, _) = other.open();
    let (chunk, last) = log.read_snapshot(id, 0).unwrap();
    fetcher.snapshots().store_chunk(id, 0, &chunk.bytes, last).unwrap();
    fetcher.cut_to_snapshot(id);
    assert_eq!(fetcher.voters(), [voter(1)]);
}

#[test]
fn parts_of_snapshots_are_deleted_with_older_snapshots_and_at_the_start() {
    let home = Home::new();
    let (log, _) = home.open();
    let id = |end| SnapshotId { end: Offset(end), epoch: Epoch(1) };
    let parts = || {
        let names = std::fs::read_dir(home.dir()).unwrap().map(|entry| entry.unwrap().file_name());
        names.filter(|name| name.to_str().unwrap().ends_with(".part")).count()
    };
    for end in [3, 8] {
        log.snapshots().store_chunk(id(end), 0, b"begun", false).unwrap();
    }
    log.snapshots().delete_before(id(8)).unwrap();
    assert_eq!(parts(), 1);
    drop(log);
    home.open();
    assert_eq!(parts(), 0);
}

#[test]
fn an_unreadable_voters_record_stops_the_process() {
    let home = formatted(&[voter(1)]);
    let (mut log, _) = home.open();
    let key = [0, 0, 0, 6];
    let records = [(Some(&key[..]), &[0, 9, 9][..])];
    log.append(Records::build_keyed(log.end(), 1, 1, true, records.into_iter()));
    assert!(log.failure().is_some(), "the node would use other voters than the rest of the quorum");
}

#[test]
fn the_epoch_cannot_be_set_below_that_of_a_record_and_the_vote_is_removed() {
    let home = formatted(&[voter(1)]);
    let (mut log, _) = home.open();
    log.append_leader_change(Epoch(5), NodeId(1));
    flush(&mut log);
    drop(log);
    let (leader, vote) = (Some(NodeId(1)), Some(voter(1).key));
    write_quorum_state(&home.dir(), &StoredState { epoch: Epoch(i32::MAX), leader, vote }).unwrap();
    let low = set_quorum_epoch(home.0.path(), Epoch(4));
    assert!(matches!(low, Err(StorageError::EpochTooLow { found: 5, .. })), "{low:?}");
    set_quorum_epoch(home.0.path(), Epoch(5)).unwrap();
    let expected = StoredState { epoch: Epoch(5), ..StoredState::default() };
    assert_eq!(read_quorum_state(&home.dir()).unwrap(), expected);
}

#[test]
fn a_limited_read_returns_at_least_one_batch_from_memory_and_from_disk() {
    let home = Home::new();
    let (mut log, _) = home.open();
    (0..5).for_each(|i| propose(&mut log, 1, &[i; 200]));
    flush(&mut log);
    let ends = |mut log: MetadataLog| {
        [1, 600, usize::MAX].map(|bytes| {
            log.limit_reads(bytes);
            log.read(Offset(1)).end.0
        })
    };
    assert_eq!(ends(log), [2, 3, 5]);
    assert_eq!(ends(home.open().0), [2, 3, 5]);
}

/// A power failure can bring back the records with which a first leader has begun in vain.
#[test]
fn without_its_file_the_commit_point_is_the_first_batch_once_that_must_be_committed() {
    let home = Home::new();
    format(home.0.path(), ClusterId(1), NodeId(1)).unwrap();
    raise_level(home.0.path(), FormatLevel::OLDEST).unwrap();
    let (mut log, _) = home.open();
    log.append_leader_change(Epoch(1), NodeId(1));
    assert_eq!(log.commit_point(), None);
    propose(&mut log, 1, b"a decision");
    assert_eq!(log.commit_point().map(|point| point.base), Some(Offset(0)));
}
