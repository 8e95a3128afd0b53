//! Whether any majority can elect a leader. Copies of the nodes' machines answer that.

use kraft_model::invariant::quorum as invariant;
use kraft_model::log::Log;
use kraft_model::raft::{Effect, Event, Message, Vote};
use kraft_model::{Epoch, Offset};

use super::QuorumModel;
use super::keys::id;
use super::record::Run;
use super::state::State;

impl<const N: usize> QuorumModel<N> {
    /// Whether each majority has a member that all its other members would vote for.
    pub(super) fn any_majority_can_elect(&self, state: &State<N>) -> bool {
        let logs: [(i32, Offset); N] =
            std::array::from_fn(|at| (state.nodes[at].log.last_epoch(), state.nodes[at].log.end()));
        // Equal logs always vote for each other.
        if logs.iter().all(|log| *log == logs[0]) {
            return true;
        }
        let votes: [[bool; N]; N] = std::array::from_fn(|voter| {
            std::array::from_fn(|candidate| {
                voter == candidate || self.would_vote(state, voter, candidate)
            })
        });
        if !self.has_observers() {
            return invariant::any_majority_can_elect(N, |voter, candidate| {
                votes[voter][candidate]
            });
        }
        // The logs may differ in their voters, so a majority has to be one of each voter set.
        (0u8..1 << N).all(|set| {
            let is_up = |at: usize| set & 1 << at != 0;
            let wins = |candidate: usize| {
                Self::is_majority(state, candidate, |voter| is_up(voter) && votes[voter][candidate])
            };
            !(0..N).all(|at| Self::is_majority(state, at, is_up))
                || self.candidates(state, is_up).into_iter().any(wins)
        })
    }

    /// Whether `counts` holds for most of the voters in the log of node `at`.
    fn is_majority(state: &State<N>, at: usize, counts: impl Fn(usize) -> bool) -> bool {
        let voters = state.nodes[at].voters().members();
        invariant::elected_by_majority(
            voters.clone().filter(|&it| counts(it)).count(),
            voters.count(),
        )
    }

    /// Q12: the voters that are up, and the observers that a request for a pre-vote makes campaign.
    fn candidates(&self, state: &State<N>, is_up: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut all: Vec<usize> =
            (0..N).filter(|&at| is_up(at) && state.nodes[at].voters().contains(at)).collect();
        let mut done = 0;
        while let Some(&candidate) = all.get(done) {
            done += 1;
            for asked in state.nodes[candidate].voters().members().filter(|&at| is_up(at)) {
                if !all.contains(&asked) && self.would_campaign(state, asked, candidate) {
                    all.push(asked);
                }
            }
        }
        all
    }

    fn would_vote(&self, state: &State<N>, voter: usize, candidate: usize) -> bool {
        let sent = self.sent_for_request(state, voter, candidate, false);
        sent.iter().any(|it| matches!(it, Message::VoteResponse(answer) if answer.granted))
    }

    fn would_campaign(&self, state: &State<N>, observer: usize, candidate: usize) -> bool {
        let sent = self.sent_for_request(state, observer, candidate, true);
        sent.iter().any(|it| matches!(it, Message::Vote(_)))
    }

    /// What a copy of the voter's machine sends when it gets a vote request with a new epoch.
    fn sent_for_request(
        &self,
        state: &State<N>,
        voter: usize,
        candidate: usize,
        pre_vote: bool,
    ) -> Vec<Message<Run>> {
        let highest = state.nodes.iter().map(|node| node.packed.epoch()).max();
        let (log, key) = (&state.nodes[candidate].log, |at: usize| {
            self.new_machine(at, state.nodes[at].wiped).me()
        });
        let vote = Vote {
            epoch: highest.and_then(Epoch::next).unwrap_or_default(),
            candidate: key(candidate),
            voter: key(voter),
            last_epoch: Epoch(log.last_epoch()),
            end: log.end(),
            pre_vote,
        };
        let mut effects = Vec::new();
        let event = Event::Received { from: id(candidate), message: Message::Vote(vote) };
        state.machine(self, voter).step(&mut state.nodes[voter].log.clone(), event, &mut effects);
        let message = |effect| match effect {
            Effect::Send { message, .. } => Some(message),
            _ => None,
        };
        effects.into_iter().filter_map(message).collect()
    }
}
