use super::*;
use crate::Shipped;

const NOW: i64 = 1_700_000_000_000;
const WEEK: i64 = 7 * 24 * 3_600_000;

/// The clocks of a node `after` the beginning, when its wall clock is wrong by `error`.
fn reading(after: i64, error: i64) -> Reading {
    Reading { wall_ms: NOW + after + error, steady_ms: after }
}

fn confirmed(error: i64) -> Time {
    Time { ms: NOW + error, is_confirmed: true }
}

fn unconfirmed(error: i64) -> Time {
    Time { ms: NOW + error, is_confirmed: false }
}

/// The result for clocks with these errors, the controller's first, if `silent` more nodes do not respond.
fn poll(errors: &[i64], silent: i32) -> Time {
    let mut poll = Poll::default();
    (1..).zip(&errors[1..]).for_each(|(id, error)| poll.hear(NodeId(id), NOW + error, 0, 0));
    let expected: BTreeSet<_> = (1..errors.len() as i32 + silent).map(NodeId).collect();
    let is_alone = expected.is_empty();
    poll.result(reading(0, errors[0]), expected, is_alone)
}

#[test]
fn a_majority_outvotes_a_wrong_clock_even_that_of_the_controller() {
    for error in [WEEK, -WEEK] {
        assert_eq!(poll(&[error, 0, 0], 0), confirmed(0));
        assert_eq!(poll(&[0, error, 0], 0), confirmed(0));
        assert_eq!(poll(&[error, 0, 0, 0], 1), confirmed(0));
    }
    assert_eq!(poll(&[20_000, 0, 40_000], 0), confirmed(20_000), "clocks that have drifted");
}

#[test]
fn without_a_majority_the_latest_clock_counts_and_confirms_nothing() {
    assert_eq!(poll(&[0, WEEK], 0), unconfirmed(WEEK));
    assert_eq!(poll(&[-WEEK, 0], 1), unconfirmed(0));
    assert_eq!(poll(&[WEEK, WEEK], 2), unconfirmed(WEEK), "two nodes of one host");
    assert_eq!(poll(&[WEEK, 2 * WEEK, 0], 0), unconfirmed(2 * WEEK));
    let others_are_fenced = Poll::default().result(reading(0, 0), BTreeSet::new(), false);
    assert_eq!(others_are_fenced, unconfirmed(0));
}

#[test]
fn a_single_node_and_clocks_that_jump_together_go_on() {
    for errors in [&[WEEK][..], &[WEEK; 3]] {
        let mut time = ClusterTime { offset_ms: NOW, is_confirmed: true };
        time.learn(poll(errors, 0), 0, 0);
        assert_eq!(time.now(Shipped, reading(0, WEEK)), confirmed(WEEK));
    }
}

#[test]
fn a_jump_of_the_own_clock_changes_nothing() {
    let mut time = ClusterTime::start(reading(0, 0));
    time.learn(confirmed(0), 0, 0);
    assert_eq!(time.now(Shipped, reading(70, WEEK)), confirmed(70));
    assert_eq!(time.now(Shipped, reading(70, -WEEK)), confirmed(70));
    assert_eq!(time.now(Shipped, reading(70, 3)), confirmed(73), "a right clock is used");
    time.learn(unconfirmed(WEEK), 80, 80);
    assert_eq!(time.now(Shipped, reading(90, WEEK)), confirmed(90));
}

#[test]
fn after_a_start_nothing_expires_and_no_early_time_is_stored() {
    let mut time = ClusterTime::start(reading(0, -WEEK));
    assert_eq!(time.now(Shipped, reading(0, -WEEK)).confirmed(), None);
    time.learn(unconfirmed(0), 0, 0);
    assert_eq!(time.now(Shipped, reading(0, -WEEK)), unconfirmed(0));
    time.learn(unconfirmed(-WEEK), 0, 0);
    assert_eq!(time.now(Shipped, reading(0, 0)), unconfirmed(0));
}

#[test]
fn late_responses_do_not_count() {
    let mut time = ClusterTime::start(reading(0, 0));
    time.learn(confirmed(0), 0, FRESH_MS + 1);
    assert!(!time.is_confirmed);
    let mut poll = Poll::default();
    poll.hear(NodeId(1), NOW, 0, 0);
    let is_confirmed = |at| poll.result(reading(at, 0), [NodeId(1)].into(), false).is_confirmed;
    assert!(is_confirmed(FRESH_MS) && !is_confirmed(FRESH_MS + 1));
}

#[test]
fn a_skip_ages_only_what_was_there() {
    let mut skips = Skips::default();
    skips.add(100, 1_000);
    skips.add(200, 50);
    assert_eq!([100, 101, 201].map(|at| skips.since(at)), [1_050, 50, 0]);
    for (written, age) in
        (0..=300).flat_map(|written| (1..1_400).step_by(7).map(move |age| (written, age)))
    {
        let is_old = 300 - written + skips.since(written) >= age;
        assert_eq!(300 - written >= skips.real_age(age, 300), is_old, "{written} {age}");
    }
}
