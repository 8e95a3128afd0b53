//! What the surroundings know about the node, from its events and its effects.

use kraft_model::raft::{Message, StoredState, VoterChange};
use kraft_model::{NodeId, Offset};

use crate::quorum::keys::{MAX_NODES, index};
use crate::quorum::record::Run;
use crate::quorum::state::Timers;

/// The node's index. It is not the first, so that its position among the voters can change.
pub(super) const ME: usize = 1;

/// The id of each request to change the voters.
pub(super) const CHANGE_ID: u64 = 7;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Known {
    pub stored: StoredState,
    pub timers: Timers,
    pub links: [bool; MAX_NODES],
    pub is_flushing: bool,
    /// While it asks for votes or pre-votes.
    pub round: Option<Round>,
    /// While it follows: the request whose response it awaits.
    pub request: Option<Message<Run>>,
    /// Of the last epoch that this process has led.
    pub term: Term,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Round {
    pub is_pre_vote: bool,
    /// Whether each node has granted the request, if it has answered.
    pub answers: [Option<bool>; MAX_NODES],
}

impl Round {
    pub(super) fn new(is_pre_vote: bool) -> Round {
        Round { is_pre_vote, answers: std::array::from_fn(|at| (at == ME).then_some(true)) }
    }

    pub(super) fn answer(&self, node: NodeId) -> Option<bool> {
        self.answers[index(node)]
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Term {
    /// The offset of the epoch's first record.
    pub start: Offset,
    /// What each voter has acknowledged.
    pub ends: [Option<Offset>; MAX_NODES],
    /// The voters that have fetched since a majority last had.
    pub heard: [bool; MAX_NODES],
    /// The change that has no response yet, and the log's end when it was requested.
    pub change: Option<(VoterChange, Offset)>,
}
