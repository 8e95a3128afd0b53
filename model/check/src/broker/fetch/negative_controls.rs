//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::config::SESSIONS;
use super::invariants::{ARRIVES, LIMITS, LINKS, RESTS};
use super::state::{PARTITIONS, id, node};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&SESSIONS);

    a_position_with_an_old_broker_epoch_is_detected:
        ARRIVES => by_bug(Bug::SessionOutlivesEpoch, SESSIONS),
    a_session_without_signs_of_life_is_detected: RESTS =>
        in_state(SESSIONS, |state| (0..PARTITIONS).for_each(|it| state.fetchers.stop(id(it)))),
    a_request_for_a_link_that_exists_is_detected:
        LINKS => in_state(SESSIONS, |state| state.fetchers.link_down(node(0))),
    a_session_without_a_link_is_detected:
        LIMITS => in_state(SESSIONS, |state| state.leaders[0].is_linked = false),
}
