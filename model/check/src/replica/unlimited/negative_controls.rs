//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::{COMPLETE, MATCHING, REMAINS, SAME, TWO_RECORDS};
use crate::negative_control::{by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&TWO_RECORDS);

    an_eligible_replica_without_a_record_is_detected:
        COMPLETE => by_bug(Bug::JoinBelowHighWatermark, TWO_RECORDS),
    a_partition_without_an_eligible_replica_is_detected:
        REMAINS => by_bug(Bug::PowerFailureIsLoss, TWO_RECORDS),
    a_replaced_record_that_was_read_is_detected: SAME => by_bug(Bug::IgnoreDivergence, TWO_RECORDS),
    logs_that_differ_below_a_common_record_are_detected:
        MATCHING => by_bug(Bug::IgnoreDivergence, super::THREE_RECORDS),
}
