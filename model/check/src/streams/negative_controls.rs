//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::group::GroupConfig;

use super::config::TASKS;
use super::invariants::{OWNER, ROLES, SERVED, SETTLES, TOPOLOGY};
use super::state::State;
use crate::hosted::{Hosted, SOUND};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

fn forget(state: &mut State) {
    state.coordinator = Hosted::new(GroupConfig::default(), TASKS.rules);
}

negative_controls! {
    invariants_of(&TASKS);
    a_task_with_two_owners_is_detected: OWNER => by_bug(Bug::GrantUnreleased, TASKS),
    a_task_twice_in_a_process_is_detected: ROLES => by_bug(Bug::StandbyBesideActive, TASKS),
    a_refused_commit_is_detected: SERVED => in_state(TASKS, forget),
    tasks_without_their_topics_are_detected: SETTLES => in_state(TASKS, |it| it.partitions = [2, 0]),
    a_lost_topology_is_detected: TOPOLOGY => in_state(TASKS, forget),
    an_unsound_coordinator_is_detected: SOUND => in_state(TASKS, |it| it.coordinator.is_sound = false),
}
