//! Late or invalid messages change nothing, and no timer runs without a reason.

use kraft_model::invariant::quorum::has_the_right_timers;
use kraft_model::raft::{
    ElectionDelay, EndQuorumEpoch, Event, Fetch, FetchOutcome, FetchResponse, Message, Quorum,
    Start, StoredState, Timer, Vote, VoteResponse,
};
use kraft_model::trace::{Answer, ExtentLog};
use kraft_model::{Epoch, ErrorCode, NodeId, Offset, Shipped};

use super::cluster::{Batch, Cluster, MemoryLog, key, set};
use crate::round_trip::assert_replays_with_log;

const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

fn receives(cluster: &mut Cluster, id: i32, from: i32, message: Message<Batch>) {
    cluster.step(id, Event::Received { from: NodeId(from), message });
}

/// Whether node `id` has sent BeginQuorumEpoch to `to` since the last clear.
fn announces(cluster: &Cluster, id: i32, to: i32) -> bool {
    let mut network = cluster.network.iter();
    network.any(
        |wire| matches!(wire, (from, at, Message::BeginQuorumEpoch(_)) if (*from, *at) == (id, to)),
    )
}

#[test]
fn fetched_records_that_do_not_continue_the_log_are_refused() {
    let unfit = [Batch::of(5, &[1]), Batch::of(0, &[1]), Batch::of(1, &[]), Batch::of(1, &[2])];
    for batch in unfit {
        let mut cluster = Cluster::new(3, 0);
        cluster.elect(1);
        let (offset, last_epoch, high_watermark) = (Offset(1), Epoch(1), Offset(1));
        let outcome = FetchOutcome::Records { batch: Some(batch.clone()), high_watermark };
        let (epoch, leader) = (Epoch(1), Some(NodeId(1)));
        let answer = FetchResponse { epoch, leader, offset, last_epoch, outcome };
        receives(&mut cluster, 2, 1, Message::FetchResponse(answer));
        assert_eq!(cluster.node(2).log.epochs, [1], "{batch:?}");
        assert!(cluster.node(2).timers.contains(&Timer::Retry), "it fetches again: {batch:?}");
    }
}

#[test]
fn only_the_leader_of_this_epoch_can_end_it() {
    let end = |leader: i32, epoch: i32| EndQuorumEpoch {
        epoch: Epoch(epoch),
        leader: NodeId(leader),
        successors: [key(2), key(3)].into_iter().collect(),
    };
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    for (from, effects) in [(3, end(1, 1)), (3, end(3, 1)), (1, end(1, 0)), (3, end(1, 2))] {
        receives(&mut cluster, 2, from, Message::EndQuorumEpoch(effects));
        assert_eq!(cluster.is(2), "Follower in 1 of 1");
        assert_eq!(cluster.election_timer(2), None);
    }
    receives(&mut cluster, 2, 1, Message::EndQuorumEpoch(end(1, 1)));
    assert_eq!(cluster.election_timer(2), Some(ElectionDelay::Ranked(0)));
    // A later epoch than that of this node.
    receives(&mut cluster, 2, 3, Message::EndQuorumEpoch(end(3, 4)));
    assert_eq!(cluster.is(2), "Unattached in 4");
    assert_eq!(cluster.election_timer(2), Some(ElectionDelay::Ranked(0)));
}

#[test]
fn a_candidate_of_three_voters_does_not_give_up_after_one_refusal() {
    let mut cluster = Cluster::new(3, 0);
    for id in [2, 3] {
        cluster.step(1, Event::Connected(NodeId(id)));
    }
    cluster.run_election_until(1, "Candidate");
    let refusal = |epoch| VoteResponse {
        epoch: Epoch(epoch),
        leader: None,
        granted: false,
        pre_vote: false,
        error: None,
    };
    receives(&mut cluster, 1, 2, Message::VoteResponse(refusal(1)));
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Full), "node 3 may still vote");
    receives(&mut cluster, 1, 3, Message::VoteResponse(refusal(0)));
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Full), "a response of another epoch");
    receives(&mut cluster, 1, 3, Message::VoteResponse(refusal(1)));
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Backoff(0)), "no voter is left");
}

/// Both responses are for the candidate's epoch. A voter may grant a pre-vote, and then vote for
/// another candidate.
#[test]
fn a_granted_pre_vote_is_not_a_vote() {
    let answer = |pre_vote| VoteResponse {
        epoch: Epoch(1),
        leader: None,
        granted: true,
        pre_vote,
        error: None,
    };
    let mut cluster = Cluster::new(3, 0);
    cluster.run_election_until(1, "Candidate");
    receives(&mut cluster, 1, 2, Message::VoteResponse(answer(true)));
    assert_eq!(cluster.is(1), "Candidate in 1");
    receives(&mut cluster, 1, 2, Message::VoteResponse(answer(false)));
    assert_eq!(cluster.is(1), "Leader in 1 of 1");
}

#[test]
fn a_candidate_with_records_of_its_own_epoch_is_refused() {
    let mut cluster = Cluster::with_logs(3, vec![MemoryLog::of(&[1]); 3]);
    let (epoch, last_epoch, end) = (Epoch(2), Epoch(2), Offset(2));
    let (candidate, voter, pre_vote) = (key(1), key(2), false);
    let vote = Vote { epoch, candidate, voter, last_epoch, end, pre_vote };
    assert_eq!(cluster.request_vote(2, vote).error, Some(ErrorCode::InvalidRequest));
    assert_eq!(cluster.is(2), "Unattached in 1", "the request has no effect");
    // A pre-vote names the sender's present epoch, in which it may have records.
    let answer = cluster.request_vote(2, Vote { pre_vote: true, ..vote });
    assert_eq!((answer.granted, answer.error), (true, None));
    assert_eq!(cluster.is(2), "Unattached in 2");
}

/// The leader compares a fetch with the log of the epoch that the fetch names.
#[test]
fn a_fetch_of_a_later_epoch_acknowledges_nothing() {
    let mut cluster = Cluster::new(3, 0);
    cluster.elect(1);
    cluster.propose(1, 1);
    cluster.network.clear();
    let (epoch, replica, offset) = (Epoch(2), key(2), Offset(2));
    let fetch = Fetch { epoch, replica, offset, last_epoch: Epoch(1), high_watermark: Offset(1) };
    receives(&mut cluster, 1, 2, Message::Fetch(fetch));
    let Some((1, 2, Message::FetchResponse(answer))) = cluster.network.back() else {
        panic!("it answers")
    };
    assert_eq!(answer.outcome, FetchOutcome::Refused(ErrorCode::UnknownLeaderEpoch));
    assert_eq!(cluster.node(1).machine.high_watermark(), Offset(1));
}

/// The timer was set when the node was an observer. A voter's fetch acknowledges records, so it
/// must know the leader and flush its log first.
#[test]
fn a_voter_without_a_leader_does_not_fetch() {
    let mut cluster = Cluster::new(3, 0);
    cluster.step(1, Event::Timeout(Timer::Retry));
    assert!(cluster.network.is_empty(), "{:?}", cluster.network);
}

#[test]
fn a_voter_with_a_damaged_log_does_not_vote_even_without_a_pre_vote() {
    let logs = [false, true].map(|damaged| MemoryLog { damaged, ..MemoryLog::of(&[1]) });
    for (log, granted) in logs.into_iter().zip([true, false]) {
        let mut cluster =
            Cluster::with_logs(3, vec![MemoryLog::of(&[1]), log, MemoryLog::of(&[1])]);
        let vote = Vote {
            epoch: Epoch(2),
            candidate: key(1),
            voter: key(2),
            last_epoch: Epoch(1),
            end: Offset(1),
            pre_vote: false,
        };
        let answer = cluster.request_vote(2, vote);
        assert_eq!((answer.granted, cluster.node(2).machine.vote().is_some()), (granted, granted));
    }
}

#[test]
fn a_voter_with_a_damaged_log_does_not_vote_while_a_trace_is_recorded() {
    for (answers, vote) in [(vec![], Some(key(1))), (vec![Answer::Damaged], None)] {
        let (me, voters, stored) = (key(2), set(&[1, 2, 3]), StoredState::default());
        let mut log = ExtentLog::default();
        let machine = Quorum::new(Shipped, me, &voters, stored, &log);
        log.prepare(None, answers);
        let request = Vote {
            epoch: Epoch(1),
            candidate: key(1),
            voter: me,
            last_epoch: Epoch(0),
            end: Offset::ZERO,
            pre_vote: false,
        };
        let event = Event::Received { from: NodeId(1), message: Message::Vote(request) };
        let start = Start { me, voters, stored, record: None };
        assert_eq!(assert_replays_with_log(start, machine, log, [event]).vote(), vote);
    }
}

#[test]
fn a_leader_announces_itself_only_to_voters_that_do_not_follow_yet() {
    let mut cluster = Cluster::new(3, 0);
    cluster.time_out(1, ELECTION);
    cluster.deliver_among(&[1, 2]);
    cluster.network.clear();
    cluster.step(1, Event::Connected(NodeId(2)));
    assert!(!announces(&cluster, 1, 2) && !announces(&cluster, 1, 3), "node 2 follows");
    cluster.step(1, Event::Connected(NodeId(3)));
    assert!(announces(&cluster, 1, 3) && !announces(&cluster, 1, 2));
}

#[test]
fn a_lost_link_no_longer_counts() {
    let mut cluster = Cluster::new(3, 0);
    cluster.step(1, Event::Connected(NodeId(2)));
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Fresh));
    cluster.step(1, Event::Disconnected(NodeId(2)));
    cluster.nodes[0].timers.clear();
    cluster.nodes[0].timers.insert(ELECTION);
    cluster.step(1, Event::Connected(NodeId(3)));
    assert_eq!(cluster.election_timer(1), Some(ElectionDelay::Fresh), "a majority again");
}

#[test]
fn a_former_leader_that_is_no_longer_a_voter_looks_for_the_leader() {
    let mut cluster = Cluster::dynamic(2, 1);
    let (epoch, leader, vote) = (Epoch(3), Some(NodeId(3)), Some(key(3)));
    cluster.nodes[2].log =
        MemoryLog { epochs: vec![1, 3], flushed: 2, ..cluster.node(1).log.clone() };
    cluster.nodes[2].stored = StoredState { epoch, leader, vote };
    cluster.restart(3);
    assert_eq!(cluster.is(3), "Unattached in 3", "it does not follow itself");
}

/// The invariant itself: in each role it detects a missing timer and an unnecessary one.
#[test]
fn a_missing_timer_and_an_unnecessary_one_are_detected() {
    let mut cluster = Cluster::new(3, 1);
    let has_right_timers = |cluster: &Cluster, id| {
        let node = &cluster.node(id).machine;
        [has_the_right_timers(node, |_| false), has_the_right_timers(node, |_| true)]
    };
    assert_eq!(
        [has_right_timers(&cluster, 1), has_right_timers(&cluster, 4)],
        [[false; 2]; 2],
        "there is no leader"
    );
    cluster.elect(1);
    assert_eq!(
        [has_right_timers(&cluster, 1), has_right_timers(&cluster, 2)],
        [[false; 2]; 2],
        "1 leads, 2 follows"
    );
}
