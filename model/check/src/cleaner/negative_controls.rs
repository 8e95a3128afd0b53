//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::cleaner::CleaningPolicy;

use super::config::{self, ABORTS, CleanerModel, KEYS, MARKERS, TRANSACTIONS};
use super::invariants::{COMMITTED, DUE, KEPT, PRODUCERS, REMOVED, VALUES};
use super::state::Action::{Clean, Elect, Expire, Fetch, ReplaceDisk, Tick};
use super::state::{ALL_KEYS, State};
use crate::negative_control::{
    assert_detects_in, by_bug, in_model, in_state, invariants_of, negative_controls,
};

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

/// The limit that C12 names. When it is gone, this configuration belongs to those that hold.
#[test]
fn a_new_replica_with_two_leaders_can_miss_a_marker() {
    let model = CleanerModel { replicas: 3, elects: true, ..MARKERS };
    let clean = |replica, batches| Clean { replica, batches, keys: ALL_KEYS, interrupted: None };
    // Only replica 1 has seen that the transaction's record is replaced.
    let removal = [Expire, clean(0, 2), clean(2, 2), clean(1, 3), Tick, clean(1, 3)];
    let copy = [ReplaceDisk, Fetch(2), Elect(1), Fetch(2), Fetch(2)];
    let mut state = State::initial(&model);
    removal.into_iter().chain(copy).for_each(|action| state.apply(&model, action));
    assert_detects_in(&model, &state, PRODUCERS);
}
