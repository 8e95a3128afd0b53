//! What the proof knows of a replica.

use crate::inline::InlineVec;
use crate::limits::MAX_REPLICAS;
use crate::log::Log;
use crate::metadata::IsrProposal;
use crate::replica::role::Role;
use crate::replica::waiting::OpenRequest;
use crate::replica::{FetchPosition, Replica, View};
use crate::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch, Rules};

/// A replica and its log, before or after a step.
pub(in crate::replica) struct State {
    pub(super) me: NodeId,
    pub(super) view: View,
    /// The log's end when this broker began to lead, while it leads.
    pub(super) epoch_start: Option<Offset>,
    /// It leads after an unclean election.
    pub(super) is_stand_in: bool,
    pub(super) high_watermark: Offset,
    pub(super) positions: InlineVec<Position, MAX_REPLICAS>,
    /// The proposal whose members the high watermark waits for.
    pub(super) proposal: Option<IsrProposal>,
    /// The requests that wait for a flush, and for no commit.
    pub(super) awaiting_flush: Vec<OpenRequest>,
    pub(super) awaiting_commit: Vec<OpenRequest>,
    /// The follower for which it has resigned in this epoch.
    pub(super) successor: Option<Process>,
    /// False with Kafka's rules.
    pub(super) may_object: bool,
    pub(super) is_mirror: bool,
    pub(super) start: Offset,
    pub(super) end: Offset,
    pub(super) flushed: Offset,
    pub(super) last_epoch: LeaderEpoch,
}

/// A broker with one of its registrations.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(in crate::replica) struct Process {
    pub broker: NodeId,
    pub broker_epoch: BrokerEpoch,
}

/// How far a leader believes that a follower has its log.
#[derive(Clone, Copy, Default)]
pub(super) struct Position {
    pub follower: Process,
    pub end: Offset,
    /// The follower has no record below the leader's start.
    pub has_start: bool,
}

impl State {
    #[inline(never)]
    pub(in crate::replica) fn of<R: Rules>(replica: &Replica<R>, log: &impl Log) -> State {
        let mut state = State {
            me: replica.me,
            view: replica.view,
            epoch_start: None,
            is_stand_in: false,
            high_watermark: replica.high_watermark,
            positions: InlineVec::new(),
            proposal: None,
            awaiting_flush: Vec::new(),
            awaiting_commit: Vec::new(),
            successor: None,
            may_object: replica.rules.compares_logs(),
            is_mirror: replica.is_mirror,
            start: log.start(),
            end: log.end(),
            flushed: log.flushed(),
            last_epoch: LeaderEpoch(log.last_epoch()),
        };
        if let Role::Leader(leader) = &replica.role {
            state.epoch_start = Some(leader.epoch_start);
            state.is_stand_in = leader.unconfirmed.is_some_and(|log| !log.was_eligible);
            state.proposal = leader.proposal.proposed().copied();
            state.awaiting_flush = leader.waiting.flush.requests();
            state.awaiting_commit = leader.waiting.commit.requests();
            for known in replica.followers.iter().filter(|follower| follower.fetched) {
                state.positions.push(Position {
                    follower: Process { broker: known.node, broker_epoch: known.broker_epoch },
                    end: known.end,
                    has_start: known.has_start,
                });
            }
        }
        if let Some((epoch, broker, broker_epoch)) = replica.health.resigned
            && epoch == state.epoch()
        {
            state.successor = Some(Process { broker, broker_epoch });
        }
        state
    }

    pub(super) fn epoch(&self) -> LeaderEpoch {
        self.view.partition.leader_epoch
    }

    pub(super) fn partition_epoch(&self) -> PartitionEpoch {
        self.view.partition.partition_epoch
    }

    pub(super) fn has_older_metadata_than(&self, other: &State) -> bool {
        if self.epoch() == other.epoch() {
            self.partition_epoch() < other.partition_epoch()
        } else {
            self.epoch() < other.epoch()
        }
    }

    pub(super) fn leads(&self) -> bool {
        self.epoch_start.is_some()
    }

    pub(super) fn has_records(&self) -> bool {
        self.start < self.end
    }

    /// Whether a fetch with `position` describes the end of this log.
    pub(super) fn ends_at(&self, position: &FetchPosition) -> bool {
        let has_last_epoch = position.last_epoch == self.last_epoch || !self.has_records();
        position.offset == self.end && has_last_epoch
    }

    /// The end of what the replica knows to be committed. That includes all that is deleted.
    pub(super) fn committed(&self) -> Offset {
        self.high_watermark.max(self.start)
    }

    /// The end of what survives a crash. Without `before-ack` that is all of the log, and a power failure counts as a lost disk.
    pub(super) fn durable(&self) -> Offset {
        if self.view.flush_before_ack { self.flushed.min(self.end) } else { self.end }
    }

    pub(super) fn position_of(&self, follower: NodeId) -> Option<&Position> {
        self.positions.iter().find(|position| position.follower.broker == follower)
    }

    /// Whether the leader knows that `member` has its log up to `end`.
    pub(super) fn has_reached(&self, member: NodeId, end: Offset) -> bool {
        if member == self.me {
            return true;
        }
        let Some(position) = self.position_of(member) else { return false };
        // Records that end at the leader's start may not have been compared. Their fetch counts as one of the empty log.
        let counts = position.end > self.start || position.has_start;
        let known_end = if counts { position.end } else { Offset::ZERO };
        known_end >= end
    }
}
