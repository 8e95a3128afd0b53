//! Requests to change the voters, and the controller's proposals.

use kraft_model::log::Log;
use kraft_model::raft::{Effect, Event, Quorum, RaftLog, Timer, VoterChange, VoterChangeError};
use kraft_model::{DirectoryId, ErrorCode, ReplicaKey};

use super::probe::Probe;
use crate::Mutated;
use crate::quorum::keys::{key, second_key};
use crate::quorum::record::{Record, Run};

/// The id of the probes' requests. A change that is in progress in the model's state has the id 0.
const ID: u64 = 1;

pub(super) fn are_decided_rightly(node: &Probe) -> bool {
    let (voter, other) = (key(0), key(4));
    let without_directory = ReplicaKey { directory: DirectoryId::ZERO, ..other };
    let changes = [
        VoterChange::Add(other),
        VoterChange::Add(without_directory),
        VoterChange::Add(second_key(0)),
        VoterChange::Remove(voter),
        VoterChange::Remove(node.machine.me()),
        VoterChange::Remove(second_key(0)),
        VoterChange::Update(voter),
        VoterChange::Update(other),
        VoterChange::Update(second_key(0)),
    ];
    let asked = if node.machine.is_leader() { &changes[..] } else { &changes[..1] };
    // A change that has timed out may still be uncommitted.
    let expired = node
        .timers
        .runs(Timer::VoterChange)
        .then(|| node.after(Event::Timeout(Timer::VoterChange)));
    let mut nodes = expired.iter().chain([node]);
    nodes.all(|node| asked.iter().all(|&change| decides(node, change)))
        && takes_proposals(node)
        && knows_last_change(node)
}

/// The offset of the last Voters record decides whether the next change may begin. A new process finds it, too.
fn knows_last_change(node: &Probe) -> bool {
    let Some(record) = node.log.voters_below(node.log.end()) else { return true };
    let (me, stored) = (node.machine.me(), node.machine.durable());
    let restarted = Quorum::new(Mutated::SHIPPED, me, &[me], stored, &node.log);
    [node.machine, restarted].iter().all(|machine| {
        machine.voters_at() == Some(record.offset) && machine.voters() == &record.voters[..]
    })
}

/// The reason, and the code that Kafka's clients expect with it (KIP-853).
fn refusal(node: &Probe, change: VoterChange) -> Option<(VoterChangeError, ErrorCode)> {
    use ErrorCode::{InvalidRequest, RequestTimedOut};
    use VoterChange::{Add, Remove, Update};
    use VoterChangeError::*;
    let (machine, voters) = (&node.machine, node.machine.voters());
    let record = node.log.voters_below(node.log.end());
    let is_uncommitted = record.is_some_and(|it| it.offset >= machine.high_watermark());
    let has_id = |id| voters.iter().any(|it| it.id == id);
    Some(match change {
        _ if !machine.is_leader() => (NotLeader, ErrorCode::NotLeaderOrFollower),
        _ if node.timers.runs(Timer::VoterChange) => (ChangePending, RequestTimedOut),
        _ if !node.is_active => (EpochNotCommitted, RequestTimedOut),
        _ if record.is_none() => (Static, ErrorCode::UnsupportedVersion),
        _ if is_uncommitted => (SetNotCommitted, RequestTimedOut),
        Add(key) if key.directory == DirectoryId::ZERO => (NoDirectory, InvalidRequest),
        Add(key) if has_id(key.id) => (Duplicate, ErrorCode::DuplicateVoter),
        Remove(key) | Update(key) if !voters.contains(&key) => (NotFound, ErrorCode::VoterNotFound),
        Remove(_) if voters.len() == 1 => (Last, InvalidRequest),
        _ => return None,
    })
}

fn decides(node: &Probe, change: VoterChange) -> bool {
    let next = node.after(Event::ChangeVoters { id: ID, change });
    let failure = |error| Effect::ChangeVotersResponse { id: ID, result: Err(error) };
    if let Some((error, code)) = refusal(node, change) {
        return next.effects == [failure(error)] && error.code() == code && next.is_like(node);
    }
    // A new voter has to catch up first.
    let (removed, appended, late) = match change {
        VoterChange::Add(_) => (None, 0, VoterChangeError::Lagging),
        VoterChange::Remove(key) => (Some(key), 1, VoterChangeError::NotCommitted),
        VoterChange::Update(_) => (None, 1, VoterChangeError::NotCommitted),
    };
    let voters = node.machine.voters().iter().filter(|&&it| Some(it) != removed);
    let fails_with = |event, error, code| {
        let last = next.after(event);
        last.effects.contains(&failure(error))
            && error.code() == code
            && !last.timers.runs(Timer::VoterChange)
    };
    next.machine.voters().iter().eq(voters)
        && next.log.end() == node.log.end().plus(appended)
        && next.timers.runs(Timer::VoterChange)
        && next.effects.contains(&Effect::WakeFetches)
        && !next.effects.iter().any(|it| matches!(it, Effect::ChangeVotersResponse { .. }))
        && fails_with(Event::Timeout(Timer::VoterChange), late, ErrorCode::RequestTimedOut)
        && fails_with(
            Event::Resign,
            VoterChangeError::LostLeadership,
            ErrorCode::NotLeaderOrFollower,
        )
}

/// Only an active controller's batch is appended, and only at the offset for which it was made.
fn takes_proposals(node: &Probe) -> bool {
    let end = node.log.end();
    let proposal = |base| Event::Propose(Run::one(base, Record::data(node.machine.epoch(), 0)));
    if !node.is_active {
        return node.ignores(proposal(end));
    }
    let next = node.after(proposal(end));
    next.log.end() == end.plus(1)
        && next.effects == [Effect::Flush, Effect::WakeFetches]
        && [-1, 1].into_iter().all(|distance| node.ignores(proposal(end.plus(distance))))
}
