//! Snapshots (Q11): writing, fetching and installing.

use kraft_model::raft::{
    BeginQuorumEpoch, Effect, ElectionDelay, Event, Fetch, FetchOutcome, FetchResponse,
    FetchSnapshotResponse, Message, RaftLog, SnapshotId, Timer, VotersRecord,
};
use kraft_model::{Epoch, NodeId, Offset};

use super::cluster::{Batch, Cluster, MemoryLog, key, set};

const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

#[test]
fn a_follower_whose_log_ends_before_the_leaders_start_installs_a_snapshot() {
    let mut leader = MemoryLog::of(&[1, 1, 1]);
    let snapshot = SnapshotId { end: Offset(2), epoch: Epoch(1) };
    leader.cut_to_snapshot(snapshot);
    let logs = vec![leader.clone(), leader, MemoryLog::default()];
    let mut cluster = Cluster::with_logs(3, logs);
    cluster.time_out(1, ELECTION);
    cluster.deliver_among(&[1, 2]);
    cluster.deliver();
    let chunks: Vec<_> = (cluster.node(3).effects.iter())
        .filter_map(|effect| match effect {
            Effect::StoreSnapshotChunk { position, last, .. } => Some((*position, *last)),
            _ => None,
        })
        .collect();
    assert_eq!(chunks, [(0, false), (1, true)]);
    cluster.step(3, Event::SnapshotInstalled(snapshot));
    cluster.deliver();
    let node = cluster.node(3);
    assert_eq!((node.log.start, &node.log.epochs[..]), (2, &[1, 2][..]));
    assert_eq!(node.machine.high_watermark(), Offset(4));
}

#[test]
fn a_snapshot_of_committed_records_moves_the_logs_start() {
    let mut cluster = Cluster::new(1, 0);
    cluster.elect(1);
    cluster.propose(1, 2);
    let snapshot = |end| SnapshotId { end: Offset(end), epoch: Epoch(1) };
    cluster.step(1, Event::SnapshotWritten(snapshot(2)));
    assert_eq!(cluster.node(1).log.start, 2);
    cluster.step(1, Event::SnapshotWritten(snapshot(4)));
    assert!(matches!(cluster.node(1).effects.last(), Some(Effect::Violation(_))));
}

#[test]
fn a_log_without_its_beginning_and_without_a_snapshot_is_refused() {
    let log = MemoryLog { start: 5, flushed: 5, ..MemoryLog::default() };
    let cluster = Cluster::with_logs(1, vec![log]);
    assert!(matches!(cluster.node(1).effects.last(), Some(Effect::Violation(_))));
}

#[test]
fn the_records_in_a_snapshot_are_committed_from_the_start() {
    let committed = |cluster: &Cluster| {
        let effects = cluster.node(1).effects.iter();
        effects.filter(|effect| matches!(effect, Effect::Committed(_))).count()
    };
    assert_eq!(committed(&Cluster::new(3, 0)), 0, "nothing is committed");
    let mut log = MemoryLog::of(&[1, 1, 1]);
    let snapshot = SnapshotId { end: Offset(2), epoch: Epoch(1) };
    log.cut_to_snapshot(snapshot);
    let cluster = Cluster::with_logs(3, vec![log.clone(), log.clone(), log]);
    assert!(cluster.node(1).effects.contains(&Effect::Committed(Offset(2))));
}

/// Otherwise the follower would fetch the empty snapshot again and again.
#[test]
fn an_empty_snapshot_is_not_offered() {
    let mut cluster = Cluster::new(3, 0);
    cluster.time_out(1, ELECTION);
    cluster.deliver_among(&[1, 2]);
    cluster.step(1, Event::SnapshotWritten(SnapshotId::default()));
    cluster.deliver();
    assert_eq!(cluster.node(3).log.epochs, [1]);
}

#[test]
fn a_follower_that_diverges_below_the_leaders_start_gets_a_snapshot() {
    let mut leader = MemoryLog::of(&[1, 2, 2]);
    leader.cut_to_snapshot(SnapshotId { end: Offset(2), epoch: Epoch(2) });
    let mut cluster = Cluster::with_logs(3, vec![leader.clone(), leader, MemoryLog::default()]);
    cluster.run_election_until(1, "Leader");
    let (epoch, replica, high_watermark) = (Epoch(3), key(3), Offset(0));
    for (offset, last_epoch, goes_on) in [(0, 0, false), (1, 1, false), (2, 1, false), (2, 2, true)]
    {
        let (offset, last_epoch) = (Offset(offset), Epoch(last_epoch));
        let fetch = Fetch { epoch, replica, offset, last_epoch, high_watermark };
        cluster.step(1, Event::Received { from: NodeId(3), message: Message::Fetch(fetch) });
        let Some((1, 3, Message::FetchResponse(answer))) = cluster.network.back() else {
            panic!("it answers")
        };
        let records = matches!(answer.outcome, FetchOutcome::Records { .. });
        let snapshot = matches!(answer.outcome, FetchOutcome::Snapshot(_));
        assert_eq!((records, snapshot), (goes_on, !goes_on), "{offset:?} {last_epoch:?}");
    }
}

const SNAPSHOT: SnapshotId = SnapshotId { end: Offset(2), epoch: Epoch(1) };

/// Node 3 has an empty log, and has just requested the beginning of a snapshot from node 1, the
/// leader of epoch 2.
fn asking_for_a_snapshot() -> Cluster {
    let mut leader = MemoryLog::of(&[1, 1, 1]);
    leader.cut_to_snapshot(SNAPSHOT);
    let mut cluster = Cluster::with_logs(3, vec![leader.clone(), leader, MemoryLog::default()]);
    cluster.run_election_until(1, "Leader");
    while !matches!(cluster.network.back(), Some((3, 1, Message::FetchSnapshot(_)))) {
        let Some((from, to, message)) = cluster.network.pop_front() else { break };
        cluster.step(to, Event::Received { from: NodeId(from), message });
    }
    cluster.network.clear();
    cluster
}

/// Node 1 sends this chunk to node 3. Returns whether node 3 stores it.
fn takes(cluster: &mut Cluster, bytes: Batch, last: bool) -> bool {
    let (epoch, leader, position) = (Epoch(2), Some(NodeId(1)), 0);
    let (snapshot, chunk) = (SNAPSHOT, Ok((bytes, last)));
    let answer = FetchSnapshotResponse { epoch, leader, snapshot, position, chunk };
    let message = Message::FetchSnapshotResponse(answer);
    cluster.step(3, Event::Received { from: NodeId(1), message });
    let mut effects = cluster.node(3).effects.iter();
    effects.any(|effect| matches!(effect, Effect::StoreSnapshotChunk { .. }))
}

#[test]
fn a_chunk_that_does_not_continue_the_snapshot_is_fetched_again() {
    let elsewhere = [false, true].map(|last| (Batch::of(5, &[0]), last));
    let gets_nowhere = (Batch::of(0, &[]), false);
    for (bytes, last) in elsewhere.into_iter().chain([gets_nowhere]) {
        let mut cluster = asking_for_a_snapshot();
        assert!(!takes(&mut cluster, bytes.clone(), last), "{bytes:?}, last: {last}");
        assert!(cluster.node(3).timers.contains(&Timer::Retry));
    }
    let mut cluster = asking_for_a_snapshot();
    assert!(takes(&mut cluster, Batch::of(0, &[]), true), "the last chunk may be empty");
}

#[test]
fn records_that_were_fetched_while_a_snapshot_was_installed_are_kept() {
    let mut cluster = asking_for_a_snapshot();
    takes(&mut cluster, Batch::of(0, &[0]), true);
    // Node 2 is the leader now, and its log begins at 0.
    let (epoch, leader) = (Epoch(3), NodeId(2));
    let begin = BeginQuorumEpoch { epoch, leader, voter: key(3) };
    let message = Message::BeginQuorumEpoch(begin);
    cluster.step(3, Event::Received { from: leader, message });
    let (batch, high_watermark) = (Some(Batch::of(0, &[1, 1])), SNAPSHOT.end);
    let outcome = FetchOutcome::Records { batch, high_watermark };
    let (leader, offset, last_epoch) = (Some(leader), Offset(0), Epoch(0));
    let answer = FetchResponse { epoch, leader, offset, last_epoch, outcome };
    let message = Message::FetchResponse(answer);
    cluster.step(3, Event::Received { from: NodeId(2), message });
    assert_eq!(cluster.node(3).machine.high_watermark(), SNAPSHOT.end);

    cluster.step(3, Event::SnapshotInstalled(SNAPSHOT));
    let log = &cluster.node(3).log;
    assert_eq!((log.start, &log.epochs[..]), (0, &[1, 1][..]), "the log already has the records");
}

/// Node 4 installs a snapshot from node 1. Its voters are `now`; before, node 4 had `before`.
fn installing(before: &[i32], now: &[i32]) -> Cluster {
    let record = |offset, ids| VotersRecord { offset, voters: set(ids) };
    let mut whole = MemoryLog::of(&[1, 1, 1]);
    whole.voters = vec![record(Offset(1), now)];
    whole.cut_to_snapshot(SNAPSHOT);
    let voters = vec![record(VotersRecord::BOOTSTRAP, before)];
    let mut logs = vec![whole; 3];
    logs.push(MemoryLog { voters, ..MemoryLog::default() });
    let mut cluster = Cluster::with_logs(0, logs);
    cluster.elect(1);
    cluster.step(4, Event::Connected(NodeId(1)));
    let begin = BeginQuorumEpoch { epoch: Epoch(2), leader: NodeId(1), voter: key(4) };
    let message = Message::BeginQuorumEpoch(begin);
    cluster.step(4, Event::Received { from: NodeId(1), message });
    cluster.deliver();
    assert_eq!(cluster.is(4), "Follower in 2 of 1");
    cluster
}

/// The snapshot is loaded, and its voters are in force.
fn install(cluster: &mut Cluster) {
    cluster.nodes[3].log.voters = cluster.nodes[0].log.voters.clone();
    cluster.step(4, Event::SnapshotInstalled(SNAPSHOT));
}

#[test]
fn a_snapshot_decides_whether_a_node_without_a_leader_is_a_voter() {
    let sets: [(&[i32], &[i32], bool); 3] = [
        (&[1, 2, 3], &[1, 2, 3, 4], true),
        (&[1, 2, 3, 4], &[1, 2, 3], false),
        (&[1, 2], &[1, 2, 3], false),
    ];
    for (before, now, votes) in sets {
        let mut cluster = installing(before, now);
        // It learns of a higher epoch, but not of its leader.
        let message = Message::BeginQuorumEpochResponse { epoch: Epoch(3), leader: None };
        cluster.step(4, Event::Received { from: NodeId(2), message });
        install(&mut cluster);
        assert_eq!(cluster.is(4), "Unattached in 3", "{before:?} {now:?}");
        let asks = cluster.node(4).timers.contains(&Timer::Retry);
        assert_eq!((cluster.election_timer(4).is_some(), asks), (votes, !votes), "{before:?}");
    }
}

#[test]
fn an_election_continues_after_a_snapshot_only_if_the_node_is_still_a_voter() {
    for (now, role) in [(&[1, 2, 3, 4][..], "Prospective in 2 of 1"), (&[1, 2], "Unattached in 2")]
    {
        let mut cluster = installing(&[1, 2, 4], now);
        cluster.time_out(4, Timer::Fetch);
        assert_eq!(cluster.is(4), "Prospective in 2 of 1");
        install(&mut cluster);
        assert_eq!(cluster.is(4), role);
    }
}
