//! Waiting for a condition with a deadline.

use std::time::{Duration, Instant};

/// The longest wait of any test for something that should take milliseconds. It is long, because CI
/// machines may be busy.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// Calls `probe` every few milliseconds until it returns a value.
///
/// # Panics
/// If there is no value within [`PATIENCE`]. The message contains `what`.
#[track_caller]
pub fn eventually<T>(what: &str, mut probe: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(answer) = probe() {
            return answer;
        }
        assert!(Instant::now() < deadline, "did not happen within {PATIENCE:?}: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Whether tests judge how long something has taken. That depends on the machine, so only the check `release` asks for it.
pub fn judges_times() -> bool {
    std::env::var("KRAFT_TEST_LATENCY").is_ok_and(|value| value == "1")
}

/// The median of some measurements.
pub fn median(mut values: Vec<Duration>) -> Duration {
    values.sort();
    values[values.len() / 2]
}
