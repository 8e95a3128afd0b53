//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{MIRROR, RENUMBERED};
use super::invariants::{OFFSET_SAFE, ONE_WRITER, OUTCOME, SAME, SETTLES, THERE, WHOLE};
use crate::negative_control::{by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&MIRROR);
    a_moved_batch_is_detected: SAME => by_bug(Bug::AppendAnywhere, MIRROR),
    a_second_writer_is_detected: ONE_WRITER => by_bug(Bug::AppendAfterPromotion, MIRROR),
    a_false_duplicate_is_detected: THERE => by_bug(Bug::ProducerIdsMeet, RENUMBERED),
    an_uncommitted_copy_is_detected: WHOLE => by_bug(Bug::PromoteBeforeCommit, MIRROR),
    another_outcome_is_detected: OUTCOME => by_bug(Bug::MirrorReadsCommitted, MIRROR),
    an_open_transaction_is_detected: SETTLES => by_bug(Bug::OpenForEver, MIRROR),
    an_offset_beyond_the_end_is_detected: OFFSET_SAFE => by_bug(Bug::OffsetBeyondEnd, MIRROR),
}
