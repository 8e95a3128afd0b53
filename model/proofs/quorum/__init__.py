"""The controller quorum, with changes of its voters: one leader in an epoch, and no commit is lost. Read state.py first."""

from dataclasses import replace

from .. import logs
from ..logic import Term, all_of, some
from ..protocol import Protocol, Scene
from . import election_steps, log_steps
from .invariants import about_commit, about_election, about_voters, invariants
from .state import Majority, State, Voters, axioms, epoch, node, other, start


def another_node_leads(state: State) -> Term:
    return some(node, other, epoch, holds=all_of(state.is_leader(node), state.has_won(epoch, other), node != other))


ELECTION: list[Scene[State]] = [
    Scene("a node stands for election"),
    Scene("a node enters an epoch"),
    Scene("a node votes"),
    Scene("a candidate counts a vote"),
]
FETCH: list[Scene[State]] = [Scene("a node fetches"), Scene("a leader takes a fetch")]
STORY: list[Scene[State]] = [
    *ELECTION,
    Scene("a candidate wins"),
    *FETCH,
    Scene("a follower takes records"),
    Scene("a log is flushed"),
    Scene("a log is flushed"),
    *FETCH,
    Scene("a leader commits", lambda state: state.committed() != logs.EMPTY),
    Scene("a leader changes the voters"),
    *ELECTION,
    Scene("a candidate wins", another_node_leads),
]

PROTOCOL = Protocol(
    name="quorum",
    sorts=[logs.Node, logs.Epoch, replace(logs.Log, example_bits=3), Voters, Majority],
    axioms=[*logs.axioms(), *axioms()],
    state=State(),
    start=start,
    steps=election_steps.step.by_name | log_steps.step.by_name,
    invariants=invariants,
    on_demand={about_voters: logs.Log, about_commit: logs.Log, about_election: logs.Epoch},
    is_of_interest=lambda state: state.committed() != logs.EMPTY,
    story=STORY,
)
