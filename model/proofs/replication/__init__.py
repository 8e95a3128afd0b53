"""Replication with the ISR and the ELR: no acknowledged record is lost. Read state.py first."""

from .. import logs
from ..logic import Term, all_of, some
from ..protocol import GeneralTheorem, Protocol, Scene
from . import broker_steps, controller_steps, follower_steps, leader_steps
from .invariants import invariants, is_acknowledged, later_leaders_have
from .state import COMMIT_EPOCH, RECORDS, BrokerEpoch, PartitionEpoch, State, Version, broker, start


def eligible_replica_lacks_records(state: State) -> Term:
    return some(broker, holds=all_of(state.is_eligible(state.latest(), broker), ~logs.has(state.log(broker), RECORDS)))


def later_epoch_has_leader(state: State) -> Term:
    return some(broker, holds=all_of(state.is_leading(broker), COMMIT_EPOCH < state.epoch_of(broker)))


def log_starts_behind_records(state: State) -> Term:
    return some(broker, holds=logs.has(state.log_start(broker), RECORDS))


def no_broker_is_sound(state: State) -> Term:
    return ~state.counts_losses()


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
    Scene("a leader acknowledges", lambda state: all_of(is_acknowledged(state), state.counts_losses())),
    Scene("a broker loses data", eligible_replica_lacks_records),
    Scene("the controller changes a partition"),
    Scene("a replica enters an epoch", later_epoch_has_leader),
    Scene("a leader deletes records", log_starts_behind_records),
    Scene("the count of losses begins again", no_broker_is_sound),
]

PROTOCOL = Protocol(
    name="replication",
    sorts=[logs.Node, logs.Epoch, logs.Log, Version, PartitionEpoch, BrokerEpoch],
    axioms=logs.axioms(),
    state=State(),
    start=start,
    steps=leader_steps.step.by_name | follower_steps.step.by_name | broker_steps.step.by_name | controller_steps.step.by_name,
    invariants=invariants,
    is_of_interest=is_acknowledged,
    story=STORY,
    general_theorem=GeneralTheorem(
        "THEOREM: each leader from the epoch of their commit on has had committed records",
        about=later_leaders_have,
        constants=[RECORDS, COMMIT_EPOCH],
    ),
)
