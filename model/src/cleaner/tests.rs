//! Clean points over a long time, and the limits of the policy. The `cleaner` models have whole logs.

use std::collections::BTreeSet;

use super::*;
use crate::Offset;

#[test]
fn few_clean_points_show_since_when_a_record_is_clean() {
    let (mut points, retention, mut seen) = (CleanPoints::default(), 3_200, BTreeSet::new());
    for at in 1..10_000 {
        points.note(Offset(at), at, retention);
        assert_eq!(points.end(), Offset(at));
        assert!(points.points().len() < 40, "{points:?}");
        let end = points.end_at(at - retention).0;
        assert!(end <= (at - retention).max(0), "{end} was not clean at {}", at - retention);
        assert!(end + 2 * retention / 32 >= at - retention, "{end} at {at} is too low");
        seen.insert(end);
    }
    assert!(seen.len() > 50);
    assert_eq!(CleanPoints::from_points(points.points().to_vec()), Some(points.clone()));
    points.note(Offset(20_000), 5, retention);
    assert_eq!(points.end_at(5), Offset(20_000), "the clock was set back");
    assert_eq!(CleanPoints::from_points(vec![(Offset(5), 1), (Offset(5), 2)]), None);
}

#[test]
fn a_log_is_cleaned_if_enough_of_it_is_dirty_or_a_record_waits_too_long() {
    let policy = CleaningPolicy {
        min_dirty_ratio: 500_000,
        min_lag_ms: 10,
        max_lag_ms: 1_000,
        delete_retention_ms: 0,
    };
    let due = |clean_bytes, dirty_bytes, oldest| {
        policy.is_due(Dirt { clean_bytes, dirty_bytes }, oldest, 5_000)
    };
    assert!(due(0, 1, None) && due(99, 100, None) && !due(100, 100, None) && !due(0, 0, Some(0)));
    assert!(due(100, 1, Some(3_999)) && !due(100, 1, Some(4_000)));
    assert!(policy.is_old_enough(4_990, 5_000) && !policy.is_old_enough(4_991, 5_000));
    let unlimited = CleaningPolicy { min_lag_ms: 0, ..policy };
    assert!(unlimited.is_old_enough(9_000, 5_000), "a client's clock may be ahead");
}
