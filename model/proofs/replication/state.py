"""The state of one partition: its metadata, its brokers, the messages between them, and its history."""
# ruff: noqa: RUF009  (the defaults are immutable)

from dataclasses import dataclass

from ..logic import Bool, Function, Sort, Term, all_of, any_of, constant, declare, every, implies, some, variable
from ..logs import EMPTY, Epoch, Log, Node

Version = Sort("Version", is_totally_ordered=True)
"""A state of the metadata. A batch that changes the partition or min.insync.replicas makes a new one."""
PartitionEpoch = Sort("PartitionEpoch", is_totally_ordered=True)
BrokerEpoch = Sort("BrokerEpoch", is_totally_ordered=True)

# The proof follows one record and one epoch. Nothing is assumed about them, so the proof holds for all.
RECORDS = constant("the records", Log)
"""The log that ends with this record."""
COMMIT_EPOCH = constant("the commit epoch", Epoch)
"""A leader epoch in which a high watermark may pass it."""

last_epoch = declare("last_epoch", Log, Epoch)
"""The leader epoch of a log's last record."""

# Variables for quantifiers.
broker, follower = variable("broker", Node), variable("follower", Node)
version, later_version = variable("version", Version), variable("later_version", Version)
epoch, partition_epoch = variable("epoch", Epoch), variable("partition_epoch", PartitionEpoch)
asked_epoch, named_epoch = variable("asked_epoch", Epoch), variable("named_epoch", Epoch)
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
    """With the records below its start, which the broker does not have."""
    log_start: Function = declare("log_start", Node, Log)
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
    divergence: Function = declare("divergence", Epoch, Epoch, Epoch, Log, Bool)
    """An epoch's leader answers a fetch with this last epoch: the logs agree at most up to the named epoch and this end."""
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
    commit_epoch: Function = declare("commit_epoch", Log, Epoch)
    """The lowest epoch in which that has happened."""
    acknowledged: Function = declare("acknowledged", Log, Bool)
    deleted: Function = declare("deleted", Log, Bool)
    """A leader has moved its log's start over these records, for retention or DeleteRecords."""
    has_begun: Function = declare("has_begun", Epoch, Bool)
    leader_had: Function = declare("leader_had", Epoch, Log, Bool)
    """The leader has had these records in its epoch."""
    admitted: Function = declare("admitted", PartitionEpoch, Node, Bool)
    """The proposal that ended this partition epoch has added the broker to the ISR."""
    is_committed_in_commit_epoch: Function = declare("is_committed_in_commit_epoch", Bool)
    """The leader of COMMIT_EPOCH has committed RECORDS."""
    is_heir: Function = declare("is_heir", Node, Bool)
    """The broker was eligible right after COMMIT_EPOCH ended. Until then: it is eligible now."""
    has_confirmed: Function = declare("has_confirmed", Node, Bool)
    """The broker has claimed or committed RECORDS in COMMIT_EPOCH. A loss that it registers in that epoch undoes this."""
    is_sound: Function = declare("is_sound", Node, Bool)
    """Until the count of losses begins again, the broker loses no data, and the controller is not told that it has.

    Only the last theorem needs such brokers. Each run is also a run in which none is called sound, so the other theorems hold
    for any number of losses.
    """

    def is_eligible(self, version: Term, broker: Term) -> Term:
        return any_of(self.in_isr(version, broker), self.in_elr(version, broker))

    def is_committed_by(self, epoch: Term, records: Term) -> Term:
        """In this epoch or an earlier one."""
        return all_of(self.committed(records), self.commit_epoch(records) <= epoch)

    def is_deleted_by(self, epoch: Term, records: Term) -> Term:
        return all_of(self.deleted(records), self.is_committed_by(epoch, records))

    def counts_losses(self) -> Term:
        return some(broker, holds=self.is_sound(broker))

    def has_sound_eligible_replica(self) -> Term:
        return some(broker, holds=all_of(self.is_eligible(self.latest(), broker), self.is_sound(broker)))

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
    """A new partition, before its first election. If any broker is sound, a member of its ISR is."""
    first = state.latest()
    return all_of(
        RECORDS != EMPTY,
        every(version, holds=first <= version),
        every(epoch, holds=all_of(last_epoch(EMPTY) <= epoch, state.commit_epoch(EMPTY) <= epoch)),
        ~state.is_committed_in_commit_epoch(),
        implies(state.counts_losses(), state.has_sound_eligible_replica()),
        every(broker, where=[state.in_isr(first, broker)], holds=state.is_replica(first, broker)),
        every(broker, holds=all_of(~state.in_elr(first, broker), state.is_heir(broker) == state.in_isr(first, broker))),
        every(broker, holds=all_of(state.view(broker) == first, ~state.is_leading(broker), ~state.has_lost_data(broker))),
        every(broker, holds=all_of(state.log(broker) == EMPTY, state.durable(broker) == EMPTY, state.log_start(broker) == EMPTY)),
        every(broker, holds=all_of(state.high_watermark(broker) == EMPTY, ~state.has_confirmed(broker))),
        every(log, holds=all_of(state.written(log) == (log == EMPTY), state.committed(log) == (log == EMPTY))),
        every(log, holds=all_of(~state.acknowledged(log), state.deleted(log) == (log == EMPTY))),
        every(epoch, log, holds=~state.leader_had(epoch, log)),
        every(epoch, asked_epoch, named_epoch, log, holds=~state.divergence(epoch, asked_epoch, named_epoch, log)),
        every(epoch, broker, holds=all_of(~state.is_elected(epoch, broker), ~state.has_begun(epoch))),
        every(epoch, broker, broker_epoch, log, holds=~state.claim(epoch, broker, broker_epoch, log)),
        every(epoch, broker, broker_epoch, holds=~state.resignation(epoch, broker, broker_epoch)),
        every(partition_epoch, broker, broker_epoch, holds=~state.proposal(partition_epoch, broker, broker_epoch)),
        every(partition_epoch, broker, holds=all_of(~state.refusal(partition_epoch), ~state.admitted(partition_epoch, broker))),
    )
