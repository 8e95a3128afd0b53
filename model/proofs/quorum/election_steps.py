"""Epochs, votes and restarts (model/src/raft). Any node may vote or stand, an observer too. Pre-votes change nothing."""

from dataclasses import replace

from ..logic import FALSE, Bool, Function, Term, all_of, any_of, every, if_else, implies
from ..logs import EMPTY, Epoch, Log, Node, has, prefixes_of, reaches
from ..protocol import Step, Steps
from .invariants import about_commit, about_election, about_voters
from .log_steps import appended_to_same_voters, voters_in_force
from .state import Majority, State, is_majority, is_member, last_epoch, log, majorities_intersect, node, other

step = Steps[State]()


@step("a node enters an epoch")
def enter_epoch(it: Step, now: State) -> State:
    return entered(it, now, it.choose("node", Node))


def entered(it: Step, now: State, me: Term) -> State:
    epoch, is_stored = it.choose("epoch", Epoch), it.choose("stores the epoch", Bool)
    it.require("a node forgets its vote or stands only in a higher epoch", now.epoch(me) < epoch)
    it.require("an epoch is stored before a message tells of it", is_stored)
    return replace(
        stepped_down(now, me),
        epoch=now.epoch.set(me, to=epoch),
        stored_epoch=now.stored_epoch.set(me, to=if_else(is_stored, epoch, now.stored_epoch(me))),
        stored_vote=now.stored_vote.set(me, to=FALSE),
    )


@step("a node steps down")
def step_down(it: Step, now: State) -> State:
    """A leader resigns, or a candidate gives up."""
    return stepped_down(now, it.choose("node", Node))


def stepped_down(now: State, me: Term) -> State:
    return replace(now, is_leader=now.is_leader.set(me, to=FALSE), is_candidate=now.is_candidate.set(me, to=FALSE))


@step("a node stands for election")
def stand(it: Step, now: State) -> State:
    me, named, counted = it.choose("candidate", Node), it.choose("named log", Log), it.choose_function("counted", Node, Bool)
    it.require("a candidate asks for votes with its own log", named == now.log(me))
    it.require("a candidate begins with no vote but its own", every(node, where=[counted(node)], holds=node == me))
    after = voted(it, entered(it, now, me), me, me, me)
    return replace(
        after,
        is_candidate=now.is_candidate.add(me),
        has_counted=now.has_counted.set(me, to=counted),
        vote_request=now.vote_request.add(after.epoch(me), me, named),
    )


@step("a node votes")
def vote(it: Step, now: State) -> State:
    """To repeat a vote is no step: each message can arrive many times."""
    me, addressee, candidate = it.choose("voter", Node), it.choose("addressee", Node), it.choose("candidate", Node)
    epoch, named, own = it.choose("epoch", Epoch), it.choose("named log", Log), now.log(me)
    is_as_long = all_of(last_epoch(named) == last_epoch(own), reaches(named, own))
    it.given("the request was sent", now.vote_request(epoch, candidate, named))
    it.require("a node votes only in its own epoch", epoch == now.epoch(me))
    it.require("a node votes only under its own directory id", addressee == me)
    it.require("a node votes once in an epoch", every(other, holds=~now.stored_vote(me, other)))
    it.require("a node votes only for a log as complete as its own", any_of(last_epoch(own) < last_epoch(named), is_as_long))
    return replace(voted(it, now, me, addressee, candidate), vote=now.vote.add(epoch, addressee, candidate))


def voted(it: Step, now: State, me: Term, addressee: Term, candidate: Term) -> State:
    is_stored = it.choose("stores the vote", Bool)
    it.require("a node with a damaged log neither votes nor stands", ~now.is_damaged(me))
    it.require("a vote is stored before a message tells of it", is_stored)
    return replace(
        now,
        stored_vote=now.stored_vote.add(me, candidate, when=is_stored),
        vote=now.vote.add(now.epoch(me), addressee, candidate),
    )


@step("a candidate counts a vote")
def count_vote(it: Step, now: State) -> State:
    me, voter = it.choose("candidate", Node), it.choose("voter", Node)
    epoch, is_vote = it.choose("epoch", Epoch), it.choose("is a granted vote", Bool)
    it.given("the response was sent", implies(is_vote, now.vote(epoch, voter, me)))
    it.require("a candidate counts only granted votes, and no pre-votes", is_vote)
    it.require("a candidate counts only votes of its epoch", epoch == now.epoch(me))
    return replace(now, has_counted=now.has_counted.add(me, voter))


@step("a candidate wins")
def win(it: Step, now: State) -> State:
    me, majority = it.choose("candidate", Node), it.choose("majority", Majority)
    position = it.choose_function("position", Node, Log)
    epoch, own = now.epoch(me), now.log(me)
    has_all_votes = every(node, where=[is_member(node, majority)], holds=now.has_counted(me, node))
    it.require("only a candidate becomes leader", now.is_candidate(me))
    it.require(
        "a leader has the votes of a majority of the voters",
        all_of(is_majority(majority, voters_in_force(it, now, me)), has_all_votes),
    )
    it.require("a new leader knows no voter's position", every(node, holds=position(node) == EMPTY))
    argue_election(it, now, me, majority)

    def is_first_without(records: Term) -> Term:
        return all_of(last_epoch(records) < epoch, ~has(own, records), ~now.is_passed_over_by(records, epoch))

    return replace(
        appended_to_same_voters(it, now, me),
        is_candidate=now.is_candidate.set(me, to=FALSE),
        is_leader=now.is_leader.add(me),
        position=now.position.set(me, to=position),
        has_won=now.has_won.add(epoch, me),
        has_begun=now.has_begun.add(epoch),
        is_passed_over=now.is_passed_over.add(when=Function(is_first_without)),
        passed_over_in=Function(lambda records: if_else(is_first_without(records), epoch, now.passed_over_in(records))),
        winner=now.winner.set(epoch, to=me),
        log_at_election=now.log_at_election.set(epoch, to=own),
        elected_by=now.elected_by.set(epoch, to=majority),
    )


def argue_election(it: Step, now: State, me: Term, majority: Term) -> None:
    """If the winner lacked a commit, it would have all before the first one that it lacks. So its voters would be close to
    those of that commit, and one that has confirmed the commit would have voted for it. For the same reason it has a voter in
    common with any other winner of its epoch.
    """
    epoch, own, first = now.epoch(me), now.log(me), it.choose("first missing commit", Log)

    def is_missing(commit: Term) -> Term:
        return all_of(now.is_commit(commit), last_epoch(commit) < epoch, ~has(own, commit))

    it.given(
        "if there are such commits, one of them is the shortest",
        every(log, where=[is_missing(log)], holds=all_of(is_missing(first), reaches(log, first))),
    )
    it.given(
        "the majorities of an election and of a commit intersect if their voters are close",
        majorities_intersect("voter of both", (majority, own), (now.committed_by(first), now.log_at_commit(first))),
    )
    it.recall(about_commit, first)
    it.recall(about_voters, now.log_at_commit(first))
    it.conclude("the winner has all commits of earlier epochs", every(log, holds=~is_missing(log)))

    it.given(
        "the majorities of two elections intersect if their voters are close",
        majorities_intersect("voter of the rival", (majority, own), (now.elected_by(epoch), now.log_at_election(epoch))),
    )
    it.recall(about_election, epoch)
    it.recall(about_voters, now.log_at_election(epoch))
    it.conclude("the epoch has had no leader", ~now.has_begun(epoch))


@step("a node restarts")
def restart(it: Step, now: State) -> State:
    """After a crash or a power failure. Anything may follow the flushed part: some of the tail, or truncated records."""
    me, found = it.choose("node", Node), it.choose("found log", Log)
    it.given("flushed records survive a crash", has(found, now.flushed(me)))
    return restarted(it, now, me, found)


@step("a node restarts with a damaged log")
def restart_damaged(it: Step, now: State) -> State:
    """It notices the damage, and still has its epoch and vote."""
    me, found = it.choose("node", Node), it.choose("found log", Log)
    return replace(
        restarted(it, now, me, found),
        is_damaged=now.is_damaged.add(me),
        has_lost=now.has_lost.add(me, when=prefixes_of(now.flushed(me))),
    )


@step("a damaged log is whole again")
def repair(it: Step, now: State) -> State:
    """The awaited log is the leader's up to the former end of the damaged one, or all of it if it is shorter."""
    me, epoch = it.choose("node", Node), it.choose("epoch of the leader", Epoch)
    awaited = it.choose("awaited log", Log)
    is_awaited = all_of(last_epoch(log) <= epoch, implies(now.leader_had(epoch, log), has(awaited, log)))
    it.given("the node has followed the leader of that epoch", all_of(now.has_begun(epoch), epoch <= now.epoch(me)))
    it.given("the lost records that this leader has are awaited", every(log, where=[now.has_lost(me, log)], holds=is_awaited))
    it.require("a damaged log is whole only when flushed to its former end or its leader's", has(now.flushed(me), awaited))
    return replace(now, is_damaged=now.is_damaged.set(me, to=FALSE), has_lost=now.has_lost.set(me, to=FALSE))


def restarted(it: Step, now: State, me: Term, found: Term) -> State:
    high_watermark, continues = it.choose("high watermark", Log), it.choose("keeps its role", Bool)
    epoch, keeps_vote = it.choose("epoch", Epoch), it.choose("keeps its vote", Bool)
    snapshot = it.choose("snapshot", Log)
    it.given("a disk invents no records", all_of(now.is_written(found), last_epoch(found) <= now.epoch(me)))
    it.given("a snapshot on disk is below the high watermark", all_of(has(now.high_watermark(me), snapshot), has(found, snapshot)))
    it.require("a restarted node is in its stored epoch", epoch == now.stored_epoch(me))
    it.require("a restarted node has its stored vote", keeps_vote)
    it.require("a restarted node takes only its snapshot as committed", has(snapshot, high_watermark))
    it.require("a restarted node is neither leader nor candidate", ~continues)
    return replace(
        now,
        epoch=now.epoch.set(me, to=epoch),
        stored_vote=now.stored_vote.set(me, to=Function(lambda voted_for: all_of(keeps_vote, now.stored_vote(me, voted_for)))),
        is_leader=now.is_leader.set(me, to=all_of(continues, now.is_leader(me))),
        is_candidate=now.is_candidate.set(me, to=all_of(continues, now.is_candidate(me))),
        log=now.log.set(me, to=found),
        flushed=now.flushed.set(me, to=found),
        high_watermark=now.high_watermark.set(me, to=high_watermark),
    )
