//! The events that the surroundings can send, by kind. Nodes are named by their indices.

use kraft_model::log::{Extent, Log};
use kraft_model::raft::{
    ElectionDelay, EndQuorumEpoch, Event, Fetch, FetchOutcome, FetchResponse, FetchSnapshot,
    FetchSnapshotResponse, Message, RaftLog, SnapshotId, Timer, Vote, VoteResponse, VoterChange,
};
use kraft_model::{Epoch, ErrorCode, Offset};

use super::known::{CHANGE_ID, ME};
use super::state::{Input, State};
use crate::quorum::keys::{id, index, key, second_key};
use crate::quorum::record::{Record, Run, VoterMask};

/// The node that leads when this one does not.
pub(super) const LEADER: usize = 2;
/// A node that says who leads.
pub(super) const WITNESS: usize = 3;

pub(super) const ELECTION: Timer = Timer::Election(ElectionDelay::Full);
const TIMERS: [Timer; 6] =
    [ELECTION, Timer::Fetch, Timer::CheckQuorum, Timer::Announce, Timer::Retry, Timer::VoterChange];

fn received(from: usize, message: Message<Run>) -> Input {
    Input::Event(Event::Received { from: id(from), message })
}

/// The last, the present and the next epoch.
fn epochs(state: &State) -> [Epoch; 3] {
    [-1, 0, 1].map(|distance| Epoch(state.machine.epoch().0 + distance))
}

fn other_voters(state: &State) -> impl Iterator<Item = usize> {
    state.voters().map(index).filter(|&at| at != ME)
}

/// Running timers run out.
pub(super) fn timeouts(state: &State, all: &mut Vec<Input>) {
    let running = TIMERS.into_iter().filter(|&timer| state.known.timers.runs(timer));
    all.extend(running.map(Event::Timeout).map(Input::Event));
}

/// Timers that were cancelled, the end of an earlier flush, and an orderly stop.
pub(super) fn housekeeping(state: &State, all: &mut Vec<Input>) {
    let cancelled = TIMERS.into_iter().filter(|&timer| !state.known.timers.runs(timer));
    let others = [Event::Flushed(state.log.flushed()), Event::Resign];
    all.extend(cancelled.map(Event::Timeout).chain(others).map(Input::Event));
}

/// A requested flush ends, or the installation of a snapshot.
pub(super) fn writes(State { log, known, .. }: &State, all: &mut Vec<Input>) {
    let fetched = SnapshotId { end: log.incoming.end(), epoch: Epoch(log.incoming.last_epoch()) };
    all.extend(known.is_flushing.then(|| Input::Event(Event::Flushed(log.end()))));
    all.extend(log.placing.then_some(Input::Event(Event::SnapshotInstalled(fetched))));
}

pub(super) fn restarts(_: &State, all: &mut Vec<Input>) {
    all.extend([false, true].map(|is_damaged| Input::Restart { is_damaged }));
}

/// The link to this node opens or closes.
pub(super) fn link<const AT: usize>(state: &State, all: &mut Vec<Input>) {
    let event = if state.known.links[AT] { Event::Disconnected } else { Event::Connected };
    all.push(Input::Event(event(id(AT))));
}

fn vote_response(state: &State, granted: bool) -> VoteResponse {
    let pre_vote = state.known.round.is_none_or(|it| it.is_pre_vote);
    VoteResponse { epoch: state.machine.epoch(), leader: None, granted, pre_vote, error: None }
}

pub(super) fn grant(state: &State, from: usize) -> Input {
    received(from, Message::VoteResponse(vote_response(state, true)))
}

/// The last voters grant the request, also twice and after a refusal.
pub(super) fn grants(state: &State, all: &mut Vec<Input>) {
    let voters = other_voters(state).filter(|&at| at > ME && state.known.round.is_some());
    all.extend(voters.map(|from| grant(state, from)));
}

/// They grant only pre-votes. A node that lacks committed records is not elected (Q3).
pub(super) fn pre_votes(state: &State, all: &mut Vec<Input>) {
    if state.known.round.is_some_and(|it| it.is_pre_vote) {
        grants(state, all);
    }
}

/// They refuse the request, also after a grant.
pub(super) fn refusals(state: &State, all: &mut Vec<Input>) {
    let voters = other_voters(state).filter(|&at| at > ME && state.known.round.is_some());
    all.extend(
        voters.map(|from| received(from, Message::VoteResponse(vote_response(state, false)))),
    );
}

/// Responses of another epoch or round, with an error, or that name a leader.
pub(super) fn odd_responses(state: &State, all: &mut Vec<Input>) {
    let ([last, _, next], leader) = (epochs(state), Some(id(LEADER)));
    let granted = vote_response(state, true);
    let responses = [
        VoteResponse { epoch: last, ..granted },
        VoteResponse { epoch: next, ..granted },
        VoteResponse { epoch: next, leader, ..granted },
        VoteResponse { pre_vote: !granted.pre_vote, ..granted },
        VoteResponse { error: Some(ErrorCode::InvalidVoterKey), ..granted },
        VoteResponse { leader, ..granted },
        VoteResponse { leader, granted: false, ..granted },
        VoteResponse { leader: Some(id(ME)), granted: false, ..granted },
    ];
    all.extend(responses.map(|it| received(0, Message::VoteResponse(it))));
}

/// A request with the same log as this node's.
fn vote(state: &State, candidate: usize, epoch: Epoch) -> Vote {
    let (last_epoch, end) = (Epoch(state.log.last_epoch()), state.log.end());
    Vote { epoch, candidate: key(candidate), voter: key(ME), last_epoch, end, pre_vote: false }
}

/// Another node campaigns in this epoch or the next, with a complete log or a shorter one.
pub(super) fn rivals(state: &State, all: &mut Vec<Input>) {
    for epoch in epochs(state).into_iter().filter(|it| it.0 > state.log.last_epoch()) {
        let complete = vote(state, LEADER, epoch);
        let votes = [complete, Vote { end: complete.end.plus(-1), ..complete }];
        all.extend(votes.map(|it| received(LEADER, Message::Vote(it))));
    }
}

/// Requests for votes and pre-votes of two candidates, with logs of any epoch and length, and with a new disk.
pub(super) fn candidates(state: &State, all: &mut Vec<Input>) {
    for (epoch, pre_vote) in epochs(state).into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let same = Vote { pre_vote, ..vote(state, LEADER, epoch) };
        let with_log = |epochs, records| Vote {
            last_epoch: Epoch(same.last_epoch.0 + epochs),
            end: same.end.plus(records),
            ..same
        };
        let other = Vote { candidate: key(0), ..same };
        let wiped = Vote { candidate: second_key(LEADER), ..same };
        let votes = [same, other, wiped, with_log(0, -1), with_log(-1, 1), with_log(1, -1)];
        let possible =
            votes.into_iter().filter(|it| it.last_epoch.0 < epoch.0 + i32::from(pre_vote));
        all.extend(possible.map(|it| received(index(it.candidate.id), Message::Vote(it))));
    }
}

/// The leader resigns, with this node as its first or its last successor.
pub(super) fn resignations(state: &State, all: &mut Vec<Input>) {
    for epoch in epochs(state) {
        for order in [[ME, 0, WITNESS], [WITNESS, 0, ME]] {
            let voters = state.machine.voters();
            let successors = order.into_iter().map(|at| voters[at]).collect();
            let end = EndQuorumEpoch { epoch, leader: id(LEADER), successors };
            all.push(received(LEADER, Message::EndQuorumEpoch(end)));
        }
    }
}

/// The leader's process ends.
pub(super) fn deaths(state: &State, all: &mut Vec<Input>) {
    all.extend(state.follows().then_some(Input::Event(Event::PeerGone(id(LEADER)))));
}

/// A controller that does not lead names the leader of an epoch.
pub(super) fn hints(state: &State, all: &mut Vec<Input>) {
    let (offset, last_epoch) = (state.log.end(), Epoch(state.log.last_epoch()));
    for epoch in epochs(state).into_iter().filter(|_| state.known.links[WITNESS]) {
        let (leader, outcome) =
            (Some(id(LEADER)), FetchOutcome::Refused(ErrorCode::NotLeaderOrFollower));
        let response = FetchResponse { epoch, leader, offset, last_epoch, outcome };
        all.push(received(WITNESS, Message::FetchResponse(response)));
    }
}

pub(super) fn voter_mask(voters: &[usize]) -> VoterMask {
    VoterMask::of(voters.iter().map(|&at| key(at).directory.0 as u8))
}

/// The leader's record at an offset. The first voter is removed, then this node. A voter gets new endpoints, and this
/// node is added again.
fn history(offset: Offset) -> Option<Record> {
    let (with, without) = (voter_mask(&[ME, LEADER, WITNESS]), voter_mask(&[LEADER, WITNESS]));
    let sets = [with, without, without, with];
    sets.get(offset.0 as usize).map(|&voters| Record::voters(Epoch(1), voters))
}

fn fetch_response(fetch: &Fetch, outcome: FetchOutcome<Run>) -> Input {
    let Fetch { epoch, offset, last_epoch, .. } = *fetch;
    let response = FetchResponse { epoch, leader: Some(id(LEADER)), offset, last_epoch, outcome };
    received(LEADER, Message::FetchResponse(response))
}

/// The leader has nothing new.
pub(super) fn heartbeats(state: &State, all: &mut Vec<Input>) {
    if let Some(Message::Fetch(fetch)) = &state.known.request {
        let high_watermark = fetch.high_watermark;
        all.push(fetch_response(fetch, FetchOutcome::Records { batch: None, high_watermark }));
    }
}

/// The leader sends the next record of its [`history`], any later snapshot, or the next chunk. The last chunk can be empty.
pub(super) fn copies(State { log, known, .. }: &State, all: &mut Vec<Input>) {
    match known.request.as_ref().filter(|_| known.links[LEADER]) {
        Some(Message::Fetch(fetch)) => {
            let batch = history(fetch.offset).map(|it| Run::one(fetch.offset, it));
            all.push(fetch_response(
                fetch,
                FetchOutcome::Records { batch, high_watermark: fetch.offset },
            ));
            let later = (fetch.offset.0..).map(Offset).take_while(|&at| history(at).is_some());
            let snapshots = later.map(|last| SnapshotId { end: last.plus(1), epoch: Epoch(1) });
            let offered = snapshots.filter(|_| !log.placing).map(FetchOutcome::Snapshot);
            all.extend(offered.map(|outcome| fetch_response(fetch, outcome)));
        }
        Some(&Message::FetchSnapshot(FetchSnapshot { epoch, snapshot, position, .. })) => {
            let (at, leader) = (Offset(position as i64), Some(id(LEADER)));
            let record = history(at).filter(|_| at < snapshot.end);
            let bytes = record.map_or(Run::empty(at), |it| Run::one(at, it));
            let chunks = [(false, record.is_some()), (true, bytes.end() == snapshot.end)];
            for chunk in chunks.into_iter().filter(|it| it.1).map(|(last, _)| Ok((bytes, last))) {
                let response = FetchSnapshotResponse { epoch, leader, snapshot, position, chunk };
                all.push(received(LEADER, Message::FetchSnapshotResponse(response)));
            }
        }
        _ => {}
    }
}

fn fetch(state: &State, from: usize, offset: Offset, last_epoch: i32) -> Input {
    let (epoch, high_watermark) = (state.machine.epoch(), state.machine.high_watermark());
    let (replica, last_epoch) = (key(from), Epoch(last_epoch));
    received(from, Message::Fetch(Fetch { epoch, replica, offset, last_epoch, high_watermark }))
}

/// This node fetches from any offset in the leader's epoch, and never goes back.
pub(super) fn fetches<const FROM: usize>(state: &State, all: &mut Vec<Input>) {
    let (term, records) = (&state.known.term, state.log.full_log());
    let first = term.ends[FROM].unwrap_or(term.start);
    for offset in (first.0..=records.end().0).map(Offset).filter(|_| state.machine.is_leader()) {
        let last_epoch = records.at(offset.plus(-1)).map_or(0, Record::epoch);
        all.push(fetch(state, FROM, offset, last_epoch));
    }
}

/// A voter with any log that a leader of these epochs can have written.
pub(super) fn odd_logs(state: &State, all: &mut Vec<Input>) {
    if !state.machine.is_leader() {
        return;
    }
    let (now, start) = (state.machine.epoch().0, state.known.term.start);
    all.push(fetch(state, LEADER, Offset::ZERO, 0));
    for offset in (1..=state.log.end().0 + 1).map(Offset) {
        let last_epochs = (1..=now).filter(|&epoch| epoch < now || offset > start);
        all.extend(last_epochs.map(|epoch| fetch(state, LEADER, offset, epoch)));
    }
}

fn is_active(State { machine, known, .. }: &State) -> bool {
    machine.is_leader() && machine.high_watermark() > known.term.start
}

pub(super) fn proposals(state: &State, all: &mut Vec<Input>) {
    let batch = Run::one(state.log.end(), Record::data(state.machine.epoch(), 0));
    all.extend(is_active(state).then_some(Input::Event(Event::Propose(batch))));
}

pub(super) fn snapshots(state: &State, all: &mut Vec<Input>) {
    let (end, epoch) = (state.machine.high_watermark(), state.machine.epoch());
    let is_due = is_active(state) && state.log.snapshot().is_none();
    all.extend(is_due.then_some(Input::Event(Event::SnapshotWritten(SnapshotId { end, epoch }))));
}

/// The first change of the epoch: the first node is added, or the leader is removed.
pub(super) fn changes(state: &State, all: &mut Vec<Input>) {
    let is_first = state.machine.voters_at() < Some(state.known.term.start);
    if is_active(state) && is_first && state.known.term.change.is_none() {
        let changes = [VoterChange::Add(key(0)), VoterChange::Remove(key(ME))];
        all.extend(
            changes.map(|change| Input::Event(Event::ChangeVoters { id: CHANGE_ID, change })),
        );
    }
}

/// One of the first `NODES` nodes is added or removed, or the leader gets new endpoints. A change in progress times out.
pub(super) fn any_change<const NODES: usize>(state: &State, all: &mut Vec<Input>) {
    let State { machine, known, .. } = state;
    if known.term.change.is_some() {
        return all.push(Input::Event(Event::Timeout(Timer::VoterChange)));
    }
    if !is_active(state) || machine.voters_at() >= Some(machine.high_watermark()) {
        return;
    }
    let toggled = (0..NODES).map(key).filter(|&node| machine.voters() != [node]).map(|node| {
        if state.is_voter(node.id) { VoterChange::Remove(node) } else { VoterChange::Add(node) }
    });
    let changes = toggled.chain([VoterChange::Update(key(ME))]);
    all.extend(changes.map(|change| Input::Event(Event::ChangeVoters { id: CHANGE_ID, change })));
}

/// Fetches from the log's end that must not count: of another epoch, from another disk, and after other records.
pub(super) fn false_progress(state: &State, all: &mut Vec<Input>) {
    let State { machine, log, known, .. } = state;
    let ([last, epoch, next], high_watermark) = (epochs(state), machine.high_watermark());
    for from in [0, WITNESS].into_iter().filter(|_| known.term.change.is_some()) {
        let right = Fetch {
            epoch,
            replica: key(from),
            offset: log.end(),
            last_epoch: epoch,
            high_watermark,
        };
        let wrong = [
            Fetch { epoch: last, ..right },
            Fetch { epoch: next, ..right },
            Fetch { replica: second_key(from), ..right },
            Fetch { last_epoch: last, ..right },
        ];
        all.extend(wrong.map(|fetch| received(from, Message::Fetch(fetch))));
        // The records after a snapshot are still to come.
        if let Some(snapshot) = log.snapshot().filter(|_| !state.is_voter(id(from))) {
            let chunk = FetchSnapshot { epoch, replica: key(from), snapshot, position: 0 };
            all.push(received(from, Message::FetchSnapshot(chunk)));
        }
    }
}

/// A voter campaigns against this leader in the next epoch.
pub(super) fn usurpers(state: &State, all: &mut Vec<Input>) {
    let [.., next] = epochs(state);
    let rival = other_voters(state).next().filter(|_| state.machine.is_leader());
    all.extend(rival.map(|from| received(from, Message::Vote(vote(state, from, next)))));
}
