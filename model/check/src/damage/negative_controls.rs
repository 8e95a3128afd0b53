//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{LOSS, PRODUCER, ROLLBACK, STARTS};
use super::invariants::{CHOSEN, CONFIRMED, KEPT, ONCE, OTHER, TRUNCATED};
use super::state::Budget;
use super::{Action, DamageModel, Harm};
use crate::negative_control::{by_bug, invariants_of, negative_controls};

/// Broker 2 has the record of the first leader, and will commit it. Broker 1 has one of a later
/// epoch.
const DIVERGED: DamageModel = DamageModel {
    leader_epochs: 6,
    left: Budget { appends: 2, ..LOSS.left },
    harms: &[Harm::Lost],
    prelude: &[
        Action::Append(0),
        Action::Fetch(2),
        Action::Stop(0),
        Action::Replay(1),
        Action::Append(1),
        Action::Stop(1),
    ],
    witnesses: &[("diverged logs are compared", |_, it| it.history.has_compared_diverged_logs)],
    ..LOSS
};

/// With `min.insync.replicas=1`, one lost log is more than the theorem allows.
#[test]
fn the_exception_for_diverged_logs_is_reached_only_by_leaving_the_proof() {
    assert!(crate::explore(&DIVERGED).holds());
    let covered = crate::explore(&DamageModel { min_isr: 2, ..DIVERGED });
    assert!(covered.complete && !covered.reached[0].1, "{covered:?}");
}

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
