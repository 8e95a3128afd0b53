//! Tests that each invariant of the contract can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::Offset;
use kraft_model::group::Event;

use super::actions::Action;
use super::bounds::{PLAIN, START, T, at, commit};
use super::config::{INSTANCES, LAGGING, LATE_COMMITS, LATE_JOINS, REQUESTS};
use super::invariants::{
    ANSWERED, DURABLE, EXPIRY, LOG, MEMBERS, OFFSETS, OWN, RELOAD, TIMERS, UNCHANGED, VIEWS,
};
use super::spec::RETENTION;
use super::state::State;
use super::terms::{Input, Sender, Time};
use crate::negative_control::{assert_detects_in, by_bug, invariants_of, negative_controls};

const OUTSIDE: Sender = Sender::outside("g");
const COMMIT: Action = Action::Input(Input::Commit(OUTSIDE, commit(&[at(T, 0, 1)])));
const JOIN: Action = Action::Input(Input::Join(OUTSIDE, PLAIN));
const FAILOVER: Action = Action::Failover { kept: 0, is_another: true };

/// Asserts that the invariant detects, in this action, what `change` has done after a commit.
fn after(invariant: &'static str, change: fn(&mut State), action: Action) {
    let mut state = REQUESTS.enact(&REQUESTS.initial(), COMMIT);
    assert!(REQUESTS.enact(&state, action).faults.is_empty());
    change(&mut state);
    assert_detects_in(&REQUESTS, &REQUESTS.enact(&state, action), invariant);
}

fn tell(state: &mut State, event: Event) {
    state.machine.change(|machine| machine.step(event, &mut Vec::new()));
}

negative_controls! {
    invariants_of(&REQUESTS);

    an_accepted_late_join_is_detected: MEMBERS => by_bug(Bug::OvertakenJoin, LATE_JOINS),
    an_accepted_late_commit_is_detected: OFFSETS => by_bug(Bug::OvertakenCommit, LATE_COMMITS),
    a_missing_response_is_detected: ANSWERED => by_bug(Bug::ParkedTwice, REQUESTS),
    an_early_response_is_detected: DURABLE => by_bug(Bug::ReplyBeforeCommit, LAGGING),
    a_missing_timer_is_detected: TIMERS => by_bug(Bug::NoSyncTimer, REQUESTS),
    a_missing_record_is_detected: LOG => by_bug(Bug::StaticNotWritten, INSTANCES),
    a_batch_at_another_offset_is_detected:
        OWN => after(|state| tell(state, Event::Appended { end: Offset(1) }), COMMIT),
    a_missing_group_is_detected: VIEWS => after(
        |state| state.machine = REQUESTS.initial().machine,
        Action::Input(Input::List)
    ),
    an_offset_that_expires_early_is_detected: EXPIRY => after(
        |state| state.spec.stored.offsets.values_mut().for_each(|offset| offset.at += 1),
        Action::Input(Input::Housekeeping(Time { ms: START.ms + RETENTION, ..START }))
    ),
    an_offset_that_is_only_in_memory_is_detected:
        RELOAD => after(|state| state.log.change(|log| log.clear()), FAILOVER),
    a_member_id_that_nobody_was_told_is_detected:
        UNCHANGED => after(|state| state.machine = REQUESTS.enact(state, JOIN).machine, FAILOVER),
}
