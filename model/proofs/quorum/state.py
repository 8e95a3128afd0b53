"""The state of the quorum: its nodes, the messages between them, and its history.

A node is a node id with a directory id, so on a new disk it is another node. A log includes the records of its snapshot.
"""
# ruff: noqa: RUF009  (the defaults are immutable)

from dataclasses import dataclass

from ..logic import Bool, Function, Sort, Term, all_of, constant, declare, every, implies, variable
from ..logs import EMPTY, Epoch, Log, Node

Voters, Majority = Sort("Voters"), Sort("Majority")
"""Both are sets of nodes."""

last_epoch = declare("last_epoch", Log, Epoch)
voters_of = declare("voters_of", Log, Voters)
"""Those of the log's last Voters record, committed or not. Without one: the voters with which the quorum was formatted."""
is_voter = declare("is_voter", Node, Voters, Bool)
is_member = declare("is_member", Node, Majority, Bool)
is_majority = declare("is_majority", Majority, Voters, Bool)
are_close = declare("are_close", Voters, Voters, Bool)
"""The two sets differ by one voter at most."""
FIRST_EPOCH = last_epoch(EMPTY)

# Variables for quantifiers.
node, candidate, other = variable("node", Node), variable("candidate", Node), variable("other", Node)
epoch, asked_epoch = variable("epoch", Epoch), variable("asked_epoch", Epoch)
log, part = variable("log", Log), variable("part", Log)


def axioms() -> list[Term]:
    voters, others, majority = variable("voters", Voters), variable("others", Voters), variable("majority", Majority)
    return [
        every(epoch, holds=FIRST_EPOCH <= epoch),
        every(voters, others, holds=all_of(are_close(voters, voters), are_close(voters, others) == are_close(others, voters))),
        every(
            node, majority, voters, where=[is_majority(majority, voters), is_member(node, majority)], holds=is_voter(node, voters)
        ),
    ]


def majorities_intersect(name: str, first: tuple[Term, Term], second: tuple[Term, Term]) -> Term:
    """The one fact of arithmetic that the proof needs, for two majorities, each with the log that has its voters.

    Majorities of n and of n + 1 voters have at least n + 2 members together, and there are only n + 1 nodes to choose from.
    """
    (majority, log), (other_majority, other_log) = first, second
    voters, others, shared = voters_of(log), voters_of(other_log), constant(name, Node)
    return implies(
        all_of(is_majority(majority, voters), is_majority(other_majority, others), are_close(voters, others)),
        all_of(is_member(shared, majority), is_member(shared, other_majority)),
    )


@dataclass(frozen=True)
class State:
    # Each node.
    epoch: Function = declare("epoch", Node, Epoch)
    stored_epoch: Function = declare("stored_epoch", Node, Epoch)
    stored_vote: Function = declare("stored_vote", Node, Node, Bool)
    """The candidate for which it has voted in its epoch."""
    log: Function = declare("log", Node, Log)
    flushed: Function = declare("flushed", Node, Log)
    high_watermark: Function = declare("high_watermark", Node, Log)
    is_damaged: Function = declare("is_damaged", Node, Bool)
    """It has started with less than it had flushed, and has not yet fetched that again."""

    # Each candidate and leader, and what it knows about each voter.
    is_candidate: Function = declare("is_candidate", Node, Bool)
    has_counted: Function = declare("has_counted", Node, Node, Bool)
    is_leader: Function = declare("is_leader", Node, Bool)
    position: Function = declare("position", Node, Node, Log)

    # All messages that were ever sent. Each may arrive at any time, many times, or never.
    vote_request: Function = declare("vote_request", Epoch, Node, Log, Bool)
    vote: Function = declare("vote", Epoch, Node, Node, Bool)
    """The voter, then the candidate."""
    fetch: Function = declare("fetch", Epoch, Node, Log, Bool)
    sent_high_watermark: Function = declare("sent_high_watermark", Epoch, Log, Bool)
    divergence: Function = declare("divergence", Epoch, Epoch, Log, Bool)
    """A response with the fetcher's last epoch, and the leader's log up to the end of that epoch."""

    # History. No rule of the code depends on it.
    has_won: Function = declare("has_won", Epoch, Node, Bool)
    has_begun: Function = declare("has_begun", Epoch, Bool)
    leader_had: Function = declare("leader_had", Epoch, Log, Bool)
    has_confirmed: Function = declare("has_confirmed", Node, Log, Bool)
    """In the epoch of this log's last record, the node has told the leader that it has flushed the log."""
    has_lost: Function = declare("has_lost", Node, Log, Bool)
    is_commit: Function = declare("is_commit", Log, Bool)
    """A leader has moved its high watermark to the end of this log."""
    committed: Function = declare("committed", Log)
    """The longest commit."""
    is_passed_over: Function = declare("is_passed_over", Log, Bool)
    """A leader of a later epoch than that of its last record has begun without this log."""
    passed_over_in: Function = declare("passed_over_in", Log, Epoch)
    """The first such epoch."""

    # History that only the invariants on demand may name.
    last_change: Function = declare("last_change", Log, Log)
    """The log up to its last change of the voters."""
    commit_before_change: Function = declare("commit_before_change", Log, Log)
    """The leader's high watermark when it made that change."""
    log_at_commit: Function = declare("log_at_commit", Log, Log)
    committed_by: Function = declare("committed_by", Log, Majority)
    winner: Function = declare("winner", Epoch, Node)
    log_at_election: Function = declare("log_at_election", Epoch, Log)
    elected_by: Function = declare("elected_by", Epoch, Majority)

    def is_written(self, log: Term) -> Term:
        return self.leader_had(last_epoch(log), log)

    def stands_in(self, candidate: Term, epoch: Term) -> Term:
        return all_of(self.is_candidate(candidate), self.epoch(candidate) == epoch)

    def is_passed_over_by(self, log: Term, epoch: Term) -> Term:
        return all_of(self.is_passed_over(log), self.passed_over_in(log) <= epoch)


def start(state: State) -> Term:
    """Empty logs. The empty log counts as written and committed in the first epoch, which has no leader."""
    return all_of(
        every(node, holds=all_of(state.epoch(node) == FIRST_EPOCH, state.stored_epoch(node) == FIRST_EPOCH)),
        every(node, holds=all_of(state.log(node) == EMPTY, state.flushed(node) == EMPTY, state.high_watermark(node) == EMPTY)),
        every(node, holds=all_of(~state.is_candidate(node), ~state.is_leader(node))),
        every(epoch, node, log, holds=all_of(~state.vote_request(epoch, node, log), ~state.fetch(epoch, node, log))),
        every(epoch, node, candidate, holds=all_of(~state.vote(epoch, node, candidate), ~state.has_won(epoch, node))),
        every(epoch, log, holds=~state.sent_high_watermark(epoch, log)),
        every(epoch, asked_epoch, log, holds=~state.divergence(epoch, asked_epoch, log)),
        every(epoch, holds=state.has_begun(epoch) == (epoch == FIRST_EPOCH)),
        every(epoch, log, holds=state.leader_had(epoch, log) == all_of(epoch == FIRST_EPOCH, log == EMPTY)),
        every(node, log, holds=all_of(~state.has_confirmed(node, log), ~state.is_passed_over(log))),
        every(log, holds=state.is_commit(log) == (log == EMPTY)),
        state.committed() == EMPTY,
        state.last_change(EMPTY) == EMPTY,
        state.commit_before_change(EMPTY) == EMPTY,
    )
