//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{EPOCHS, IDLE};
use super::invariants::{LIMITED, REMEMBERED};
use super::state::JUDGED;
use crate::negative_control::{by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&EPOCHS);

    a_batch_of_an_earlier_epoch_is_detected: JUDGED => by_bug(Bug::AppendFencedProducer, EPOCHS),
    a_refused_batch_that_is_remembered_is_detected: REMEMBERED => by_bug(Bug::StateBeforeAppend, EPOCHS),
    too_many_open_transactions_are_detected: LIMITED => by_bug(Bug::SkipSequenceCheck, IDLE),
}
