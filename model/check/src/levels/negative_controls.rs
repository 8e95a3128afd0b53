//! Tests that each invariant of the model can fail: see [`crate::negative_control`].

use kraft_model::Bug;
use kraft_model::metadata::FormatLevel;

use super::actions::Action;
use super::config::{FIRST, LevelsModel, PREVIOUS};
use super::invariants::{BROKERS, OWN, RAISE, READABLE, WAY_BACK};
use super::state::{BROKER, Broken, State};
use crate::Mutated;
use crate::negative_control::{assert_detects, assert_detects_in, invariants_of, untested};

fn with_bug(model: LevelsModel, bug: Bug) -> LevelsModel {
    LevelsModel { rules: Mutated(Some(bug)), ..model }
}

/// No mutation leads there: the image accepts every record.
#[test]
fn a_violation_that_the_controller_reports_is_detected() {
    let state = State { broken: Some(Broken::Own), ..State::initial(&PREVIOUS) };
    assert_detects_in(&PREVIOUS, &state, OWN);
}

#[test]
fn a_quota_that_stops_a_node_of_the_first_release_is_detected() {
    assert_detects(with_bug(FIRST, Bug::RecordAboveLevel), READABLE);
}

#[test]
fn an_early_raise_is_detected() {
    assert_detects(with_bug(PREVIOUS, Bug::RaiseWithStoppedNode), RAISE);
}

#[test]
fn a_record_that_prevents_a_rollback_is_detected() {
    assert_detects(with_bug(PREVIOUS, Bug::RecordAboveLevel), WAY_BACK);
}

#[test]
fn an_old_broker_in_a_raised_cluster_is_detected() {
    let mut state = State::initial(&PREVIOUS);
    [Action::Link(BROKER), Action::Register].into_iter().for_each(|it| state.apply(&PREVIOUS, it));
    state.log.push(vec![FormatLevel::NEWEST.record()]);
    state.lead(&PREVIOUS, FormatLevel::NEWEST);
    assert_detects_in(&PREVIOUS, &state, BROKERS);
}

#[test]
fn every_invariant_has_a_test() {
    let (declared, tests) = (include_str!("invariants.rs"), include_str!("negative_controls.rs"));
    let untested = untested(invariants_of(&PREVIOUS), declared, tests);
    assert!(untested.is_empty(), "{untested:?} have no test");
}
