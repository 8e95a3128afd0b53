"""What a follower does (model/src/replica). One step of the real machine can be several of these."""

from dataclasses import replace

from ..logic import Function, Term, all_of, any_of, every
from ..logs import Epoch, Log, Node, has, is_common_part, reaches
from ..protocol import Step, Steps
from .state import COMMIT_EPOCH, RECORDS, State, last_epoch, part

step = Steps[State]()


@step("a follower fetches")
def fetch(it: Step, now: State) -> State:
    sender = it.choose("follower", Node)
    position = it.choose("position", Log)
    it.require("a fetch names the follower's own log", has(now.log(sender), position))
    it.require("a follower fetches only behind durable records", reaches(now.durable(sender), position))
    return claimed(it, now, sender, position)


@step("a follower offers to lead")
def offer_to_lead(it: Step, now: State) -> State:
    sender = it.choose("follower", Node)
    asked = it.choose("records that the leader must keep", Log)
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
    broker = it.choose("follower", Node)
    longer = it.choose("longer log", Log)
    epoch = epoch_of_response(it, now, broker)
    it.given("fetched records continue the log", has(longer, now.log(broker)))
    it.given("the response has the leader's records", now.leader_had(epoch, longer))
    return replace(now, log=now.log.set(broker, to=longer))


def epoch_of_response(it: Step, now: State, broker: Term) -> Term:
    epoch = it.choose("epoch of the response", Epoch)
    it.require("a follower uses only responses of its epoch", epoch == now.epoch_of(broker))
    return epoch


@step("a follower moves its high watermark")
def move_high_watermark(it: Step, now: State) -> State:
    broker = it.choose("follower", Node)
    records = it.choose("new high watermark", Log)
    sent = it.choose("leader's", Log)
    it.given("the broker does not lead", ~now.is_leading(broker))
    it.given("the response has a leader's high watermark", now.is_committed_by(now.epoch_of(broker), sent))
    it.require("a follower's high watermark stays within its log", has(now.log(broker), records))
    it.require(
        "a follower's high watermark rises only to its leader's",
        any_of(has(now.high_watermark(broker), records), has(sent, records)),
    )
    return replace(now, high_watermark=now.high_watermark.set(broker, to=records))


@step("a follower truncates")
def truncate(it: Step, now: State) -> State:
    broker = it.choose("follower", Node)
    kept = it.choose("kept log", Log)
    epoch = epoch_of_response(it, now, broker)
    asked_epoch = it.choose("last epoch in the fetch", Epoch)
    named_epoch = it.choose("epoch of the divergence", Epoch)
    end = it.choose("divergence", Log)
    may_agree = [has(now.log(broker), part), last_epoch(part) <= named_epoch, reaches(end, part)]
    it.given("the divergence was sent", now.divergence(epoch, asked_epoch, named_epoch, end))
    it.require("a follower truncates only for a fetch from the end of its log", asked_epoch == last_epoch(now.log(broker)))
    it.require("a follower truncates only behind the divergence", every(part, where=may_agree, holds=has(kept, part)))
    it.require("a truncation leaves no high watermark behind the log", has(kept, now.high_watermark(broker)))
    return truncated(it, now, broker, kept)


def truncated(it: Step, now: State, broker: Term, kept: Term) -> State:
    durable = it.choose("durable part", Log)
    it.require("a truncation stops at the log's start", has(kept, now.log_start(broker)))
    it.given("a truncation leaves a prefix", has(now.log(broker), kept))
    it.given("durable records that a truncation leaves stay durable", is_common_part(durable, now.durable(broker), kept))
    return replace(now, log=now.log.set(broker, to=kept), durable=now.durable.set(broker, to=durable))


@step("a follower deletes records")
def follow_start(it: Step, now: State) -> State:
    broker = it.choose("follower", Node)
    start = it.choose("new start", Log)
    sent = it.choose("leader's start", Log)
    it.given("the response has a leader's start", now.is_deleted_by(now.epoch_of(broker), sent))
    it.require("a follower deletes only records below its leader's start", has(sent, start))
    it.require("a follower deletes only committed records", has(now.high_watermark(broker), start))
    return replace(now, log_start=now.log_start.set(broker, to=start))


@step("a follower begins again")
def begin_again(it: Step, now: State) -> State:
    """F1: it drops its log without a comparison, and continues at the leader's start. Until a flush, a crash may undo that."""
    broker = it.choose("follower", Node)
    start = it.choose("new start", Log)
    durable = it.choose("durable part", Log)
    epoch = epoch_of_response(it, now, broker)
    sent = it.choose("leader's start", Log)
    own = now.log(broker)
    is_leaders_start = all_of(now.leader_had(epoch, sent), now.is_deleted_by(epoch, sent))
    it.given("the response has the start of its leader's log", is_leaders_start)
    it.require("a log begins again only at its leader's start", start == sent)
    it.require(
        "a log begins again only if it has no record behind its leader's start",
        every(part, where=[has(own, part)], holds=reaches(sent, part)),
    )
    it.given("what was durable below the new start stays durable", is_common_part(durable, now.durable(broker), start))
    return replace(
        now,
        log=now.log.set(broker, to=start),
        log_start=now.log_start.set(broker, to=start),
        durable=now.durable.set(broker, to=durable),
        high_watermark=now.high_watermark.set(broker, to=start),
    )
