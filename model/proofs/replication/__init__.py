"""Replication with the ISR and the ELR: no acknowledged record is lost. Read state.py first."""

from .. import logs
from ..logic import Term, all_of, some
from ..protocol import Protocol, Scene
from . import broker_steps, controller_steps
from .invariants import invariants
from .state import COMMIT_EPOCH, RECORDS, BrokerEpoch, PartitionEpoch, State, Version, broker, start


def eligible_replica_lacks_records(state: State) -> Term:
    return some(broker, holds=all_of(state.is_eligible(state.latest(), broker), ~logs.has(state.log(broker), RECORDS)))


def later_epoch_has_leader(state: State) -> Term:
    return some(broker, holds=all_of(state.is_leading(broker), COMMIT_EPOCH < state.epoch_of(broker)))


STORY: list[Scene[State]] = [
    Scene("the controller changes a partition"),
    Scene("a replica enters an epoch"),
    Scene("a replica enters an epoch"),
    Scene("a leader appends"),
    Scene("a follower appends"),
    Scene("a log is flushed"),
    Scene("a log is flushed"),
    Scene("a follower fetches"),
    Scene("a leader takes a fetch"),
    Scene("a leader commits"),
    Scene("a leader acknowledges", lambda state: state.acknowledged(RECORDS)),
    Scene("a broker loses data", eligible_replica_lacks_records),
    Scene("the controller changes a partition"),
    Scene("a replica enters an epoch", later_epoch_has_leader),
]

PROTOCOL = Protocol(
    name="replication",
    sorts=[logs.Node, logs.Epoch, logs.Log, Version, PartitionEpoch, BrokerEpoch],
    axioms=logs.axioms(),
    state=State(),
    start=start,
    steps=broker_steps.step.by_name | controller_steps.step.by_name,
    invariants=invariants,
    is_of_interest=lambda state: state.acknowledged(RECORDS),
    story=STORY,
)
