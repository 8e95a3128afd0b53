//! The slow disk of `kraft slow --disk`.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// How soon a waiting sync notices that its delay has changed.
const LOOK: Duration = Duration::from_millis(20);

static DELAY_MS: AtomicU64 = AtomicU64::new(0);

/// Each sync of this process takes so much longer from now on, also those that wait already.
pub fn delay_syncs(delay: Duration) {
    DELAY_MS.store(u64::try_from(delay.as_millis()).unwrap_or(u64::MAX), Ordering::Relaxed);
}

pub(super) fn wait() {
    let delay = || Duration::from_millis(DELAY_MS.load(Ordering::Relaxed));
    if delay().is_zero() {
        return;
    }
    let began = Instant::now();
    while let Some(left) = delay().checked_sub(began.elapsed()) {
        std::thread::sleep(left.min(LOOK));
    }
}
