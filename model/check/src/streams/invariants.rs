//! The invariants, and the conditions that some state must meet.

use std::collections::BTreeSet;

use kraft_model::Offset;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::share::ShareRequest;
use kraft_model::group::streams::{StreamsHeartbeat, Subtopology, TaskIds, Tasks};
use kraft_model::group::{Caller, CommitOffsets, GroupPhase, OffsetToCommit, Request, Response};

use super::config::StreamsModel;
use super::state::{SOURCE, State, Thread, send};
use crate::frame::{Invariant, Witness};
use crate::hosted::{GROUP, SOUND, SOUND_RULE, ask};

pub(super) const OWNER: &str = "an active task runs in one thread";
pub(super) const ROLES: &str = "no process has a task twice";
pub(super) const SERVED: &str =
    "a member is never refused, and can commit for the tasks that it runs";
pub(super) const SETTLES: &str =
    "at rest all tasks run, evenly spread and with their standbys, and all members know where";
pub(super) const TOPOLOGY: &str =
    "wrong topologies, tasks, members and types of groups are refused, and change nothing";

pub(super) const INVARIANTS: &[Invariant<StreamsModel>] = &[
    (
        OWNER,
        |_, it| are_distinct(running(it, active).map(|(_, task)| task)),
        "S31, N9 to N13: a task is given up before it is granted",
    ),
    (
        ROLES,
        |_, it| are_distinct(running(it, active).chain(running(it, standby))),
        "S34: a process has one directory for a task",
    ),
    (
        SERVED,
        |_, it| !it.has_refused && can_commit(it),
        "N3, O11: a member may have missed a response",
    ),
    (SETTLES, settles, "S33 to S35: the tasks follow from the topics"),
    (TOPOLOGY, refuses, "S32: the first member brings the topology"),
    (SOUND, |_, it| it.coordinator.is_sound, SOUND_RULE),
];

pub(super) const WITNESSES: &[Witness<StreamsModel>] =
    &[("all tasks run, and have their standbys", |_, it| {
        running(it, active).chain(running(it, standby)).count() == 4
    })];

fn active(tasks: &Tasks) -> &TaskIds {
    &tasks.active
}

fn standby(tasks: &Tasks) -> &TaskIds {
    &tasks.standby
}

/// Processes with their tasks.
fn running(state: &State, role: fn(&Tasks) -> &TaskIds) -> impl Iterator<Item = (usize, i32)> {
    state.threads.iter().flat_map(move |(at, it)| {
        role(&it.running).values().flatten().map(move |&task| (at / 2, task))
    })
}

fn are_distinct<T: Ord>(mut items: impl Iterator<Item = T>) -> bool {
    let mut seen = BTreeSet::new();
    items.all(|item| seen.insert(item))
}

fn can_commit(state: &State) -> bool {
    let mut coordinator = state.coordinator.clone();
    state.threads.iter().all(|(at, thread)| {
        let offsets = thread.running.active.values().flatten().map(|&partition| {
            let (topic, topic_id, metadata) = (SOURCE.0.to_owned(), SOURCE.1, String::new());
            OffsetToCommit {
                topic,
                topic_id,
                partition,
                offset: Offset(1),
                leader_epoch: None,
                metadata,
            }
        });
        let caller = Caller {
            group: GROUP.to_owned(),
            member: at.to_string(),
            instance: None,
            generation: thread.epoch,
        };
        let commit = CommitOffsets {
            accepted: 0,
            caller,
            version: 9,
            retention: None,
            offsets: offsets.collect(),
        };
        matches!(coordinator.ask(Request::CommitOffsets(commit)), Response::CommitOffsets(Ok(_)))
    })
}

fn settles(_: &StreamsModel, state: &State) -> bool {
    let mut state = state.clone();
    let is_at_rest = state.come_to_rest();
    let Some((&at, thread)) = state.threads.first_key_value() else { return true };
    let Ok(beat) = send(&mut state.coordinator, thread.heartbeat(at)) else { return false };
    let describe = Request::DescribeStreamsGroup { group: GROUP.to_owned() };
    let Response::DescribeStreamsGroup(Ok(group)) = state.coordinator.ask(describe) else {
        return false;
    };
    let is_ready = state.partitions == [2, 2];
    let has_standbys =
        is_ready && state.has_standbys && state.threads.keys().any(|other| other / 2 != at / 2);
    let hosted = beat.endpoints.iter().flatten().flat_map(|((_, port), it)| {
        it.active.values().flatten().map(|&task| (usize::from(*port), task))
    });
    let is_even = |it: &Thread| {
        it.running.active.values().flatten().count() <= 2usize.div_ceil(state.threads.len())
    };
    is_at_rest
        && running(&state, active).count() == 2 * usize::from(is_ready)
        && running(&state, standby).count() == 2 * usize::from(has_standbys)
        && state.threads.values().all(is_even)
        && BTreeSet::from_iter(hosted) == running(&state, active).collect_by_insert()
        && (beat.obstacle.is_none(), beat.stopped_by.is_some()) == (is_ready, state.is_stopped)
        && group.phase == if is_ready { GroupPhase::Stable } else { GroupPhase::NotReady }
        && group
            .members
            .iter()
            .map(|it| &it.assigned)
            .eq(state.threads.values().map(|it| &it.running))
}

/// On a copy of the coordinator.
fn refuses(_: &StreamsModel, state: &State) -> bool {
    let joining = |change: fn(&mut Vec<Subtopology>)| {
        let mut heartbeat = Thread::default().heartbeat(9);
        heartbeat.joining.iter_mut().for_each(|(topology, _)| change(&mut topology.subtopologies));
        heartbeat
    };
    let mut leaving = joining(|_| {});
    (leaving.common.epoch, leaving.joining) = (-1, None);
    let mut wrong = vec![
        leaving,
        joining(|all| all.push(all[0].clone())),
        joining(|all| all[0].sources.clear()),
        joining(|all| all[0].changelogs[0].partitions = 1),
    ];
    let (mut coordinator, mut shared) = (state.coordinator.clone(), Vec::new());
    if let Some((&at, thread)) = state.threads.first_key_value() {
        let running = |id: &str, task| {
            let tasks =
                Tasks { active: [(id.to_owned(), [task].into())].into(), ..Tasks::default() };
            StreamsHeartbeat { owned: Some(tasks), ..thread.heartbeat(at) }
        };
        wrong.extend([joining(|all| all[0].changelogs.clear()), running("unknown", 0)]);
        wrong.extend((state.partitions == [2, 2]).then(|| running("", 2)));
        shared = vec![ShareRequest::Heartbeat(Default::default()), ShareRequest::Reset(Vec::new())];
    }
    wrong.into_iter().all(|it| send(&mut coordinator, it).is_err())
        && shared.into_iter().all(|it| ask(&mut coordinator, it).is_err())
        && coordinator.state() == state.coordinator.state()
}
