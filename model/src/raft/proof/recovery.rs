//! The conditions for restarts and damaged logs in `model/proofs/quorum/election_steps.py`. No event brings these steps.

use super::state::{LogEnd, State};
use crate::proof::require;
use crate::raft::{FetchOutcome, FetchResponse, StoredState};
use crate::{Epoch, Offset};

/// A new process has made its machine from what was on disk.
pub(in crate::raft) struct Restart {
    pub stored: StoredState,
    pub node: State,
}

impl Restart {
    #[inline(never)]
    pub(in crate::raft) fn check(&self) {
        let Restart { stored, node } = self;
        // The records of an epoch can reach the disk before the file does. They store that epoch too, without a vote.
        let stored_epoch = stored.epoch.max(node.end.last_epoch);
        let stored_vote = if stored_epoch == stored.epoch { stored.vote } else { None };
        require("a restarted node is in its stored epoch", node.epoch == stored_epoch);
        require("a restarted node has its stored vote", node.vote == stored_vote);
        // A node whose log begins behind its snapshot stops at its first event.
        require(
            "a restarted node takes only its snapshot as committed",
            node.high_watermark <= node.snapshot_end().max(node.start),
        );
        require_no_role(node);
        require("the voters in force are those of the log", node.voters_in_force == node.voters);
    }
}

pub(super) fn require_no_role(node: &State) {
    require(
        "a restarted node is neither leader nor candidate",
        !node.is_leader() && !node.is_candidate(),
    );
}

/// A log no longer counts as damaged.
pub(in crate::raft) struct Repair {
    pub node: State,
    pub former_end: Offset,
    /// From the response that has ended the damage, if it was one.
    pub leaders_end: Option<LeadersEnd>,
}

/// The leader of `epoch` has answered that it has no records behind `end`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::raft) struct LeadersEnd {
    pub(super) epoch: Epoch,
    pub(super) end: LogEnd,
}

impl LeadersEnd {
    pub(in crate::raft) fn of<B>(response: &FetchResponse<B>) -> Option<LeadersEnd> {
        let FetchOutcome::Records { batch: None, .. } = response.outcome else { return None };
        let end = LogEnd { last_epoch: response.last_epoch, offset: response.offset };
        Some(LeadersEnd { epoch: response.epoch, end })
    }
}

impl Repair {
    #[inline(never)]
    pub(in crate::raft) fn check(&self) {
        let node = &self.node;
        let ends_with_leader =
            self.leaders_end == Some(LeadersEnd { epoch: node.epoch, end: node.end });
        let awaited = if ends_with_leader { node.end.offset } else { self.former_end };
        require(
            "a damaged log is whole only when flushed to its former end or its leader's",
            node.flushed >= awaited.min(self.former_end),
        );
    }
}
