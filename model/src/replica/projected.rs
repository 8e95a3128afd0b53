//! A replica's state in the variables of the TLA+ specification, so that the two can be compared.

use crate::metadata::IsrProposal;
use crate::{BrokerEpoch, EpochEnd, NodeId, Offset, PartitionEpoch, Rules};

use super::Replica;
use super::progress::Lag;
use super::role::{Proposal, Role};

/// A leader's state, except for its log and its high watermark.
#[derive(Debug)]
pub struct LeaderState {
    pub isr: Vec<NodeId>,
    pub recovering: bool,
    pub partition_epoch: PartitionEpoch,
    /// Brokers with their epochs, and whether they are active.
    pub brokers: Vec<(NodeId, BrokerEpoch, bool)>,
    /// The name of the proposal's state, and the proposal.
    pub proposal: (&'static str, Option<IsrProposal>),
    /// The ends of the batches whose producers wait for acks=all.
    pub waiting: Vec<Offset>,
    /// D3: its log at its election, if nothing shows that this was complete, and whether it was eligible.
    pub unproven: Option<(EpochEnd, bool)>,
}

/// The state of one follower at its leader.
#[derive(Clone, Copy, Debug)]
pub struct FollowerState {
    /// Its log end and broker epoch, if it has fetched in this leader epoch.
    pub fetched: Option<(Offset, BrokerEpoch)>,
    /// Whether its lag timer has run out.
    pub over: bool,
}

impl<R: Rules> Replica<R> {
    /// The state of a leader; `None` in other roles.
    pub fn leader_state(&self) -> Option<LeaderState> {
        let Role::Leader(leader) = &self.role else { return None };
        let proposal = match leader.proposal {
            Proposal::None => ("none", None),
            Proposal::Sent(proposed) => ("sent", Some(proposed)),
            Proposal::Unanswered(proposed) => ("unanswered", Some(proposed)),
            Proposal::Decided(proposed) => ("decided", Some(proposed)),
            Proposal::RolledBack => ("rolled-back", None),
        };
        Some(LeaderState {
            isr: self.view.partition.isr.to_vec(),
            recovering: self.view.partition.recovering,
            partition_epoch: self.view.partition.partition_epoch,
            brokers: self.view.brokers.to_vec(),
            proposal,
            waiting: leader.waiting.commit.ends().collect(),
            unproven: leader.unconfirmed.map(|it| (it.last, it.was_eligible)),
        })
    }

    /// D3: whether a leader's log has agreed with this one since the process began.
    pub fn is_confirmed(&self) -> bool {
        self.health.is_confirmed
    }

    /// D3: the follower for which this replica has resigned in the present leader epoch.
    pub fn successor(&self) -> Option<(NodeId, BrokerEpoch)> {
        self.resigned_for()
    }

    /// The state of `node` at the leader. If it has not fetched in this epoch, its entry means
    /// nothing.
    pub fn follower_state(&self, node: NodeId) -> FollowerState {
        let entry = self.followers.iter().find(|one| one.node == node);
        FollowerState {
            fetched: entry.filter(|one| one.fetched).map(|one| (one.end, one.broker_epoch)),
            over: entry.is_some_and(|one| one.lag == Lag::Over),
        }
    }
}
