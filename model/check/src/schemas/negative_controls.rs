//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::{COMPACTION, RACES};
use super::invariants::{CHECKED, COMPACTED, CURRENT, KEPT, ONCE, ONE_SCHEMA, RESOLVED};
use crate::negative_control::{by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&RACES);

    an_id_that_is_given_again_is_detected: ONE_SCHEMA => by_bug(Bug::NextIdFromLiveSchemas, RACES),
    a_lost_registration_is_detected: KEPT => by_bug(Bug::ReplyBeforeCommit, RACES),
    a_second_version_of_a_schema_is_detected: ONCE => by_bug(Bug::RegisterAgain, RACES),
    a_dangling_reference_is_detected: RESOLVED => by_bug(Bug::DeleteReferenced, RACES),
    a_stale_verdict_is_detected: CHECKED => by_bug(Bug::StaleVerdict, RACES),
    a_stale_read_is_detected: CURRENT => by_bug(Bug::ReadFromDeposed, RACES),
    a_deleted_schema_that_returns_is_detected: COMPACTED => by_bug(Bug::TombstoneOfOwnKey, COMPACTION),
}
