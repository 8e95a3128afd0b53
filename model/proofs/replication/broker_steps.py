"""What a broker does (model/src/replica), and what happens to it. One step of the real machine can be several of these."""

from dataclasses import replace

from ..logic import FALSE, Bool, Function, Term, all_of, any_of, every, if_else, implies
from ..logs import EMPTY, Epoch, Log, Node, has, is_common_part, prefixes_of, reaches
from ..protocol import Step, Steps
from .state import COMMIT_EPOCH, RECORDS, BrokerEpoch, PartitionEpoch, State, Version, follower, is_sound, part

step = Steps[State]()

# The leader


@step("a leader appends")
def append(it: Step, now: State) -> State:
    leader, longer = it.choose("leader", Node), it.choose("longer log", Log)
    it.require("only a leader appends new records", now.is_leading(leader))
    it.require("a leader keeps its records", has(longer, now.log(leader)))
    it.given(
        "no log has had the new records before",
        every(part, where=[has(longer, part), now.written(part)], holds=has(now.log(leader), part)),
    )
    return replace(
        now,
        log=now.log.set(leader, to=longer),
        leader_log=now.leader_log.set(now.epoch_of(leader), to=longer),
        written=now.written.add(when=prefixes_of(longer)),
    )


@step("a leader takes a fetch")
def take_fetch(it: Step, now: State) -> State:
    leader, sender, position = it.choose("leader", Node), it.choose("sender", Node), it.choose("position", Log)
    epoch, broker_epoch = it.choose("epoch", Epoch), it.choose("broker epoch", BrokerEpoch)
    it.given("the fetch was sent", now.claim(epoch, sender, broker_epoch, position))
    it.require("a leader takes only fetches of its epoch", epoch == now.epoch_of(leader))
    it.require("a leader takes only fetches that agree with its log", has(now.log(leader), position))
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


@step("a leader forgets a follower")
def forget_follower(it: Step, now: State) -> State:
    leader, forgotten = it.choose("leader", Node), it.choose("forgotten", Node)
    it.require(
        "a leader forgets no member of the isr or of its proposal",
        all_of(~now.in_isr(now.view(leader), forgotten), ~now.is_joining(leader, forgotten)),
    )
    return replace(now, has_fetched=now.has_fetched.set(leader, forgotten, to=FALSE))


@step("a leader commits")
def commit(it: Step, now: State) -> State:
    leader, records = it.choose("leader", Node), it.choose("new high watermark", Log)
    view, epoch = now.view(leader), now.epoch_of(leader)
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
    it.given(
        "the commit epoch is that of the first commit",
        implies(all_of(has(records, RECORDS), ~now.committed(RECORDS)), epoch == COMMIT_EPOCH),
    )
    return replace(
        now,
        high_watermark=now.high_watermark.set(leader, to=records),
        committed=now.committed.add(when=prefixes_of(records)),
        has_confirmed=confirmed(now, leader, records),
    )


@step("a leader acknowledges")
def acknowledge(it: Step, now: State) -> State:
    leader, records = it.choose("leader", Node), it.choose("records", Log)
    it.require("acks=all is acknowledged only below the high watermark", has(now.high_watermark(leader), records))
    return replace(now, acknowledged=now.acknowledged.add(when=prefixes_of(records)))


@step("a leader proposes a member")
def propose(it: Step, now: State) -> State:
    leader, member = it.choose("leader", Node), it.choose("member", Node)
    partition_epoch, broker_epoch = it.choose("partition epoch", PartitionEpoch), it.choose("broker epoch", BrokerEpoch)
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
    leader, successor = it.choose("leader", Node), it.choose("successor", Node)
    epoch, broker_epoch = it.choose("epoch", Epoch), it.choose("broker epoch", BrokerEpoch)
    offered, kept = it.choose("records of the successor", Log), it.choose("kept log", Log)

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


# The follower


@step("a follower fetches")
def fetch(it: Step, now: State) -> State:
    sender, position = it.choose("follower", Node), it.choose("position", Log)
    it.require("a fetch names the follower's own log", has(now.log(sender), position))
    it.require("a follower fetches only behind durable records", reaches(now.durable(sender), position))
    return claimed(it, now, sender, position)


@step("a follower offers to lead")
def offer_to_lead(it: Step, now: State) -> State:
    sender, asked = it.choose("follower", Node), it.choose("records that the leader must keep", Log)
    it.require("a follower offers to lead only if it has the leader's records", has(now.log(sender), asked))
    it.require("a follower offers to lead only if those records are durable", reaches(now.durable(sender), asked))
    return claimed(it, now, sender, asked)


def claimed(it: Step, now: State, sender: Term, records: Term) -> State:
    epoch = it.choose("epoch", Epoch)
    it.require("only a follower fetches or objects", all_of(now.is_replica_in_own_view(sender), ~now.is_leading(sender)))
    it.require("a follower names its own leader epoch", epoch == now.epoch_of(sender))
    return replace(
        now,
        claim=now.claim.add(epoch, sender, now.registration(sender), records),
        has_confirmed=confirmed(now, sender, records),
    )


def confirmed(now: State, broker: Term, records: Term) -> Function:
    return now.has_confirmed.add(broker, when=all_of(now.epoch_of(broker) == COMMIT_EPOCH, has(records, RECORDS)))


@step("a follower appends")
def append_fetched(it: Step, now: State) -> State:
    broker, longer = it.choose("follower", Node), it.choose("longer log", Log)
    it.require("a leader appends no fetched records", ~now.is_leading(broker))
    it.given("fetched records continue the log", has(longer, now.log(broker)))
    it.given("a leader has written the fetched records", now.written(longer))
    return replace(now, log=now.log.set(broker, to=longer))


@step("a follower moves its high watermark")
def move_high_watermark(it: Step, now: State) -> State:
    broker, records, sent = it.choose("follower", Node), it.choose("new high watermark", Log), it.choose("leader's", Log)
    it.given("the broker does not lead", ~now.is_leading(broker))
    it.given("the response has a leader's high watermark", now.committed(sent))
    it.require("a follower's high watermark stays within its log", has(now.log(broker), records))
    it.require(
        "a follower's high watermark rises only to its leader's",
        any_of(has(now.high_watermark(broker), records), has(sent, records)),
    )
    return replace(now, high_watermark=now.high_watermark.set(broker, to=records))


@step("a follower truncates")
def truncate(it: Step, now: State) -> State:
    broker, kept = it.choose("follower", Node), it.choose("kept log", Log)
    epoch, divergence = it.choose("epoch of the response", Epoch), it.choose("divergence", Log)
    it.given("the leader of that epoch has answered", now.has_begun(epoch))
    it.given(
        "log matching: the logs have nothing in common behind the divergence",
        every(part, where=[has(now.log(broker), part), has(now.leader_log(epoch), part)], holds=has(divergence, part)),
    )
    it.require("a follower truncates only for a response of its epoch", epoch == now.epoch_of(broker))
    it.require("a follower truncates only behind the divergence", has(kept, divergence))
    it.require("a truncation leaves no high watermark behind the log", has(kept, now.high_watermark(broker)))
    return truncated(it, now, broker, kept)


def truncated(it: Step, now: State, broker: Term, kept: Term) -> State:
    durable = it.choose("durable part", Log)
    it.given("a truncation leaves a prefix", has(now.log(broker), kept))
    it.given("durable records that a truncation leaves stay durable", is_common_part(durable, now.durable(broker), kept))
    return replace(now, log=now.log.set(broker, to=kept), durable=now.durable.set(broker, to=durable))


# Metadata, which arrives at any later time. A broker may skip versions.


@step("a replica stays in its epoch")
def replay_within_epoch(it: Step, now: State) -> State:
    broker, view = replayed(it, now)
    leads, ends_proposal = it.choose("leads", Bool), it.choose("ends its proposal", Bool)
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
    epoch, leads = now.leader_epoch(view), it.choose("leads", Bool)
    epoch_start, has_fetched = it.choose("epoch start", Log), it.choose_function("has fetched", Node, Bool)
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
        leader_log=now.leader_log.set(epoch, to=if_else(leads, now.log(broker), now.leader_log(epoch))),
    )


def replayed(it: Step, now: State) -> tuple[Term, Term]:
    broker, view = it.choose("broker", Node), it.choose("view", Version)
    it.given("the controller has written the metadata", view <= now.latest())
    it.require("a replica takes no older metadata", now.view(broker) <= view)
    return broker, view


@step("a broker deletes its log")
def delete_log(it: Step, now: State) -> State:
    broker = it.choose("broker", Node)
    it.given("the broker's metadata says that it is no replica", ~now.is_replica_in_own_view(broker))
    return replaced_log(now, broker, EMPTY, high_watermark=EMPTY)


# Disks


@step("a log is flushed")
def flush(it: Step, now: State) -> State:
    broker, durable = it.choose("broker", Node), it.choose("durable part", Log)
    it.given("a flush covers a prefix of the log", has(now.log(broker), durable))
    it.given("a flush undoes no earlier one", has(durable, now.durable(broker)))
    return replace(now, durable=now.durable.set(broker, to=durable))


@step("a broker crashes")
def crash(it: Step, now: State) -> State:
    """Anything may follow the durable part: some of the tail, or records whose truncation was not flushed."""
    broker, found = it.choose("broker", Node), it.choose("log after the crash", Log)
    it.given("durable records survive a crash", has(found, now.durable(broker)))
    return stopped(it, now, broker, found)


@step("a broker loses data")
def lose_data(it: Step, now: State) -> State:
    """A disk is lost or replaced, or the power fails without log.flush=before-ack."""
    broker, found = it.choose("broker", Node), it.choose("log after the loss", Log)
    it.given("a sound broker loses no data", ~is_sound(broker))
    return replace(stopped(it, now, broker, found), has_lost_data=now.has_lost_data.add(broker))


def stopped(it: Step, now: State, broker: Term, found: Term) -> State:
    checkpoint = it.choose("checkpoint", Log)
    it.given("a disk invents no records", now.written(found))
    it.given("a start finds an older high watermark, or none", all_of(now.committed(checkpoint), has(found, checkpoint)))
    return replace(replaced_log(now, broker, found, checkpoint), is_running=now.is_running.set(broker, to=FALSE))


def replaced_log(now: State, broker: Term, log: Term, high_watermark: Term) -> State:
    return replace(
        now,
        is_leading=now.is_leading.set(broker, to=FALSE),
        log=now.log.set(broker, to=log),
        durable=now.durable.set(broker, to=log),
        high_watermark=now.high_watermark.set(broker, to=high_watermark),
    )
