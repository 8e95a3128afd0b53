//! When the idle sessions of a shard send their next request.

use std::time::{Duration, Instant};

/// A leader that hears nothing for `replica.lag.time.max.ms` removes the follower from its ISRs. It gets so many signs in
/// that time.
const SIGNS: u32 = 10;

/// All sessions send theirs at once, so that the shard wakes up once for any number of leaders.
pub(crate) struct SignsOfLife {
    /// A sign also finds out whether the leader has lost the session, which happens while positions or links change.
    after_change: Duration,
    at_rest: Duration,
    changed: Instant,
    next: Instant,
}

impl SignsOfLife {
    pub(crate) fn new(fetch_wait: Duration, lag_time: Duration, now: Instant) -> SignsOfLife {
        let at_rest = interval_at_rest(fetch_wait, lag_time);
        SignsOfLife { after_change: fetch_wait, at_rest, changed: now, next: now }
    }

    /// A follower that is silent for so long has missed two signs.
    pub(crate) fn overdue(fetch_wait: Duration, lag_time: Duration) -> Duration {
        interval_at_rest(fetch_wait, lag_time) * 5 / 2
    }

    pub(crate) fn note_change(&mut self, now: Instant) {
        (self.changed, self.next) = (now, self.next.min(now + self.after_change));
    }

    /// For the sessions that send a request now.
    pub(crate) fn next(&mut self, now: Instant) -> Instant {
        if self.next <= now {
            let is_at_rest = now >= self.changed + self.at_rest;
            self.next = now + if is_at_rest { self.at_rest } else { self.after_change };
        }
        self.next
    }
}

fn interval_at_rest(fetch_wait: Duration, lag_time: Duration) -> Duration {
    fetch_wait.max(lag_time / SIGNS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_are_rare_at_rest_and_come_together() {
        let (start, second) = (Instant::now(), Duration::from_secs(1));
        let at = |seconds| start + second * seconds;
        let mut signs = SignsOfLife::new(second, second * 30, start);
        assert_eq!([0, 1, 2, 3, 4, 6].map(|now| signs.next(at(now))), [1, 2, 3, 6, 6, 9].map(at));
        signs.note_change(at(7));
        assert_eq!(signs.next(at(7)), at(8));
    }
}
