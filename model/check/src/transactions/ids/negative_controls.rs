//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::transaction::{Request, Response};

use super::super::parts::Wrong;
use super::super::parts::coordinator::SPECIFIED;
use super::config::{CLOCKS, MARKERS, OWNERS, TWO_IDS};
use super::invariants::{DESCRIBED, HANGING, JOINS, RELOADED, TIMERS};
use super::requests::add;
use super::state::{REPLACED, State};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

fn accept_a_replaced_process(state: &mut State) {
    let producer = state.clients[0].owner.expect("the id exists");
    state.clients[0].replaced = Some(producer);
    state.receive(vec![(0, Request::Add(add(0, producer, 0..1)), Response::Add(Ok(())))]);
}

fn lose_a_deadline(state: &mut State) {
    let machine = &mut state.coordinator.machine;
    machine.change(|machine| machine.active_mut().expect("it leads").0.deadlines.pop_first());
}

negative_controls! {
    invariants_of(&TWO_IDS);

    a_new_owner_that_leaves_a_transaction_open_is_detected:
        SPECIFIED => by_bug(Bug::InitSkipsAbort, OWNERS),
    /// The specification notices every known bug of this kind first.
    a_replaced_process_that_is_accepted_is_detected:
        REPLACED => in_state(TWO_IDS, accept_a_replaced_process),
    /// No known bug is in these functions.
    a_batch_outside_of_its_transaction_is_detected: JOINS => in_state(TWO_IDS, |state| {
        Wrong::compare(&mut state.coordinator.wrong, JOINS, "appended", "refused");
    }),
    a_timer_without_a_reason_is_detected: TIMERS => in_state(TWO_IDS, |state| {
        state.coordinator.ids[1].change(|id| id.has_timer = true);
    }),
    a_time_that_stays_in_the_future_is_detected: DESCRIBED => by_bug(Bug::OwnClock, CLOCKS),
    a_guessed_commit_is_detected: HANGING => by_bug(Bug::GuessLostCommit, MARKERS),
    a_deadline_that_is_missing_in_memory_is_detected: RELOADED => in_state(TWO_IDS, lose_a_deadline),
}
