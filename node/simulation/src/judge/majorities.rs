//! Q3: any majority of the voters can elect one of its members, whatever their logs contain.
//!
//! If a majority could not, the quorum would stay without a leader when only its members are left. Copies of the
//! machines decide on the votes, so the nodes notice nothing.

use std::collections::BTreeMap;

use kraft_model::epochs::EpochCache;
use kraft_model::invariant::quorum as invariant;
use kraft_model::log::Log;
use kraft_model::raft::{Effect, Message, Quorum, RaftLog, Vote};
use kraft_model::trace::{ExtentLog, LogState};
use kraft_model::{Epoch, NodeId, Offset, Shipped};
use kraft_storage::MetadataLog;

use super::verdict::{Verdict, ensure};
use super::voters::is_same_disk;

const ELECTABLE: &str = "any majority can elect one of its members";

/// The controllers after their last steps.
#[derive(Default)]
pub(super) struct Majorities(BTreeMap<NodeId, Voter>);

/// A copy of a controller. A vote depends only on the end of its log.
struct Voter {
    quorum: Quorum<Shipped>,
    end: (i32, Offset),
    is_damaged: bool,
}

impl Majorities {
    pub(super) fn ended(&mut self, node: NodeId) {
        self.0.remove(&node);
    }

    pub(super) fn judge(&mut self, quorum: &Quorum<Shipped>, log: &MetadataLog) -> Verdict {
        let end = (log.last_epoch(), log.end());
        let voter = Voter { quorum: *quorum, end, is_damaged: log.is_damaged() };
        let before = self.0.insert(quorum.me().id, voter);
        if before.is_some_and(|before| before.end == end) {
            return Ok(());
        }
        let voters = quorum
            .voters()
            .iter()
            .map(|voter| self.0.get(&voter.id).filter(|it| is_same_disk(voter, it.quorum.me())));
        let voters: Option<Vec<&Voter>> = voters.collect();
        let Some(voters) = voters.filter(|voters| !voters.iter().any(|it| it.is_damaged)) else {
            return Ok(());
        };
        // A majority of outdated voters need not elect anybody.
        if voters.iter().any(|voter| voter.end > end && voter.quorum.voters() != quorum.voters()) {
            return Ok(());
        }
        let epoch = voters.iter().map(|voter| voter.quorum.epoch()).max();
        let epoch = epoch.and_then(Epoch::next).unwrap_or_default();
        let accepts =
            |voter: usize, candidate: usize| voters[voter].accepts(voters[candidate], epoch);
        ensure(invariant::any_majority_can_elect(voters.len(), accepts), ELECTABLE, || {
            let ends = voters.iter().map(|voter| (voter.quorum.me().id, voter.end));
            format!("node, last epoch and end of each log: {:?}", ends.collect::<Vec<_>>())
        })
    }
}

impl Voter {
    /// Whether this voter would vote for the candidate in a new epoch.
    fn accepts(&self, candidate: &Voter, epoch: Epoch) -> bool {
        let (last_epoch, end) = candidate.end;
        let (voter, candidate) = (self.quorum.me(), candidate.quorum.me());
        let last_epoch = Epoch(last_epoch);
        let vote = Vote { epoch, candidate, voter, last_epoch, end, pre_vote: false };
        let effects = invariant::request_vote_without_leader(self.quorum, &mut self.log(), vote);
        effects.iter().any(|effect| {
            matches!(effect, Effect::Send { message: Message::VoteResponse(answer), .. }
                if answer.granted)
        })
    }

    fn log(&self) -> ExtentLog {
        let (epoch, end) = self.end;
        let start = Offset(end.0 - 1).max(Offset::ZERO);
        let epochs = EpochCache::from_entries(vec![(epoch, start)]).unwrap_or_default();
        ExtentLog::new(LogState { start, end, flushed: end, epochs, snapshot: None })
    }
}
