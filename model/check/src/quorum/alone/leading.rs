//! Judges the node as a leader.

use std::cmp::Reverse;

use kraft_model::log::Log;
use kraft_model::raft::{
    Effect, Event, FetchOutcome, FetchResponse, Message, RaftLog, Timer, VoterChange,
};
use kraft_model::{NodeId, Offset};

use super::known::{CHANGE_ID, ME};
use super::state::{Input, State, Step};
use crate::judged::{Verdict, ensure};
use crate::quorum::keys::{id, index};

impl State {
    /// How far this leader knows the log of a voter to be flushed.
    fn end_of(&self, voter: NodeId) -> Offset {
        let acknowledged = self.known.term.ends[index(voter)].unwrap_or_default();
        if voter == id(ME) { self.log.flushed() } else { acknowledged }
    }
}

pub(super) fn fetches(step: &Step<'_>) -> Verdict {
    let Some((from, &Message::Fetch(fetch))) = step.received() else { return Ok(()) };
    let Step { before, after, .. } = *step;
    let (log, high_watermark) = (&after.log, after.machine.high_watermark());
    let is_valid = before.continues(&fetch);
    ensure(is_valid || step.changes_nothing(), "a fetch counts although it is invalid")?;
    let is_heard = |it| it == from || it == id(ME) || before.known.term.heard[index(it)];
    let is_followed = is_valid && before.is_voter(from) && before.is_majority(is_heard);
    let is_postponed = step.has(&Effect::SetTimer(Timer::CheckQuorum));
    let is_timed = is_postponed == is_followed || step.has(&Effect::VotersChanged);
    ensure(is_timed, "not just the fetches of a majority postpone its resignation")?;
    let outcome = match log.snapshot() {
        _ if !after.machine.is_leader() || before.is_foreign(&fetch) => return Ok(()),
        Some(snapshot) if !is_valid && fetch.offset <= snapshot.end => {
            FetchOutcome::Snapshot(snapshot)
        }
        _ if !is_valid => FetchOutcome::Diverging(log.end_of_epoch(fetch.last_epoch.0)),
        _ if fetch.offset == log.end() && fetch.high_watermark >= high_watermark => {
            return ensure(step.has(&Effect::ParkFetch { from, fetch }), "the fetch does not wait");
        }
        _ => {
            let batch = (fetch.offset < log.end()).then(|| log.read(fetch.offset));
            FetchOutcome::Records { batch, high_watermark }
        }
    };
    let (epoch, offset, last_epoch) = (fetch.epoch, fetch.offset, fetch.last_epoch);
    let response = FetchResponse { epoch, leader: Some(id(ME)), offset, last_epoch, outcome };
    let is_sent = step.sent().eq([(from, &Message::FetchResponse(response))]);
    ensure(is_sent, "the fetcher gets another response")
}

pub(super) fn commits(step: &Step<'_>) -> Verdict {
    let Step { before, after, .. } = *step;
    if !before.machine.is_leader() || step.has_restarted() {
        return Ok(());
    }
    let (start, old) = (after.known.term.start, before.machine.high_watermark());
    let own_ends = (start.0 + 1..=after.log.end().0).map(Offset);
    let held = own_ends.filter(|&end| after.is_majority(|voter| after.end_of(voter) >= end));
    let due = held.fold(old, Offset::max);
    ensure(after.machine.high_watermark() == due, "it has another high watermark")?;
    let is_told = step.has(&Effect::Committed(due)) && step.has(&Effect::WakeFetches);
    ensure(due == old || is_told, "its controller or its followers do not learn of a commit")?;
    let lead = Effect::Lead { epoch: before.machine.epoch(), start: start.plus(1) };
    let begins = old <= start && start < due;
    let is_told = step.has_only(|it| matches!(it, Effect::Lead { .. }), begins.then_some(lead));
    ensure(is_told, "not just the first commit of the epoch activates its controller")
}

pub(super) fn changes(step: &Step<'_>) -> Verdict {
    let Step { before, after, .. } = *step;
    if !before.machine.is_leader() {
        return Ok(());
    }
    let recorded = after.log.voters_below(after.log.end()).map(|it| it.offset);
    let committed = recorded.filter(|&at| at < after.machine.high_watermark());
    let change = before.known.term.change;
    let is_done = change.zip(committed).is_some_and(|((_, asked_at), at)| at >= asked_at);
    let is_confirmed = step.has(&Effect::ChangeVotersResponse { id: CHANGE_ID, result: Ok(()) });
    ensure(is_confirmed == is_done, "a change is not confirmed exactly when it is committed")?;
    voters_change_as_asked(step)?;
    let is_open = after.known.term.change.is_some();
    ensure(!is_open || after.machine.is_leader(), "a change gets no response")?;
    let is_timed = after.known.timers.runs(Timer::VoterChange);
    ensure(is_open == is_timed, "a change does not have its timer exactly until its response")?;
    let is_removed = committed.is_some() && !after.is_voter(id(ME));
    let resigns =
        is_removed || step.is(Event::Resign) || step.is(Event::Timeout(Timer::CheckQuorum));
    ensure(!resigns || !after.machine.is_leader(), "it does not resign")?;
    let others = || after.machine.voters().iter().filter(|it| resigns && it.id != id(ME));
    let mut successors: Vec<_> = others().copied().collect();
    successors.sort_by_key(|it| Reverse(after.end_of(it.id)));
    let told = step.sent().filter_map(|(to, message)| match message {
        Message::EndQuorumEpoch(end) => Some((to, &end.successors[..])),
        _ => None,
    });
    let due = others().map(|it| (it.id, &successors[..]));
    ensure(told.eq(due), "the voters do not learn its successors exactly when it resigns")
}

/// A new voter joins with the fetch that shows that it has caught up, unless its request has failed by then.
fn voters_change_as_asked(step: &Step<'_>) -> Verdict {
    let mut due = step.before.machine.voters().to_vec();
    if let Input::Event(Event::ChangeVoters { change: VoterChange::Remove(old), .. }) = step.input {
        due.retain(|voter| voter != old);
    }
    if let Some((VoterChange::Add(new), asked_at)) = step.before.known.term.change
        && let Some((_, Message::Fetch(fetch))) = step.received()
        && fetch.replica == new
        && step.before.continues(fetch)
        && fetch.offset >= asked_at
        && !due.contains(&new)
    {
        due.push(new);
        due.sort_unstable();
    }
    ensure(step.after.machine.voters() == due, "the voters do not change exactly when it is due")?;
    let has_appended = step.after.log.end() > step.before.log.end();
    let is_passed_on = step.has(&Effect::Flush) && step.has(&Effect::WakeFetches);
    ensure(!has_appended || is_passed_on, "a new record is not flushed and sent")
}

pub(super) fn described(step: &Step<'_>) -> Verdict {
    let (state, State { machine, log, known, .. }) = (step.after, step.after);
    let bits = |answer| {
        let gave_it = |voter| known.round.is_some_and(|it| it.answer(voter) == Some(answer));
        state.voters().enumerate().map(|(at, voter)| u8::from(gave_it(voter)) << at).sum()
    };
    ensure(machine.tally() == (bits(true), bits(false)), "it counts other responses")?;
    let leads = machine.is_leader();
    ensure(
        machine.epoch_start() == leads.then_some(known.term.start),
        "its epoch begins elsewhere",
    )?;
    let ends = state.voters().filter(|_| leads).map(|voter| (voter, state.end_of(voter)));
    ensure(
        ends.eq(machine.voter_ends(log).iter().copied()),
        "it shows other ends of the voters' logs",
    )
}
