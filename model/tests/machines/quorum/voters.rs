//! The voters, and how they change (Q12).

use kraft_model::log::Log;
use kraft_model::raft::VoterChange::{Add, Remove, Update};
use kraft_model::raft::VoterChangeError as Refused;
use kraft_model::raft::{
    Effect, ElectionDelay, Event, Quorum, SnapshotId, Start, StoredState, Timer, Vote, VotersRecord,
};
use kraft_model::trace::{Answer, ExtentLog};
use kraft_model::{DirectoryId, Epoch, ErrorCode, NodeId, Offset, ReplicaKey, Shipped};

use super::cluster::{Cluster, MemoryLog, key, set};
use crate::round_trip::assert_replays_with_log;

const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

/// Node 1 is the leader, with the voters 1 to `voters`. The others are observers.
fn led_by_one(voters: i32, observers: i32) -> Cluster {
    let mut cluster = Cluster::dynamic(voters, observers);
    cluster.elect(1);
    for observer in voters + 1..=voters + observers {
        cluster.step(observer, Event::Connected(NodeId(1)));
    }
    cluster.deliver();
    cluster
}

#[test]
fn the_first_leader_appends_the_initial_voters() {
    let cluster = led_by_one(3, 1);
    for id in 1..=4 {
        assert_eq!(cluster.voters(id), [1, 2, 3], "node {id}");
        assert_eq!(cluster.node(id).machine.voters_at(), Some(Offset(1)));
    }
    assert_eq!(cluster.is(4), "Follower in 1 of 1", "node 1 has answered its fetch");
}

#[test]
fn an_observer_that_has_caught_up_becomes_a_voter_when_it_fetches_the_record() {
    let mut cluster = led_by_one(3, 1);
    cluster.change(1, Add(key(4)));
    assert_eq!(cluster.voters(1), [1, 2, 3, 4], "in force when appended");
    assert_eq!(cluster.answer(1), None, "a majority of the four does not have the record yet");
    cluster.deliver_among(&[1, 2]);
    assert_eq!(cluster.answer(1), None, "two of four are no majority");
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert_eq!(cluster.voters(4), [1, 2, 3, 4]);
    cluster.time_out(4, Timer::Fetch);
    assert_eq!(cluster.is(4), "Prospective in 1 of 1", "it is a voter now");
}

#[test]
fn an_observer_does_not_count_before_it_has_caught_up() {
    let mut cluster = Cluster::dynamic(1, 1);
    cluster.elect(1);
    cluster.propose(1, 3);
    cluster.change(1, Add(key(2)));
    assert_eq!(cluster.voters(1), [1], "commits do not wait for an empty log");
    cluster.step(2, Event::Connected(NodeId(1)));
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert_eq!(cluster.voters(2), [1, 2]);
    assert_eq!(cluster.node(1).machine.high_watermark(), Offset(6));
}

#[test]
fn adding_an_observer_that_never_catches_up_fails() {
    let mut cluster = led_by_one(1, 0);
    cluster.change(1, Add(key(2)));
    cluster.time_out(1, Timer::VoterChange);
    assert_eq!(cluster.answer(1), Some(Err(Refused::Lagging)));
    assert_eq!(Refused::Lagging.code(), ErrorCode::RequestTimedOut);
    assert_eq!(cluster.voters(1), [1]);
}

#[test]
fn only_the_requested_directory_can_become_a_voter() {
    let mut cluster = led_by_one(1, 1);
    let other = ReplicaKey { id: NodeId(2), directory: DirectoryId(99) };
    cluster.change(1, Add(other));
    cluster.deliver();
    assert_eq!(cluster.answer(1), None);
    assert_eq!(cluster.voters(1), [1]);
}

#[test]
fn a_removed_voter_becomes_an_observer_when_it_fetches_the_record() {
    let mut cluster = led_by_one(3, 0);
    cluster.change(1, Remove(key(3)));
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert_eq!(cluster.voters(3), [1, 2]);
    cluster.time_out(3, Timer::Fetch);
    assert_eq!(cluster.is(3), "Unattached in 1", "it looks for the leader, and starts no election");
    assert_eq!(cluster.election_timer(3), None);
}

#[test]
fn a_removed_leader_does_not_count_itself_and_resigns_when_its_removal_is_committed() {
    let mut cluster = led_by_one(3, 0);
    cluster.change(1, Remove(key(1)));
    assert_eq!(cluster.is(1), "Leader in 1 of 1", "it leads until the removal is committed");
    cluster.deliver_among(&[1, 2]);
    // KAFKA-16530: the record is on this node and on node 2, which is one voter of two.
    assert_eq!(cluster.answer(1), None);
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert!(cluster.node(1).effects.contains(&Effect::LostLeadership { epoch: Epoch(1) }));
    assert_eq!(cluster.election_timer(1), None, "it starts no more elections");
    assert_eq!(
        cluster.election_timer(2),
        Some(ElectionDelay::Ranked(0)),
        "the leader has named it as successor"
    );
    cluster.elect(2);
    assert_eq!(cluster.is(3), "Follower in 2 of 2");
    cluster.step(1, Event::Connected(NodeId(2)));
    cluster.deliver();
    assert_eq!(cluster.is(1), "Follower in 2 of 2", "as an observer");
}

#[test]
fn a_leader_of_two_voters_can_be_removed() {
    let mut cluster = led_by_one(2, 0);
    cluster.change(1, Remove(key(1)));
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert_eq!(cluster.voters(2), [2]);
    cluster.elect(2);
    cluster.propose(2, 1);
    assert_eq!(cluster.node(2).machine.high_watermark(), Offset(5));
}

#[test]
fn an_invalid_voter_change_is_refused_with_the_reason() {
    let mut cluster = led_by_one(2, 1);
    let unnamed = ReplicaKey { id: NodeId(3), directory: DirectoryId::ZERO };
    let elsewhere = ReplicaKey { id: NodeId(2), directory: DirectoryId(99) };
    let refusals = [
        (2, Add(key(3)), Refused::NotLeader, ErrorCode::NotLeaderOrFollower),
        (1, Add(key(2)), Refused::Duplicate, ErrorCode::DuplicateVoter),
        (1, Add(elsewhere), Refused::Duplicate, ErrorCode::DuplicateVoter),
        (1, Add(unnamed), Refused::NoDirectory, ErrorCode::InvalidRequest),
        (1, Remove(key(3)), Refused::NotFound, ErrorCode::VoterNotFound),
        (1, Remove(elsewhere), Refused::NotFound, ErrorCode::VoterNotFound),
        (1, Update(elsewhere), Refused::NotFound, ErrorCode::VoterNotFound),
    ];
    for (id, change, why, code) in refusals {
        cluster.change(id, change);
        assert_eq!(cluster.answer(id), Some(Err(why)), "{change:?}");
        assert_eq!(why.code(), code);
    }
    let mut alone = led_by_one(1, 0);
    alone.change(1, Remove(key(1)));
    assert_eq!(alone.answer(1), Some(Err(Refused::Last)));
    let mut full = led_by_one(8, 1);
    full.change(1, Add(key(9)));
    assert_eq!(full.answer(1), Some(Err(Refused::Full)));
}

#[test]
fn a_static_quorum_is_not_changed() {
    let mut cluster = Cluster::new(3, 1);
    cluster.elect(1);
    cluster.change(1, Add(key(4)));
    assert_eq!(cluster.answer(1), Some(Err(Refused::Static)));
    assert_eq!(Refused::Static.code(), ErrorCode::UnsupportedVersion);
}

#[test]
fn only_one_voter_change_is_in_progress_at_a_time() {
    let mut cluster = led_by_one(3, 0);
    cluster.change(1, Remove(key(3)));
    cluster.change(1, Remove(key(2)));
    assert_eq!(cluster.answer(1), Some(Err(Refused::ChangePending)));
    cluster.time_out(1, Timer::VoterChange);
    assert_eq!(cluster.answer(1), Some(Err(Refused::NotCommitted)));
    cluster.change(1, Remove(key(2)));
    assert_eq!(
        cluster.answer(1),
        Some(Err(Refused::SetNotCommitted)),
        "its record is still in the log"
    );
    cluster.deliver();
    cluster.change(1, Remove(key(2)));
    cluster.deliver();
    assert_eq!(cluster.voters(1), [1]);
}

/// Its record is the next one: the majority has everything up to that record.
#[test]
fn a_voter_change_is_answered_when_its_own_record_is_committed() {
    let mut cluster = led_by_one(3, 0);
    cluster.propose(1, 1);
    let at = cluster.node(1).log.end();
    cluster.change(1, Update(key(2)));
    while cluster.node(1).machine.high_watermark() < at {
        let Some((from, to, message)) = cluster.network.pop_front() else { break };
        cluster.step(to, Event::Received { from: NodeId(from), message });
    }
    assert_eq!(cluster.node(1).machine.high_watermark(), at);
    assert_eq!(cluster.answer(1), None);
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
}

#[test]
fn a_new_leader_changes_no_voters_before_it_has_committed_a_record() {
    let mut cluster = led_by_one(3, 0);
    cluster.step(1, Event::Resign);
    cluster.deliver();
    cluster.run_election_until(2, "Leader");
    cluster.change(2, Remove(key(3)));
    assert_eq!(cluster.answer(2), Some(Err(Refused::EpochNotCommitted)));
    assert_eq!(cluster.voters(2), [1, 2, 3]);
}

#[test]
fn a_voter_change_fails_when_the_leadership_is_lost() {
    let mut cluster = led_by_one(3, 0);
    cluster.change(1, Remove(key(3)));
    cluster.network.clear();
    cluster.time_out(1, Timer::CheckQuorum);
    assert_eq!(cluster.answer(1), Some(Err(Refused::LostLeadership)));
}

#[test]
fn a_truncation_restores_the_earlier_voters() {
    let mut cluster = led_by_one(3, 1);
    // Only node 1 has the record that adds node 4, and the others elect another leader.
    cluster.change(1, Add(key(4)));
    cluster.network.clear();
    assert_eq!(cluster.voters(1), [1, 2, 3, 4]);
    for id in [2, 3] {
        cluster.step(id, Event::PeerGone(NodeId(1)));
    }
    cluster.time_out(2, ELECTION);
    cluster.deliver_among(&[2, 3]);
    assert_eq!(cluster.is(2), "Leader in 2 of 2");
    cluster.time_out(2, Timer::Announce);
    cluster.deliver();
    assert_eq!(cluster.is(1), "Follower in 2 of 2");
    assert_eq!(cluster.voters(1), [1, 2, 3], "the earlier voters are in force again");
    assert_eq!(cluster.node(1).log.epochs, [1, 1, 2]);
}

#[test]
fn an_installed_snapshot_sets_the_voters() {
    let id = SnapshotId { end: Offset(4), epoch: Epoch(1) };
    let mut leader = MemoryLog::of(&[1, 1, 1, 1]);
    leader.voters = vec![VotersRecord { offset: Offset(1), voters: set(&[1]) }];
    kraft_model::raft::RaftLog::cut_to_snapshot(&mut leader, id);
    let mut cluster = Cluster::with_logs(0, vec![leader, MemoryLog::default()]);
    cluster.elect(1);
    cluster.step(2, Event::Connected(NodeId(1)));
    cluster.deliver();
    assert_eq!(cluster.voters(2), [0; 0], "the snapshot is not installed yet");
    cluster.nodes[1].log.voters = cluster.nodes[0].log.voters.clone();
    cluster.step(2, Event::SnapshotInstalled(id));
    assert_eq!(cluster.voters(2), [1]);
}

#[test]
fn a_restart_keeps_the_voters_of_the_log() {
    let mut cluster = led_by_one(3, 1);
    cluster.change(1, Add(key(4)));
    cluster.deliver();
    for id in 1..=4 {
        cluster.restart(id);
        assert_eq!(cluster.voters(id), [1, 2, 3, 4], "node {id}");
    }
    assert!(cluster.election_timer(4).is_some() || cluster.is(4).starts_with("Follower"));
}

#[test]
fn an_update_changes_a_voters_endpoints_and_not_the_set_of_voters() {
    let mut cluster = led_by_one(3, 0);
    cluster.change(1, Update(key(2)));
    cluster.deliver();
    assert_eq!(cluster.answer(1), Some(Ok(())));
    assert_eq!(cluster.voters(2), [1, 2, 3]);
    assert_eq!(cluster.node(2).machine.voters_at(), Some(Offset(2)));
    assert!(cluster.node(2).effects.contains(&Effect::VotersChanged));
}

#[test]
fn a_removed_voter_follows_the_leader_that_a_controller_names() {
    let mut cluster = led_by_one(4, 0);
    cluster.change(1, Remove(key(4)));
    cluster.deliver_among(&[1, 2, 3]);
    cluster.step(1, Event::Resign);
    for id in 1..=4 {
        cluster.restart(id);
    }
    cluster.time_out(1, ELECTION);
    cluster.deliver_among(&[1, 2, 3]);
    assert_eq!(cluster.is(1), "Leader in 2 of 1");
    assert_eq!(cluster.voters(4), [1, 2, 3, 4]);
    cluster.step(4, Event::PeerGone(NodeId(1)));
    cluster.network.clear();
    cluster.time_out(4, ELECTION);
    cluster.deliver();
    assert_eq!(cluster.is(4), "Prospective in 1 of 1", "the voters ignore it");
    let (epoch, leader) = (Epoch(2), NodeId(1));
    cluster.step(4, Event::NotAmongVoters { from: NodeId(9), epoch, leader });
    assert_eq!(cluster.is(4), "Prospective in 1 of 1", "that is no controller");
    cluster.step(4, Event::NotAmongVoters { from: NodeId(2), epoch, leader });
    cluster.deliver();
    assert_eq!(cluster.is(4), "Follower in 2 of 1");
    assert_eq!(cluster.voters(4), [1, 2, 3]);
}

/// Node 1 has appended its own removal, and has restarted before node 2 has fetched it.
fn removed_and_restarted() -> Cluster {
    let mut cluster = led_by_one(2, 0);
    cluster.change(1, Remove(key(1)));
    cluster.network.clear();
    cluster.restart(1);
    cluster.network.clear();
    assert_eq!((cluster.voters(1), cluster.voters(2)), (vec![2], vec![1, 2]));
    cluster.time_out(2, Timer::Fetch);
    cluster
}

#[test]
fn a_removed_leader_campaigns_if_only_it_has_the_record_of_its_removal() {
    let mut cluster = removed_and_restarted();
    cluster.deliver();
    assert_eq!(cluster.voters(2), [2]);
    assert!(!cluster.node(1).machine.is_leader(), "it resigns when it has committed a record");
    let became_active = |effect: &_| matches!(effect, Effect::Lead { epoch: Epoch(2), .. });
    assert!(!cluster.node(1).effects.iter().any(became_active));
    cluster.time_out(2, ELECTION);
    cluster.deliver();
    assert_eq!(cluster.is(2), "Leader in 3 of 2");
}

#[test]
fn an_observer_whose_campaign_gets_no_response_asks_for_the_leader_again() {
    let mut cluster = removed_and_restarted();
    let (from, to, message) = cluster.network.pop_front().expect("node 2 asks for a pre-vote");
    cluster.step(to, Event::Received { from: NodeId(from), message });
    assert_eq!(cluster.is(1), "Prospective in 1", "its own vote does not count");
    cluster.time_out(1, ELECTION);
    assert_eq!(cluster.is(1), "Unattached in 1");
    assert_eq!(cluster.election_timer(1), None);
    cluster.time_out(1, Timer::Retry);
}

#[test]
fn a_removed_follower_campaigns_if_the_leader_dies_before_the_others_have_the_removal() {
    let mut cluster = led_by_one(4, 0);
    cluster.change(1, Remove(key(4)));
    cluster.deliver_among(&[1, 4]);
    cluster.network.clear();
    for id in 2..=4 {
        cluster.step(id, Event::PeerGone(NodeId(1)));
    }
    cluster.time_out(2, ELECTION);
    cluster.deliver_among(&[2, 3, 4]);
    assert_eq!((cluster.voters(2), cluster.voters(3)), (vec![1, 2, 3], vec![1, 2, 3]));
    cluster.time_out(2, ELECTION);
    cluster.deliver_among(&[2, 3]);
    assert_eq!(cluster.is(2), "Leader in 3 of 2");
}

#[test]
fn an_observer_that_has_a_leader_does_not_campaign() {
    let mut cluster = led_by_one(4, 0);
    cluster.change(1, Remove(key(4)));
    cluster.deliver_among(&[1, 4]);
    cluster.network.clear();
    cluster.time_out(2, Timer::Fetch);
    cluster.deliver_among(&[2, 4]);
    assert_eq!(cluster.is(4), "Follower in 1 of 1");
}

fn vote_for(candidate: ReplicaKey, voter: ReplicaKey) -> Vote {
    let (epoch, last_epoch, end) = (Epoch(5), Epoch(1), Offset(9));
    Vote { epoch, candidate, voter, last_epoch, end, pre_vote: false }
}

#[test]
fn the_same_id_on_another_disk_is_another_voter() {
    let mut cluster = Cluster::new(3, 0);
    let wiped = |id| ReplicaKey { id: NodeId(id), directory: DirectoryId(99) };
    // The candidate knows the voter from before its disk was replaced. The voter may have voted
    // then.
    let answer = cluster.request_vote(2, vote_for(key(1), wiped(2)));
    assert_eq!(answer.error, Some(ErrorCode::InvalidVoterKey));
    assert!(!answer.granted);
    // A vote for a candidate does not count for another one with the same id.
    assert!(cluster.request_vote(2, vote_for(key(1), key(2))).granted);
    assert!(!cluster.request_vote(2, vote_for(wiped(1), key(2))).granted);
}

#[test]
fn a_node_on_a_new_disk_is_an_observer_and_acknowledges_nothing() {
    let mut cluster = Cluster::dynamic(3, 0);
    let voters = cluster.nodes[2].log.voters.clone();
    let wiped = ReplicaKey { id: NodeId(3), directory: DirectoryId(99) };
    cluster.replace_disk(3, wiped, MemoryLog { voters, ..MemoryLog::default() });
    assert!(!cluster.node(3).machine.is_voter());
    assert_eq!(cluster.election_timer(3), None);
    cluster.time_out(1, ELECTION);
    cluster.deliver_among(&[1, 3]);
    assert_eq!(cluster.is(1), "Prospective in 0", "its vote does not count");
    cluster.deliver();
    assert_eq!(cluster.is(1), "Leader in 1 of 1");
    cluster.propose(1, 1);
    cluster.deliver_among(&[1, 3]);
    assert_eq!(cluster.node(1).machine.high_watermark(), Offset(2));
    cluster.deliver();
    assert_eq!(cluster.node(1).machine.high_watermark(), Offset(3));
}

#[test]
fn a_voter_votes_for_a_candidate_that_is_not_in_its_log() {
    // Node 4 was added by a record that nodes 2 and 3 do not have.
    let mut cluster = led_by_one(3, 1);
    let stranger = key(4);
    for id in [2, 3] {
        cluster.step(id, Event::Connected(NodeId(4)));
    }
    assert!(cluster.request_vote(2, vote_for(stranger, key(2))).granted);
    let behind = Vote { end: Offset(0), last_epoch: Epoch(0), ..vote_for(stranger, key(3)) };
    assert!(!cluster.request_vote(3, behind).granted, "its log must be complete too");
}

#[test]
fn an_observer_votes_if_the_candidate_knows_it_as_a_voter() {
    let mut cluster = led_by_one(3, 1);
    assert!(cluster.request_vote(4, vote_for(key(2), key(4))).granted);
    assert_eq!(cluster.election_timer(4), None, "it starts no election");
    assert!(cluster.node(4).timers.contains(&Timer::Retry));
}

#[test]
fn the_replay_of_a_trace_judges_an_election_by_the_voters_of_the_log() {
    let (me, stored) = (key(1), StoredState::default());
    let record = |offset| Some(VotersRecord { offset, voters: set(&[1]) });
    let (formatted, appended) = (record(VotersRecord::BOOTSTRAP), record(Offset(1)));
    let mut log = ExtentLog::default();
    log.prepare(None, vec![Answer::Voters(formatted), Answer::Voters(appended)]);
    let machine = Quorum::new(Shipped, me, &[], stored, &log);
    let start = Start { me, voters: set(&[]), stored, record: formatted };
    let events = [Event::Started, Event::Timeout(ELECTION)];
    assert!(assert_replays_with_log(start, machine, log, events).is_leader());
}
