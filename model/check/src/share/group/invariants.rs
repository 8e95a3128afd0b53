//! The invariants, and the conditions that some state must meet.

use std::collections::BTreeSet;

use kraft_model::collect::CollectByInsert;
use kraft_model::group::share::{ShareRequest, ShareResponse};
use kraft_model::group::streams::StreamsHeartbeat;
use kraft_model::group::{
    Caller, CommitOffsets, ConsumerHeartbeat, Partitions, Request, Response, TimerKey,
};
use kraft_model::share::{Progress, Store};
use kraft_model::{ErrorCode, Offset};

use super::state::{Action, MembersModel, NAMES, State, heartbeat, partition};
use crate::frame::{Invariant, Witness};
use crate::hosted::{GROUP, SOUND, SOUND_RULE, ask, session};

const COVERED: &str = "after a heartbeat of each member, every partition has a subscriber and every subscriber a partition";
const ANSWERS: &str = "requests succeed exactly when they should, and the others change nothing";
const KEPT: &str =
    "the group has the start offsets and the timers that it should, also at the next coordinator";

pub(super) const INVARIANTS: &[Invariant<MembersModel>] = &[
    (COVERED, is_covered, "S4, S5: every change raises the epoch, which brings the assignment"),
    (
        ANSWERS,
        |_, it| !it.has_wrong_answer && refuses(it),
        "S1, S3, S7: members, administrators and other types of groups",
    ),
    (KEPT, is_kept, "S7: only administrators and the deletion of a topic remove progress"),
    (SOUND, |_, it| it.coordinator.is_sound, SOUND_RULE),
];

pub(super) const WITNESSES: &[Witness<MembersModel>] = &[
    ("there are more members than partitions", |_, it| it.members.len() as i32 > it.partitions[0]),
    ("the group has progress in two topics", |_, it| it.begun.len() == 2),
];

fn is_covered(_: &MembersModel, before: &State) -> bool {
    let mut state = before.clone();
    before.members.keys().for_each(|member| state.apply(Action::Beat(member)));
    let is_described = match ask(&mut state.coordinator, ShareRequest::Describe) {
        Ok(ShareResponse::Described(group)) => group
            .members
            .iter()
            .map(|it| &it.assigned)
            .eq(state.members.values().map(|it| &it.assigned)),
        _ => !state.exists,
    };
    let all =
        |topic| Partitions::from_iter((0..state.partitions[topic]).map(|it| partition(topic, it)));
    let wanted =
        Partitions::from_iter(state.members.values().flat_map(|it| 0..it.topics).flat_map(all));
    let has_its_part = state.members.values().all(|it| {
        [0, 1].into_iter().all(|topic| {
            it.assigned.is_disjoint(&all(topic)) == (topic >= it.topics || all(topic).is_empty())
        })
    });
    is_described
        && has_its_part
        && wanted == state.members.values().flat_map(|it| it.assigned.clone()).collect_by_insert()
}

fn refuses(state: &State) -> bool {
    let (mut it, group) = (state.coordinator.clone(), GROUP.to_owned());
    let not_found = ErrorCode::GroupIdNotFound;
    let unknown = if state.exists { ErrorCode::UnknownMemberId } else { not_found };
    let caller =
        Caller { group: group.clone(), member: String::new(), instance: None, generation: -1 };
    let commit =
        CommitOffsets { accepted: 0, caller, version: 9, retention: None, offsets: Vec::new() };
    let consumer = ConsumerHeartbeat { group: group.clone(), ..ConsumerHeartbeat::default() };
    let streams = Box::new(StreamsHeartbeat { common: consumer.clone(), ..Default::default() });
    let store = Store { grant: Offset(-1), number: 9, progress: Progress::at(Offset(9), None) };
    let keeps_its_name = !state.exists
        || (it.ask(Request::CommitOffsets(commit)) == Response::CommitOffsets(Err(not_found))
            && it.ask(Request::ConsumerHeartbeat(consumer))
                == Response::ConsumerHeartbeat(Err(not_found)));
    keeps_its_name
        && matches!(it.ask(Request::StreamsHeartbeat(streams)), Response::StreamsHeartbeat(Err(it)) if it.code == not_found)
        && ask(&mut it, ShareRequest::Store { partition: partition(0, 0), store }).is_err()
        && it.ask(Request::Exists { group }) == Response::Exists(state.exists)
        && heartbeat(&mut it, "D", 1, None) == Err(unknown)
        && state
            .members
            .keys()
            .all(|id| heartbeat(&mut it, id, 99, None) == Err(ErrorCode::FencedMemberEpoch))
        && (state.members.len() < NAMES.len()
            || heartbeat(&mut it, "D", 0, Some(1)) == Err(ErrorCode::GroupMaxSizeReached))
        && it == state.coordinator
}

fn is_kept(_: &MembersModel, state: &State) -> bool {
    let mut next = state.coordinator.clone();
    next.fail_over();
    next.expire(TimerKey::Expiry);
    let stored = match ask(&mut next, ShareRequest::Offsets) {
        Ok(ShareResponse::Offsets(offsets)) => offsets.into_keys().collect(),
        _ => Vec::new(),
    };
    let timers = state
        .members
        .keys()
        .map(|id| session(id))
        .chain([TimerKey::Expiry])
        .collect_by_insert::<BTreeSet<_>>();
    next == state.coordinator
        && next.timers == timers
        && state.begun.iter().map(|&topic| partition(topic, 0)).eq(stored)
}

#[cfg(test)]
mod tests {
    use super::super::state::MEMBERS;
    use super::*;
    use crate::negative_control::{in_state, invariants_of, negative_controls};

    fn grow_unnoticed(state: &mut State) {
        state.apply(Action::Subscribe { member: "A", topics: 1 });
        state.partitions[0] += 1;
    }

    negative_controls! {
        invariants_of(&MEMBERS);
        a_partition_without_a_member_is_detected: COVERED => in_state(MEMBERS, grow_unnoticed),
        a_lost_group_is_detected: ANSWERS => in_state(MEMBERS, |it| it.exists = true),
        a_lost_start_offset_is_detected: KEPT => in_state(MEMBERS, |it| it.begun = [0].into()),
        an_unsound_coordinator_is_detected: SOUND => in_state(MEMBERS, |it| it.coordinator.is_sound = false),
    }
}
