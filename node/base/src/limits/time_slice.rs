//! The time that a thread spends on one kind of work before it turns to others.

use std::time::{Duration, Instant};

/// Begins with the first piece of work. That piece is always allowed, so every slice makes progress.
pub struct TimeSlice {
    length: Duration,
    began: Option<Instant>,
}

impl TimeSlice {
    pub fn of(length: Duration) -> TimeSlice {
        TimeSlice { length, began: None }
    }

    /// For work whose first piece begins now, without asking.
    pub fn begun(length: Duration) -> TimeSlice {
        TimeSlice { length, began: Some(Instant::now()) }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_allows_work_until_its_time_is_over() {
        let length = Duration::from_secs(60);
        let mut slice = TimeSlice::of(length);
        assert!((0..3).all(|_| slice.allows_more()));
        slice.began = slice.began.map(|began| began - length);
        assert!(!slice.allows_more());
    }

    #[test]
    fn a_slice_without_time_allows_one_piece() {
        let mut slice = TimeSlice::of(Duration::ZERO);
        assert!(slice.allows_more() && !slice.allows_more());
        assert!(!TimeSlice::begun(Duration::ZERO).allows_more());
    }
}
