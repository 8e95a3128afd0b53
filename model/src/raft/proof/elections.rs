//! The conditions of `model/proofs/quorum/election_steps.py`.

use super::state::{LogEnd, is_majority, names};
use super::{Input, Step};
use crate::proof::{assume, require};
use crate::raft::{Effect, Gate, Message, StoredState};
use crate::{Offset, ReplicaKey};

impl<B> Step<'_, B> {
    pub(super) fn restart(&self) {
        if matches!(self.input, Input::Started) {
            let after = &self.after;
            require(
                "a restarted node is neither leader nor candidate",
                !after.is_leader() && !after.is_candidate(),
            );
        }
    }

    pub(super) fn enter_epoch(&self) {
        let Step { before, after, .. } = self;
        let forgets_vote = before.vote.is_some() && after.vote != before.vote;
        require(
            "a node forgets its vote or stands only in a higher epoch",
            after.epoch > before.epoch
                || (after.epoch == before.epoch && !forgets_vote && !self.stands()),
        );
        require(
            "an epoch is stored before a message tells of it",
            self.stores_before_telling(
                after.epoch != before.epoch,
                |stored| stored.epoch == after.epoch,
                |message| message.epoch() == after.epoch,
            ),
        );
    }

    /// Whether something is on disk before a message that `tells` of it leaves. If it is new, this step must store it.
    fn stores_before_telling(
        &self,
        is_new: bool,
        has_it: impl Fn(&StoredState) -> bool,
        tells: impl Fn(&Message<B>) -> bool,
    ) -> bool {
        let mut is_stored = !is_new;
        for effect in self.effects {
            match effect {
                Effect::Store(stored) => is_stored = has_it(stored),
                Effect::Send { message, gate, .. }
                    if tells(message) && (!is_stored || *gate != Gate::Stored) =>
                {
                    return false;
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
        for (_, message) in self.sent() {
            let Message::Vote(vote) = message else { continue };
            let named = LogEnd { last_epoch: vote.last_epoch, offset: vote.end };
            let is_own = (vote.epoch, vote.candidate, named) == (after.epoch, after.me, before.end);
            require(
                "a candidate asks for votes with its own log",
                vote.pre_vote || (self.stands() && is_own),
            );
        }
        if self.stands() {
            let mut counted = after.voters_in_force.iter().filter(|&&it| after.has_vote_of(it));
            require(
                "a candidate begins with no vote but its own",
                counted.all(|&voter| names(voter, after.me)),
            );
            self.give_vote(after.me);
        }
    }

    pub(super) fn vote(&self) {
        let Step { before, after, .. } = self;
        for (to, message) in self.sent() {
            let Message::VoteResponse(response) = message else { continue };
            if !response.granted || response.pre_vote {
                continue;
            }
            let request = match self.input {
                Input::VoteRequest(it) if !it.pre_vote && it.candidate.id == to => it,
                _ => return assume("a vote answers a request of its candidate", false),
            };
            require(
                "a node votes only in its own epoch",
                request.epoch == after.epoch && response.epoch == after.epoch,
            );
            require("a node votes only under its own directory id", names(request.voter, after.me));
            let earlier_vote = before.vote.filter(|_| before.epoch == after.epoch);
            require(
                "a node votes once in an epoch",
                earlier_vote.is_none_or(|it| it == request.candidate),
            );
            let named = LogEnd { last_epoch: request.last_epoch, offset: request.end };
            require(
                "a node votes only for a log as complete as its own",
                earlier_vote.is_some() || named >= before.end,
            );
            self.give_vote(request.candidate);
        }
    }

    fn give_vote(&self, candidate: ReplicaKey) {
        let Step { before, after, .. } = self;
        let vote = (after.epoch, Some(candidate));
        require("a node with a damaged log neither votes nor stands", !before.is_damaged);
        let is_new = (before.epoch, before.vote) != vote;
        let has_vote = |stored: &StoredState| (stored.epoch, stored.vote) == vote;
        let tells_of_vote = |message: &Message<B>| match message {
            Message::Vote(request) => !request.pre_vote,
            Message::VoteResponse(_) | Message::BeginQuorumEpoch(_) => true,
            _ => false,
        };
        require(
            "a vote is stored before a message tells of it",
            after.vote == Some(candidate)
                && self.stores_before_telling(is_new, has_vote, tells_of_vote),
        );
    }

    pub(super) fn count_vote(&self) {
        let Step { before, after, .. } = self;
        if !after.is_candidate() || self.stands() {
            return;
        }
        let is_new = |&&voter: &&ReplicaKey| after.has_vote_of(voter) && !before.has_vote_of(voter);
        for voter in after.voters_in_force.iter().filter(is_new) {
            let response = match self.input {
                Input::VoteResponse(from, response) if from == voter.id => Some(response),
                _ => None,
            };
            require(
                "a candidate counts only granted votes, and no pre-votes",
                response.is_some_and(|it| it.granted && !it.pre_vote),
            );
            require(
                "a candidate counts only votes of its epoch",
                response.is_some_and(|it| it.epoch == after.epoch),
            );
        }
    }

    pub(super) fn win(&self) {
        let Step { before, after, .. } = self;
        if !self.wins() {
            return;
        }
        require("only a candidate becomes leader", before.is_candidate() || self.stands());
        let votes_now = |voter: ReplicaKey| match self.input {
            Input::VoteResponse(from, it) => {
                from == voter.id && it.granted && !it.pre_vote && it.epoch == after.epoch
            }
            _ => false,
        };
        let has_voted = |voter| match self.stands() {
            true => names(voter, after.me),
            false => before.has_vote_of(voter) || votes_now(voter),
        };
        require(
            "a leader has the votes of a majority of the voters",
            is_majority(&before.voters, has_voted),
        );
        require(
            "a new leader knows no voter's position",
            after.voters_in_force.iter().all(|&voter| after.position_of(voter) == Offset::ZERO),
        );
    }
}
