"""Appending, fetching, committing and changing the voters (model/src/raft). A batch is one step for each of its records."""

from dataclasses import replace

from ..logic import Function, Term, all_of, any_of, every, if_else, implies
from ..logs import EMPTY, Epoch, Log, Node, has, is_common_part, prefixes_of, reaches
from ..protocol import Step, Steps
from .invariants import about_election, about_voters
from .state import (
    Majority,
    State,
    Voters,
    are_close,
    is_majority,
    is_member,
    is_voter,
    last_epoch,
    majorities_intersect,
    node,
    part,
    voters_of,
)

step = Steps[State]()

# The leader


@step("a leader appends")
def append(it: Step, now: State) -> State:
    return appended_to_same_voters(it, now, appending_leader(it, now))


@step("a leader changes the voters")
def change_voters(it: Step, now: State) -> State:
    """The new voters are in force at once. They need not include the leader."""
    me = appending_leader(it, now)
    after = appended(it, now, me)
    own, longer, high_watermark = now.log(me), after.log(me), now.high_watermark(me)
    it.require("a change adds or removes one voter", are_close(voters_of(own), voters_of(longer)))
    it.require("a leader changes the voters only after a commit in its epoch", last_epoch(high_watermark) == now.epoch(me))
    it.require(
        "a leader changes the voters only after the last change is committed",
        every(part, where=[has(part, high_watermark), has(own, part)], holds=voters_of(part) == voters_of(own)),
    )
    return replace(
        after,
        last_change=now.last_change.set(longer, to=longer),
        commit_before_change=now.commit_before_change.set(longer, to=high_watermark),
    )


def appending_leader(it: Step, now: State) -> Term:
    me = it.choose("leader", Node)
    it.require("only a leader appends new records", now.is_leader(me))
    return me


def appended_to_same_voters(it: Step, now: State, me: Term) -> State:
    after = appended(it, now, me)
    own, longer = now.log(me), after.log(me)
    it.given("the record leaves the voters as they are", voters_of(longer) == voters_of(own))
    it.recall(about_voters, own)
    return replace(
        after,
        last_change=now.last_change.set(longer, to=now.last_change(own)),
        commit_before_change=now.commit_before_change.set(longer, to=now.commit_before_change(own)),
    )


def appended(it: Step, now: State, me: Term) -> State:
    own, longer = now.log(me), it.choose("longer log", Log)
    is_one_longer = every(part, holds=has(longer, part) == any_of(has(own, part), part == longer))
    it.given("the log gets one record, which no log has had", all_of(is_one_longer, ~now.is_written(longer)))
    it.require("a leader's new records have its epoch", last_epoch(longer) == now.epoch(me))
    return replace(now, log=now.log.set(me, to=longer), leader_had=now.leader_had.add(now.epoch(me), when=prefixes_of(longer)))


def voters_in_force(it: Step, now: State, me: Term) -> Term:
    voters = it.choose("voters in force", Voters)
    it.require("the voters in force are those of the log", voters == voters_of(now.log(me)))
    return voters


@step("a leader takes a fetch")
def take_fetch(it: Step, now: State) -> State:
    me, sender, position = received_fetch(it, now)
    voter, end_of_epoch = it.choose("voter", Node), it.choose("end of the fetcher's last epoch", Log)
    sent = it.choose("high watermark in the response", Log)
    has_epoch = all_of(has(now.log(me), end_of_epoch), last_epoch(end_of_epoch) == last_epoch(position))
    it.require("a leader takes only fetches that agree with its log", all_of(has_epoch, reaches(end_of_epoch, position)))
    it.require("a fetch counts only for the voter with its directory id", voter == sender)
    it.require("a leader sends no more than its high watermark", has(now.high_watermark(me), sent))
    return replace(
        now,
        position=now.position.set(me, voter, to=position),
        sent_high_watermark=now.sent_high_watermark.add(now.epoch(me), sent),
    )


@step("a leader reports a divergence")
def report_divergence(it: Step, now: State) -> State:
    me, _, position = received_fetch(it, now)
    end_of_epoch = it.choose("end of the fetcher's last epoch", Log)
    it.require("a leader reports a divergence only for a log that does not agree", ~has(now.log(me), position))
    it.require(
        "a divergence is not before the end of the fetcher's last epoch",
        every(part, where=[has(now.log(me), part), last_epoch(part) <= last_epoch(position)], holds=has(end_of_epoch, part)),
    )
    return replace(now, divergence=now.divergence.add(now.epoch(me), last_epoch(position), end_of_epoch))


def received_fetch(it: Step, now: State) -> tuple[Term, Term, Term]:
    me, sender = it.choose("leader", Node), it.choose("sender", Node)
    epoch, position = it.choose("epoch", Epoch), it.choose("position", Log)
    it.given("the fetch was sent", now.fetch(epoch, sender, position))
    it.require("only the leader of its epoch answers a fetch", all_of(now.is_leader(me), epoch == now.epoch(me)))
    return me, sender, position


@step("a leader forgets a voter")
def forget_voter(it: Step, now: State) -> State:
    return replace(now, position=now.position.set(it.choose("leader", Node), it.choose("voter", Node), to=EMPTY))


@step("a leader commits")
def commit(it: Step, now: State) -> State:
    me, records, majority = it.choose("leader", Node), it.choose("new high watermark", Log), it.choose("majority", Majority)
    own = now.log(me)
    has_flushed = if_else(node == me, has(now.flushed(me), records), reaches(now.position(me, node), records))
    it.given("the node leads, and the offset is in its log", all_of(now.is_leader(me), has(own, records)))
    it.require("a leader's high watermark only rises", now.high_watermark(me) < records)
    it.require("a leader commits only up to a record of its epoch", last_epoch(records) == now.epoch(me))
    it.require(
        "a leader commits only what a majority of the voters has flushed",
        all_of(
            is_majority(majority, voters_in_force(it, now, me)), every(node, where=[is_member(node, majority)], holds=has_flushed)
        ),
    )
    argue_commit(it, now, me, records, majority)
    return replace(
        now,
        high_watermark=now.high_watermark.set(me, to=records),
        has_confirmed=confirmed(now, me),
        is_commit=now.is_commit.add(records),
        committed=now.committed.set(to=if_else(has(now.committed(), records), now.committed(), records)),
        log_at_commit=now.log_at_commit.set(records, to=own),
        committed_by=now.committed_by.set(records, to=majority),
    )


def argue_commit(it: Step, now: State, me: Term, records: Term, majority: Term) -> None:
    """The first later leader without the records has all earlier commits. So its voters are close to those of this leader,
    and one that has confirmed the records would have voted for it.
    """
    own, later = now.log(me), now.passed_over_in(records)
    it.given(
        "the majorities of a commit and of a later election intersect if their voters are close",
        majorities_intersect("voter of both", (majority, own), (now.elected_by(later), now.log_at_election(later))),
    )
    it.recall(about_election, later)
    it.recall(about_voters, now.log_at_election(later))
    it.recall(about_voters, own)
    it.conclude("no later leader has begun without the records", ~now.is_passed_over(records))


def confirmed(now: State, me: Term) -> Function:
    is_flushed = Function(lambda records: all_of(has(now.flushed(me), records), last_epoch(records) == now.epoch(me)))
    return now.has_confirmed.add(me, when=is_flushed)


# Followers and observers


@step("a node fetches")
def fetch(it: Step, now: State) -> State:
    """An observer that looks for the leader fetches without a flush, although the leader may already count it as a voter."""
    me, epoch, position = it.choose("node", Node), it.choose("epoch", Epoch), it.choose("position", Log)
    it.require("a fetch names the node's own epoch and log", all_of(epoch == now.epoch(me), position == now.log(me)))
    it.require(
        "a voter fetches only behind flushed records",
        implies(is_voter(me, voters_of(now.log(me))), has(now.flushed(me), position)),
    )
    return replace(now, fetch=now.fetch.add(epoch, me, position), has_confirmed=confirmed(now, me))


@step("a follower takes records")
def take_records(it: Step, now: State) -> State:
    me, epoch, position = received_response(it, now)
    longer, sent = it.choose("longer log", Log), it.choose("high watermark in the response", Log)
    high_watermark = it.choose("new high watermark", Log)
    it.given("the response has the leader's high watermark", now.sent_high_watermark(epoch, sent))
    it.given("the response has the leader's next records", all_of(now.leader_had(epoch, longer), has(longer, position)))
    is_sent = all_of(has(longer, high_watermark), reaches(sent, high_watermark))
    it.require(
        "a follower's high watermark rises only to its leader's, within its log",
        any_of(has(now.high_watermark(me), high_watermark), is_sent),
    )
    return replace(now, log=now.log.set(me, to=longer), high_watermark=now.high_watermark.set(me, to=high_watermark))


@step("a follower truncates")
def truncate(it: Step, now: State) -> State:
    me, epoch, position = received_response(it, now)
    end_of_epoch, kept, flushed = it.choose("divergence", Log), it.choose("kept log", Log), it.choose("flushed part", Log)
    it.given("the divergence was sent", now.divergence(epoch, last_epoch(position), end_of_epoch))
    it.require(
        "a follower truncates only behind the divergence",
        every(part, where=[has(now.log(me), part), has(end_of_epoch, part)], holds=has(kept, part)),
    )
    it.require("a follower truncates nothing below its high watermark", has(kept, now.high_watermark(me)))
    it.given("a truncation leaves a prefix", has(now.log(me), kept))
    it.given("flushed records that a truncation leaves stay flushed", is_common_part(flushed, now.flushed(me), kept))
    return replace(now, log=now.log.set(me, to=kept), flushed=now.flushed.set(me, to=flushed))


def received_response(it: Step, now: State) -> tuple[Term, Term, Term]:
    me, epoch, position = it.choose("follower", Node), it.choose("epoch", Epoch), it.choose("position", Log)
    own = now.log(me)
    it.require("only a follower uses a response", all_of(~now.is_leader(me), ~now.is_candidate(me)))
    it.require("a follower uses only responses of its epoch", epoch == now.epoch(me))
    it.require(
        "a follower uses only responses to a fetch from the end of its log",
        all_of(last_epoch(position) == last_epoch(own), reaches(position, own), reaches(own, position)),
    )
    return me, epoch, position


@step("a node installs a snapshot")
def install_snapshot(it: Step, now: State) -> State:
    """In any role: the node may have stood for election since it fetched the snapshot. To write a snapshot is no step."""
    me, snapshot, commit = it.choose("node", Node), it.choose("snapshot", Log), it.choose("commit", Log)
    kept, flushed = it.choose("kept log", Log), it.choose("flushed part", Log)
    has_left = implies(any_of(now.is_leader(me), now.is_candidate(me)), last_epoch(commit) != now.epoch(me))
    it.given(
        "a snapshot was committed by the epoch in which the node fetched it",
        all_of(now.is_commit(commit), has(commit, snapshot), last_epoch(commit) <= now.epoch(me), has_left),
    )
    it.require(
        "a snapshot replaces only a log that lacks its records",
        kept == if_else(has(now.log(me), snapshot), now.log(me), snapshot),
    )
    it.require("a snapshot lowers no high watermark", reaches(snapshot, now.high_watermark(me)))
    it.given("the snapshot is flushed", flushed == if_else(has(now.flushed(me), snapshot), now.flushed(me), snapshot))
    return replace(
        now,
        log=now.log.set(me, to=kept),
        flushed=now.flushed.set(me, to=flushed),
        high_watermark=now.high_watermark.set(me, to=snapshot),
    )


@step("a log is flushed")
def flush(it: Step, now: State) -> State:
    me, flushed = it.choose("node", Node), it.choose("flushed part", Log)
    it.given("a flush covers a prefix of the log", has(now.log(me), flushed))
    it.given("a flush undoes no earlier one", has(flushed, now.flushed(me)))
    return replace(now, flushed=now.flushed.set(me, to=flushed))
