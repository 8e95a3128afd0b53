"""What happens to a broker in any role: metadata arrives, its log is flushed, it crashes or loses data."""

from dataclasses import replace

from ..logic import FALSE, Bool, Function, Term, all_of, any_of, every, implies
from ..logs import EMPTY, Log, Node, has
from ..protocol import Step, Steps
from .state import State, Version, follower, last_epoch

step = Steps[State]()

# Metadata, which arrives at any later time. A broker may skip versions.


@step("a replica stays in its epoch")
def replay_within_epoch(it: Step, now: State) -> State:
    broker, view = replayed(it, now)
    leads = it.choose("leads", Bool)
    ends_proposal = it.choose("ends its proposal", Bool)
    it.given("the leader epoch is the same", now.leader_epoch(view) == now.epoch_of(broker))
    it.require("a replica begins to lead only in a new epoch", implies(leads, now.is_leading(broker)))
    it.require(
        "metadata ends a proposal only with a new partition epoch",
        implies(ends_proposal, now.partition_epoch(view) != now.partition_epoch_of(broker)),
    )
    return replace(
        now,
        view=now.view.set(broker, to=view),
        is_leading=now.is_leading.set(broker, to=leads),
        is_joining=now.is_joining.set(broker, to=Function(lambda member: all_of(now.is_joining(broker, member), ~ends_proposal))),
    )


@step("a replica enters an epoch")
def replay_new_epoch(it: Step, now: State) -> State:
    broker, view = replayed(it, now)
    epoch = now.leader_epoch(view)
    leads = it.choose("leads", Bool)
    epoch_start = it.choose("epoch start", Log)
    has_fetched = it.choose_function("has fetched", Node, Bool)
    it.given("the leader epoch is another", epoch != now.epoch_of(broker))
    it.given("the broker runs", now.is_running(broker))
    it.require("a replica leads only if the metadata names it", implies(leads, now.is_elected(epoch, broker)))
    it.require("an epoch starts at the end of the leader's log", implies(leads, epoch_start == now.log(broker)))
    it.require("a new leader knows no follower's position", implies(leads, every(follower, holds=~has_fetched(follower))))
    return replace(
        now,
        view=now.view.set(broker, to=view),
        is_leading=now.is_leading.set(broker, to=leads),
        epoch_start=now.epoch_start.set(broker, to=epoch_start),
        has_fetched=now.has_fetched.set(broker, to=has_fetched),
        is_joining=now.is_joining.set(broker, to=FALSE),
        has_begun=now.has_begun.add(epoch, when=leads),
        leader_had=now.leader_had.add(epoch, when=Function(lambda records: all_of(leads, has(now.log(broker), records)))),
    )


def replayed(it: Step, now: State) -> tuple[Term, Term]:
    broker = it.choose("broker", Node)
    view = it.choose("view", Version)
    it.given("the controller has written the metadata", view <= now.latest())
    it.require("a replica takes no older metadata", now.view(broker) <= view)
    return broker, view


@step("a broker deletes its log")
def delete_log(it: Step, now: State) -> State:
    broker = it.choose("broker", Node)
    it.given("the broker's metadata says that it is no replica", ~now.is_replica_in_own_view(broker))
    return replaced_log(now, broker, EMPTY, start=EMPTY, high_watermark=EMPTY)


# Disks


@step("a log is flushed")
def flush(it: Step, now: State) -> State:
    broker = it.choose("broker", Node)
    durable = it.choose("durable part", Log)
    it.given("a flush covers a prefix of the log", has(now.log(broker), durable))
    it.given("a flush undoes no earlier one", has(durable, now.durable(broker)))
    return replace(now, durable=now.durable.set(broker, to=durable))


@step("a broker crashes")
def crash(it: Step, now: State) -> State:
    """Anything may follow the durable part: some of the tail, or records whose truncation was not flushed."""
    broker = it.choose("broker", Node)
    found = it.choose("log after the crash", Log)
    it.given("durable records survive a crash", has(found, now.durable(broker)))
    return stopped(it, now, broker, found)


@step("a broker loses data")
def lose_data(it: Step, now: State) -> State:
    """A disk is lost or replaced, or the power fails without log.flush=before-ack."""
    broker = it.choose("broker", Node)
    found = it.choose("log after the loss", Log)
    it.given("a sound broker loses no data", ~now.is_sound(broker))
    return replace(stopped(it, now, broker, found), has_lost_data=now.has_lost_data.add(broker))


def stopped(it: Step, now: State, broker: Term, found: Term) -> State:
    """The next process makes a replica from what is stored. That replica does nothing until the process is registered."""
    start = it.choose("stored start", Log)
    checkpoint = it.choose("checkpoint", Log)
    is_same_log = it.choose("the checkpoint is of this log", Bool)
    trusted = it.choose("trusted offset", Log)
    high_watermark = it.choose("first high watermark", Log)
    leads = it.choose("leads", Bool)
    epoch = now.epoch_of(broker)
    it.given("a disk invents no records", all_of(now.written(found), last_epoch(found) <= epoch))
    it.given("a disk invents no deletion", all_of(now.is_deleted_by(epoch, start), has(found, start)))
    it.given(
        "a checkpoint of this log is an older high watermark",
        implies(is_same_log, all_of(now.is_committed_by(epoch, checkpoint), has(found, checkpoint))),
    )
    it.require(
        "a new process trusts only a checkpoint of the log that it finds",
        any_of(has(start, trusted), all_of(is_same_log, has(checkpoint, trusted))),
    )
    it.require("a new replica's high watermark is not above the stored one", has(trusted, high_watermark))
    it.require("a new replica has no role", ~leads)
    return replace(
        replaced_log(now, broker, found, start, high_watermark),
        is_running=now.is_running.set(broker, to=FALSE),
        is_leading=now.is_leading.set(broker, to=leads),
    )


def replaced_log(now: State, broker: Term, log: Term, start: Term, high_watermark: Term) -> State:
    return replace(
        now,
        is_leading=now.is_leading.set(broker, to=FALSE),
        log=now.log.set(broker, to=log),
        log_start=now.log_start.set(broker, to=start),
        durable=now.durable.set(broker, to=log),
        high_watermark=now.high_watermark.set(broker, to=high_watermark),
    )
