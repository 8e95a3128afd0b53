"""Replication with the ISR and the ELR: no acknowledged record is lost. Read state.py first."""

from .. import logs
from ..protocol import Protocol
from . import broker_steps, controller_steps
from .invariants import invariants
from .state import RECORDS, BrokerEpoch, PartitionEpoch, State, Version, start

PROTOCOL = Protocol(
    name="replication",
    sorts=[logs.Node, logs.Epoch, logs.Log, Version, PartitionEpoch, BrokerEpoch],
    axioms=logs.axioms(),
    state=State(),
    start=start,
    steps=broker_steps.step.by_name | controller_steps.step.by_name,
    invariants=invariants,
    is_of_interest=lambda state: state.acknowledged(RECORDS),
)
