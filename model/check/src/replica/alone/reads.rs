//! Judges what consumers and administrators would be told after a step.

use std::cmp::Ordering;

use kraft_model::log::Log;
use kraft_model::replica::Readable;
use kraft_model::{ErrorCode, LeaderEpoch, Offset};

use super::known::OTHERS;
use super::state::{State, Step};
use crate::judged::{Verdict, ensure};

pub(super) fn reads(step: &Step<'_>) -> Verdict {
    if step.changes_nothing() {
        return Ok(());
    }
    let now = step.after.known.epoch().0;
    let epochs = [now - 1, now, now + 1].map(|epoch| Some(LeaderEpoch(epoch)));
    epochs.into_iter().chain([None]).try_for_each(|epoch| consumer(step.after, epoch))?;
    administrator(step.after)
}

/// L4, L7: the error for a request with this leader epoch.
pub(super) fn check_epoch(state: &State, epoch: LeaderEpoch) -> Result<(), ErrorCode> {
    match epoch.cmp(&state.known.epoch()) {
        Ordering::Less => Err(ErrorCode::FencedLeaderEpoch),
        Ordering::Equal => Ok(()),
        Ordering::Greater => Err(ErrorCode::UnknownLeaderEpoch),
    }
}

fn consumer(state: &State, epoch: Option<LeaderEpoch>) -> Verdict {
    let (State { replica, log, known, .. }, high_watermark) = (state, state.high_watermark());
    let (log_start, leader_epoch) = (log.start(), known.epoch());
    let all = Readable { log_start, high_watermark, last_stable: high_watermark, leader_epoch };
    let range = match known.leader() {
        Some(_) => check_epoch(state, epoch.unwrap_or(leader_epoch)).map(|()| all),
        None => Err(ErrorCode::NotLeaderOrFollower),
    };
    ensure(replica.readable(log, epoch) == range, "a consumer gets another range")?;
    let latest = match range {
        _ if !known.leads() => Err(ErrorCode::NotLeaderOrFollower),
        Ok(_) if high_watermark < known.term.start => Err(ErrorCode::OffsetNotAvailable),
        range => range,
    };
    ensure(replica.latest(log, epoch) == latest, "ListOffsets gets another latest offset")?;
    if range.is_err() || epoch.is_none() {
        let first = replica.consumed(log, epoch, log_start, None);
        return ensure(first == range.map(|it| (it, None)), "a fetch checks another leader epoch");
    }
    for offset in (log_start.0 - 1..=log.end().0 + 1).map(Offset) {
        for last in (0..=leader_epoch.0).map(Some).chain([None]) {
            let divergence = last.and_then(|last| state.divergence(last, offset));
            let is_valid = divergence.is_some() || (log_start..=log.end()).contains(&offset);
            let expected = is_valid.then_some((all, divergence)).ok_or(ErrorCode::OffsetOutOfRange);
            let found = replica.consumed(log, epoch, offset, last.map(LeaderEpoch));
            ensure(found == expected, "a consumer's position is judged wrongly")?;
        }
    }
    Ok(())
}

fn administrator(state: &State) -> Verdict {
    let (State { replica, known, .. }, committed) = (state, state.high_watermark());
    for before in [-1, 0, committed.0, committed.0 + 1].map(Offset) {
        let expected = match (Offset::ZERO..=committed).contains(&before) {
            _ if !known.leads() => Err(ErrorCode::NotLeaderOrFollower),
            true => Ok(before),
            false => Err(ErrorCode::OffsetOutOfRange),
        };
        ensure(replica.deletable(Some(before)) == expected, "DeleteRecords gets another response")?;
    }
    let deletes_committed = replica.deletable(None) == replica.deletable(Some(committed));
    ensure(deletes_committed, "DeleteRecords without an offset ends elsewhere")?;
    ensure(replica.decides_retention() == known.leads(), "not just the leader applies retention")?;
    let partition = &known.view.partition;
    let lacks_start = |node| {
        (known.is_in_maximal_isr(node) || partition.elr.contains(&node))
            && !known.follower(node).accepted.is_some_and(|fetch| fetch.has_start)
    };
    let is_confirmed =
        known.leads() && !(known.compares_logs && OTHERS.into_iter().any(lacks_start));
    ensure(replica.is_start_replicated() == is_confirmed, "a deletion is confirmed wrongly")?;
    let is_short = partition.isr.len() < partition.replicas.len();
    let expected = (known.leads() && is_short, known.leads() && !known.has_min_isr());
    let gauges = (replica.is_under_replicated(), replica.is_under_min_isr());
    ensure(gauges == expected, "a gauge of the ISR is wrong")?;
    ensure(replica.waiting_requests() == known.requests.len(), "other requests wait")?;
    ensure(known.leads() || replica.proposed_isr().is_none(), "a proposal outlasts its leader")?;
    let is_proposed = |node| replica.proposed_isr().is_some_and(|isr| isr.contains(&node));
    let is_told = |&node| {
        !known.leads()
            || known.is_in_isr(node)
            || is_proposed(node) == known.is_in_maximal_isr(node)
    };
    ensure(OTHERS.iter().all(is_told), "another ISR is shown as proposed")?;
    let is_shown = |(node, end)| end == known.follower(node).accepted.map(|fetch| fetch.offset);
    ensure(replica.follower_ends().all(is_shown), "another end of a follower is shown")
}
