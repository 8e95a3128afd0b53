//! The time that a shard spends on one kind of work before it turns to others.

use std::time::{Duration, Instant};

/// Begins with the first piece of work. That piece is always allowed, so every slice makes progress.
pub(super) struct TimeSlice {
    length: Duration,
    began: Option<Instant>,
}

impl TimeSlice {
    pub fn of(length: Duration) -> TimeSlice {
        TimeSlice { length, began: None }
    }

    /// Ask only if there is more work: without any, the slice does not read the clock.
    pub fn allows_more(&mut self) -> bool {
        match self.began {
            Some(began) => began.elapsed() < self.length,
            None => {
                self.began = Some(Instant::now());
                true
            }
        }
    }
}
