//! Checks a replica's step against the steps of `model/proofs/replication` ([`crate::proof`]).
//!
//! One step of the machine can be several of the proof: a leader takes a fetch, proposes a member, commits and
//! acknowledges. So each function here looks for the change that one of those steps makes, and requires its conditions.
//! Every change of a [`State`] belongs to one of them.
//!
//! | file | content |
//! |---|---|
//! | `state.rs`, `input.rs` | what the proof knows of a replica, and of an event |
//! | `epochs.rs` | the epochs of a log's records, by which two logs are compared |
//! | `leader.rs`, `fetches.rs`, `acknowledgements.rs` | the steps of `leader_steps.py` |
//! | `follower.rs` | those of `follower_steps.py` |
//! | `restart.rs`, and this file | those of `broker_steps.py` |

mod acknowledgements;
mod epochs;
mod fetches;
mod follower;
mod input;
mod leader;
pub(super) mod restart;
mod state;

use crate::proof::{assume, require};

use super::Effect;

pub(super) use input::Input;
pub(super) use state::State;

/// One step of the machine.
pub(super) struct Step<'a> {
    pub before: State,
    pub input: Input,
    pub after: State,
    pub effects: &'a [Effect],
}

impl Step<'_> {
    pub(super) fn check(&self) {
        self.replay_metadata();
        self.enter_epoch();
        self.change_log();
        self.move_start();
        self.take_fetch();
        self.forget_followers();
        self.answer_fetch();
        self.propose_members();
        self.withdraw_proposal();
        self.commit();
        self.acknowledge();
        self.report_resignation();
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
                let is_taken = after.view.partition == view.partition;
                let is_ignored = after.view.partition == before.view.partition;
                (is_taken || is_ignored) && after.view.min_isr == view.min_isr
            }
            _ => after.view == before.view,
        };
        assume("the controller has written a replica's metadata", is_replayed);
        require("a replica takes no older metadata", !after.has_older_metadata_than(before));
    }

    fn enter_epoch(&self) {
        let Step { before, after, .. } = self;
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

    /// The log's end changes by a leader's append, by a resignation, or by a follower's step.
    fn change_log(&self) {
        let Step { before, after, .. } = self;
        if self.begins_again() {
            return self.begin_again();
        }
        // A log that has deleted all its records may not know their last epoch.
        let keeps_last_epoch = after.last_epoch == before.last_epoch || !after.has_records();
        if after.end == before.end && keeps_last_epoch {
            return;
        }
        match self.input {
            Input::Append { .. } => self.append(),
            Input::Objection { .. } if after.successor.is_some() => self.keep_start(),
            _ if after.end > before.end => self.append_fetched(),
            _ => self.truncate(),
        }
    }

    /// The shell moves a leader's start before the step. A follower moves its own within the step.
    fn move_start(&self) {
        let Step { before, after, .. } = self;
        if before.leads() || matches!(self.input, Input::StartMoved) {
            self.delete_records();
        } else if after.start > before.start && !self.begins_again() {
            self.follow_start();
        }
    }

    /// The condition of each truncation.
    fn keep_start(&self) {
        require("a truncation stops at the log's start", self.after.end >= self.before.start);
    }
}
