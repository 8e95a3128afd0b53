//! Judges the node as a voter and as a candidate.

use kraft_model::log::Log;
use kraft_model::raft::{
    Effect, ElectionDelay, Gate, Message, RaftLog, StoredState, Timer, Vote, VoteResponse,
};
use kraft_model::{ErrorCode, NodeId};

use super::known::{ME, Round};
use super::state::{State, Step};
use crate::judged::{Verdict, ensure};
use crate::quorum::keys::{id, index, key};

pub(super) fn stored(step: &Step<'_>) -> Verdict {
    let State { machine, known, .. } = step.after;
    let other = |leader: Option<NodeId>| leader.filter(|&it| it != id(ME));
    let StoredState { epoch, leader, vote } = known.stored;
    let is_stored =
        (epoch, other(leader), vote) == (machine.epoch(), other(machine.leader()), machine.vote());
    ensure(is_stored, "the disk has another epoch, leader or vote")?;
    let resigns = step.before.machine.is_leader() && machine.role() == "Resigned";
    let must_know = machine.is_leader() || resigns;
    ensure(!must_know || leader == Some(id(ME)), "the disk does not say that the node has led")?;
    let earlier = step.before.known.stored;
    let is_kept = epoch > earlier.epoch
        || (epoch == earlier.epoch && earlier.vote.is_none_or(|given| vote == Some(given)));
    ensure(is_kept, "the disk forgets an epoch or a vote")?;
    let is_early = |it: &Effect<_>| matches!(it, Effect::Send { gate: Gate::None, .. });
    ensure(!step.effects.iter().any(is_early), "a message does not wait for the disk")?;
    if step.has_restarted() {
        ensure(known.stored == step.before.known.stored, "a restart changes the stored state")?;
        let waits = matches!(machine.role(), "Unattached" | "Follower" | "Resigned");
        ensure(waits, "a new process continues to lead or to campaign")?;
    }
    Ok(())
}

pub(super) fn votes(step: &Step<'_>) -> Verdict {
    let Some((from, Message::Vote(vote))) = step.received() else { return Ok(()) };
    let (was, now) = (&step.before.machine, &step.after.machine);
    let error = (vote.epoch < was.epoch()).then_some(ErrorCode::FencedLeaderEpoch);
    let granted = error.is_none() && may_grant(step.before, vote);
    let (epoch, leader, pre_vote) = (vote.epoch.max(was.epoch()), now.leader(), vote.pre_vote);
    let response = Message::VoteResponse(VoteResponse { epoch, leader, granted, pre_vote, error });
    ensure(step.sent().any(|it| it == (from, &response)), "the candidate gets another response")?;
    let kept = was.vote().filter(|_| epoch == was.epoch());
    let due = if granted && !pre_vote { Some(vote.candidate) } else { kept };
    if (epoch, due) == (was.epoch(), was.vote()) {
        return ensure(step.changes_nothing(), "a request changes the node without a new vote");
    }
    ensure(now.vote() == due, "it remembers another vote")?;
    ensure(now.role() == "Unattached", "it keeps its role beside a new vote or epoch")
}

fn may_grant(State { machine, log, .. }: &State, vote: &Vote) -> bool {
    let is_complete = (vote.last_epoch.0, vote.end) >= (log.last_epoch(), log.end());
    match machine.vote() {
        _ if log.is_damaged() => false,
        _ if vote.epoch > machine.epoch() => is_complete,
        _ if vote.pre_vote => is_complete && !machine.is_leader() && !machine.has_fetched(),
        Some(chosen) => chosen == vote.candidate,
        None => is_complete && machine.leader().is_none(),
    }
}

pub(super) fn campaigns(step: &Step<'_>) -> Verdict {
    let (was, now) = (&step.before.machine, &step.after.machine);
    let has_risen = was.role() != now.role() && matches!(now.role(), "Candidate" | "Leader");
    let counted = match step.received() {
        Some((from, Message::VoteResponse(it))) => step.before.round_with(from, it).zip(Some(it)),
        _ => None,
    };
    let Some((round, response)) = counted else {
        return ensure(!has_risen, "it rises without a response that counts");
    };
    let role = role_after(step.before, &round, response);
    ensure(now.role() == role, "the responses call for another role")?;
    let begins = round.is_pre_vote && role == "Candidate";
    let due = if begins { (was.epoch().0 + 1, Some(key(ME))) } else { (was.epoch().0, was.vote()) };
    ensure((now.epoch().0, now.vote()) == due, "it has another epoch or vote")?;
    let asked = step.sent().filter(|(_, it)| matches!(it, Message::Vote(_))).map(|(to, _)| to);
    let others = step.after.voters().filter(|&it| begins && it != id(ME));
    ensure(asked.eq(others), "not just a new candidate asks all other voters")?;
    let may_grant = |node| round.answer(node).unwrap_or(step.before.known.links[index(node)]);
    let has_lost = !round.is_pre_vote && !step.before.is_majority(may_grant);
    let backs_off =
        |it: &Effect<_>| matches!(it, Effect::SetTimer(Timer::Election(ElectionDelay::Backoff(_))));
    let is_timed = round.is_pre_vote || step.effects.iter().any(backs_off) == has_lost;
    ensure(is_timed, "a candidate does not back off exactly when it cannot win")
}

fn role_after(state: &State, round: &Round, response: &VoteResponse) -> &'static str {
    let wins = state.is_majority(|node| round.answer(node) == Some(true));
    let may_win = state.is_majority(|node| round.answer(node) != Some(false));
    let is_led = !response.granted && response.leader.is_some_and(|it| it != id(ME));
    match round.is_pre_vote {
        false if wins => "Leader",
        false => "Candidate",
        true if wins && !state.log.is_damaged() => "Candidate",
        true if !wins && may_win && !is_led => "Prospective",
        true if is_led || state.machine.leader().is_some() => "Follower",
        true => "Unattached",
    }
}
