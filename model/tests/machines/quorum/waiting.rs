//! Which timers nodes set, and for how long.

use kraft_model::raft::{
    BeginQuorumEpoch, ElectionDelay, Event, Fetch, FetchOutcome, FetchResponse, Message, Timer,
    VoterChange,
};
use kraft_model::{Epoch, ErrorCode, NodeId, Offset};

use super::cluster::{Cluster, key};

const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

/// The response is from before the election of node 1, and arrives when the observer follows it.
#[test]
fn after_a_late_refusal_an_observer_soon_follows_its_leader_again() {
    let mut cluster = Cluster::new(3, 1);
    for id in 1..=3 {
        cluster.step(4, Event::Connected(NodeId(id)));
    }
    cluster.elect(1);
    cluster.time_out(4, Timer::Retry);
    cluster.deliver();
    let (epoch, leader, offset, last_epoch) = (Epoch(1), None, Offset(1), Epoch(1));
    let outcome = FetchOutcome::Refused(ErrorCode::NotLeaderOrFollower);
    let late = FetchResponse { epoch, leader, offset, last_epoch, outcome };
    cluster.step(4, Event::Received { from: NodeId(1), message: Message::FetchResponse(late) });
    assert_eq!(cluster.is(4), "Unattached in 1");
    for _ in 0..6 {
        cluster.deliver();
        if cluster.is(4) == "Unattached in 1" {
            cluster.time_out(4, Timer::Retry);
        }
    }
    assert_eq!(cluster.is(4), "Follower in 1 of 1");
}

/// The leader has resigned, and the voters have not noticed yet.
#[test]
fn an_observer_does_not_return_to_a_former_leader() {
    let mut cluster = Cluster::new(3, 1);
    for id in 1..=3 {
        cluster.step(4, Event::Connected(NodeId(id)));
    }
    cluster.elect(1);
    cluster.time_out(4, Timer::Retry);
    cluster.deliver();
    assert_eq!(cluster.is(4), "Follower in 1 of 1");
    cluster.step(1, Event::Resign);
    cluster.network.retain(|(_, to, _)| *to == 4);
    cluster.deliver_among(&[1, 2, 3, 4]);
    assert_eq!(cluster.is(4), "Unattached in 1");
    // One fetch and one response for each retry, and sometimes one more of each.
    let mut messages = 0;
    for _ in 0..6 {
        cluster.time_out(4, Timer::Retry);
        while let Some((from, to, message)) = cluster.network.pop_front() {
            cluster.step(to, Event::Received { from: NodeId(from), message });
            messages += 1;
        }
    }
    assert!(messages <= 4 * 6, "{messages} messages");
    cluster.step(2, Event::PeerGone(NodeId(1)));
    cluster.elect(2);
    cluster.time_out(4, Timer::Retry);
    cluster.deliver();
    assert_eq!(cluster.is(4), "Follower in 2 of 2");
}

#[test]
fn the_back_off_grows_with_each_lost_election_up_to_a_limit() {
    let mut cluster = Cluster::new(3, 0);
    let mut lose = |_| {
        cluster.time_out(1, ELECTION);
        cluster.time_out(1, ELECTION);
        cluster.election_timer(1)
    };
    let waits: Vec<_> = (0..7).map(&mut lose).collect();
    assert_eq!(waits, [0, 1, 2, 3, 4, 5, 5].map(|lost| Some(ElectionDelay::Backoff(lost))));
    // The back-off begins again after a leader was lost.
    cluster.network.clear();
    cluster.elect(2);
    cluster.time_out(1, Timer::Fetch);
    cluster.time_out(1, ELECTION);
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Backoff(0)));
}

#[test]
fn a_new_leader_cancels_the_election_timer() {
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    cluster.step(2, Event::PeerGone(NodeId(1)));
    assert_eq!(cluster.election_timer(2), Some(ElectionDelay::Ranked(0)));
    let begin = BeginQuorumEpoch { epoch: Epoch(2), leader: NodeId(3), voter: key(2) };
    let message = Message::BeginQuorumEpoch(begin);
    cluster.step(2, Event::Received { from: NodeId(3), message });
    assert_eq!(cluster.is(2), "Follower in 2 of 3");
    assert_eq!(cluster.election_timer(2), None);
}

/// Whether a fetch of node `id` from `offset` restarts the check-quorum timer of node 1.
fn restarts_check_quorum_timer(cluster: &mut Cluster, id: i32, offset: i64) -> bool {
    let fetch = Fetch {
        epoch: Epoch(1),
        replica: key(id),
        offset: Offset(offset),
        last_epoch: Epoch(1),
        high_watermark: Offset(0),
    };
    cluster.nodes[0].set.clear();
    cluster.step(1, Event::Received { from: NodeId(id), message: Message::Fetch(fetch) });
    cluster.node(1).set.contains(&Timer::CheckQuorum)
}

/// Node 1 leads five voters, and no voter has fetched since its timer was set. Its epoch is
/// committed, and no fetch is parked.
fn led_in_silence() -> Cluster {
    let mut cluster = Cluster::dynamic(5, 0);
    cluster.run_election_until(1, "Leader");
    for id in [2, 3] {
        restarts_check_quorum_timer(&mut cluster, id, 2);
    }
    assert_eq!(cluster.node(1).machine.high_watermark(), Offset(2));
    // The parked fetch of node 2 was returned when the record was committed, and counted again.
    assert!(restarts_check_quorum_timer(&mut cluster, 3, 1));
    cluster
}

#[test]
fn the_check_quorum_timer_restarts_when_a_majority_has_fetched() {
    let mut cluster = led_in_silence();
    for (id, majority) in [(2, false), (2, false), (3, true), (3, false), (4, true)] {
        assert_eq!(restarts_check_quorum_timer(&mut cluster, id, 1), majority, "node {id}");
    }
}

#[test]
fn removing_a_voter_does_not_change_which_others_have_fetched() {
    let mut cluster = led_in_silence();
    assert!(!restarts_check_quorum_timer(&mut cluster, 3, 1));
    cluster.change(1, VoterChange::Remove(key(2)));
    assert_eq!(cluster.voters(1), [1, 3, 4, 5]);
    assert!(!restarts_check_quorum_timer(&mut cluster, 3, 1), "only node 3 has fetched");
    assert!(restarts_check_quorum_timer(&mut cluster, 4, 1), "three of four");
}

/// The nodes to which node 3 has sent a fetch since the last call.
fn asked(cluster: &mut Cluster) -> Vec<i32> {
    let fetches = cluster.network.drain(..).filter_map(|wire| match wire {
        (3, to, Message::Fetch(_)) => Some(to),
        _ => None,
    });
    fetches.collect()
}

#[test]
fn an_observer_without_any_known_controller_sets_no_timer() {
    let mut cluster = Cluster::dynamic(2, 1);
    assert!(cluster.node(3).timers.is_empty(), "{:?}", cluster.node(3).timers);
    cluster.step(3, Event::Connected(NodeId(1)));
    assert_eq!(asked(&mut cluster), [1]);
    cluster.step(3, Event::Disconnected(NodeId(2)));
    cluster.time_out(3, Timer::Retry);
    assert_eq!(asked(&mut cluster), [1], "the only node to which it is connected");
    cluster.step(3, Event::Disconnected(NodeId(1)));
    cluster.time_out(3, Timer::Retry);
    assert_eq!(asked(&mut cluster), [0; 0]);
    assert!(cluster.node(3).timers.is_empty(), "{:?}", cluster.node(3).timers);
}

/// While there is no majority, the election timer is useless. It restarts when a majority is
/// connected.
#[test]
fn the_election_timer_restarts_only_when_a_majority_becomes_connected() {
    let mut cluster = Cluster::new(5, 0);
    let mut restarts_election_timer = |id| {
        cluster.nodes[0].set.clear();
        cluster.step(1, Event::Connected(NodeId(id)));
        cluster.node(1).set.iter().any(|timer| matches!(timer, Timer::Election(_)))
    };
    assert_eq!([2, 3, 4, 5].map(&mut restarts_election_timer), [false, true, false, false]);
}
