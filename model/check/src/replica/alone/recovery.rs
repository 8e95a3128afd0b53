//! Judges what a replica does about logs that may be wrong (D2 to D4).

use kraft_model::Offset;
use kraft_model::log::Log;
use kraft_model::metadata::{Finding, LogReport};
use kraft_model::replica::{Effect, Event, Fetch, FetchOutcome, FetchPosition, ShorterLog, Timer};

use super::known::{ME, OTHERS, part_below};
use super::state::{State, Step, have_same_records};
use crate::judged::{Verdict, ensure};

/// D3: the response to a follower whose log the leader cannot continue, if that log may be the better one.
pub(super) fn doubt(state: &State, fetch: &Fetch) -> Option<FetchOutcome<Offset>> {
    let ((own, was_eligible), committed) = (state.known.term.unproven?, state.high_watermark());
    let FetchPosition { offset, last_epoch, log_start, .. } = fetch.position;
    let is_longer = (last_epoch.0, offset) > (own.epoch, own.end);
    let has_more = offset > committed && offset > log_start && last_epoch < state.known.epoch();
    let may_resign = committed <= own.end && !state.known.is_in_isr(fetch.follower);
    let keeps_all = was_eligible || committed == own.end;
    let kept = if keeps_all { own } else { part_below(&state.log, committed) };
    let shorter = FetchOutcome::Shorter(ShorterLog { start: state.log.start(), kept });
    (is_longer && has_more && may_resign).then_some(shorter)
}

pub(super) fn objections(step: &Step<'_>) -> Verdict {
    let (State { known, log, .. }, committed) = (step.before, step.before.high_watermark());
    let is_outcome = |it: &Effect| {
        matches!(it, Effect::Overrule { .. } | Effect::Resigned { .. } | Effect::GaveUp { .. })
    };
    let mut kept = *log;
    let expected = match *step.event {
        Event::Objection { objection, .. }
            if !known.leads() || objection.leader_epoch != known.epoch() =>
        {
            None
        }
        Event::Objection { follower, objection, .. } if objection.at < committed => {
            objection.log_start.is_none().then_some(Effect::Overrule { follower, objection })
        }
        Event::Objection { follower, broker_epoch, objection } => {
            let has_start = objection.log_start.is_none_or(|start| start >= log.start());
            let resigns = has_start && known.active_epoch(follower) == Some(broker_epoch);
            if resigns {
                kept.truncate(known.term.start.max(committed));
            }
            resigns.then_some(Effect::Resigned { holder: follower })
        }
        Event::Overruled { leader, objection } => {
            let is_current =
                known.leader() == Some(leader) && objection.leader_epoch == known.epoch();
            let lost = Effect::GaveUp { from: objection.at, to: committed };
            (is_current && objection.at < committed).then_some(lost)
        }
        _ => return ensure(step.has_only(is_outcome, None), "nobody has objected"),
    };
    let left = if let Some(Effect::GaveUp { from, .. }) = expected { from } else { committed };
    ensure(step.has_only(is_outcome, expected), "the objection has another outcome")?;
    ensure(step.after.high_watermark() == left, "other records count as committed")?;
    ensure(have_same_records(&kept, &step.after.log), "other records are left in the log")
}

pub(super) fn reports(step: &Step<'_>) -> Verdict {
    let known = &step.after.known;
    if known.is_removed {
        return Ok(());
    }
    let report =
        |finding| LogReport { id: Default::default(), leader_epoch: known.epoch(), finding };
    let due = finding(step.after).map(|it| Effect::Report(report(it)));
    ensure(known.runs(Timer::Report) == due.is_some(), "the timer of the report is wrong")?;
    let is_new = finding(step.before) != finding(step.after) || step.has_new_leader_epoch();
    let is_sent = step.effects.iter().any(|it| matches!(it, Effect::Report(_)));
    let must_tell = is_new || is_sent || *step.event == Event::Timeout(Timer::Report);
    let is_told = step.has_only(|it| matches!(it, Effect::Report(_)), due);
    ensure(!must_tell || is_told, "the controller does not get the report that is due")
}

fn finding(State { known, log, .. }: &State) -> Option<Finding> {
    let partition = &known.view.partition;
    let can_lead = |node| {
        (known.is_in_isr(node) || partition.elr.contains(&node))
            && known.active_epoch(node).is_some()
    };
    if !known.compares_logs || !partition.replicas.contains(&ME) {
        None
    } else if let Some((holder, epoch)) = known.resigned_for {
        Some(Finding::Lacks { holder, epoch })
    } else if partition.leader.is_none() {
        (!partition.elr.contains(&ME)).then(|| Finding::Ends(part_below(log, log.end())))
    } else {
        let gives_way = known.leads() && known.is_damaged && OTHERS.into_iter().any(can_lead);
        gives_way.then_some(Finding::Damaged)
    }
}
