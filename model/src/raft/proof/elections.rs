//! The conditions for epochs and votes in `model/proofs/quorum/election_steps.py`.

use super::state::{LogEnd, is_majority, names};
use super::{Input, Step};
use crate::proof::{assume, require};
use crate::raft::{Effect, Gate, Message, StoredState, Vote, VoteResponse};
use crate::{Epoch, NodeId, Offset, ReplicaKey};

/// Something that a node must have on disk before a message tells of it.
#[derive(Clone, Copy)]
enum Promise {
    Epoch(Epoch),
    Vote { epoch: Epoch, candidate: ReplicaKey },
}

impl Promise {
    fn is_in(self, stored_epoch: Epoch, stored_vote: Option<ReplicaKey>) -> bool {
        match self {
            Promise::Epoch(epoch) => stored_epoch == epoch,
            Promise::Vote { epoch, candidate } => {
                stored_epoch == epoch && stored_vote == Some(candidate)
            }
        }
    }

    fn is_told_by<B>(self, message: &Message<B>) -> bool {
        match self {
            Promise::Epoch(epoch) => message.epoch() == epoch,
            Promise::Vote { .. } => match message {
                Message::Vote(request) => !request.pre_vote,
                Message::VoteResponse(_) | Message::BeginQuorumEpoch(_) => true,
                _ => false,
            },
        }
    }
}

impl<B> Step<'_, B> {
    pub(super) fn enter_epoch(&self) {
        let Step { before, after, .. } = self;
        let forgets_vote = before.vote.is_some() && after.vote != before.vote;
        let stays_as_it_is = after.epoch == before.epoch && !forgets_vote && !self.stands();
        require(
            "a node forgets its vote or stands only in a higher epoch",
            after.epoch > before.epoch || stays_as_it_is,
        );
        require(
            "an epoch is stored before a message tells of it",
            self.stores_before_telling(Promise::Epoch(after.epoch)),
        );
    }

    /// If the promise is new, this step must store it. Messages that tell of it must wait for the disk in any case.
    fn stores_before_telling(&self, promise: Promise) -> bool {
        let mut is_stored = promise.is_in(self.before.epoch, self.before.vote);
        for effect in self.effects {
            match effect {
                Effect::Store(StoredState { epoch, vote, .. }) => {
                    is_stored = promise.is_in(*epoch, *vote);
                }
                Effect::Send { message, gate, .. } if promise.is_told_by(message) => {
                    let waits_for_it = is_stored && *gate == Gate::Stored;
                    if !waits_for_it {
                        return false;
                    }
                }
                _ => {}
            }
        }
        is_stored
    }

    /// The only voter stands and wins in one step.
    fn stands(&self) -> bool {
        let Step { before, after, .. } = self;
        let has_stood = before.is_candidate() && before.epoch == after.epoch;
        (after.is_candidate() && !has_stood) || (self.wins() && after.epoch != before.epoch)
    }

    pub(super) fn stand(&self) {
        let Step { before, after, .. } = self;
        for message in self.sent() {
            let Message::Vote(request) = message else { continue };
            let is_own = request.epoch == after.epoch
                && request.candidate == after.me
                && LogEnd::of_candidate(request) == before.end;
            require(
                "a candidate asks for votes with its own log",
                request.pre_vote || (self.stands() && is_own),
            );
        }
        if !self.stands() {
            return;
        }
        for &voter in &after.voters_in_force {
            require(
                "a candidate begins with no vote but its own",
                !after.has_vote_of(voter) || names(voter, after.me),
            );
        }
        self.give_vote(after.me);
    }

    pub(super) fn vote(&self) {
        for effect in self.effects {
            let Effect::Send { to, message: Message::VoteResponse(response), .. } = effect else {
                continue;
            };
            if !is_real_vote(response) {
                continue;
            }
            let request = self.request_of(*to);
            assume("a vote answers a request of its candidate", request.is_some());
            if let Some(request) = request {
                self.grant(&request, response);
            }
        }
    }

    /// The event of this step, if it is this candidate's request for a real vote.
    fn request_of(&self, candidate: NodeId) -> Option<Vote> {
        match self.input {
            Input::VoteRequest(request)
                if !request.pre_vote && request.candidate.id == candidate =>
            {
                Some(request)
            }
            _ => None,
        }
    }

    fn grant(&self, request: &Vote, response: &VoteResponse) {
        let Step { before, after, .. } = self;
        require(
            "a node votes only in its own epoch",
            request.epoch == after.epoch && response.epoch == after.epoch,
        );
        require("a node votes only under its own directory id", names(request.voter, after.me));
        let has_voted = before.epoch == after.epoch && before.vote.is_some();
        require(
            "a node votes once in an epoch",
            !has_voted || before.vote == Some(request.candidate),
        );
        require(
            "a node votes only for a log as complete as its own",
            has_voted || LogEnd::of_candidate(request) >= before.end,
        );
        self.give_vote(request.candidate);
    }

    fn give_vote(&self, candidate: ReplicaKey) {
        let Step { before, after, .. } = self;
        require("a node with a damaged log neither votes nor stands", !before.is_damaged);
        let promise = Promise::Vote { epoch: after.epoch, candidate };
        require(
            "a vote is stored before a message tells of it",
            after.vote == Some(candidate) && self.stores_before_telling(promise),
        );
    }

    pub(super) fn count_vote(&self) {
        let Step { before, after, .. } = self;
        if !after.is_candidate() || self.stands() {
            return;
        }
        for &voter in &after.voters_in_force {
            if before.has_vote_of(voter) || !after.has_vote_of(voter) {
                continue;
            }
            let response = self.response_of(voter);
            require(
                "a candidate counts only granted votes, and no pre-votes",
                response.is_some_and(|response| is_real_vote(&response)),
            );
            require(
                "a candidate counts only votes of its epoch",
                response.is_some_and(|response| response.epoch == after.epoch),
            );
        }
    }

    /// The event of this step, if it is this voter's response.
    fn response_of(&self, voter: ReplicaKey) -> Option<VoteResponse> {
        match self.input {
            Input::VoteResponse(from, response) if from == voter.id => Some(response),
            _ => None,
        }
    }

    pub(super) fn win(&self) {
        let Step { before, after, .. } = self;
        if !self.wins() {
            return;
        }
        require("only a candidate becomes leader", before.is_candidate() || self.stands());
        require(
            "a leader has the votes of a majority of the voters",
            is_majority(&before.voters, |voter| self.has_elected(voter)),
        );
        for &voter in &after.voters_in_force {
            require(
                "a new leader knows no voter's position",
                after.position_of(voter) == Offset::ZERO,
            );
        }
    }

    /// Whether the new leader has the vote of `voter`, from this step or an earlier one.
    fn has_elected(&self, voter: ReplicaKey) -> bool {
        if self.stands() {
            return names(voter, self.after.me);
        }
        let votes_now = self
            .response_of(voter)
            .is_some_and(|response| is_real_vote(&response) && response.epoch == self.after.epoch);
        self.before.has_vote_of(voter) || votes_now
    }
}

fn is_real_vote(response: &VoteResponse) -> bool {
    response.granted && !response.pre_vote
}
