"""What a leader does (model/src/replica). One step of the real machine can be several of these."""

from dataclasses import replace

from ..logic import FALSE, Bool, Function, Term, all_of, any_of, every, if_else, implies
from ..logs import Epoch, Log, Node, has, prefixes_of, reaches
from ..protocol import Step, Steps
from .follower_steps import confirmed, truncated
from .state import COMMIT_EPOCH, RECORDS, BrokerEpoch, PartitionEpoch, State, follower, last_epoch, part

step = Steps[State]()


@step("a leader appends")
def append(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    longer = it.choose("longer log", Log)
    it.require("only a leader appends new records", now.is_leading(leader))
    it.require("a leader keeps its records", has(longer, now.log(leader)))
    it.require(
        "a leader's new records have its epoch",
        every(part, where=[has(longer, part), ~has(now.log(leader), part)], holds=last_epoch(part) == now.epoch_of(leader)),
    )
    return replace(
        now,
        log=now.log.set(leader, to=longer),
        leader_had=now.leader_had.add(now.epoch_of(leader), when=prefixes_of(longer)),
        written=now.written.add(when=prefixes_of(longer)),
    )


@step("a leader takes a fetch")
def take_fetch(it: Step, now: State) -> State:
    """A log that ends at the leader's start cannot be compared. If it has records, its fetch counts as one of the empty log."""
    leader = it.choose("leader", Node)
    sender = it.choose("sender", Node)
    position = it.choose("position", Log)
    epoch = it.choose("epoch", Epoch)
    broker_epoch = it.choose("broker epoch", BrokerEpoch)
    it.given("the fetch was sent", now.claim(epoch, sender, broker_epoch, position))
    it.require("a leader takes only fetches of its epoch", epoch == now.epoch_of(leader))
    require_agreement(it, now, leader, position)
    it.require(
        "a leader takes no fetch of an older process than it knows",
        implies(now.has_fetched(leader, sender), now.fetched_as(leader, sender) <= broker_epoch),
    )
    return replace(
        now,
        has_fetched=now.has_fetched.add(leader, sender),
        position=now.position.set(leader, sender, to=position),
        fetched_as=now.fetched_as.set(leader, sender, to=broker_epoch),
    )


def require_agreement(it: Step, now: State, leader: Term, position: Term) -> None:
    """A fetch has only an offset and the epoch of the last record. A log without records needs no comparison: all below its start
    is committed, so the leader has it.
    """
    end_of_epoch = it.choose("end of the fetcher's last epoch", Log)
    has_no_record = it.choose("has no record", Bool)
    has_epoch = all_of(has(now.log(leader), end_of_epoch), last_epoch(end_of_epoch) == last_epoch(position))
    it.require(
        "a leader takes only fetches that agree with its log",
        any_of(all_of(has_epoch, reaches(end_of_epoch, position)), has_no_record),
    )
    it.given("a log without records ends at its start", implies(has_no_record, now.is_deleted_by(now.epoch_of(leader), position)))
    it.recall_theorem(position, now.commit_epoch(position))


@step("a leader reports a divergence")
def report_divergence(it: Step, now: State) -> State:
    """The responses Diverging and Shorter, and OutOfRange for a log that is too long."""
    leader = it.choose("leader", Node)
    sender = it.choose("sender", Node)
    position = it.choose("position", Log)
    epoch = it.choose("epoch", Epoch)
    broker_epoch = it.choose("broker epoch", BrokerEpoch)
    named_epoch = it.choose("epoch of the divergence", Epoch)
    end = it.choose("divergence", Log)
    of_asked_epochs = [has(now.log(leader), part), last_epoch(part) <= last_epoch(position)]
    it.given("the fetch was sent", now.claim(epoch, sender, broker_epoch, position))
    it.require("only the leader of its epoch answers a fetch", all_of(now.is_leading(leader), epoch == now.epoch_of(leader)))
    it.require("a leader reports a divergence only for a log that does not agree", ~has(now.log(leader), position))
    it.require(
        "a divergence is not before the end of the fetcher's last epoch",
        every(part, where=of_asked_epochs, holds=all_of(has(end, part), last_epoch(part) <= named_epoch)),
    )
    return replace(now, divergence=now.divergence.add(epoch, last_epoch(position), named_epoch, end))


@step("a leader forgets a follower")
def forget_follower(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    forgotten = it.choose("forgotten", Node)
    it.require(
        "a leader forgets no member of the isr or of its proposal",
        all_of(~now.in_isr(now.view(leader), forgotten), ~now.is_joining(leader, forgotten)),
    )
    return replace(now, has_fetched=now.has_fetched.set(leader, forgotten, to=FALSE))


@step("a leader commits")
def commit(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    records = it.choose("new high watermark", Log)
    view = now.view(leader)
    epoch = now.epoch_of(leader)
    has_reached = all_of(now.has_fetched(leader, follower), reaches(now.position(leader, follower), records))
    it.given("the broker leads", now.is_leading(leader))
    it.require("a leader's high watermark never falls", has(records, now.high_watermark(leader)))
    it.require("a leader commits only with min.insync.replicas in the isr", now.has_min_isr(view))
    it.require("a leader commits only what is durable in its own log", has(now.durable(leader), records))
    it.require(
        "a leader commits only what the isr has fetched",
        every(follower, where=[now.in_isr(view, follower), follower != leader], holds=has_reached),
    )
    it.require(
        "a leader commits only what its proposed members have fetched",
        every(follower, where=[now.is_joining(leader, follower)], holds=has_reached),
    )

    def commit_epoch(log: Term) -> Term:
        is_lowest = all_of(has(records, log), ~now.is_committed_by(epoch, log))
        return if_else(is_lowest, epoch, now.commit_epoch(log))

    is_followed = all_of(epoch == COMMIT_EPOCH, has(records, RECORDS))
    return replace(
        now,
        high_watermark=now.high_watermark.set(leader, to=records),
        committed=now.committed.add(when=prefixes_of(records)),
        commit_epoch=Function(commit_epoch),
        is_committed_in_commit_epoch=now.is_committed_in_commit_epoch.add(when=is_followed),
        has_confirmed=confirmed(now, leader, records),
    )


@step("a leader acknowledges")
def acknowledge(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    records = it.choose("records", Log)
    it.require("acks=all is acknowledged only below the high watermark", has(now.high_watermark(leader), records))
    return replace(now, acknowledged=now.acknowledged.add(when=prefixes_of(records)))


@step("a leader deletes records")
def delete_records(it: Step, now: State) -> State:
    """Retention or DeleteRecords. Only a leader's deletion enters the history."""
    broker = it.choose("broker", Node)
    start = it.choose("new start", Log)
    is_leading = now.is_leading(broker)
    it.require("only a leader decides to delete records", is_leading)
    it.require("a leader deletes only committed records", has(now.high_watermark(broker), start))
    return replace(
        now,
        log_start=now.log_start.set(broker, to=start),
        deleted=now.deleted.add(when=Function(lambda records: all_of(is_leading, has(start, records)))),
    )


@step("a leader proposes a member")
def propose(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    member = it.choose("member", Node)
    partition_epoch = it.choose("partition epoch", PartitionEpoch)
    broker_epoch = it.choose("broker epoch", BrokerEpoch)
    position = now.position(leader, member)
    it.require("only a leader proposes", now.is_leading(leader))
    it.require("a proposal names the leader's partition epoch", partition_epoch == now.partition_epoch_of(leader))
    it.require("a new member has fetched in this epoch", now.has_fetched(leader, member))
    it.require("a new member has reached the high watermark", reaches(position, now.high_watermark(leader)))
    it.require("a new member has reached the start of the epoch", reaches(position, now.epoch_start(leader)))
    it.require("a proposal names the broker epoch of a new member's fetch", broker_epoch == now.fetched_as(leader, member))
    return replace(
        now,
        is_joining=now.is_joining.add(leader, member),
        proposal=now.proposal.add(partition_epoch, member, broker_epoch),
    )


@step("a leader drops a refused proposal")
def drop_proposal(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    it.require("within a partition epoch only a refusal ends a proposal", now.refusal(now.partition_epoch_of(leader)))
    return replace(now, is_joining=now.is_joining.set(leader, to=FALSE))


@step("a leader resigns")
def resign(it: Step, now: State) -> State:
    leader = it.choose("leader", Node)
    successor = it.choose("successor", Node)
    epoch = it.choose("epoch", Epoch)
    broker_epoch = it.choose("broker epoch", BrokerEpoch)
    offered = it.choose("records of the successor", Log)
    kept = it.choose("kept log", Log)

    def has_all_that_counts(log: Term) -> Term:
        return all_of(has(log, now.epoch_start(leader)), has(log, now.high_watermark(leader)))

    it.given("the objection was sent", now.claim(epoch, successor, broker_epoch, offered))
    it.require("only a leader resigns", now.is_leading(leader))
    it.require("a leader resigns only for an objection of its epoch", epoch == now.epoch_of(leader))
    it.require("a successor has reached the start of the epoch and the high watermark", has_all_that_counts(offered))
    it.require("a resigning leader truncates only uncommitted records of its epoch", has_all_that_counts(kept))
    return replace(
        truncated(it, now, leader, kept),
        is_leading=now.is_leading.set(leader, to=FALSE),
        resignation=now.resignation.add(now.epoch_of(leader), successor, broker_epoch),
    )
