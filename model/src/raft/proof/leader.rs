//! The leader's conditions in `model/proofs/quorum/log_steps.py`.

use super::state::{ReceivedFetch, is_majority, names};
use super::{Input, Step};
use crate::proof::{assume, require};
use crate::raft::{FetchOutcome, Message};
use crate::{Offset, ReplicaKey};

impl<B> Step<'_, B> {
    /// Without a response or a snapshot, only a leader changes its log or its high watermark.
    pub(super) fn change_own_log(&self) {
        if self.changes_log() || self.wins() {
            self.append();
        }
        let Step { before, after, .. } = self;
        if before.voters != after.voters {
            self.change_voters();
        }
        if before.high_watermark != after.high_watermark {
            self.commit();
        }
    }

    fn append(&self) {
        let Step { before, after, .. } = self;
        require("only a leader appends new records", self.leads() && self.truncated_to.is_none());
        require(
            "a leader's new records have its epoch",
            after.has_own_record_before(before.end.offset.plus(1)),
        );
    }

    fn change_voters(&self) {
        let Step { before, after, .. } = self;
        let added = after.voters.without(&before.voters);
        let removed = before.voters.without(&after.voters);
        let is_one_record = after.voters_at == Some(before.end.offset);
        require(
            "a change adds or removes one voter",
            is_one_record && added.len() + removed.len() <= 1,
        );
        require(
            "a leader changes the voters only after a commit in its epoch",
            before.epoch == after.epoch && before.has_own_record_before(before.high_watermark),
        );
        require(
            "a leader changes the voters only after the last change is committed",
            before.voters_at.is_none_or(|at| at < before.high_watermark),
        );
    }

    fn commit(&self) {
        let Step { before, after, .. } = self;
        let end = after.high_watermark;
        assume("a node moves its high watermark by itself only as the leader", self.leads());
        require("a leader's high watermark only rises", end > before.high_watermark);
        require(
            "a leader commits only up to a record of its epoch",
            after.has_own_record_before(end),
        );
        // A fetch can commit records, and then let the leader add its sender.
        let is_before_change =
            end <= before.end.offset && self.majority_has_flushed(&before.voters, end);
        require(
            "a leader commits only what a majority of the voters has flushed",
            is_before_change || self.majority_has_flushed(&after.voters, end),
        );
    }

    fn majority_has_flushed(&self, voters: &[ReplicaKey], end: Offset) -> bool {
        is_majority(voters, |voter| self.flushed_by(voter) >= end)
    }

    /// The position that the proof allows. The machine no longer has one if the commit has made it resign.
    fn flushed_by(&self, voter: ReplicaKey) -> Offset {
        if names(voter, self.after.me) {
            return self.after.flushed;
        }
        let earlier = if self.wins() { Offset::ZERO } else { self.before.position_of(voter) };
        match self.input {
            Input::Fetch(ReceivedFetch { fetch, agrees: true, .. })
                if fetch.epoch == self.after.epoch && names(voter, fetch.replica) =>
            {
                earlier.max(fetch.offset)
            }
            _ => earlier,
        }
    }

    pub(super) fn take_fetch(&self) {
        let Step { before, after, .. } = self;
        if !self.leads_on() {
            return;
        }
        for &voter in &after.voters_in_force {
            let position = after.position_of(voter);
            if position == before.position_of(voter) || position == Offset::ZERO {
                continue;
            }
            let Some(received) = self.received_fetch() else { return };
            require_agreement(received.agrees && position == received.fetch.offset);
            require(
                "a fetch counts only for the voter with its directory id",
                names(voter, received.fetch.replica),
            );
        }
    }

    pub(super) fn answer_fetch(&self) {
        for message in self.sent() {
            let Message::FetchResponse(response) = message else { continue };
            if matches!(response.outcome, FetchOutcome::Snapshot(_) | FetchOutcome::Refused(_)) {
                continue;
            }
            let Some(ReceivedFetch { fetch, agrees, end_of_epoch }) = self.received_fetch() else {
                return;
            };
            assume(
                "a response names the fetch that it answers",
                response.epoch == fetch.epoch
                    && response.offset == fetch.offset
                    && response.last_epoch == fetch.last_epoch,
            );
            if let FetchOutcome::Records { high_watermark, .. } = response.outcome {
                require_agreement(agrees);
                require(
                    "a leader sends no more than its high watermark",
                    high_watermark <= self.after.high_watermark,
                );
            }
            if let FetchOutcome::Diverging(named) = response.outcome {
                require(
                    "a leader reports a divergence only for a log that does not agree",
                    !agrees,
                );
                require(
                    "a divergence is not before the end of the fetcher's last epoch",
                    named.epoch >= end_of_epoch.epoch && named.end >= end_of_epoch.end,
                );
            }
        }
    }

    /// The fetch to which the node reacts as a leader.
    fn received_fetch(&self) -> Option<ReceivedFetch> {
        let received = match self.input {
            Input::Fetch(received)
                if self.before.is_leader() && received.fetch.epoch == self.before.epoch =>
            {
                Some(received)
            }
            _ => None,
        };
        require("only the leader of its epoch answers a fetch", received.is_some());
        received
    }
}

fn require_agreement(agrees: bool) {
    require("a leader takes only fetches that agree with its log", agrees);
}
