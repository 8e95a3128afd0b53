//! Invalid messages (Q13): only controllers take part in elections, and a message that cannot be
//! true closes its link but stops no node.

use kraft_model::limits::MAX_EPOCH_RISE;
use kraft_model::raft::{
    BeginQuorumEpoch, Effect, ElectionDelay, EndQuorumEpoch, Event, Fetch, FetchOutcome,
    FetchResponse, Message, StoredState, Timer, Vote, VoteResponse, VoterChange,
};
use kraft_model::{Epoch, EpochEnd, NodeId, Offset};

use super::cluster::{Batch, Cluster, MemoryLog, key};

const STRANGER: i32 = 9;

fn receives(cluster: &mut Cluster, id: i32, from: i32, message: Message<Batch>) {
    cluster.step(id, Event::Received { from: NodeId(from), message });
}

fn leads(from: i32, epoch: i32, voter: i32) -> Message<Batch> {
    let (epoch, leader, voter) = (Epoch(epoch), NodeId(from), key(voter));
    Message::BeginQuorumEpoch(BeginQuorumEpoch { epoch, leader, voter })
}

/// The peers that node `id` has rejected.
fn rejected(cluster: &Cluster, id: i32) -> Vec<i32> {
    let effects = cluster.node(id).effects.iter();
    effects
        .filter_map(|effect| match effect {
            Effect::Reject { peer, .. } => Some(peer.0),
            Effect::Violation(why) => panic!("node {id} stops: {why}"),
            _ => None,
        })
        .collect()
}

/// All messages of elections in this epoch, each of which would have an effect if it came from a
/// controller.
fn of_elections(epoch: Epoch, to: i32) -> Vec<Message<Batch>> {
    let (leader, candidate, voter) = (NodeId(STRANGER), key(STRANGER), key(to));
    let (last_epoch, end, successors) =
        (Epoch(epoch.0 - 1), Offset(99), [voter].into_iter().collect());
    let outcome = FetchOutcome::Diverging(EpochEnd { epoch: 0, end: Offset(0) });
    let (granted, offset) = (true, Offset(1));
    vec![
        Message::Vote(Vote { epoch, candidate, voter, last_epoch, end, pre_vote: false }),
        Message::Vote(Vote { epoch, candidate, voter, last_epoch, end, pre_vote: true }),
        Message::VoteResponse(VoteResponse {
            epoch,
            leader: None,
            granted,
            pre_vote: false,
            error: None,
        }),
        Message::BeginQuorumEpoch(BeginQuorumEpoch { epoch, leader, voter }),
        Message::BeginQuorumEpochResponse { epoch, leader: Some(leader) },
        Message::EndQuorumEpoch(EndQuorumEpoch { epoch, leader, successors }),
        Message::FetchResponse(FetchResponse {
            epoch,
            leader: Some(leader),
            offset,
            last_epoch: Epoch(1),
            outcome,
        }),
    ]
}

#[test]
fn election_messages_of_a_node_that_is_not_a_controller_are_ignored() {
    let mut cluster = Cluster::new(3, 1);
    cluster.elect(1);
    for id in 1..=4 {
        let before = cluster.node(id).machine;
        for message in [1, 2].into_iter().flat_map(|epoch| of_elections(Epoch(epoch), id)) {
            receives(&mut cluster, id, STRANGER, message.clone());
            assert_eq!(cluster.node(id).machine, before, "{message:?}");
        }
        assert_eq!(rejected(&cluster, id), [0; 0]);
    }
}

/// The node's log may be old, and all voters in it may have been replaced.
#[test]
fn a_leader_that_the_log_does_not_contain_is_followed_once_it_is_connected() {
    let mut cluster = Cluster::dynamic(3, 1);
    receives(&mut cluster, 1, 4, leads(4, 7, 1));
    assert_eq!(cluster.is(1), "Unattached in 0");
    cluster.step(1, Event::Connected(NodeId(4)));
    receives(&mut cluster, 1, 4, leads(4, 7, 1));
    assert_eq!(cluster.is(1), "Follower in 7 of 4");
    cluster.step(1, Event::Disconnected(NodeId(4)));
    assert_eq!(cluster.is(1), "Follower in 7 of 4", "the link may be back in a moment");
}

#[test]
fn an_impossible_epoch_closes_the_link() {
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    let far = 1 + MAX_EPOCH_RISE;
    for epoch in [i32::MAX, far + 1, -1] {
        for message in of_elections(Epoch(epoch), 2) {
            receives(&mut cluster, 2, 3, message);
        }
    }
    assert_eq!(rejected(&cluster, 2), [3; 21]);
    assert_eq!(cluster.is(2), "Follower in 1 of 1");
    let answer = Message::BeginQuorumEpochResponse { epoch: Epoch(far), leader: None };
    receives(&mut cluster, 2, 3, answer);
    assert_eq!(cluster.is(2), format!("Unattached in {far}"), "this epoch is possible");
}

#[test]
fn a_node_without_stored_state_accepts_any_epoch_except_the_last_ones() {
    let mut cluster = Cluster::new(3, 0);
    receives(&mut cluster, 2, 3, leads(3, i32::MAX - MAX_EPOCH_RISE + 1, 2));
    assert_eq!((cluster.is(2), rejected(&cluster, 2)), ("Unattached in 0".to_owned(), vec![3]));
    receives(&mut cluster, 2, 3, leads(3, 1_500_000_000, 2));
    assert_eq!(cluster.is(2), "Follower in 1500000000 of 3");
}

#[test]
fn a_second_leader_of_an_epoch_is_rejected() {
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    for id in [1, 2] {
        receives(&mut cluster, id, 3, leads(3, 1, id));
        assert_eq!((cluster.is(id), rejected(&cluster, id)), (cluster.is(id), vec![3]));
        assert!(cluster.is(id).ends_with("in 1 of 1"), "{}", cluster.is(id));
    }
}

#[test]
fn a_fetch_from_a_negative_offset_is_rejected() {
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    let (epoch, replica, offset) = (Epoch(1), key(STRANGER), Offset(-5));
    let fetch = Fetch { epoch, replica, offset, last_epoch: epoch, high_watermark: Offset(0) };
    receives(&mut cluster, 1, STRANGER, Message::Fetch(fetch));
    assert_eq!(rejected(&cluster, 1), [STRANGER]);
}

#[test]
fn at_the_last_epoch_a_node_stops_with_an_explanation() {
    let mut cluster = Cluster::with_logs(3, vec![MemoryLog::of(&[1]); 3]);
    for id in 1..=3 {
        cluster.nodes[id - 1].stored =
            StoredState { epoch: Epoch(i32::MAX), ..StoredState::default() };
        cluster.restart(id as i32);
    }
    cluster.time_out(1, Timer::Election(ElectionDelay::Full));
    cluster.deliver();
    let effects = cluster.node(1).effects.last();
    assert!(
        matches!(effects, Some(Effect::Violation(why)) if why.contains("recovery.md")),
        "{effects:?}"
    );
    assert_eq!(cluster.node(1).stored.epoch, Epoch(i32::MAX));
}

/// The nodes to which node `id` has asked for a link.
fn asked_links(cluster: &Cluster, id: i32) -> Vec<i32> {
    let effects = cluster.node(id).effects.iter();
    effects
        .filter_map(|effect| if let Effect::Connect(node) = effect { Some(node.0) } else { None })
        .collect()
}

#[test]
fn a_voter_that_has_missed_an_addition_votes_for_the_new_voter() {
    let mut cluster = Cluster::dynamic(2, 1);
    cluster.elect(1);
    cluster.step(3, Event::Connected(NodeId(1)));
    cluster.deliver();
    cluster.change(1, VoterChange::Add(key(3)));
    cluster.deliver_among(&[1, 3]);
    assert_eq!((cluster.answer(1), cluster.voters(2)), (Some(Ok(())), vec![1, 2]));

    cluster.time_out(3, Timer::Fetch);
    cluster.deliver_among(&[2, 3]);
    assert_eq!(asked_links(&cluster, 2), [0; 0], "its leader has not failed yet");

    cluster.step(2, Event::PeerGone(NodeId(1)));
    let ask_again = |cluster: &mut Cluster| {
        // The first timeout ends the pre-vote, and the second begins another one.
        (0..2).for_each(|_| cluster.time_out(3, Timer::Election(ElectionDelay::Full)));
        cluster.deliver_among(&[2, 3]);
    };
    ask_again(&mut cluster);
    assert_eq!(
        (asked_links(&cluster, 2), cluster.is(3)),
        (vec![3], "Prospective in 1 of 1".into())
    );

    cluster.step(2, Event::Connected(NodeId(3)));
    ask_again(&mut cluster);
    assert_eq!((cluster.is(2), cluster.voters(2)), ("Follower in 2 of 3".into(), vec![1, 2, 3]));
}

#[test]
fn a_static_quorum_asks_for_no_link_to_a_stranger() {
    let mut cluster = Cluster::new(3, 0);
    for message in of_elections(Epoch(1), 1) {
        cluster.step(1, Event::Unproved { from: NodeId(STRANGER), message: message.clone() });
        receives(&mut cluster, 1, STRANGER, message);
    }
    assert_eq!((asked_links(&cluster, 1), cluster.is(1)), (vec![], "Unattached in 0".into()));
}

#[test]
fn a_voter_without_a_leader_asks_for_a_link_to_a_known_voter_that_has_moved() {
    let mut cluster = Cluster::dynamic(3, 0);
    let (epoch, end, voter) = (Epoch(0), Offset(0), key(1));
    for candidate in [key(STRANGER), key(3)] {
        let vote = Vote { epoch, candidate, voter, last_epoch: epoch, end, pre_vote: true };
        cluster.step(1, Event::Unproved { from: candidate.id, message: Message::Vote(vote) });
    }
    assert_eq!(asked_links(&cluster, 1), [3]);
}
