//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;

use super::super::parts::coordinator::SPECIFIED;
use super::super::parts::log::Batch;
use super::actions::{Action, Event};
use super::config::{Budget, ELECTION, OFFSET, PAIR, PairModel, RECORDS};
use super::invariants::{ACCEPTED, CONSUMED, ENDED, KEPT, REFUSED, REPLACED, STABLE, TOLD};
use super::state::{Commit, State};
use crate::negative_control::{by_bug, in_state, invariants_of, negative_controls};

/// The consumer reads a record of a transaction that its producer has aborted.
fn show_an_aborted_record(state: &mut State) {
    let outcome = kraft_model::transaction::Outcome::Abort;
    for event in [Event::WritePlain, Event::Write { id: 0 }, Event::End { id: 0, outcome }] {
        *state = RECORDS.act(state, Action::Do(event)).expect("a step");
    }
    let first = |log: &mut Vec<Batch>| log[0].tag = Some((0, 0));
    state.replicas.change(|replicas| first(&mut replicas.leader.log.batches.0));
}

/// The new leader lacks the batch of a process that is replaced.
const LOST_BATCH: PairModel =
    PairModel { left: Budget { batches: 1, replacements: 1, ..ELECTION.left }, ..ELECTION };

negative_controls! {
    invariants_of(&PAIR);

    an_epoch_that_stays_is_detected: SPECIFIED => by_bug(Bug::EpochStays, RECORDS),
    a_refused_marker_is_detected: ACCEPTED => by_bug(Bug::MarkerNeedsState, LOST_BATCH),
    an_offset_after_its_marker_is_detected: REFUSED => by_bug(Bug::LateAnswerJoins, OFFSET),
    a_batch_of_a_replaced_process_is_detected: REPLACED => by_bug(Bug::AppendFencedProducer, PAIR),
    a_record_of_an_open_transaction_is_detected: CONSUMED => by_bug(Bug::StableIsInclusive, RECORDS),
    an_aborted_record_that_is_not_skipped_is_detected:
        CONSUMED => in_state(RECORDS, show_an_aborted_record),
    a_marker_that_counts_too_early_is_detected: STABLE => by_bug(Bug::StableBeforeCommit, ELECTION),
    a_batch_that_is_appended_twice_is_detected: KEPT => by_bug(Bug::SkipSequenceCheck, ELECTION),
    a_lost_offset_is_detected: TOLD => in_state(OFFSET, |state| {
        state.commits.push(Commit { key: ("g", 0), offset: 1, pending: None });
    }),
    an_offset_without_a_transaction_is_detected: ENDED => in_state(OFFSET, |state| {
        state.commits.push(Commit { key: ("g", 0), offset: 1, pending: Some((0, 0)) });
    }),
}
