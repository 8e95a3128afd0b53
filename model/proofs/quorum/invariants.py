"""What is true in each state of the quorum.

The argument is Raft's: a node keeps what it has confirmed, and votes only for a candidate that has it, unless a leader has
already passed those records over. A commit and an election have a voter in common, so no commit is passed over.

With changing voters, they have one in common only if their voter sets are close. `about_voters` shows that: each change follows a
commit of its epoch that includes the change before. Two logs that have each other's such commits are at most one change apart.
"""

from ..logic import Term, all_of, any_of, every, implies
from ..logs import EMPTY, has
from .state import (
    FIRST_EPOCH,
    State,
    are_close,
    asked_epoch,
    candidate,
    epoch,
    is_majority,
    is_member,
    is_voter,
    last_epoch,
    log,
    node,
    other,
    part,
    voters_of,
)


def invariants(state: State) -> dict[str, Term]:
    parts = [theorems, about_logs, about_nodes, about_votes, about_fetches, about_commits]
    return {sentence: formula for about in parts for sentence, formula in about(state).items()}


def theorems(state: State) -> dict[str, Term]:
    return {
        "THEOREM: an epoch has one leader": every(
            epoch, node, other, where=[state.has_won(epoch, node), state.has_won(epoch, other)], holds=node == other
        ),
        "THEOREM: each leader has all that was committed in its epoch or before": every(
            node,
            log,
            where=[state.is_leader(node), state.is_commit(log), last_epoch(log) <= state.epoch(node)],
            holds=has(state.log(node), log),
        ),
        "THEOREM: all commits ever made are parts of one log": every(
            log, where=[state.is_commit(log)], holds=has(state.committed(), log)
        ),
        "THEOREM: each node replays only a part of that log": every(
            node, holds=has(state.committed(), state.high_watermark(node))
        ),
    }


def about_logs(state: State) -> dict[str, Term]:
    return {
        "log matching: the logs of an epoch's leader continue each other": every(
            epoch,
            log,
            part,
            where=[state.leader_had(epoch, log), state.leader_had(epoch, part)],
            holds=any_of(has(log, part), has(part, log)),
        ),
        "a leader has only records that were written in its epoch or before": every(
            epoch,
            log,
            where=[state.leader_had(epoch, log)],
            holds=all_of(state.has_begun(epoch), state.is_written(log), last_epoch(log) <= epoch),
        ),
        "a leader has each part of its log, and the epochs in it rise": every(
            epoch,
            log,
            part,
            where=[state.leader_had(epoch, log), has(log, part)],
            holds=all_of(state.leader_had(epoch, part), last_epoch(part) <= last_epoch(log)),
        ),
    }


def about_nodes(state: State) -> dict[str, Term]:
    own_epoch, own_log, high_watermark = state.epoch(node), state.log(node), state.high_watermark(node)
    return {
        "a node has stored its epoch": every(node, holds=state.stored_epoch(node) == own_epoch),
        "a node's log was written in its epoch or before, and has its flushed part": every(
            node, holds=all_of(state.is_written(own_log), last_epoch(own_log) <= own_epoch, has(own_log, state.flushed(node)))
        ),
        "a node's high watermark is in its log": every(node, holds=has(own_log, high_watermark)),
        "a candidate has nothing of its epoch": every(
            node, where=[state.is_candidate(node)], holds=all_of(~state.is_leader(node), last_epoch(own_log) < own_epoch)
        ),
        "a winner's epoch has begun": every(epoch, node, where=[state.has_won(epoch, node)], holds=state.has_begun(epoch)),
        "a leader has won its epoch, and has all that it had in it": every(
            node,
            log,
            where=[state.is_leader(node)],
            holds=all_of(
                state.has_won(own_epoch, node),
                last_epoch(own_log) == own_epoch,
                state.leader_had(own_epoch, log) == has(own_log, log),
            ),
        ),
        "a leader's high watermark is the last commit of its epoch, if there is one": every(
            node,
            log,
            where=[state.is_leader(node)],
            holds=all_of(
                implies(last_epoch(high_watermark) == own_epoch, state.is_commit(high_watermark)),
                implies(all_of(state.is_commit(log), last_epoch(log) == own_epoch), has(high_watermark, log)),
            ),
        ),
    }


def about_votes(state: State) -> dict[str, Term]:
    has_voted, stands = state.vote(epoch, node, candidate), state.stands_in(candidate, epoch)
    return {
        "a node remembers its vote until it leaves the epoch": every(
            epoch,
            node,
            candidate,
            where=[has_voted],
            holds=all_of(
                epoch <= state.epoch(node),
                epoch <= state.epoch(candidate),
                implies(epoch == state.epoch(node), state.stored_vote(node, candidate)),
            ),
        ),
        "a node has one vote in an epoch": every(
            epoch, node, candidate, other, where=[has_voted, state.vote(epoch, node, other)], holds=candidate == other
        ),
        "a candidate has counted only votes for itself": every(
            epoch, node, candidate, where=[stands, state.has_counted(candidate, node)], holds=has_voted
        ),
        "a request names a log of an earlier epoch": every(
            epoch,
            candidate,
            log,
            where=[state.vote_request(epoch, candidate, log)],
            holds=all_of(state.is_written(log), last_epoch(log) < epoch, epoch <= state.epoch(candidate)),
        ),
        "a candidate has the log that it has named, unless that was passed over": every(
            epoch,
            candidate,
            log,
            part,
            where=[stands, state.vote_request(epoch, candidate, log), has(log, part)],
            holds=any_of(has(state.log(candidate), part), state.is_passed_over_by(part, epoch)),
        ),
        "a candidate has what its voters have confirmed, unless that was passed over": every(
            epoch,
            node,
            candidate,
            log,
            where=[stands, has_voted, state.has_confirmed(node, log), last_epoch(log) < epoch],
            holds=any_of(has(state.log(candidate), log), state.is_passed_over_by(log, epoch)),
        ),
    }


def about_fetches(state: State) -> dict[str, Term]:
    has_fetched, position = state.fetch(epoch, node, log), state.position(node, other)
    return {
        "a fetch names a written log": every(
            epoch, node, log, where=[has_fetched], holds=all_of(state.is_written(log), last_epoch(log) <= epoch)
        ),
        "a voter's fetch confirms the records of its epoch": every(
            epoch,
            node,
            log,
            part,
            where=[has_fetched, is_voter(node, voters_of(log)), has(log, part), last_epoch(part) == epoch],
            holds=state.has_confirmed(node, part),
        ),
        "a voter's position is from a fetch in this epoch, and in the leader's log": every(
            node,
            other,
            where=[state.is_leader(node), position != EMPTY],
            holds=all_of(state.fetch(state.epoch(node), other, position), has(state.log(node), position)),
        ),
        "a sent high watermark is committed, and in the leader's log": every(
            epoch,
            log,
            where=[state.sent_high_watermark(epoch, log)],
            holds=all_of(has(state.committed(), log), state.leader_had(epoch, log)),
        ),
        "a divergence is behind all that the leader has of the fetcher's epochs": every(
            epoch,
            asked_epoch,
            log,
            part,
            where=[state.divergence(epoch, asked_epoch, log)],
            holds=all_of(
                state.has_begun(epoch),
                asked_epoch < epoch,
                implies(all_of(state.leader_had(epoch, part), last_epoch(part) <= asked_epoch), has(log, part)),
            ),
        ),
    }


def about_commits(state: State) -> dict[str, Term]:
    first_without = state.passed_over_in(log)
    will_fetch_again = all_of(state.is_damaged(node), state.has_lost(node, log))
    return {
        "a node keeps what it has confirmed, unless that was passed over or it knows of the loss": every(
            node,
            log,
            where=[state.has_confirmed(node, log)],
            holds=all_of(
                state.is_written(log),
                last_epoch(log) <= state.epoch(node),
                any_of(has(state.flushed(node), log), state.is_passed_over_by(log, state.epoch(node)), will_fetch_again),
            ),
        ),
        "a leader has passed over each earlier log that it lacks": every(
            epoch,
            log,
            where=[state.has_begun(epoch), last_epoch(log) < epoch, ~state.leader_had(epoch, log)],
            holds=state.is_passed_over_by(log, epoch),
        ),
        "only such a leader passes a log over": every(
            log,
            where=[state.is_passed_over(log)],
            holds=all_of(state.has_begun(first_without), last_epoch(log) < first_without, ~state.leader_had(first_without, log)),
        ),
        "no commit is passed over": every(
            log, where=[state.is_commit(log)], holds=all_of(state.is_written(log), ~state.is_passed_over(log))
        ),
        "the empty log and the longest commit are commits": all_of(state.is_commit(EMPTY), state.is_commit(state.committed())),
    }


# Invariants on demand


def about_voters(state: State, written: Term) -> dict[str, Term]:
    change, commit, is_written = state.last_change(written), state.commit_before_change(written), state.is_written(written)
    return {
        "a log's last change follows a commit of the same epoch": implies(
            is_written,
            all_of(has(written, change), has(change, commit), state.is_commit(commit), last_epoch(commit) == last_epoch(change)),
        ),
        "from that commit on the log has two sets of voters, which are close": implies(
            is_written,
            all_of(
                every(part, where=[has(part, commit), part < change], holds=voters_of(part) == voters_of(commit)),
                every(part, where=[has(part, change), has(written, part)], holds=voters_of(part) == voters_of(written)),
                are_close(voters_of(commit), voters_of(written)),
            ),
        ),
    }


def about_commit(state: State, commit: Term) -> dict[str, Term]:
    leader_log, majority = state.log_at_commit(commit), state.committed_by(commit)
    is_commit = all_of(state.is_commit(commit), commit != EMPTY)
    return {
        "a commit is counted among the voters of a log whose last change follows an earlier commit": implies(
            is_commit,
            all_of(
                state.is_written(leader_log),
                has(leader_log, commit),
                state.commit_before_change(leader_log) < commit,
                is_majority(majority, voters_of(leader_log)),
            ),
        ),
        "its majority has confirmed it, but for a voter that is added behind it": every(
            node,
            where=[is_commit, is_member(node, majority), is_voter(node, voters_of(commit))],
            holds=state.has_confirmed(node, commit),
        ),
    }


def about_election(state: State, epoch: Term) -> dict[str, Term]:
    winner, own, majority = state.winner(epoch), state.log_at_election(epoch), state.elected_by(epoch)
    was_won = all_of(state.has_begun(epoch), epoch != FIRST_EPOCH)
    is_passed_over_earlier = all_of(state.is_passed_over(log), state.passed_over_in(log) < epoch)
    return {
        "a winner never stands in its epoch again": implies(
            was_won, all_of(epoch <= state.epoch(winner), ~state.stands_in(winner, epoch))
        ),
        "a winner has of earlier epochs the log with which it was elected": implies(
            was_won,
            all_of(
                state.is_written(own),
                last_epoch(own) < epoch,
                every(log, where=[last_epoch(log) < epoch], holds=state.leader_had(epoch, log) == has(own, log)),
            ),
        ),
        "a majority of that log's voters has elected it": implies(
            was_won,
            all_of(
                is_majority(majority, voters_of(own)),
                every(node, where=[is_member(node, majority)], holds=state.vote(epoch, node, winner)),
            ),
        ),
        "a winner has what its voters have confirmed, unless that was passed over earlier": every(
            node,
            log,
            where=[was_won, is_member(node, majority), state.has_confirmed(node, log), last_epoch(log) < epoch],
            holds=any_of(has(own, log), is_passed_over_earlier),
        ),
    }
