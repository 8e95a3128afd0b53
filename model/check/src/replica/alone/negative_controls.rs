//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::replica::{Effect, Event, Timer};

use super::config::{ACKS, DOUBTS, FOLLOWER, ISR, OBJECTOR};
use super::invariants::*;
use super::known::Input;
use super::state::Step;
use super::{AloneModel, events, judged_step};
use crate::negative_control::{assert_detects_in, by_bug, invariants_of, negative_controls};

negative_controls! {
    invariants_of(&ACKS);

    a_role_that_is_not_told_is_detected: ROLE => without(ACKS, |it| matches!(it, Effect::Became { .. })),
    a_missing_lag_timer_is_detected:
        TIMERS => without(ACKS, |it| matches!(it, Effect::SetTimer(Timer::Lag(_)))),
    a_missing_report_is_detected: REPORTS => without(DOUBTS, |it| matches!(it, Effect::Report(_))),
    a_fetch_of_the_last_epoch_is_detected:
        POSITION => without(FOLLOWER, |it| matches!(it, Effect::Fetch { .. })),
    a_truncated_batch_in_the_producer_state_is_detected: PRODUCERS => by_bug(Bug::KeepProducerState, FOLLOWER),
    an_append_that_cannot_be_committed_is_detected: PRODUCE => by_bug(Bug::AppendUnderMinIsr, ACKS),
    a_fetch_of_an_earlier_epoch_that_counts_is_detected: FETCHES => by_bug(Bug::SkipLeaderEpoch, ISR),
    a_commit_below_the_min_isr_is_detected: COMMITS => by_bug(Bug::HwUnderMinIsr, ISR),
    a_lagging_follower_that_stays_is_detected: PROPOSALS => by_bug(Bug::KeepLaggingFollower, ISR),
    a_truncation_of_committed_records_is_detected: RESPONSES => by_bug(Bug::TruncateCommitted, OBJECTOR),
    a_deletion_that_is_confirmed_early_is_detected: READS => by_bug(Bug::ConfirmDeletionAtOnce, DOUBTS),
    a_tail_that_outlasts_a_resignation_is_detected: OBJECTIONS => by_bug(Bug::ResignedKeepsTail, DOUBTS),
}

/// The first election with such an effect, but the effect is lost.
fn without(invariant: &'static str, model: AloneModel, is_lost: fn(&Effect) -> bool) {
    let (before, mut elections) = (model.initial(), Vec::<Input>::new());
    events::elections(&before, &mut elections);
    let has_it = |event: &&Event<_>| judged_step(&before, event).1.iter().any(is_lost);
    let event = elections.iter().find(has_it).expect("an election with the effect");
    let (mut after, mut effects) = judged_step(&before, event);
    effects.retain(|effect| !is_lost(effect));
    after.known = before.known.clone();
    after.known.note(event, &effects, &before.log);
    after.findings = judge(&Step { before: &before, event, effects: &effects, after: &after });
    assert_detects_in(&model, &after, invariant);
}
