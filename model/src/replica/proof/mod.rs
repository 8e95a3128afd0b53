//! Checks a replica's step against the steps of `model/proofs/replication` ([`crate::proof`]).
//!
//! One step of the machine can be several of the proof: a leader takes a fetch, proposes a member, commits and
//! acknowledges. So each function here looks for the change that one of those steps makes, and requires its conditions.
//! Every change of a [`State`] belongs to one of them.

mod follower;
mod leader;

use crate::inline::InlineVec;
use crate::limits::MAX_REPLICAS;
use crate::log::Log;
use crate::metadata::IsrProposal;
use crate::proof::{assume, require};
use crate::{BrokerEpoch, EpochEnd, LeaderEpoch, NodeId, Offset, Rules};

use super::role::Role;
use super::{
    Acks, DataLog, Effect, Event, Fetch, FetchOutcome, FetchPosition, Objection, Origin, Replica,
    RequestId, View,
};

/// What the proof knows of a replica.
pub(super) struct State {
    me: NodeId,
    view: View,
    /// The log's end when this broker began to lead, while it leads.
    epoch_start: Option<Offset>,
    /// It leads after an unclean election.
    is_stand_in: bool,
    high_watermark: Offset,
    positions: InlineVec<Position, MAX_REPLICAS>,
    /// The proposal whose members the high watermark waits for.
    proposal: Option<IsrProposal>,
    /// The requests that wait for a flush, and for no commit.
    weak_requests: Vec<(RequestId, Offset)>,
    /// The requests that wait for a commit, with the ends of their records.
    strong_requests: Vec<(RequestId, Offset)>,
    /// The follower for which it has resigned in this epoch.
    successor: Option<(NodeId, BrokerEpoch)>,
    /// False with Kafka's rules.
    may_object: bool,
    is_mirror: bool,
    start: Offset,
    end: Offset,
    flushed: Offset,
    last_epoch: LeaderEpoch,
}

/// How far a leader believes that a follower has its log.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
struct Position {
    follower: NodeId,
    broker_epoch: BrokerEpoch,
    end: Offset,
}

/// An event without its records, and with what the log said about it before the step.
pub(super) enum Input {
    View(View),
    Append {
        request: RequestId,
        acks: Acks,
        is_mirrored: bool,
    },
    /// `shared` is the leader's part of the follower's last epoch.
    Fetch {
        fetch: Fetch,
        shared: EpochEnd,
    },
    /// `shared` is the follower's part of the epoch that the leader names.
    Fetched {
        leader: NodeId,
        position: FetchPosition,
        outcome: FetchOutcome<()>,
        shared: EpochEnd,
    },
    Objection {
        follower: NodeId,
        broker_epoch: BrokerEpoch,
        objection: Objection,
    },
    /// The controller has refused a member of the proposal for this partition epoch.
    Refusal(LeaderEpoch, crate::PartitionEpoch),
    Overruled,
    Other,
}

/// One step of the machine.
pub(super) struct Step<'a> {
    pub before: State,
    pub input: Input,
    pub after: State,
    pub effects: &'a [Effect],
}

impl State {
    #[inline(never)]
    pub(super) fn of<R: Rules>(replica: &Replica<R>, log: &impl Log) -> State {
        let leader = match &replica.role {
            Role::Leader(leader) => Some(leader),
            Role::Idle | Role::Follower(_) => None,
        };
        let known = replica.followers.iter().filter(|it| it.fetched && leader.is_some());
        let resigned = replica.health.resigned;
        State {
            me: replica.me,
            view: replica.view,
            epoch_start: leader.map(|it| it.epoch_start),
            is_stand_in: leader.and_then(|it| it.unconfirmed).is_some_and(|it| !it.was_eligible),
            high_watermark: replica.high_watermark,
            positions: known
                .map(|it| Position {
                    follower: it.node,
                    broker_epoch: it.broker_epoch,
                    end: it.end,
                })
                .collect(),
            proposal: leader.and_then(|it| it.proposal.proposed().copied()),
            weak_requests: leader.map(|it| it.waiting.flush.requests()).unwrap_or_default(),
            strong_requests: leader.map(|it| it.waiting.commit.requests()).unwrap_or_default(),
            successor: resigned
                .filter(|(epoch, ..)| *epoch == replica.view.partition.leader_epoch)
                .map(|(_, holder, epoch)| (holder, epoch)),
            may_object: replica.rules.compares_logs(),
            is_mirror: replica.is_mirror,
            start: log.start(),
            end: log.end(),
            flushed: log.flushed(),
            last_epoch: LeaderEpoch(log.last_epoch()),
        }
    }

    fn epoch(&self) -> LeaderEpoch {
        self.view.partition.leader_epoch
    }

    fn leads(&self) -> bool {
        self.epoch_start.is_some()
    }

    /// The end of what survives a crash. Without `before-ack` that is all of the log, and a power failure counts as a lost disk.
    fn durable(&self) -> Offset {
        if self.view.flush_before_ack { self.flushed.min(self.end) } else { self.end }
    }

    fn position_of(&self, follower: NodeId) -> Option<&Position> {
        self.positions.iter().find(|it| it.follower == follower)
    }

    /// Whether the leader knows that `member` has its log up to `end`.
    fn has_reached(&self, member: NodeId, end: Offset) -> bool {
        member == self.me || self.position_of(member).is_some_and(|it| it.end >= end)
    }
}

impl Input {
    #[inline(never)]
    pub(super) fn of<L: DataLog>(event: &Event<L::Batch>, log: &L) -> Input {
        match event {
            Event::View(view) => Input::View(**view),
            &Event::Append { request, acks, origin, .. } => Input::Append {
                request,
                acks,
                is_mirrored: matches!(origin, Origin::Mirror { .. }),
            },
            &Event::Fetch(fetch) => {
                Input::Fetch { fetch, shared: log.end_of_epoch(fetch.position.last_epoch.0) }
            }
            Event::Fetched { leader, answer } => {
                let named = match answer.outcome {
                    FetchOutcome::Diverging(end) => end.epoch,
                    FetchOutcome::Shorter(other) if other.kept.epoch >= 0 => other.kept.epoch,
                    _ => log.last_epoch(),
                };
                let (outcome, shared) = (answer.outcome.map(&mut |_| ()), log.end_of_epoch(named));
                Input::Fetched { leader: *leader, position: answer.position, outcome, shared }
            }
            &Event::Objection { follower, broker_epoch, objection } => {
                Input::Objection { follower, broker_epoch, objection }
            }
            &Event::AlterPartitionResponse {
                leader_epoch,
                partition_epoch,
                answer: Some(Err(crate::ErrorCode::IneligibleReplica)),
            } => Input::Refusal(leader_epoch, partition_epoch),
            Event::Overruled { .. } => Input::Overruled,
            _ => Input::Other,
        }
    }
}

impl Step<'_> {
    pub(super) fn check(&self) {
        self.replay_metadata();
        self.change_log();
        self.take_fetch();
        self.forget_followers();
        self.answer_fetch();
        self.propose_members();
        self.withdraw_proposal();
        self.commit();
        self.acknowledge();
        self.resign();
        self.fetch();
        self.learn_high_watermark();
        self.offer_to_lead();
    }

    /// Whether the broker leads the same epoch before and after.
    fn leads_on(&self) -> bool {
        self.before.leads() && self.after.leads() && self.before.epoch() == self.after.epoch()
    }

    fn replay_metadata(&self) {
        let Step { before, after, .. } = self;
        let is_replayed = match self.input {
            Input::View(view) => {
                [view.partition, before.view.partition].contains(&after.view.partition)
                    && after.view.min_isr == view.min_isr
            }
            _ => after.view == before.view,
        };
        assume("the controller has written a replica's metadata", is_replayed);
        let version = |state: &State| (state.epoch(), state.view.partition.partition_epoch);
        require("a replica takes no older metadata", version(after) >= version(before));
        if !after.leads() {
            return;
        }
        require(
            "a replica leads only if the metadata names it",
            after.view.partition.leader == Some(after.me),
        );
        require(
            "a replica begins to lead only in a new epoch",
            before.leads() || after.epoch() > before.epoch(),
        );
        let start = if self.leads_on() { before.epoch_start } else { Some(after.end) };
        require("an epoch starts at the end of the leader's log", after.epoch_start == start);
        require(
            "a new leader knows no follower's position",
            self.leads_on() || after.positions.is_empty(),
        );
    }

    /// The log changes by a leader's append, by a resignation, or by a follower's step.
    fn change_log(&self) {
        let Step { before, after, .. } = self;
        if (before.end, before.last_epoch) == (after.end, after.last_epoch) {
            return;
        }
        match self.input {
            Input::Append { .. } => self.append(),
            Input::Objection { .. } if after.successor.is_some() => {}
            _ if after.end > before.end => self.append_fetched(),
            _ => self.truncate(),
        }
    }
}
