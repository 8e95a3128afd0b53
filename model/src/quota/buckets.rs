//! A48: the token buckets of one broker. All times are seconds, and `now` never decreases.

use std::collections::BTreeMap;

use super::{Entity, Limit, QuotaKind};
use crate::limits::MAX_QUOTA_BUCKETS;

/// The time between two removals of full buckets.
const SWEEP: f64 = 10.0;

/// The longest wait that a response can express. It also keeps the times finite with any rate.
const LONGEST_WAIT: f64 = i32::MAX as f64 / 1000.0;

/// The time over which Kafka measures a rate.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Window {
    pub samples: f64,
    pub sample_seconds: f64,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Windows {
    /// `quota.window.*`
    pub clients: Window,
    /// `controller.quota.window.*`
    pub mutations: Window,
}

impl Windows {
    /// A full bucket holds the rate of this time. In Kafka's rates the newest sample has just begun.
    pub fn burst(&self, kind: QuotaKind) -> f64 {
        match kind {
            QuotaKind::Mutation => self.mutations.samples * self.mutations.sample_seconds,
            _ => (self.clients.samples - 1.0).max(1.0) * self.clients.sample_seconds,
        }
    }

    /// A pause of the whole machine can count as time of a request, so that wait is short.
    fn longest_wait(&self, kind: QuotaKind) -> f64 {
        match kind {
            QuotaKind::Request => self.clients.sample_seconds.min(LONGEST_WAIT),
            _ => LONGEST_WAIT,
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Bucket {
    /// When the bucket is full again, at `rate`.
    full_at: f64,
    rate: f64,
}

/// The buckets that are in use. A missing bucket is full.
#[derive(Clone, Debug)]
pub struct Buckets {
    windows: Windows,
    by_kind: BTreeMap<QuotaKind, BTreeMap<Entity, Bucket>>,
    swept_at: f64,
}

impl Buckets {
    pub fn new(windows: Windows) -> Buckets {
        Buckets { windows, by_kind: BTreeMap::new(), swept_at: 0.0 }
    }

    /// The number of buckets in memory.
    pub fn count(&self) -> usize {
        self.by_kind.values().map(BTreeMap::len).sum()
    }

    /// Takes `amount` from the owner's bucket, even if it has less, and returns the time until that debt is
    /// paid. A negative amount is a refund.
    pub fn take(&mut self, limit: &Limit, now: f64, amount: f64) -> f64 {
        self.sweep(now);
        let has_room = self.count() < MAX_QUOTA_BUCKETS;
        let buckets = self.by_kind.entry(limit.kind).or_default();
        let is_own = has_room || buckets.contains_key(&limit.owner);
        let key = if is_own { &limit.owner } else { &limit.source };
        let rate = limit.rate.get();
        let bucket = match buckets.get_mut(key) {
            Some(bucket) => bucket,
            None => buckets.entry(key.clone()).or_insert(Bucket { full_at: now, rate }),
        };
        // A higher rate pays a debt sooner. A lower one does not apply to the past.
        let used = (bucket.full_at - now).max(0.0) * (bucket.rate / rate).min(1.0);
        let (burst, longest) =
            (self.windows.burst(limit.kind), self.windows.longest_wait(limit.kind));
        // The bound applies to each amount, not to the sum: a refund must not return more than its charge took.
        let most = burst + longest;
        let used = (used + (amount / rate).clamp(-most, most)).max(0.0);
        // The time of requests is never refunded.
        let used = if limit.kind == QuotaKind::Request { used.min(most) } else { used };
        *bucket = Bucket { full_at: now + used, rate };
        (used - burst).max(0.0).min(longest)
    }

    /// Takes `amount` only if the bucket has it.
    ///
    /// # Errors
    /// The time until it has.
    pub fn try_take(&mut self, limit: &Limit, now: f64, amount: f64) -> Result<(), f64> {
        let wait = self.take(limit, now, amount);
        if wait > 0.0 {
            self.take(limit, now, -amount);
            return Err(wait);
        }
        Ok(())
    }

    fn sweep(&mut self, now: f64) {
        if now >= self.swept_at + SWEEP {
            self.swept_at = now;
            self.by_kind.values_mut().for_each(|all| all.retain(|_, it| it.full_at > now));
        }
    }
}
