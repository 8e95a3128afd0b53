//! The follower's steps of the proof.

use crate::proof::{Departure, assume, depart, require};
use crate::replica::{Effect, FetchOutcome, Objection};
use crate::{LeaderEpoch, NodeId, Offset};

use super::fetches::divergence_in;
use super::input::Response;
use super::{Input, Step};

impl Step<'_> {
    /// The event, if it is a response that this follower may use: that of its epoch's leader.
    fn response(&self) -> Option<&Response> {
        let before = &self.before;
        let Input::Fetched(response) = &self.input else { return None };
        let is_of_leader = before.view.partition.leader == Some(response.leader);
        if before.leads() || !is_of_leader || response.position.leader_epoch != before.epoch() {
            return None;
        }
        Some(response)
    }

    /// The same, in a step that needs one.
    fn used_response(&self) -> Option<&Response> {
        let response = self.response();
        require("a follower uses only responses of its epoch", response.is_some());
        response
    }

    /// The response, if its fetch also describes the log before the step.
    fn response_to_end(&self) -> Option<&Response> {
        self.response().filter(|response| self.before.ends_at(&response.position))
    }

    /// The conditions of a fetch and of an objection.
    fn claim(&self, leader: NodeId, epoch: LeaderEpoch) {
        let after = &self.after;
        let partition = &after.view.partition;
        require(
            "only a follower fetches or objects",
            !after.leads() && partition.replicas.contains(&after.me),
        );
        require(
            "a follower names its own leader epoch",
            partition.leader == Some(leader) && partition.leader_epoch == epoch,
        );
    }

    pub(super) fn fetch(&self) {
        let after = &self.after;
        for effect in self.effects {
            let Effect::Fetch { leader, position } = effect else { continue };
            self.claim(*leader, position.leader_epoch);
            // A repeated fetch may have an older start.
            require(
                "a fetch names the follower's own log",
                after.ends_at(position) && position.log_start <= after.start,
            );
            require(
                "a follower fetches only behind durable records",
                position.offset <= after.durable(),
            );
        }
    }

    pub(super) fn append_fetched(&self) {
        let Some(response) = self.used_response() else { return };
        let before = &self.before;
        let FetchOutcome::Records { records: first_offset, log_start, .. } = response.outcome
        else {
            return assume("the response has the leader's records", false);
        };
        assume(
            "fetched records continue the log",
            before.ends_at(&response.position) && first_offset <= before.end,
        );
        // F1: the log ends inside the first batch, and is replaced by it.
        if first_offset < before.end && before.has_records() {
            self.drop_records(log_start);
        }
    }

    /// F1: whether the follower has dropped its log for one that is empty.
    pub(super) fn begins_again(&self) -> bool {
        let Input::Fetched(response) = &self.input else { return false };
        let is_out_of_range = matches!(
            response.outcome,
            FetchOutcome::OutOfRange { .. } | FetchOutcome::OutOfRangeWithProducers { .. }
        );
        is_out_of_range && self.after.start != self.before.start
    }

    pub(super) fn begin_again(&self) {
        let Step { before, after, .. } = self;
        let Some(response) = self.used_response() else { return };
        let (FetchOutcome::OutOfRange { log_start, end }
        | FetchOutcome::OutOfRangeWithProducers { log_start, end, .. }) = response.outcome
        else {
            return;
        };
        require(
            "a log begins again only at its leader's start",
            after.start == log_start && after.end == log_start,
        );
        if end < before.start {
            return depart(Departure::LeaderLacksCommitted);
        }
        self.drop_records(log_start);
    }

    fn drop_records(&self, leader_start: Offset) {
        require(
            "a log begins again only if it has no record behind its leader's start",
            self.before.end <= leader_start,
        );
    }

    /// The log's start rises.
    pub(super) fn follow_start(&self) {
        let after = &self.after;
        let leader_start = match self.response().map(|response| &response.outcome) {
            Some(FetchOutcome::Records { log_start, .. }) => *log_start,
            Some(FetchOutcome::Shorter(leader)) => leader.start,
            _ => Offset::ZERO,
        };
        require(
            "a follower deletes only records below its leader's start",
            after.start <= leader_start,
        );
        require("a follower deletes only committed records", after.start <= after.high_watermark);
    }

    pub(super) fn truncate(&self) {
        let Step { before, after, .. } = self;
        let Some(response) = self.used_response() else { return };
        require(
            "a follower truncates only for a fetch from the end of its log",
            before.ends_at(&response.position),
        );
        let Some(divergence) = divergence_in(&response.outcome, &response.position) else {
            return assume("the divergence was sent", false);
        };
        // The leader may have each record that has neither a later epoch nor a later offset than it names.
        for own in response.epochs.up_to(divergence.epoch) {
            require(
                "a follower truncates only behind the divergence",
                after.end >= own.end || after.end >= divergence.end,
            );
        }
        self.keep_start();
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
        // The leader has committed all below its start, and the log's own start has its conditions.
        if after.leads() || after.high_watermark <= before.high_watermark.max(after.start) {
            return;
        }
        let told = match self.response_to_end().map(|response| &response.outcome) {
            Some(FetchOutcome::Records { high_watermark, .. }) => *high_watermark,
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
        let after = &self.after;
        for effect in self.effects {
            let Effect::Object { leader, objection } = effect else { continue };
            self.claim(*leader, objection.leader_epoch);
            if objection.log_start.is_none() {
                depart(Departure::LeaderLacksCommitted);
                continue;
            }
            require(
                "a follower offers to lead only if it has the leader's records",
                self.has_offered_records(objection),
            );
            require(
                "a follower offers to lead only if those records are durable",
                after.flushed >= objection.at.min(after.end),
            );
        }
    }

    fn has_offered_records(&self, objection: &Objection) -> bool {
        let Some(response) = self.response_to_end() else { return false };
        let FetchOutcome::Shorter(leader) = response.outcome else { return false };
        let kept = leader.kept;
        let has_epoch = response.epochs.reach(kept.epoch, kept.end);
        // Committed records are the same everywhere.
        let are_committed = self.before.committed() >= kept.end;
        objection.at == kept.end && (has_epoch || are_committed)
    }
}
