//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::cleaner::CleaningPolicy;
use kraft_model::{Bug, Offset};

use super::action::Action::{Elect, Fetch, ReplaceDisk};
use super::config::{self, ABORTS, CleanerModel, KEYS, LEADERS, TRANSACTIONS, clean};
use super::invariants::{COMMITTED, DUE, KEPT, PRODUCERS, REMOVED, VALUES};
use super::state::State;
use crate::Mutated;
use crate::negative_control::{by_bug, in_model, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&KEYS);

    a_deletion_that_a_consumer_misses_is_detected: VALUES => by_bug(Bug::TombstoneAtOnce, KEYS),
    an_aborted_record_for_a_consumer_is_detected:
        COMMITTED => in_state(ABORTS, |state| state.replicas[0].log.slots[2].aborts_from = None),
    a_forgotten_sequence_number_is_detected:
        PRODUCERS => by_bug(Bug::DropLastBatches, config::PRODUCERS),
    a_record_that_an_aborted_one_replaces_is_detected:
        KEPT => by_bug(Bug::AbortedReplaces, TRANSACTIONS),
    a_tombstone_that_stays_too_long_is_detected:
        REMOVED => in_model(with(CleaningPolicy { delete_retention_ms: 2, ..KEYS.policy })),
    a_log_that_is_due_too_early_is_detected:
        DUE => in_model(with(CleaningPolicy { min_dirty_ratio: 0, ..KEYS.policy })),
}

fn with(policy: CleaningPolicy) -> CleanerModel {
    CleanerModel { policy, ..KEYS }
}

/// Only replica 1 has seen that the transaction's record is replaced, and has removed its marker.
#[test]
fn a_new_replica_with_two_leaders_needs_no_marker() {
    let steps = [clean(1, 3), ReplaceDisk, Fetch(2), Elect(1), Fetch(2), Fetch(2)];
    let first_open = |bug| {
        let model = CleanerModel { rules: Mutated { bug, ..Mutated::SHIPPED }, ..LEADERS };
        let mut state = State::initial(&model);
        steps.into_iter().for_each(|action| state.apply(&model, action));
        state.replicas[2].log.producers(&state.written).first_open()
    };
    assert_eq!(first_open(None), None);
    assert_eq!(first_open(Some(Bug::BatchNeedsMarker)), Some(Offset::ZERO));
}
