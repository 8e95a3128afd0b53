//! What the proof knows of a node and of an event.

use crate::inline::InlineVec;
use crate::limits::MAX_VOTERS;
use crate::log::{LogFacts, RaftLog, SnapshotId, Voters};
use crate::raft::role::Role;
use crate::raft::voters::VoterSet;
use crate::raft::{Event, Fetch, FetchOutcome, FetchResponse, Message, Quorum, Vote, VoteResponse};
use crate::{Epoch, EpochEnd, NodeId, Offset, ReplicaKey};

/// A node and its log.
pub(in crate::raft) struct State {
    pub(super) me: ReplicaKey,
    pub(super) epoch: Epoch,
    pub(super) vote: Option<ReplicaKey>,
    pub(super) part: Part,
    pub(super) high_watermark: Offset,
    /// The voters that the machine uses. [`Part`] names them by their places here.
    pub(super) voters_in_force: Voters,
    /// The voters according to the log, and the offset of their record.
    pub(super) voters: Voters,
    pub(super) voters_at: Option<Offset>,
    pub(super) start: Offset,
    pub(super) end: LogEnd,
    pub(super) flushed: Offset,
    /// The log has no record of an earlier epoch than the node's from here on.
    pub(super) earlier_epochs_end: Offset,
    pub(super) snapshot: Option<SnapshotId>,
    pub(super) is_damaged: bool,
}

/// The roles that the proof tells apart.
pub(super) enum Part {
    Candidate { votes: VoterSet },
    Leader { positions: InlineVec<Offset, MAX_VOTERS> },
    Other,
}

/// The end of a log. The more complete of two logs has the greater one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogEnd {
    pub last_epoch: Epoch,
    pub offset: Offset,
}

impl LogEnd {
    pub(super) fn of_candidate(request: &Vote) -> LogEnd {
        LogEnd { last_epoch: request.last_epoch, offset: request.end }
    }

    pub(super) fn of_fetcher(fetch: &Fetch) -> LogEnd {
        LogEnd { last_epoch: fetch.last_epoch, offset: fetch.offset }
    }

    pub(super) fn of_snapshot(snapshot: SnapshotId) -> LogEnd {
        LogEnd { last_epoch: snapshot.epoch, offset: snapshot.end }
    }
}

/// An event without its records, and with what the log said about it before the step.
#[derive(Clone, Copy)]
pub(in crate::raft) enum Input {
    Started,
    VoteRequest(Vote),
    VoteResponse(NodeId, VoteResponse),
    Fetch(ReceivedFetch),
    Response(Response),
    SnapshotInstalled { snapshot: SnapshotId, is_in_log: bool },
    Other,
}

#[derive(Clone, Copy)]
pub(in crate::raft) struct ReceivedFetch {
    pub(super) fetch: Fetch,
    /// The receiver's log begins with the fetcher's.
    pub(super) agrees: bool,
    /// Where the fetcher's last epoch ends in the receiver's log.
    pub(super) end_of_epoch: EpochEnd,
}

/// A response to a fetch.
#[derive(Clone, Copy)]
pub(in crate::raft) struct Response {
    pub(super) epoch: Epoch,
    pub(super) asked: LogEnd,
    /// The leader's, if the logs agree.
    pub(super) high_watermark: Option<Offset>,
    /// If they diverge: the offset behind which they have nothing in common.
    pub(super) divergence: Option<Offset>,
}

impl State {
    #[inline(never)]
    pub(in crate::raft) fn of<R>(quorum: &Quorum<R>, log: &impl RaftLog) -> State {
        let LogFacts { voters: record, is_damaged } = log.facts();
        State {
            me: quorum.me,
            epoch: quorum.epoch,
            vote: quorum.vote,
            part: match &quorum.role {
                Role::Candidate { tally } => Part::Candidate { votes: tally.granted },
                Role::Leader(leader) => Part::Leader { positions: leader.ends },
                _ => Part::Other,
            },
            high_watermark: quorum.high_watermark,
            voters_in_force: quorum.voters,
            voters: record.map_or(quorum.configured, |record| record.voters),
            voters_at: record.map(|record| record.offset),
            start: log.start(),
            end: LogEnd { last_epoch: Epoch(log.last_epoch()), offset: log.end() },
            flushed: log.flushed(),
            earlier_epochs_end: log.end_of_epoch(quorum.epoch.0.saturating_sub(1)).end,
            snapshot: log.snapshot(),
            is_damaged,
        }
    }

    pub(super) fn is_leader(&self) -> bool {
        matches!(self.part, Part::Leader { .. })
    }

    pub(super) fn is_candidate(&self) -> bool {
        matches!(self.part, Part::Candidate { .. })
    }

    pub(super) fn is_voter(&self) -> bool {
        self.voters.iter().any(|&voter| names(voter, self.me))
    }

    /// Whether this node is a candidate that has counted the vote of `voter`.
    pub(super) fn has_vote_of(&self, voter: ReplicaKey) -> bool {
        let Part::Candidate { votes } = self.part else { return false };
        self.place_of(voter).is_some_and(|place| votes.contains(place))
    }

    /// How far this node, as the leader, believes that `voter` has flushed its log.
    pub(super) fn position_of(&self, voter: ReplicaKey) -> Offset {
        match (&self.part, self.place_of(voter)) {
            (Part::Leader { positions }, Some(place)) => positions[place],
            _ => Offset::ZERO,
        }
    }

    fn place_of(&self, voter: ReplicaKey) -> Option<usize> {
        self.voters_in_force.iter().position(|&other| other == voter)
    }

    /// Whether the record before `offset` is of the node's epoch.
    pub(super) fn has_own_record_before(&self, offset: Offset) -> bool {
        let is_in_snapshot = self
            .snapshot
            .is_some_and(|snapshot| snapshot.epoch == self.epoch && snapshot.end <= offset);
        self.end.last_epoch == self.epoch
            && offset <= self.end.offset
            && (offset > self.earlier_epochs_end || is_in_snapshot)
    }

    pub(super) fn snapshot_end(&self) -> Offset {
        self.snapshot.map_or(Offset::ZERO, |snapshot| snapshot.end)
    }
}

/// Whether `voter` stands for `node`. A voter of a static quorum has no directory id.
pub(super) fn names(voter: ReplicaKey, node: ReplicaKey) -> bool {
    voter == node || (voter.id == node.id && voter.directory.is_zero())
}

pub(super) fn is_majority(voters: &[ReplicaKey], is_member: impl Fn(ReplicaKey) -> bool) -> bool {
    2 * voters.iter().filter(|&&voter| is_member(voter)).count() > voters.len()
}

impl Input {
    #[inline(never)]
    pub(in crate::raft) fn of<L: RaftLog>(event: &Event<L::Batch>, log: &L) -> Input {
        match *event {
            Event::Started => Input::Started,
            Event::Received { message: Message::Vote(vote), .. } => Input::VoteRequest(vote),
            Event::Received { from, message: Message::VoteResponse(response) } => {
                Input::VoteResponse(from, response)
            }
            Event::Received { message: Message::Fetch(fetch), .. }
            | Event::ParkExpired { fetch, .. } => Input::Fetch(ReceivedFetch {
                fetch,
                agrees: has(log, LogEnd::of_fetcher(&fetch)),
                end_of_epoch: log.end_of_epoch(fetch.last_epoch.0),
            }),
            Event::Received { message: Message::FetchResponse(ref response), .. } => {
                Input::Response(Response::of(response, log))
            }
            Event::SnapshotInstalled(snapshot) => {
                let is_in_log =
                    snapshot.end <= log.start() || has(log, LogEnd::of_snapshot(snapshot));
                Input::SnapshotInstalled { snapshot, is_in_log }
            }
            _ => Input::Other,
        }
    }
}

impl Response {
    fn of<L: RaftLog>(response: &FetchResponse<L::Batch>, log: &L) -> Response {
        let high_watermark = match response.outcome {
            FetchOutcome::Records { high_watermark, .. } => Some(high_watermark),
            _ => None,
        };
        let divergence = match response.outcome {
            FetchOutcome::Diverging(leaders) => {
                let own = log.end_of_epoch(leaders.epoch);
                Some(leaders.end.min(own.end))
            }
            _ => None,
        };
        let asked = LogEnd { last_epoch: response.last_epoch, offset: response.offset };
        Response { epoch: response.epoch, asked, high_watermark, divergence }
    }
}

/// Whether the epochs of `log` show that it begins with the log that has this end.
fn has(log: &impl RaftLog, other: LogEnd) -> bool {
    if other.offset <= log.start() {
        let as_snapshot = SnapshotId { end: other.offset, epoch: other.last_epoch };
        return other.offset == Offset::ZERO || log.snapshot() == Some(as_snapshot);
    }
    let own = log.end_of_epoch(other.last_epoch.0);
    own.epoch == other.last_epoch.0 && own.end >= other.offset
}
