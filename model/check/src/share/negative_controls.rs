//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use std::sync::Arc;

use kraft_model::share::{OPEN, SessionRequest};
use kraft_model::{Bug, LeaderEpoch};

use super::config::{FAILOVER, LATEST, LOCKS, RECORDS, TRANSACTIONS};
use super::invariants::{
    ALONE, BOUNDED, CLEAN, CONFIRMED, COUNTS, DESCRIBED, DRAINS, FAIR, HOLDER, REFUSES,
};
use super::state::Leader;
use crate::hosted::SOUND;
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&RECORDS);
    a_lock_that_ends_early_is_detected: HOLDER => by_bug(Bug::StaleLock, LOCKS),
    a_delivery_beyond_the_limit_is_detected: COUNTS => by_bug(Bug::ExpiryIgnoresLimit, LOCKS),
    a_confirmed_record_that_returns_is_detected: CONFIRMED => by_bug(Bug::AnswerBeforeStore, FAILOVER),
    an_aborted_record_is_detected: CLEAN => by_bug(Bug::AbortedDelivered, TRANSACTIONS),
    a_record_beyond_the_window_is_detected: BOUNDED => by_bug(Bug::WindowFromMemory, LATEST),
    a_last_delivery_in_company_is_detected: ALONE => by_bug(Bug::PoisonTakesNeighbours, RECORDS),
    a_skipped_record_is_detected: DRAINS => by_bug(Bug::StartNotStored, LATEST),
    an_acknowledgement_of_a_stranger_is_detected: REFUSES => by_bug(Bug::AnybodyAcknowledges, LOCKS),
    a_share_session_that_nobody_has_is_detected: FAIR => in_state(RECORDS, |it| {
        let request = SessionRequest { member: "C", ..it.session_request(0, OPEN) };
        assert!(Arc::make_mut(&mut it.sessions).advance(request, 1).is_ok());
    }),
    a_leader_with_another_epoch_is_detected: DESCRIBED => in_state(RECORDS, |it| {
        it.brokers[0] = Some(Leader::new(&RECORDS, LeaderEpoch(1), it.settings));
    }),
    an_unsound_coordinator_is_detected: SOUND => in_state(RECORDS, |it| Arc::make_mut(&mut it.coordinator).is_sound = false),
}
