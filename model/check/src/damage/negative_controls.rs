//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{LOSS, PRODUCER, ROLLBACK, STARTS};
use super::invariants::{CHOSEN, CONFIRMED, KEPT, ONCE, OTHER, TRUNCATED};
use crate::negative_control::{by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&LOSS);

    a_leader_without_its_log_is_detected: KEPT => by_bug(Bug::MissingLogCounts, LOSS),
    a_truncation_to_an_older_copy_is_detected: TRUNCATED => by_bug(Bug::ShorterLogLeads, ROLLBACK),
    a_partition_that_suffers_for_another_one_is_detected:
        OTHER => by_bug(Bug::LossOfWholeBroker, LOSS),
    retention_on_a_follower_is_detected: CHOSEN => by_bug(Bug::FollowerDeletes, STARTS),
    a_deletion_that_can_be_undone_is_detected:
        CONFIRMED => by_bug(Bug::ConfirmDeletionAtOnce, STARTS),
    a_record_that_is_stored_twice_is_detected: ONCE => by_bug(Bug::SkipSequenceCheck, PRODUCER),
}
