//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::FORGOTTEN;
use super::invariants::CONTINUES;
use super::state::{IN_ORDER, RETRIABLE};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&FORGOTTEN);

    a_batch_that_overtakes_is_detected: IN_ORDER => by_bug(Bug::FirstBatchAtOnce, FORGOTTEN),
    an_error_that_ends_the_producer_is_detected: RETRIABLE => by_bug(Bug::StateBeforeAppend, FORGOTTEN),
    /// The leader waits for a lower batch, which the producer does not have.
    a_producer_that_waits_for_ever_is_detected: CONTINUES => in_state(FORGOTTEN, |state| {
        state.arrive(state.producer, FORGOTTEN.first - 1, false);
    }),
}
