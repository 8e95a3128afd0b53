"""The state of one partition: its metadata, its brokers, the messages between them, and its history."""
# ruff: noqa: RUF009  (the defaults are immutable)

from dataclasses import dataclass

from ..logic import Bool, Function, Sort, Term, all_of, any_of, constant, declare, every, some, variable
from ..logs import EMPTY, Epoch, Log, Node

Version = Sort("Version", is_totally_ordered=True)
"""A state of the metadata. A batch that changes the partition or min.insync.replicas makes a new one."""
PartitionEpoch = Sort("PartitionEpoch", is_totally_ordered=True)
BrokerEpoch = Sort("BrokerEpoch", is_totally_ordered=True)

# The proof follows one record. Nothing is assumed about it, so the proof holds for each.
RECORDS = constant("the records", Log)
"""The log that ends with this record."""
COMMIT_EPOCH = constant("the commit epoch", Epoch)
"""The leader epoch in which a high watermark passes it first, if one ever does."""

is_sound = declare("is_sound", Node, Bool)
"""The broker never loses data, and the controller is never told that it has."""

# Variables for quantifiers.
broker, follower = variable("broker", Node), variable("follower", Node)
version, later_version = variable("version", Version), variable("later_version", Version)
epoch, partition_epoch = variable("epoch", Epoch), variable("partition_epoch", PartitionEpoch)
broker_epoch = variable("broker_epoch", BrokerEpoch)
log, part = variable("log", Log), variable("part", Log)


@dataclass(frozen=True)
class State:
    # The metadata, with all its versions up to the latest.
    latest: Function = declare("latest", Version)
    leader_epoch: Function = declare("leader_epoch", Version, Epoch)
    partition_epoch: Function = declare("partition_epoch", Version, PartitionEpoch)
    is_replica: Function = declare("is_replica", Version, Node, Bool)
    in_isr: Function = declare("in_isr", Version, Node, Bool)
    in_elr: Function = declare("in_elr", Version, Node, Bool)
    has_min_isr: Function = declare("has_min_isr", Version, Bool)
    """The ISR has at least min.insync.replicas members."""
    is_elected: Function = declare("is_elected", Epoch, Node, Bool)
    registration: Function = declare("registration", Node, BrokerEpoch)

    # Each broker.
    view: Function = declare("view", Node, Version)
    """The metadata that it has replayed."""
    is_running: Function = declare("is_running", Node, Bool)
    has_lost_data: Function = declare("has_lost_data", Node, Bool)
    """It has not registered since, so the controller may not know."""
    log: Function = declare("log", Node, Log)
    durable: Function = declare("durable", Node, Log)
    """The part of the log that survives a crash: with log.flush=before-ack the flushed part, otherwise all."""
    high_watermark: Function = declare("high_watermark", Node, Log)

    # Each leader, and what it knows about each follower.
    is_leading: Function = declare("is_leading", Node, Bool)
    epoch_start: Function = declare("epoch_start", Node, Log)
    has_fetched: Function = declare("has_fetched", Node, Node, Bool)
    position: Function = declare("position", Node, Node, Log)
    fetched_as: Function = declare("fetched_as", Node, Node, BrokerEpoch)
    is_joining: Function = declare("is_joining", Node, Node, Bool)
    """The leader's open proposal adds the follower to the ISR."""

    # All messages that were ever sent. Each may arrive at any time, many times, or never.
    claim: Function = declare("claim", Epoch, Node, BrokerEpoch, Log, Bool)
    """A fetch or an objection: the follower says that it has these records."""
    proposal: Function = declare("proposal", PartitionEpoch, Node, BrokerEpoch, Bool)
    """AlterPartition adds this member to the ISR."""
    refusal: Function = declare("refusal", PartitionEpoch, Bool)
    """The response INELIGIBLE_REPLICA."""
    resignation: Function = declare("resignation", Epoch, Node, BrokerEpoch, Bool)
    """The leader asks the controller to elect this successor."""

    # History. No rule of the code depends on it.
    written: Function = declare("written", Log, Bool)
    committed: Function = declare("committed", Log, Bool)
    """A leader has moved its high watermark over these records."""
    acknowledged: Function = declare("acknowledged", Log, Bool)
    has_begun: Function = declare("has_begun", Epoch, Bool)
    leader_log: Function = declare("leader_log", Epoch, Log)
    """The longest log that the leader has had in its epoch."""
    admitted: Function = declare("admitted", PartitionEpoch, Node, Bool)
    """The proposal that ended this partition epoch has added the broker to the ISR."""
    is_heir: Function = declare("is_heir", Node, Bool)
    """The broker was eligible right after COMMIT_EPOCH ended. Until then: it is eligible now."""
    has_confirmed: Function = declare("has_confirmed", Node, Bool)
    """The broker has claimed or committed RECORDS in COMMIT_EPOCH. A loss that it registers in that epoch undoes this."""

    def is_eligible(self, version: Term, broker: Term) -> Term:
        return any_of(self.in_isr(version, broker), self.in_elr(version, broker))

    def epoch_of(self, broker: Term) -> Term:
        return self.leader_epoch(self.view(broker))

    def partition_epoch_of(self, broker: Term) -> Term:
        return self.partition_epoch(self.view(broker))

    def is_replica_in_own_view(self, broker: Term) -> Term:
        return self.is_replica(self.view(broker), broker)

    def latest_epoch(self) -> Term:
        return self.leader_epoch(self.latest())

    def latest_partition_epoch(self) -> Term:
        return self.partition_epoch(self.latest())


def start(state: State) -> Term:
    """A new partition, before its first election. One member of its ISR is sound."""
    first = state.latest()
    return all_of(
        RECORDS != EMPTY,
        every(version, holds=first <= version),
        some(broker, holds=all_of(state.in_isr(first, broker), is_sound(broker))),
        every(broker, where=[state.in_isr(first, broker)], holds=state.is_replica(first, broker)),
        every(broker, holds=all_of(~state.in_elr(first, broker), state.is_heir(broker) == state.in_isr(first, broker))),
        every(broker, holds=all_of(state.view(broker) == first, ~state.is_leading(broker), ~state.has_lost_data(broker))),
        every(broker, holds=all_of(state.log(broker) == EMPTY, state.durable(broker) == EMPTY)),
        every(broker, holds=all_of(state.high_watermark(broker) == EMPTY, ~state.has_confirmed(broker))),
        every(log, holds=all_of(state.written(log) == (log == EMPTY), state.committed(log) == (log == EMPTY))),
        every(log, holds=~state.acknowledged(log)),
        every(epoch, broker, holds=all_of(~state.is_elected(epoch, broker), ~state.has_begun(epoch))),
        every(epoch, broker, broker_epoch, log, holds=~state.claim(epoch, broker, broker_epoch, log)),
        every(epoch, broker, broker_epoch, holds=~state.resignation(epoch, broker, broker_epoch)),
        every(partition_epoch, broker, broker_epoch, holds=~state.proposal(partition_epoch, broker, broker_epoch)),
        every(partition_epoch, broker, holds=all_of(~state.refusal(partition_epoch), ~state.admitted(partition_epoch, broker))),
    )
