"""The controller quorum, with changes of its voters: one leader in an epoch, and no commit is lost. Read state.py first."""

from dataclasses import replace

from .. import logs
from ..protocol import Protocol
from . import election_steps, log_steps
from .invariants import about_commit, about_election, about_voters, invariants
from .state import Majority, State, Voters, axioms, start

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
)
