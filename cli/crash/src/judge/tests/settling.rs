//! These tests show the detector one application's progress, second by second.

use std::time::Duration;

use super::*;

/// Returns the second at which the last phase ends, and how.
fn end_of(progress_at: impl Fn(usize) -> Progress) -> (usize, Ending) {
    end_with(LateResults::AsLearnt, progress_at)
}

fn end_with(late: LateResults, progress_at: impl Fn(usize) -> Progress) -> (usize, Ending) {
    let patience = Duration::from_secs(40);
    let mut detector = SettleDetector::new(patience, SettlesOn::Results, late, progress_at(0));
    for second in 1..1_000 {
        let now = Duration::from_secs(second as u64);
        if let Some(ending) = detector.observe(now, progress_at(second)) {
            return (second, ending);
        }
    }
    panic!("the phase does not end");
}

fn missing(results: usize) -> Progress {
    Progress { missing_results: Some(results), ..Progress::default() }
}

#[test]
fn a_slow_application_is_waited_for_and_one_that_stands_is_not() {
    assert_eq!(
        end_of(|second| missing(10usize.saturating_sub(second / 30))),
        (300, Ending::Settled)
    );
    assert_eq!(end_of(|second| missing(10 - second.min(5))), (45, Ending::Stalled));
}

#[test]
fn the_patience_begins_after_the_start() {
    let starts_slowly =
        |second| Progress { is_starting: second < 70, ..missing(usize::from(second < 100)) };
    assert_eq!(end_of(starts_slowly), (100, Ending::Settled));
}

#[test]
fn missing_results_of_committed_input_get_the_whole_patience_until_their_delay_is_learnt() {
    let committed = Progress { has_committed_all: true, ..missing(3) };
    let without_id = Progress { missing_results: None, owes_result: true, ..committed };
    let late = Progress { result_delay: Duration::from_secs(5), ..committed };
    assert_eq!(end_with(LateResults::Unknown, |_| committed), (40, Ending::Settled));
    assert_eq!(end_with(LateResults::Unknown, |_| without_id), (40, Ending::Settled));
    assert_eq!(end_of(|_| committed), (2, Ending::Settled));
    assert_eq!(end_of(|_| late), (12, Ending::Settled));
}

#[test]
fn exits_and_deliveries_without_progress_are_loops() {
    assert_eq!(
        end_of(|second| Progress { exits: second as u32, ..missing(3) }),
        (5, Ending::CrashLoop)
    );
    let repeats = |second| Progress {
        output_changes: second,
        deliveries: second,
        most_deliveries: second as u32,
        ..missing(0)
    };
    assert_eq!(end_of(repeats), (40, Ending::Endless));
}
