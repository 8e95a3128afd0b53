//! The follower's steps of the proof.

use crate::proof::{Departure, assume, depart, require};
use crate::replica::{Effect, FetchOutcome, ShorterLog};
use crate::{EpochEnd, LeaderEpoch, NodeId, Offset};

use super::{Input, Step};

impl Step<'_> {
    /// The response of the leader of this epoch to a fetch from this log's end, and the follower's part of the epoch that it names.
    fn response(&self) -> Option<(&FetchOutcome<()>, EpochEnd)> {
        let before = &self.before;
        let Input::Fetched { leader, position, outcome, shared } = &self.input else { return None };
        let is_current = !before.leads()
            && before.view.partition.leader == Some(*leader)
            && (position.leader_epoch, position.offset) == (before.epoch(), before.end)
            && (position.last_epoch == before.last_epoch || before.end == before.start);
        is_current.then_some((outcome, *shared))
    }

    /// The conditions of a fetch and of an objection.
    fn claim(&self, leader: NodeId, epoch: LeaderEpoch) {
        let (after, partition) = (&self.after, &self.after.view.partition);
        require(
            "only a follower fetches or objects",
            !after.leads() && partition.replicas.contains(&after.me),
        );
        require(
            "a follower names its own leader epoch",
            (Some(leader), epoch) == (partition.leader, partition.leader_epoch),
        );
    }

    pub(super) fn fetch(&self) {
        let after = &self.after;
        for effect in self.effects {
            let Effect::Fetch { leader, position } = effect else { continue };
            self.claim(*leader, position.leader_epoch);
            let has_last_epoch =
                position.last_epoch == after.last_epoch || after.end == after.start;
            require(
                "a fetch names the follower's own log",
                position.offset == after.end && has_last_epoch,
            );
            require(
                "a follower fetches only behind durable records",
                position.offset <= after.durable(),
            );
        }
    }

    /// F1: the log may also begin again behind its end, where the leader has deleted all that it has.
    pub(super) fn append_fetched(&self) {
        require("a leader appends no fetched records", !self.before.leads() && !self.after.leads());
        assume("fetched records continue the log", self.response().is_some());
    }

    pub(super) fn truncate(&self) {
        let Step { before, after, .. } = self;
        let response = self.response();
        require("a follower truncates only for a response of its epoch", response.is_some());
        let Some((outcome, shared)) = response else { return };
        let divergence = match *outcome {
            FetchOutcome::Records { .. } | FetchOutcome::Refused(_) => before.end,
            FetchOutcome::Diverging(leader) => leader.end.min(shared.end),
            FetchOutcome::Shorter(leader) => leader.kept.end.min(shared.end),
            // The leader's log ends before this one begins.
            FetchOutcome::OutOfRange { log_start, end }
            | FetchOutcome::OutOfRangeWithProducers { log_start, end, .. }
                if end < before.start =>
            {
                log_start
            }
            FetchOutcome::OutOfRange { end, .. }
            | FetchOutcome::OutOfRangeWithProducers { end, .. } => end.min(before.end),
        };
        require("a follower truncates only behind the divergence", after.end >= divergence);
        if after.end < before.high_watermark && !before.may_object {
            return depart(Departure::LeaderLacksCommitted);
        }
        require(
            "a truncation leaves no high watermark behind the log",
            after.end >= before.high_watermark,
        );
    }

    pub(super) fn learn_high_watermark(&self) {
        let Step { before, after, .. } = self;
        if matches!(self.input, Input::Overruled) && after.high_watermark < before.high_watermark {
            depart(Departure::LeaderLacksCommitted);
        }
        // Deleted records are below it anyway.
        if after.leads() || after.high_watermark <= before.high_watermark.max(after.start) {
            return;
        }
        let told = match self.response() {
            Some((&FetchOutcome::Records { high_watermark, .. }, _)) => high_watermark,
            _ => Offset::ZERO,
        };
        require(
            "a follower's high watermark stays within its log",
            after.high_watermark <= after.end,
        );
        require(
            "a follower's high watermark rises only to its leader's",
            after.high_watermark <= told,
        );
    }

    pub(super) fn offer_to_lead(&self) {
        let Step { before, after, .. } = self;
        for effect in self.effects {
            let Effect::Object { leader, objection } = effect else { continue };
            self.claim(*leader, objection.leader_epoch);
            if objection.log_start.is_none() {
                depart(Departure::LeaderLacksCommitted);
                continue;
            }
            let has_them = match self.response() {
                Some((FetchOutcome::Shorter(ShorterLog { kept, .. }), shared)) => {
                    let matches = shared.epoch == kept.epoch && shared.end >= kept.end;
                    // Committed records are the same everywhere.
                    (matches || before.high_watermark >= kept.end) && objection.at == kept.end
                }
                _ => false,
            };
            require("a follower offers to lead only if it has the leader's records", has_them);
            require(
                "a follower offers to lead only if those records are durable",
                after.flushed >= objection.at.min(after.end),
            );
        }
    }
}
