//! A rate limit for work whose cost is known only afterwards: the bucket can go into debt, and later work waits.
//!
//! It reads no clock and has no lock. Its owner passes the rate each time, so a new rate applies at once.

use std::time::{Duration, Instant};

#[derive(Clone, Copy, Debug)]
pub struct Rate {
    pub per_second: f64,
    /// The tokens in a full bucket.
    pub burst: f64,
}

#[derive(Debug)]
pub struct TokenBucket {
    tokens: f64,
    refilled: Instant,
}

impl TokenBucket {
    pub fn new(tokens: f64, now: Instant) -> TokenBucket {
        TokenBucket { tokens, refilled: now }
    }

    /// As of the last refill. A debt is negative.
    pub fn tokens(&self) -> f64 {
        self.tokens
    }

    /// Takes `tokens`, even if the bucket has fewer. A negative number is a refund.
    pub fn take(&mut self, tokens: f64) {
        self.tokens -= tokens;
    }

    /// Adds the tokens of the time since the last refill. Threads may pass their times out of order.
    pub fn refill(&mut self, rate: Rate, now: Instant) {
        let seconds = now.saturating_duration_since(self.refilled).as_secs_f64();
        self.tokens = (self.tokens + seconds * rate.per_second).min(rate.burst);
        self.refilled = now.max(self.refilled);
    }

    /// Refills the bucket, and returns the time until its debt is paid.
    pub fn wait(&mut self, rate: Rate, now: Instant) -> Duration {
        self.refill(rate, now);
        Duration::try_from_secs_f64(-self.tokens / rate.per_second).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: Rate = Rate { per_second: 100.0, burst: 200.0 };
    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn after_any_pause_only_the_burst_is_free() {
        let start = Instant::now();
        let (mut bucket, later) = (TokenBucket::new(0.0, start), start + 60 * SECOND);
        assert_eq!(bucket.wait(RATE, later), Duration::ZERO);
        bucket.take(500.0);
        assert_eq!(bucket.wait(RATE, later), 3 * SECOND);
        assert_eq!(bucket.wait(RATE, later + 3 * SECOND), Duration::ZERO);
    }

    #[test]
    fn a_refund_and_a_higher_rate_shorten_the_wait() {
        let now = Instant::now();
        let mut bucket = TokenBucket::new(-500.0, now);
        bucket.take(-100.0);
        assert_eq!(bucket.wait(RATE, now), 4 * SECOND);
        assert_eq!(bucket.wait(Rate { per_second: 400.0, ..RATE }, now), SECOND);
    }

    #[test]
    fn times_out_of_order_refill_nothing_twice() {
        let start = Instant::now();
        let mut bucket = TokenBucket::new(0.0, start);
        for now in [start + SECOND, start, start + SECOND] {
            bucket.refill(RATE, now);
        }
        assert_eq!(bucket.tokens(), 100.0);
    }
}
