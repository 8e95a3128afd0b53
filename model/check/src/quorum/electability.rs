//! Whether any majority of the committed voters can elect a leader. Copies of the nodes' machines answer that.

use kraft_model::invariant::quorum as invariant;
use kraft_model::log::Log;
use kraft_model::raft::{Effect, Effects, Event, Message, Vote};
use kraft_model::{Epoch, Offset};

use super::QuorumModel;
use super::keys::id;
use super::record::{Run, VoterMask};
use super::state::State;

/// The last epoch and the end of a log. Voters compare logs by these.
type LogEnd = (i32, Offset);

impl<const N: usize> QuorumModel<N> {
    /// Whether each majority has a member that enough of its other members would vote for.
    pub(super) fn any_majority_can_elect(&self, state: &State<N>) -> bool {
        let ends: [LogEnd; N] =
            std::array::from_fn(|at| (state.nodes[at].log.last_epoch(), state.nodes[at].log.end()));
        // Equal logs have the same voters, which always vote for each other.
        if ends.iter().all(|end| *end == ends[0]) {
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
        (0u8..1 << N).all(|running| {
            let is_up = |at: usize| running & 1 << at != 0;
            let wins = |candidate: usize| {
                let voters = state.nodes[candidate].voters();
                is_majority(voters, |voter| is_up(voter) && votes[voter][candidate])
            };
            !self.must_elect(state, &ends, is_up)
                || self.candidates(state, is_up).into_iter().any(wins)
        })
    }

    /// Whether the running nodes are a majority of the committed voters. If one of them has a change
    /// that follows the committed records, they must be a majority of those voters too: that node
    /// cannot know that the change is not committed. The voters of outdated logs do not matter.
    fn must_elect(
        &self,
        state: &State<N>,
        ends: &[LogEnd; N],
        is_up: impl Fn(usize) -> bool,
    ) -> bool {
        let committed = state.history.committed.as_slice();
        let committed_end: LogEnd =
            (committed.last().map_or(0, |last| last.epoch()), Offset(committed.len() as i64));
        let mut ahead = (0..N).filter(|&at| is_up(at) && ends[at] > committed_end);
        is_majority(state.history.committed_voters().unwrap_or(self.formatted), &is_up)
            && ahead.all(|at| is_majority(state.nodes[at].voters(), &is_up))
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
        self.effects_of_request(state, voter, candidate, false).iter().any(|effect| {
            matches!(effect, Effect::Send { message: Message::VoteResponse(answer), .. } if answer.granted)
        })
    }

    fn would_campaign(&self, state: &State<N>, observer: usize, candidate: usize) -> bool {
        let effects = self.effects_of_request(state, observer, candidate, true);
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Send { message: Message::Vote(_), .. }))
    }

    /// What a copy of the voter's machine does when the candidate asks for its vote in a new epoch.
    fn effects_of_request(
        &self,
        state: &State<N>,
        voter: usize,
        candidate: usize,
        pre_vote: bool,
    ) -> Effects<Run> {
        let highest = state.nodes.iter().map(|node| node.packed.epoch()).max();
        let key = |at: usize| self.new_machine(at, state.nodes[at].wiped).me();
        let log = &state.nodes[candidate].log;
        let vote = Vote {
            epoch: highest.and_then(Epoch::next).unwrap_or_default(),
            candidate: key(candidate),
            voter: key(voter),
            last_epoch: Epoch(log.last_epoch()),
            end: log.end(),
            pre_vote,
        };
        let (mut machine, mut log) = (state.machine(self, voter), state.nodes[voter].log);
        if self.has_observers() {
            return invariant::request_vote_without_leader(machine, &mut log, vote);
        }
        let mut effects = Vec::new();
        let event = Event::Received { from: id(candidate), message: Message::Vote(vote) };
        machine.step(&mut log, event, &mut effects);
        effects
    }
}

/// Whether `counts` holds for most of these voters.
fn is_majority(voters: VoterMask, counts: impl Fn(usize) -> bool) -> bool {
    let counted = voters.members().filter(|&voter| counts(voter)).count();
    invariant::elected_by_majority(counted, voters.members().count())
}
