//! A node's timers, and the reasons for which it stops.

use kraft_model::log::Log;
use kraft_model::raft::{
    Effect, ElectionDelay, Event, Quorum, RaftLog, SnapshotId, StoredState, Timer,
};
use kraft_model::{Epoch, Offset};

use super::probe::Probe;
use crate::Mutated;
use crate::quorum::disk::DiskLog;
use crate::quorum::state::Timers;

const ELECTION: Timer = Timer::Election(ElectionDelay::Full);

/// Also after each timer, and after the death of each voter. A timer that comes after it was cancelled does nothing.
pub(super) fn has_right_timers(node: &Probe) -> bool {
    let timers = [ELECTION, Timer::Fetch, Timer::CheckQuorum, Timer::Announce, Timer::VoterChange];
    let handles = |timer| match node.timers.runs(timer) {
        true => fit_the_role(&node.after(Event::Timeout(timer))),
        false => node.ignores(Event::Timeout(timer)),
    };
    let is_alone = node.machine.is_leader() && !node.timers.runs(Timer::CheckQuorum);
    fit_the_role(node)
        && timers.into_iter().filter(|&it| it != Timer::CheckQuorum || !is_alone).all(handles)
        && node.machine.voters().iter().all(|voter| notices_death(node, voter.id))
}

pub(super) fn fit_the_role(node: &Probe) -> bool {
    timers_fit(&node.machine, node.timers)
}

/// Whether these are the timers that the node's role calls for.
pub(in crate::quorum) fn timers_fit(machine: &Quorum<Mutated>, timers: Timers) -> bool {
    let (leads, follows) = (machine.is_leader(), machine.role() == "Follower");
    let others =
        || (0..machine.voters().len()).filter(|&at| machine.voters()[at].id != machine.me().id);
    let is_unattached = !leads && !follows;
    // A follower that has lost its leader has an election timer too.
    let campaigns = matches!(machine.role(), "Prospective" | "Candidate");
    let may_campaign = campaigns || machine.is_voter() && !leads && !machine.has_fetched();
    let is_unknown = leads && others().any(|at| machine.fetched_end(at).is_none());
    let is_between =
        |least: bool, timer, most: bool| if timers.runs(timer) { most } else { !least };
    let asks = is_unattached && !may_campaign;
    timers.runs(Timer::Fetch) == follows
        && timers.runs(Timer::CheckQuorum) == (leads && others().count() > 0)
        && is_between(may_campaign && is_unattached, ELECTION, may_campaign)
        && is_between(is_unknown, Timer::Announce, leads)
        && is_between(asks && others().count() > 0, Timer::Retry, asks || follows)
        && is_between(false, Timer::VoterChange, leads)
}

/// Q10: a voter without its leader prepares an election. The death of another node changes no role.
fn notices_death(node: &Probe, dead: kraft_model::NodeId) -> bool {
    let (machine, next) = (&node.machine, node.after(Event::PeerGone(dead)));
    let is_right = match machine.role() == "Follower" && machine.leader() == Some(dead) {
        true if machine.is_voter() => next.timers.runs(ELECTION) && !next.machine.has_fetched(),
        true => next.machine.leader().is_none(),
        false => next.machine.role() == machine.role() && next.timers == node.timers,
    };
    is_right && fit_the_role(&next)
}

pub(super) fn stops_at_limits(node: &Probe) -> bool {
    let stops = |next: Probe| matches!(next.effects.last(), Some(Effect::Violation(_)));
    let snapshot = |end| SnapshotId { end, epoch: node.machine.epoch() };
    let uncommitted = snapshot(node.machine.high_watermark().plus(1));
    let mut uncovered = node.log;
    uncovered.restart_at(node.log.end().plus(1));
    let campaigns_in = |epoch| {
        let stored = StoredState { epoch: Epoch(epoch), ..StoredState::default() };
        restarted(node, stored, DiskLog::default()).after(Event::Timeout(ELECTION))
    };
    stops(node.after(Event::SnapshotWritten(uncommitted)))
        && node.ignores(Event::SnapshotWritten(snapshot(node.log.start())))
        && stops(restarted(node, node.machine.durable(), uncovered))
        && stops(campaigns_in(i32::MAX))
        && campaigns_in(i32::MAX - 1).machine.epoch() == Epoch(i32::MAX)
        && resumes(node)
}

/// Q2, Q11: a restart keeps epoch and vote, leads nothing, and counts only the snapshot as committed.
fn resumes(node: &Probe) -> bool {
    let next = restarted(node, node.machine.durable(), node.log);
    let start = node.log.snapshot().map_or(Offset::ZERO, |snapshot| snapshot.end);
    let is_replayed = start == Offset::ZERO || next.effects.contains(&Effect::Committed(start));
    let forgetful = restarted(node, StoredState::default(), node.log);
    (next.machine.epoch(), next.machine.vote()) == (node.machine.epoch(), node.machine.vote())
        && !matches!(next.machine.role(), "Leader" | "Candidate")
        && next.machine.high_watermark() == start
        && is_replayed
        && forgetful.machine.epoch().0 == node.log.last_epoch()
}

/// A new process, which is the only voter unless its log has others.
fn restarted(node: &Probe, stored: StoredState, log: DiskLog) -> Probe {
    let me = node.machine.me();
    let machine = Quorum::new(Mutated::SHIPPED, me, &[me], stored, &log);
    let timers = Default::default();
    Probe { machine, log, timers, is_active: false, effects: Vec::new() }.after(Event::Started)
}
