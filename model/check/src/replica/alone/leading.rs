//! Judges a leader: its responses to producers and followers, its high watermark, and its proposals.

use kraft_model::inline::Nodes;
use kraft_model::log::Log;
use kraft_model::metadata::IsrProposal;
use kraft_model::replica::{Acks, DataLog, Effect, Event, Fetch, FetchOutcome, Origin, Timer};
use kraft_model::{BrokerEpoch, ErrorCode, NodeId, Offset};

use super::known::{ME, OTHERS, Proposal, Request};
use super::reads::check_epoch;
use super::recovery::doubt;
use super::state::{State, Step, have_same_records};
use crate::judged::{Verdict, ensure};

pub(super) fn produce(step: &Step<'_>) -> Verdict {
    let Step { before, after, .. } = *step;
    let (mut log, mut new) = (before.log, None);
    if let Event::Append { request, batch, acks, origin } = *step.event {
        if let Err(error) = admit(before, acks, origin) {
            let refusal = [Effect::ProduceResponse { request, result: Err(error) }];
            return ensure(step.effects == refusal && step.changes_nothing(), "it is not refused");
        }
        let request = *new.insert(Request::new(request, &batch, acks, &log));
        if !request.place.duplicate {
            log.append_as_leader(before.known.epoch(), batch);
        }
        ensure(have_same_records(&log, &after.log), "the record is not in the log once")?;
    }
    let mut due = 0;
    for request in before.known.requests.iter().chain(&new) {
        let is_done = match request.acks {
            Acks::None => true,
            Acks::Leader => request.place.base < after.written(),
            Acks::All => request.place.base < after.high_watermark(),
        };
        let result = match *step.event == Event::RequestExpired(request.id) {
            _ if !after.known.leads() => Err(ErrorCode::NotLeaderOrFollower),
            true if after.known.has_min_isr() => Err(ErrorCode::RequestTimedOut),
            true => Err(ErrorCode::NotEnoughReplicasAfterAppend),
            false if is_done => Ok(request.place),
            false => continue,
        };
        due += 1;
        let response = Effect::ProduceResponse { request: request.id, result };
        ensure(step.has(&response), "a producer does not get the response that is due")?;
    }
    let sent = step.effects.iter().filter(|it| matches!(it, Effect::ProduceResponse { .. }));
    ensure(sent.count() == due, "a producer gets a response that is not due")
}

fn admit(state: &State, acks: Acks, origin: Origin) -> Result<(), ErrorCode> {
    if !state.known.leads() {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    if let Origin::Coordinator(epoch) = origin {
        check_epoch(state, epoch)?;
    }
    let can_commit = acks != Acks::All || state.known.has_min_isr();
    can_commit.then_some(()).ok_or(ErrorCode::NotEnoughReplicas)
}

pub(super) fn fetches(step: &Step<'_>) -> Verdict {
    let Event::Fetch(fetch) = step.event else { return Ok(()) };
    let (Fetch { follower, position, .. }, log) = (*fetch, &step.before.log);
    let refusal = match check_fetcher(step.before, fetch) {
        Err(error) => Some(FetchOutcome::Refused(error)),
        Ok(()) => mismatch(step.before, fetch).map(|it| doubt(step.before, fetch).unwrap_or(it)),
    };
    ensure(refusal.is_none() || step.changes_nothing(), "a fetch counts although it is invalid")?;
    let outcome = refusal.unwrap_or(FetchOutcome::Records {
        records: position.offset,
        high_watermark: step.after.high_watermark(),
        log_start: log.start(),
    });
    let response = Effect::FetchResponse { follower, position, outcome };
    ensure(step.has(&response), "the follower gets another response")
}

fn check_fetcher(state: &State, fetch: &Fetch) -> Result<(), ErrorCode> {
    if !state.known.leads() {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    check_epoch(state, fetch.position.leader_epoch)?;
    if !state.known.view.partition.replicas.contains(&fetch.follower) {
        return Err(ErrorCode::UnknownLeaderEpoch);
    }
    match state.known.follower(fetch.follower).accepted {
        Some(last) if last.broker_epoch > fetch.broker_epoch => Err(ErrorCode::StaleBrokerEpoch),
        _ => Ok(()),
    }
}

/// L4, F1: why the leader cannot continue the follower's log.
fn mismatch(state: &State, fetch: &Fetch) -> Option<FetchOutcome<Offset>> {
    let (log, offset, epoch) = (&state.log, fetch.position.offset, fetch.position.last_epoch.0);
    if let Some(divergence) = state.divergence(epoch, offset).filter(|_| epoch >= 0) {
        return Some(FetchOutcome::Diverging(divergence));
    }
    let is_comparable = epoch < 0
        || state.known.is_in_isr(fetch.follower)
        || log.records().iter().any(|record| i32::from(record.epoch) == epoch);
    let is_within = (log.start()..=log.end()).contains(&offset);
    if is_comparable && is_within {
        return None;
    }
    let log_start = log.start();
    let end = log.end();
    let producers = Box::new(state.replica.producers().below(log_start));
    if producers.is_empty() {
        return Some(FetchOutcome::OutOfRange { log_start, end });
    }
    Some(FetchOutcome::OutOfRangeWithProducers { log_start, end, producers })
}

/// L1 without D6.
fn has_caught_up(state: &State, node: NodeId, committed: Offset) -> bool {
    state.known.follower(node).accepted.is_some_and(|fetch| {
        fetch.offset >= committed.max(state.known.term.start)
            && state.known.active_epoch(node) == Some(fetch.broker_epoch)
    })
}

fn has_start(state: &State, node: NodeId) -> bool {
    state.known.follower(node).accepted.is_some_and(|fetch| fetch.has_start)
}

pub(super) fn high_watermark(step: &Step<'_>) -> Verdict {
    let (state, known, old) = (step.after, &step.after.known, step.old_high_watermark());
    if !known.leads() {
        return Ok(());
    }
    let held_by = |is_waited_for: &dyn Fn(NodeId) -> bool| {
        let waited_for = OTHERS.into_iter().filter(|&node| is_waited_for(node));
        let ends = waited_for.map(|node| known.follower(node).accepted.map_or(old, |it| it.offset));
        if known.has_min_isr() { ends.fold(state.written(), Offset::min).max(old) } else { old }
    };
    let could_join = |node| has_caught_up(state, node, old);
    let most = held_by(&|it| known.is_in_maximal_isr(it) || could_join(it) && has_start(state, it));
    ensure(state.high_watermark() <= most, "records are committed too early")?;
    // After a refusal the leader looks again when its timer runs out.
    let is_paused = known.term.proposal == Proposal::Refused;
    let least = held_by(&|it| is_paused || known.is_in_maximal_isr(it) || could_join(it));
    ensure(state.high_watermark() >= least, "records are not committed although they could be")
}

pub(super) fn proposals(step: &Step<'_>) -> Verdict {
    let is_retry = *step.event == Event::Timeout(Timer::AlterRetry);
    let expected = match step.before.known.term.proposal {
        _ if !step.after.known.leads() => None,
        _ if step.has_new_partition_epoch() => wanted(step.after),
        Proposal::None => wanted(step.after),
        Proposal::Refused if is_retry => wanted(step.after),
        Proposal::Lost(again) if is_retry => Some(again),
        _ => None,
    };
    let is_proposal = |it: &Effect| matches!(it, Effect::AlterPartition(_));
    let is_right = step.has_only(is_proposal, expected.map(Effect::AlterPartition));
    ensure(is_right, "it does not propose exactly the ISR that is due")
}

/// L1, P5: the proposal that a leader without an open one must make.
fn wanted(state: &State) -> Option<IsrProposal> {
    let (known, partition) = (&state.known, &state.known.view.partition);
    let mut isr: Nodes = partition.isr;
    isr.retain(|&node| !known.follower(node).is_late || node == ME);
    let joining = OTHERS.into_iter().filter(|&node| !known.is_in_isr(node));
    joining
        .filter(|&it| has_caught_up(state, it, state.high_watermark()) && has_start(state, it))
        .for_each(|it| isr.push(it));
    let seen_under = |&node: &NodeId| match known.follower(node).accepted {
        Some(fetch) => fetch.broker_epoch,
        None => known.active_epoch(node).filter(|_| node == ME).unwrap_or(BrokerEpoch::NONE),
    };
    (isr != partition.isr || partition.recovering).then(|| IsrProposal {
        id: Default::default(),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr,
        isr_epochs: isr.iter().map(seen_under).collect(),
        recovering: false,
    })
}
