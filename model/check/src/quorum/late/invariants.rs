//! The sentences of Q12 as invariants. They fail long before a wrong change could cost a committed record.

use kraft_model::Offset;
use kraft_model::invariant::quorum::elected_by_majority;
use kraft_model::log::Log;
use kraft_model::raft::RaftLog;
use stateright::Property;

use crate::quorum::describe::{CONFIRMED, COUNTED, ELECTED, REMOVED, STEPWISE};
use crate::quorum::keys::index;
use crate::quorum::packet::Packet;
use crate::quorum::record::Record;
use crate::quorum::state::{Node, Violation};
use crate::quorum::{Bounds, QuorumModel, State};

pub(in crate::quorum) fn invariants<const N: usize>() -> [Property<QuorumModel<N>>; 5] {
    [
        Property::always(STEPWISE, |model, state| (0..N).all(|at| is_stepwise(model, state, at))),
        Property::always(ELECTED, |model, state| {
            leaders(state).all(|at| has_won(model, state, at))
        }),
        Property::always(COUNTED, |model, state| {
            leaders(state).all(|at| counts_rightly(model, state, at))
        }),
        Property::always(REMOVED, |model, state| (0..N).all(|at| may_lead(model, state, at))),
        Property::always(CONFIRMED, |_, state: &State<N>| {
            state.violation != Some(Violation::ConfirmedEarly)
        }),
    ]
}

fn leaders<const N: usize>(state: &State<N>) -> impl Iterator<Item = usize> {
    (0..N).filter(|&at| state.nodes[at].packed.is_leader())
}

fn is_stepwise<const N: usize>(model: &QuorumModel<N>, state: &State<N>, at: usize) -> bool {
    let committed = state.history.committed.as_slice();
    let mut earlier = model.formatted;
    state.nodes[at].log.full_log().as_slice().iter().all(|record| {
        let Some(voters) = record.voter_mask() else { return true };
        let changed =
            (0..N).filter(|&node| voters.contains(node) != earlier.contains(node)).count();
        earlier = voters;
        changed == 0 || (changed == 1 && committed.iter().any(|own| own.epoch() == record.epoch()))
    })
}

/// The history has only the last vote of each node, so one in a later epoch counts for the leader.
fn has_won<const N: usize>(model: &QuorumModel<N>, state: &State<N>, at: usize) -> bool {
    let leader = state.machine(model, at);
    let Some(record) = leader.epoch_start().and_then(|end| state.nodes[at].log.voters_below(end))
    else {
        return false;
    };
    let (epoch, key) = (leader.epoch().0 as u8, leader.me().directory.0 as u8);
    let supporters = record.voters.iter().filter(|voter| {
        let (voted_in, candidate) = state.history.votes[index(voter.id)];
        **voter == leader.me() || voted_in > epoch || (voted_in, candidate) == (epoch, key)
    });
    elected_by_majority(supporters.count(), record.voters.len())
}

/// A voter in a later epoch may have truncated what it had acknowledged.
fn counts_rightly<const N: usize>(model: &QuorumModel<N>, state: &State<N>, at: usize) -> bool {
    let (leader, log) = (state.machine(model, at), &state.nodes[at].log);
    leader.voter_ends(log).iter().all(|&(voter, end)| {
        let (voter, last) = (&state.nodes[index(voter)], end.plus(-1));
        voter.packed.epoch() > leader.epoch()
            || (end <= voter.log.flushed()
                && voter.log.full_log().at(last) == log.full_log().at(last))
    })
}

fn may_lead<const N: usize>(model: &QuorumModel<N>, state: &State<N>, at: usize) -> bool {
    let node = &state.nodes[at];
    if !node.packed.is_leader() {
        return !node.active;
    }
    let last_duty = state.machine(model, at).epoch_start().max(node.last_change());
    node.voters().contains(at) || last_duty >= Some(node.packed.high_watermark())
}

impl<const N: usize> Node<N> {
    /// The offset of the log's last Voters record.
    fn last_change(&self) -> Option<Offset> {
        self.log.voters_below(self.log.end()).map(|record| record.offset)
    }
}

impl<const N: usize> State<N> {
    pub(in crate::quorum) fn has_uncommitted_change(&self, at: usize) -> bool {
        let node = &self.nodes[at];
        node.last_change().is_some_and(|offset| {
            self.history.committed.at(offset) != node.log.full_log().at(offset)
        })
    }
}

pub(in crate::quorum) fn witnesses<const N: usize>(
    bounds: &Bounds,
) -> Vec<Property<QuorumModel<N>>> {
    let mut reached = vec![Property::sometimes(
        "a message can overtake another while a change is not committed",
        |model: &QuorumModel<N>, state: &State<N>| {
            let has_changed = |at: usize| state.nodes[at].voters() != model.formatted;
            state.network.queues().any(|(.., messages)| messages > 1)
                && (0..N).any(|at| has_changed(at) && state.has_uncommitted_change(at))
        },
    )];
    if bounds.epochs == 1 {
        reached.push(Property::sometimes("two changes are committed", |_, state| {
            committed_changes(state).count() == 2
        }));
    } else if bounds.resigns > 0 {
        reached.push(Property::sometimes("an observer is elected", |_, state: &State<N>| {
            leaders(state)
                .any(|at| !state.nodes[at].active && !state.nodes[at].voters().contains(at))
        }));
    } else {
        reached.extend(of_rivals());
    }
    reached
}

fn of_rivals<const N: usize>() -> [Property<QuorumModel<N>>; 3] {
    [
        Property::sometimes("two leaders have different voters", |_, state: &State<N>| {
            let voters = || leaders(state).map(|at| state.nodes[at].voters());
            voters().min() != voters().max()
        }),
        Property::sometimes("a node has to truncate a change", |_, state: &State<N>| {
            state.network.each().any(|(_, to, packet)| {
                matches!(packet, Packet::Diverging { .. }) && state.has_uncommitted_change(to)
            })
        }),
        Property::sometimes("the next leader commits a change of its own", |_, state| {
            committed_changes(state).any(|record| record.epoch() > 1)
        }),
    ]
}

/// The first Voters record only repeats the voters with which the disks were formatted.
fn committed_changes<const N: usize>(state: &State<N>) -> impl Iterator<Item = &Record> {
    let records = state.history.committed.as_slice().iter();
    records.filter(|record| record.voter_mask().is_some()).skip(1)
}
