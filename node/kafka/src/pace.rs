//! Whether a client sends its request and receives its response fast enough. Both are in memory
//! that all clients share.

use std::time::Duration;

use kraft_base::limits::{CLIENT_PACE_BYTES, CLIENT_PACE_TIME};
use tokio::time::Instant;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// A transfer ends when no byte has moved for this time.
    patience: Duration,
    last: Instant,
    /// The number of bytes in the current interval, and the interval's end.
    until: Instant,
    bytes: usize,
}

impl Pace {
    pub(crate) fn begin(patience: Duration, now: Instant) -> Pace {
        Pace { patience, last: now, until: now + CLIENT_PACE_TIME, bytes: 0 }
    }

    /// Starts a new interval after a pause that was not the client's fault.
    pub(crate) fn resume(&mut self, now: Instant) {
        *self = Pace::begin(self.patience, now);
    }

    /// Takes a short wait out of the present interval, because it was not the client's fault.
    pub(crate) fn excuse(&mut self, wait: Duration) {
        self.last += wait;
        self.until += wait;
    }

    /// The latest time for the next check.
    pub(crate) fn due(&self) -> Instant {
        self.until.min(self.last + self.patience)
    }

    pub(crate) fn moved(&mut self, bytes: usize, now: Instant) {
        self.bytes += bytes;
        self.last = now;
    }

    /// Whether the transfer may continue. A slow one may not while `others_wait` for memory.
    pub(crate) fn is_kept(&mut self, now: Instant, others_wait: impl FnOnce() -> bool) -> bool {
        if now.duration_since(self.last) >= self.patience {
            return false;
        }
        if now < self.until {
            return true;
        }
        let is_slow = self.bytes < CLIENT_PACE_BYTES;
        (self.until, self.bytes) = (now + CLIENT_PACE_TIME, 0);
        !(is_slow && others_wait())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_client_is_kept_unless_others_wait_and_a_silent_one_is_not() {
        let start = Instant::now();
        let mut pace = Pace::begin(Duration::from_secs(60), start);
        let later = pace.due();
        assert_eq!(later, start + CLIENT_PACE_TIME);
        pace.moved(1, start);
        assert!(pace.is_kept(later, || false));
        assert!(!pace.is_kept(pace.due(), || true), "others wait");
        assert!(!pace.is_kept(start + Duration::from_secs(60), || false), "it is silent");
    }

    #[test]
    fn a_client_that_moves_enough_is_kept_while_others_wait() {
        let start = Instant::now();
        let mut pace = Pace::begin(Duration::from_secs(60), start);
        pace.moved(CLIENT_PACE_BYTES, start);
        assert!(pace.is_kept(pace.due(), || true));
    }
}
