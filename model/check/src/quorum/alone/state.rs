//! The state of the model, and a step as the judges see it.

use kraft_model::NodeId;
use kraft_model::log::Log;
use kraft_model::raft::{Effect, Event, Fetch, Message, Quorum, VoteResponse};

use super::known::{Known, Round};
use crate::Mutated;
use crate::judged::Findings;
use crate::quorum::disk::DiskLog;
use crate::quorum::keys::{index, key};
use crate::quorum::record::Run;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Input {
    Event(Event<Run>),
    /// A new process starts with the same disk and links.
    Restart {
        is_damaged: bool,
    },
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct State {
    pub machine: Quorum<Mutated>,
    pub log: DiskLog,
    pub known: Known,
    pub findings: Findings,
}

impl State {
    pub(super) fn follows(&self) -> bool {
        self.machine.role() == "Follower"
    }

    pub(super) fn is_voter(&self, node: NodeId) -> bool {
        self.voters().any(|it| it == node)
    }

    pub(super) fn voters(&self) -> impl Iterator<Item = NodeId> {
        self.machine.voters().iter().map(|voter| voter.id)
    }

    pub(super) fn is_majority(&self, is_member: impl Fn(NodeId) -> bool) -> bool {
        2 * self.voters().filter(|&it| is_member(it)).count() > self.voters().count()
    }

    /// The round with this response, if the response belongs to it. A refusal does not take a grant back.
    pub(super) fn round_with(&self, from: NodeId, response: &VoteResponse) -> Option<Round> {
        let mut round = self.known.round.filter(|it| it.is_pre_vote == response.pre_vote)?;
        let is_valid = response.epoch == self.machine.epoch() && response.error.is_none();
        round.answers[index(from)] = Some(response.granted || round.answer(from) == Some(true));
        (is_valid && self.is_voter(from)).then_some(round)
    }

    /// Q6, Q11: whether this leader's log continues that of the fetcher.
    pub(super) fn continues(&self, fetch: &Fetch) -> bool {
        let last = self.log.full_log().at(fetch.offset.plus(-1));
        let agrees = last.map_or(fetch.offset.0 == 0, |it| it.epoch() == fetch.last_epoch.0);
        self.machine.is_leader()
            && !self.is_foreign(fetch)
            && agrees
            && fetch.offset >= self.log.start()
    }

    /// Whether the fetch is of another epoch, or from a disk that no voter and no requested voter has.
    pub(super) fn is_foreign(&self, fetch: &Fetch) -> bool {
        fetch.epoch != self.machine.epoch() || fetch.replica != key(index(fetch.replica.id))
    }
}

pub(super) struct Step<'a> {
    pub before: &'a State,
    pub input: &'a Input,
    pub effects: &'a [Effect<Run>],
    pub after: &'a State,
}

impl Step<'_> {
    pub(super) fn is(&self, event: Event<Run>) -> bool {
        *self.input == Input::Event(event)
    }

    pub(super) fn has_restarted(&self) -> bool {
        matches!(self.input, Input::Restart { .. })
    }

    pub(super) fn received(&self) -> Option<(NodeId, &Message<Run>)> {
        match self.input {
            Input::Event(Event::Received { from, message }) => Some((*from, message)),
            _ => None,
        }
    }

    pub(super) fn has(&self, effect: &Effect<Run>) -> bool {
        self.effects.contains(effect)
    }

    /// Whether the effects of a kind are this one, or none.
    pub(super) fn has_only(
        &self,
        is_of_kind: fn(&Effect<Run>) -> bool,
        expected: Option<Effect<Run>>,
    ) -> bool {
        self.effects.iter().filter(|it| is_of_kind(it)).eq(expected.iter())
    }

    pub(super) fn sent(&self) -> impl Iterator<Item = (NodeId, &Message<Run>)> {
        self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, message, .. } => Some((*to, message)),
            _ => None,
        })
    }

    pub(super) fn changes_nothing(&self) -> bool {
        self.before.machine == self.after.machine && self.before.log == self.after.log
    }

    pub(super) fn is_ignored(&self) -> bool {
        self.changes_nothing() && self.effects.is_empty()
    }
}
