//! Checks a node's step against the steps of `model/proofs/quorum` ([`crate::proof`]).
//!
//! One step of the machine can be several of the proof: a leader takes a fetch, commits, changes the voters and steps
//! down. So each check looks for the change that one of those steps makes, and requires its conditions.
//! No step of the quorum leaves the proof on purpose.

mod elections;
mod follower;
mod leader;
mod recovery;
mod state;
#[cfg(test)]
mod tests;

use super::{Effect, Message};
use crate::Offset;

pub(super) use recovery::{LeadersEnd, Repair, Restart};
pub(super) use state::{Input, State};

/// One step of the machine. `B` is the log's batch.
pub(super) struct Step<'a, B> {
    pub before: State,
    pub input: Input,
    pub after: State,
    pub effects: &'a [Effect<B>],
    /// The offset from which the machine has told its log to remove the records.
    pub truncated_to: Option<Offset>,
}

impl<B> Step<'_, B> {
    #[inline(never)]
    pub(super) fn check(&self) {
        if matches!(self.input, Input::Started) {
            recovery::require_no_role(&self.after);
        }
        self.vote();
        self.stand();
        self.enter_epoch();
        self.count_vote();
        self.win();
        self.take_fetch();
        self.answer_fetch();
        self.fetch();
        match self.input {
            Input::SnapshotInstalled { snapshot, is_in_log } => {
                self.install_snapshot(snapshot, is_in_log);
            }
            Input::Response(response) if !self.before.is_leader() => self.use_response(response),
            _ => self.change_own_log(),
        }
        self.keep_records_and_voters();
    }

    /// The messages of this step.
    fn sent(&self) -> impl Iterator<Item = &Message<B>> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { message, .. } => Some(message),
            _ => None,
        })
    }

    /// Whether the node is the leader of one epoch before and after.
    fn leads_on(&self) -> bool {
        self.before.is_leader() && self.after.is_leader() && self.before.epoch == self.after.epoch
    }

    fn wins(&self) -> bool {
        self.after.is_leader() && !self.leads_on()
    }

    /// Whether the node is the leader of its last epoch at some time in this step.
    fn leads(&self) -> bool {
        self.after.is_leader() || (self.before.is_leader() && self.before.epoch == self.after.epoch)
    }

    fn changes_log(&self) -> bool {
        self.truncated_to.is_some() || self.before.end != self.after.end
    }
}
