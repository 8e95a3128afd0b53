//! This module decides when the caller gives up an attempt.
//!
//! A slow application with one thread works through a queue, which the caller itself has filled. Repeats would make that
//! queue longer and longer. So the time of an attempt begins again whenever an earlier one gets its response.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Attempt(u64);

pub(super) struct Deadlines {
    pub time_limit: Duration,
    in_flight: BTreeMap<Attempt, Instant>,
    attempts: u64,
}

impl Deadlines {
    pub(super) fn new(time_limit: Duration) -> Deadlines {
        Deadlines { time_limit, in_flight: BTreeMap::new(), attempts: 0 }
    }

    pub(super) fn begin(&mut self, now: Instant) -> Attempt {
        self.attempts += 1;
        self.in_flight.insert(Attempt(self.attempts), now + self.time_limit);
        Attempt(self.attempts)
    }

    /// Returns `None`, and forgets the attempt, if its time is over.
    pub(super) fn time_left(&mut self, attempt: Attempt, now: Instant) -> Option<Duration> {
        let left = self.in_flight.get(&attempt)?.checked_duration_since(now);
        if left.is_none() {
            self.in_flight.remove(&attempt);
        }
        left
    }

    pub(super) fn note_response(&mut self, attempt: Attempt, now: Instant) {
        self.in_flight.remove(&attempt);
        for (_, deadline) in self.in_flight.range_mut(attempt..) {
            *deadline = now + self.time_limit;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_in_a_queue_gets_more_time_and_one_that_is_overtaken_does_not() {
        let (start, seconds) = (Instant::now(), Duration::from_secs);
        let mut deadlines = Deadlines::new(seconds(5));
        let [hanging, answered, queued] = [(); 3].map(|()| deadlines.begin(start));
        deadlines.note_response(answered, start + seconds(4));
        assert_eq!(deadlines.time_left(hanging, start + seconds(6)), None);
        assert_eq!(deadlines.time_left(queued, start + seconds(6)), Some(seconds(3)));
    }
}
