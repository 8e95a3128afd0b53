//! The invariants of the model, and the conditions that some state must meet.

use kraft_model::group::{self, ClassicGroup};

use crate::frame::{self, Invariant};

use super::actions::bits;
use super::client::PARTITIONS;
use super::config::{GroupModel, Witness};
use super::names;
use super::state::{Broken, Client, GROUP, Phase, Received, Sent, State};

/// A condition on a state. It may depend on the bounds of the configuration.
pub(super) const OWN: &str = "the coordinator reports no violation";
pub(super) const ONCE: &str = "a request has one response";
pub(super) const KEPT: &str = "committed offsets do not fall";
pub(super) const ANSWERED: &str = "the coordinator keeps every open request";
pub(super) const OWNER: &str = "no two members read the same partition";
pub(super) const GRANTED: &str = "in a stable group every partition is assigned to one member";
pub(super) const LOGGED: &str = "the members of a stable group are those in its record";
pub(super) const IDLE: &str = "a group whose members have all joined does not wait";
pub(super) const TIMED: &str = "a waiting group has a timer running";
pub(super) const LEADER: &str = "the leader is a member, and knows that it leads";
pub(super) const ADMITTED: &str = "a client that repeats its request is not refused again";
pub(super) const UNFENCED: &str = "no late request fences the process that has sent it";

/// Every invariant with its rule.
pub(super) const INVARIANTS: &[Invariant<GroupModel>] = &[
    (OWN, |_, state| state.broken != Some(Broken::Own), "K1: every record fits the log"),
    (
        ONCE,
        |_, state| state.broken != Some(Broken::SecondResponse),
        "G17: each request has one response",
    ),
    (
        KEPT,
        |_, state| state.broken != Some(Broken::Offset),
        "O2, O3: neither a member of an earlier generation nor a late request lowers an offset",
    ),
    (
        ANSWERED,
        is_every_request_known,
        "G17: each request has one response, and no client waits for ever",
    ),
    (
        OWNER,
        has_one_owner,
        "G28, K1: all members have partitions of the same, committed generation",
    ),
    (GRANTED, is_everything_granted, "G28, G29: the leader of a generation assigns its partitions"),
    (
        LOGGED,
        is_in_the_log,
        "G16, G31: a coordinator that takes over finds every member in the log",
    ),
    (IDLE, is_not_idle, "G26: a rebalance ends when all members have joined"),
    (
        TIMED,
        is_timed,
        "G22, G24, G30: a client that has ended delays the others only for a limited time",
    ),
    (LEADER, has_a_leader, "G27, G31: the leader must notice changes of the topics"),
    (
        ADMITTED,
        |_, state| state.broken != Some(Broken::Refused),
        "G18: a client that keeps its connection can join, also as the next process of a member",
    ),
    (
        UNFENCED,
        |_, state| state.broken != Some(Broken::Fenced),
        "G18, G31: only another process replaces a static member",
    ),
];

/// The name of a condition, and whether a state meets it.
pub(super) fn witness(witness: Witness) -> frame::Witness<GroupModel> {
    match witness {
        Witness::Assigned => ("two members have their partitions", |_, state| workers(state) > 1),
        Witness::AssignedAgain => {
            ("two members have partitions of a later generation", |_, state| {
                workers(state) > 1 && group(state).is_some_and(|group| group.generation > 1)
            })
        }
        Witness::Removed => ("a member learns that it was removed", |_, state| {
            let was_removed =
                |it: &Client| it.phase == Phase::Works && it.response == Some(Received::Unknown);
            state.clients.iter().any(was_removed)
        }),
        Witness::Overtaken => {
            ("a JoinGroup request is in flight while its repetition waits", |_, state| {
                let is_late = |it: &Client| matches!(it.lost, Some((_, Some(Sent::Join { .. }))));
                state.clients.iter().any(|client| client.waits && is_late(client))
            })
        }
        Witness::LateOffset => {
            ("an offset is in flight although a higher one is committed", has_late_offset)
        }
        Witness::Forgotten => {
            ("a member knows a generation that its coordinator does not know", |_, state| {
                let known = group(state).map_or(0, |group| group.generation);
                state.clients.iter().any(|client| i32::from(client.generation) > known)
            })
        }
        Witness::TakenOver => ("two members continue under another coordinator", |model, state| {
            state.left.failovers < model.left.failovers && workers(state) > 1
        }),
        Witness::Replaced => {
            ("a restarted member continues without a rebalance", |model, state| {
                let is_first = group(state).is_some_and(|group| group.generation == 1);
                let is_replaced = state.left.restarts < model.left.restarts
                    || state.left.standbys < model.left.standbys;
                is_replaced && workers(state) > 1 && is_first
            })
        }
    }
}

fn has_late_offset(_: &GroupModel, state: &State) -> bool {
    state.clients.iter().any(|client| match client.lost {
        Some((_, Some(Sent::Commit { partition, offset, .. }))) => {
            state.offset(partition.into()).is_some_and(|now| now.0 > offset.into())
        }
        _ => false,
    })
}

fn group(state: &State) -> Option<&ClassicGroup> {
    state.machine.live(GROUP)
}

/// The number of clients that read partitions.
fn workers(state: &State) -> usize {
    state.clients.iter().filter(|client| client.phase == Phase::Works && client.owns != 0).count()
}

fn is_every_request_known(_: &GroupModel, state: &State) -> bool {
    let known = state.machine.unanswered().into_iter().fold(0, |all, id| all | 1 << id);
    state.open & !known == 0
}

/// A removed member may still read its partitions, but its commits are refused (O2).
fn has_one_owner(_: &GroupModel, state: &State) -> bool {
    let Some(group) = group(state) else { return true };
    let members = names::numbers(group.members.keys());
    let is_member = |member: u8| members >> member & 1 == 1;
    let owners = state.clients.iter().filter(|client| client.member.is_some_and(is_member));
    let mut read = 0;
    owners.into_iter().all(|client| {
        let is_free = read & client.owns == 0;
        read |= client.owns;
        is_free
    })
}

fn is_everything_granted(_: &GroupModel, state: &State) -> bool {
    let Some(group) = group(state).filter(|it| it.phase == group::Phase::Stable) else {
        return true;
    };
    let Some(stored) = state.machine.latest().group(&group.name) else { return false };
    let assigned = stored.members.values().flat_map(|member| member.assignment.first());
    let mut partitions: Vec<u8> = assigned.flat_map(|&own| bits(own)).collect();
    partitions.sort_unstable();
    partitions.into_iter().eq(0..PARTITIONS as u8)
}

fn is_in_the_log(_: &GroupModel, state: &State) -> bool {
    let Some(group) = group(state).filter(|it| it.phase == group::Phase::Stable) else {
        return true;
    };
    let stored = state.machine.latest().group(&group.name);
    stored.is_some_and(|stored| {
        stored.generation == group.generation && stored.members.keys().eq(group.members.keys())
    })
}

fn is_not_idle(_: &GroupModel, state: &State) -> bool {
    group(state).is_none_or(|group| {
        group.phase != (group::Phase::Preparing { is_first: false })
            || !group.pending.is_empty()
            || group.members.values().any(|member| !member.has_joined())
    })
}

fn is_timed(_: &GroupModel, state: &State) -> bool {
    let Some(group) = group(state) else { return true };
    let silent = group.members.iter().filter(|(_, member)| member.parked.is_none());
    let sessions = names::numbers(silent.map(|(id, _)| id).chain(&group.pending));
    let phase = match group.phase {
        group::Phase::Preparing { .. } => state.timers.join,
        _ => state.timers.sync || group.members.values().all(|member| !member.owes_sync),
    };
    phase && sessions & !state.timers.sessions == 0
}

/// The leader may still have to receive the response.
fn has_a_leader(_: &GroupModel, state: &State) -> bool {
    let Some(group) = group(state) else { return true };
    if !matches!(group.phase, group::Phase::Completing | group::Phase::Stable) {
        return true;
    }
    let client = state.client_of(&group.leader).map(|at| state.clients[at]);
    let leads = client.is_none_or(|client| {
        client.phase != Phase::Works
            || i32::from(client.generation) != group.generation
            || client.leads != 0
    });
    leads && group.members.contains_key(&group.leader)
}
