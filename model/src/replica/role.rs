//! The roles of a replica, each with the state that exists only in that role.

use crate::inline::InlineVec;
use crate::limits::MAX_REPLICAS;
use crate::metadata::IsrProposal;
use crate::{EpochEnd, ErrorCode, NodeId, Offset};

use super::first_batches::FirstBatches;
use super::progress::Progress;
use super::waiting::Waiting;
use super::{Effect, Effects, FetchPosition, Timer};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Role {
    Idle,
    Leader(Leader),
    Follower(Follower),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Leader {
    /// The log's end when the epoch began. All records below are from earlier epochs.
    pub epoch_start: Offset,
    /// D3: the log at that time, if nothing shows that it is complete. Retention may delete its records.
    pub unconfirmed: Option<UnconfirmedLog>,
    pub proposal: Proposal,
    pub waiting: Acknowledgements,
    pub first_batches: FirstBatches,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct UnconfirmedLog {
    pub last: EpochEnd,
    /// The leader came from the ISR or the ELR, so it has all committed records unless its disk is wrong.
    pub was_eligible: bool,
}

/// Produce requests that wait for their acknowledgement.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Acknowledgements {
    /// acks=all: until the high watermark has passed the batch.
    pub commit: Waiting,
    /// acks=1 with `log.flush`: until the batch is flushed.
    pub flush: Waiting,
}

impl Acknowledgements {
    pub(super) fn fail(&mut self, error: ErrorCode, fx: &mut Effects) {
        self.commit.fail(error, fx);
        self.flush.fail(error, fx);
    }
}

impl Leader {
    pub(super) fn new(epoch_start: Offset, waiting: Acknowledgements) -> Leader {
        Leader {
            epoch_start,
            unconfirmed: None,
            proposal: Proposal::None,
            waiting,
            first_batches: FirstBatches::default(),
        }
    }

    pub(super) fn cancel_timers(
        &self,
        followers: &InlineVec<Progress, MAX_REPLICAS>,
        fx: &mut Effects,
    ) {
        for follower in followers.iter().filter(|follower| follower.has_timer()) {
            fx.push(Effect::CancelTimer(Timer::Lag(follower.node)));
        }
        if self.proposal.has_timer() {
            fx.push(Effect::CancelTimer(Timer::AlterRetry));
        }
    }
}

/// L3: the leader's only open proposal. Until it is decided, the new ISR may or may not be in
/// force, so the high watermark waits for the members of both.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Proposal {
    None,
    /// Sent, no response yet.
    Sent(IsrProposal),
    /// No response, or one that decides nothing. The proposal is sent again when the timer runs
    /// out.
    Unanswered(IsrProposal),
    /// Granted, or refused because of a change that this leader has not replayed yet. The metadata
    /// log will bring the result.
    Decided(IsrProposal),
    /// Refused, and nothing has changed. The leader makes a new proposal when the timer runs out.
    RolledBack,
}

impl Proposal {
    /// Whether `node` is in the ISR if this proposal was granted.
    pub(super) fn may_contain(&self, node: NodeId) -> bool {
        self.proposed().is_some_and(|proposed| proposed.isr.contains(&node))
    }

    /// The proposal that may have been granted.
    pub(super) fn proposed(&self) -> Option<&IsrProposal> {
        match self {
            Proposal::Sent(proposed)
            | Proposal::Unanswered(proposed)
            | Proposal::Decided(proposed) => Some(proposed),
            Proposal::None | Proposal::RolledBack => None,
        }
    }

    pub(super) fn has_timer(&self) -> bool {
        matches!(self, Proposal::Unanswered(_) | Proposal::RolledBack)
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Follower {
    pub leader: NodeId,
    pub fetch_state: FetchState,
}

/// The state of the follower's fetch.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum FetchState {
    /// Not sent yet, because the log has unflushed records.
    WaitingForFlush,
    /// Sent to the leader.
    Fetching(FetchPosition),
    /// Refused. Sent again when the timer runs out.
    Refused,
}

impl Follower {
    pub(super) fn new(leader: NodeId) -> Follower {
        Follower { leader, fetch_state: FetchState::WaitingForFlush }
    }

    pub(super) fn stop(&self, fx: &mut Effects) {
        self.cancel_timer(fx);
        fx.push(Effect::StopFetching);
    }

    pub(super) fn cancel_timer(&self, fx: &mut Effects) {
        if self.fetch_state == FetchState::Refused {
            fx.push(Effect::CancelTimer(Timer::FetchRetry));
        }
    }
}
