//! Each condition can fail. The known bugs in `model/check/src/quorum/mutations.rs` break the ones that are not here.

use super::state::{LogEnd, Part, ReceivedFetch, Response};
use super::{Input, LeadersEnd, Repair, Restart, State, Step};
use crate::inline::InlineVec;
use crate::proof::Findings;
use crate::raft::voters::VoterSet;
use crate::raft::{
    Effect, Fetch, FetchOutcome, FetchResponse, Gate, Message, SnapshotId, StoredState, Vote,
    VoteResponse, Voters,
};
use crate::{DirectoryId, Epoch, EpochEnd, NodeId, Offset, ReplicaKey};

const EPOCH: Epoch = Epoch(2);
const NEXT_EPOCH: Epoch = Epoch(3);
const END: LogEnd = LogEnd { last_epoch: EPOCH, offset: Offset(4) };

/// A step of node 1, of three voters.
struct Case {
    before: State,
    input: Input,
    after: State,
    effects: Vec<Effect<()>>,
    truncated_to: Option<Offset>,
}

impl Case {
    fn of(node: fn() -> State, input: Input) -> Case {
        Case { before: node(), input, after: node(), effects: Vec::new(), truncated_to: None }
    }

    fn send(&mut self, message: Message<()>) {
        self.effects.push(Effect::Send { to: NodeId(2), message, gate: Gate::Stored });
    }

    /// The node enters the next epoch, and votes in it.
    fn store_vote(&mut self, candidate: ReplicaKey) {
        let stored = StoredState { epoch: NEXT_EPOCH, leader: None, vote: Some(candidate) };
        self.after.epoch = stored.epoch;
        self.after.vote = stored.vote;
        self.effects.push(Effect::Store(stored));
    }

    fn broken_condition(self) -> Option<&'static str> {
        let Case { before, input, after, effects, truncated_to } = self;
        Step { before, input, after, effects: &effects, truncated_to }.check();
        Findings::take().broken
    }
}

/// The step is one of the proof, and after the mistake it breaks this condition.
#[track_caller]
fn assert_breaks(condition: &str, step: fn() -> Case, mistake: impl FnOnce(&mut Case)) {
    assert_eq!(step().broken_condition(), None);
    let mut wrong = step();
    mistake(&mut wrong);
    assert_eq!(wrong.broken_condition(), Some(condition));
}

fn key(id: i32) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: DirectoryId(id as u128) }
}

/// Its log has one record of epoch 1, and three of epoch 2.
fn follower() -> State {
    let voters: Voters = (1..=3).map(key).collect();
    State {
        me: key(1),
        epoch: EPOCH,
        vote: None,
        part: Part::Other,
        high_watermark: Offset(2),
        voters_in_force: voters,
        voters,
        voters_at: Some(Offset::ZERO),
        start: Offset::ZERO,
        end: END,
        flushed: END.offset,
        earlier_epochs_end: Offset(1),
        snapshot: None,
        is_damaged: false,
    }
}

fn candidate() -> State {
    let part = Part::Candidate { votes: VoterSet::of(0) };
    let earlier_epochs_end = END.offset;
    State { epoch: NEXT_EPOCH, vote: Some(key(1)), part, earlier_epochs_end, ..follower() }
}

fn leader() -> State {
    State { part: leading([0, 0, 0]), ..follower() }
}

fn leading(positions: [i64; 3]) -> Part {
    Part::Leader { positions: InlineVec::from_iter(positions.map(Offset)) }
}

fn request(candidate: i32, voter: i32) -> Vote {
    Vote {
        epoch: NEXT_EPOCH,
        candidate: key(candidate),
        voter: key(voter),
        last_epoch: EPOCH,
        end: END.offset,
        pre_vote: false,
    }
}

const GRANTED: VoteResponse =
    VoteResponse { epoch: NEXT_EPOCH, leader: None, granted: true, pre_vote: false, error: None };

fn fetch(replica: i32, end: LogEnd) -> Fetch {
    let LogEnd { last_epoch, offset } = end;
    Fetch { epoch: EPOCH, replica: key(replica), offset, last_epoch, high_watermark: Offset::ZERO }
}

fn votes() -> Case {
    let mut step = Case::of(follower, Input::VoteRequest(request(2, 1)));
    step.store_vote(key(2));
    step.send(Message::VoteResponse(GRANTED));
    step
}

fn stands() -> Case {
    let mut step = Case { after: candidate(), ..Case::of(follower, Input::Other) };
    step.store_vote(key(1));
    step.send(Message::Vote(request(1, 2)));
    step
}

fn counts() -> Case {
    let mut step = Case::of(candidate, Input::VoteResponse(NodeId(2), GRANTED));
    step.after.part = Part::Candidate { votes: VoterSet::of(0) | VoterSet::of(1) };
    step
}

fn wins() -> Case {
    let mut step = counts();
    step.after.part = leading([0, 0, 0]);
    step.after.end = LogEnd { last_epoch: NEXT_EPOCH, offset: Offset(5) };
    step
}

fn appends() -> Case {
    let mut step = Case::of(leader, Input::Other);
    step.after.end.offset = Offset(5);
    step
}

fn removes_a_voter() -> Case {
    let mut step = appends();
    step.after.voters.remove(2);
    step.after.voters_in_force = step.after.voters;
    step.after.voters_at = Some(END.offset);
    step
}

/// The leader answers a fetch of node 2, whose log ends at offset 2 in this epoch.
fn answers(last_epoch: Epoch, end_of_epoch: EpochEnd, outcome: FetchOutcome<()>) -> Case {
    let offset = Offset(2);
    let agrees = end_of_epoch.end >= offset;
    let fetch = fetch(2, LogEnd { last_epoch, offset });
    let mut step = Case::of(leader, Input::Fetch(ReceivedFetch { fetch, agrees, end_of_epoch }));
    let response = FetchResponse { epoch: EPOCH, leader: None, offset, last_epoch, outcome };
    step.send(Message::FetchResponse(response));
    step
}

fn takes_a_fetch() -> Case {
    let records = FetchOutcome::Records { batch: None, high_watermark: Offset(2) };
    let mut step = answers(EPOCH, EpochEnd { epoch: EPOCH.0, end: END.offset }, records);
    step.after.part = leading([0, 2, 0]);
    step
}

fn reports_a_divergence() -> Case {
    let end_of_epoch = EpochEnd { epoch: 1, end: Offset(1) };
    answers(Epoch(1), end_of_epoch, FetchOutcome::Diverging(end_of_epoch))
}

fn takes_records() -> Case {
    let high_watermark = Some(Offset(2));
    let response = Response { epoch: EPOCH, asked: END, high_watermark, divergence: None };
    let mut step = Case::of(follower, Input::Response(response));
    step.after.end.offset = Offset(5);
    step.after.flushed = Offset(5);
    step.send(Message::Fetch(fetch(1, step.after.end)));
    step
}

fn truncates() -> Case {
    let divergence = Some(Offset(3));
    let response = Response { epoch: EPOCH, asked: END, high_watermark: None, divergence };
    let mut step = Case::of(follower, Input::Response(response));
    step.after.end.offset = Offset(3);
    step.truncated_to = divergence;
    step
}

fn installs_a_snapshot() -> Case {
    let snapshot = SnapshotId { end: Offset(3), epoch: EPOCH };
    let mut step = Case::of(follower, Input::SnapshotInstalled { snapshot, is_in_log: true });
    step.after.high_watermark = snapshot.end;
    step
}

fn received_fetch(step: &mut Case) -> &mut ReceivedFetch {
    let Input::Fetch(received) = &mut step.input else { panic!("the step has no fetch") };
    received
}

fn response(step: &mut Case) -> &mut Response {
    let Input::Response(response) = &mut step.input else { panic!("the step has no response") };
    response
}

#[test]
fn a_wrong_vote_is_found() {
    assert_breaks("a node votes only in its own epoch", votes, |step| {
        step.input = Input::VoteRequest(Vote { epoch: EPOCH, ..request(2, 1) });
    });
    assert_breaks("a node with a damaged log neither votes nor stands", votes, |step| {
        step.before.is_damaged = true;
    });
    assert_breaks("a vote is stored before a message tells of it", votes, |step| {
        step.effects.reverse();
    });
    assert_breaks("a vote answers a request of its candidate", votes, |step| {
        step.input = Input::VoteRequest(request(3, 1));
    });
}

#[test]
fn a_wrong_candidate_is_found() {
    assert_breaks("a node forgets its vote or stands only in a higher epoch", stands, |step| {
        step.before.epoch = NEXT_EPOCH;
    });
    assert_breaks("a candidate asks for votes with its own log", stands, |step| {
        step.before.end.offset = Offset(3);
    });
    assert_breaks("a candidate begins with no vote but its own", stands, |step| {
        step.after = counts().after;
    });
    assert_breaks("a candidate counts only granted votes, and no pre-votes", counts, |step| {
        step.input = Input::VoteResponse(NodeId(2), VoteResponse { pre_vote: true, ..GRANTED });
    });
    assert_breaks("a candidate counts only votes of its epoch", counts, |step| {
        step.input = Input::VoteResponse(NodeId(2), VoteResponse { epoch: EPOCH, ..GRANTED });
    });
    assert_breaks("only a candidate becomes leader", wins, |step| step.before.part = Part::Other);
    assert_breaks("a new leader knows no voter's position", wins, |step| {
        step.after.part = leading([0, 4, 0]);
    });
}

#[test]
fn a_wrong_change_of_a_leaders_log_is_found() {
    assert_breaks("only a leader appends new records", appends, |step| {
        step.before.part = Part::Other;
        step.after.part = Part::Other;
    });
    assert_breaks("a leader's new records have its epoch", wins, |step| step.after.end = END);
    assert_breaks("a change adds or removes one voter", removes_a_voter, |step| {
        step.after.voters.push(key(4));
    });
    assert_breaks("a leader's high watermark only rises", appends, |step| {
        step.after.high_watermark = Offset(1);
    });
    assert_breaks("a node moves its high watermark by itself only as the leader", votes, |step| {
        step.after.high_watermark = Offset(3);
    });
}

#[test]
fn a_wrong_answer_to_a_fetch_is_found() {
    assert_breaks("only the leader of its epoch answers a fetch", takes_a_fetch, |step| {
        received_fetch(step).fetch.epoch = Epoch(1);
    });
    assert_breaks(
        "a fetch counts only for the voter with its directory id",
        takes_a_fetch,
        |step| {
            received_fetch(step).fetch.replica.directory = DirectoryId(7);
        },
    );
    assert_breaks("a leader sends no more than its high watermark", takes_a_fetch, |step| {
        step.before.high_watermark = Offset(1);
        step.after.high_watermark = Offset(1);
    });
    assert_breaks("a response names the fetch that it answers", takes_a_fetch, |step| {
        received_fetch(step).fetch.last_epoch = Epoch(1);
    });
    assert_breaks(
        "a leader reports a divergence only for a log that does not agree",
        reports_a_divergence,
        |step| received_fetch(step).agrees = true,
    );
    assert_breaks(
        "a divergence is not before the end of the fetcher's last epoch",
        reports_a_divergence,
        |step| received_fetch(step).end_of_epoch.end = Offset(2),
    );
}

#[test]
fn a_wrong_follower_is_found() {
    assert_breaks("a fetch names the node's own epoch and log", takes_records, |step| {
        step.after.end = END;
    });
    assert_breaks("only a follower uses a response", takes_records, |step| {
        step.before.part = candidate().part;
    });
    assert_breaks("a follower uses only responses of its epoch", takes_records, |step| {
        response(step).epoch = Epoch(1);
    });
    assert_breaks(
        "a follower uses only responses to a fetch from the end of its log",
        takes_records,
        |step| response(step).asked.offset = Offset(3),
    );
    assert_breaks("a follower truncates nothing below its high watermark", truncates, |step| {
        step.before.high_watermark = END.offset;
    });
    assert_breaks(
        "a snapshot replaces only a log that lacks its records",
        installs_a_snapshot,
        |step| step.after.end.offset = Offset(3),
    );
    assert_breaks("a snapshot lowers no high watermark", installs_a_snapshot, |step| {
        step.before.high_watermark = END.offset;
    });
}

/// The condition that breaks if a node has stored a vote for node 2, and restarts with this mistake.
fn broken_by_restart(mistake: impl FnOnce(&mut Restart)) -> Option<&'static str> {
    let stored = StoredState { epoch: EPOCH, leader: None, vote: Some(key(2)) };
    let snapshot = Some(SnapshotId { end: Offset(2), epoch: EPOCH });
    let mut restart = Restart { stored, node: State { vote: stored.vote, snapshot, ..follower() } };
    mistake(&mut restart);
    restart.check();
    Findings::take().broken
}

#[test]
fn a_wrong_restart_is_found() {
    assert_eq!(broken_by_restart(|_| {}), None);
    assert_eq!(
        broken_by_restart(|restart| restart.stored.epoch = NEXT_EPOCH),
        Some("a restarted node is in its stored epoch")
    );
    assert_eq!(
        broken_by_restart(|restart| restart.node.vote = None),
        Some("a restarted node has its stored vote")
    );
    assert_eq!(
        broken_by_restart(|restart| restart.stored.epoch = Epoch(1)),
        Some("a restarted node has its stored vote"),
        "the vote is of an earlier epoch than the log"
    );
    assert_eq!(
        broken_by_restart(|restart| restart.node.high_watermark = END.offset),
        Some("a restarted node takes only its snapshot as committed")
    );
    assert_eq!(
        broken_by_restart(|restart| restart.node.part = leading([0, 0, 0])),
        Some("a restarted node is neither leader nor candidate")
    );
    assert_eq!(
        broken_by_restart(|restart| restart.node.voters.push(key(4))),
        Some("the voters in force are those of the log")
    );
}

/// The condition that breaks if a log that was longer counts as whole at its leader's end, with this mistake.
fn broken_by_repair(mistake: impl FnOnce(&mut Repair)) -> Option<&'static str> {
    let leaders_end = Some(LeadersEnd { epoch: EPOCH, end: END });
    let mut repair = Repair { node: follower(), former_end: Offset(6), leaders_end };
    mistake(&mut repair);
    repair.check();
    Findings::take().broken
}

#[test]
fn a_log_that_counts_as_whole_too_early_is_found() {
    let early = Some("a damaged log is whole only when flushed to its former end or its leader's");
    assert_eq!(broken_by_repair(|_| {}), None);
    assert_eq!(broken_by_repair(|repair| repair.leaders_end = None), early);
    assert_eq!(broken_by_repair(|repair| repair.node.flushed = Offset(3)), early);
    assert_eq!(broken_by_repair(|repair| repair.node.epoch = NEXT_EPOCH), early);
    assert_eq!(broken_by_repair(|repair| repair.node.end.offset = Offset(3)), early);
    let at_former_end = broken_by_repair(|repair| {
        repair.leaders_end = None;
        repair.former_end = END.offset;
    });
    assert_eq!(at_former_end, None);
}
