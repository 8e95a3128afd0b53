//! Limits the memory for clients' requests: shared budgets that are counted without a lock.
//!
//! ```text
//!   a node's ◀── a user's or an address's ◀── a connection's ◀── Taken
//! ```
//!
//! A request takes its bytes from its connection's budget and from all budgets above it. So neither
//! a connection nor all connections of a user can take everything. Large requests leave a part
//! to small ones, which then never wait for them, as they would in the queue of a semaphore.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::moment::Moment;
use crate::limits::{BUDGET_MEDIUM, BUDGET_SHORTAGE, BUDGET_SMALL};

/// The pause between two attempts to take memory: the first, and the longest.
const RETRY: Duration = Duration::from_millis(5);
const LATE_RETRY: Duration = Duration::from_millis(100);

#[derive(Debug)]
pub struct Budget {
    all: usize,
    free: AtomicUsize,
    /// Whether large requests leave a part to small ones. A connection's own budget has no other
    /// users.
    is_shared: bool,
    /// When this budget was last too small for a request.
    refused: Moment,
    above: Option<Arc<Budget>>,
}

impl Budget {
    pub fn new(all: usize) -> Arc<Budget> {
        Arc::new(Budget::with(all, true, None))
    }

    /// A budget in which large requests leave nothing to small ones.
    pub fn for_large(all: usize) -> Arc<Budget> {
        Arc::new(Budget::with(all, false, None))
    }

    /// A part of this budget for one of its users.
    pub fn part(self: &Arc<Budget>, all: usize, is_shared: bool) -> Arc<Budget> {
        Arc::new(Budget::with(all, is_shared, Some(Arc::clone(self))))
    }

    fn with(all: usize, is_shared: bool, above: Option<Arc<Budget>>) -> Budget {
        let free = AtomicUsize::new(all);
        Budget { all, free, is_shared, refused: Moment::default(), above }
    }

    pub fn all(&self) -> usize {
        self.all
    }

    /// Takes nothing yet. The result can grow.
    pub fn nothing(self: &Arc<Budget>) -> Taken {
        Taken { budget: Arc::clone(self), bytes: 0 }
    }

    /// Takes `bytes` if they are free now.
    pub fn try_take(self: &Arc<Budget>, bytes: usize) -> Option<Taken> {
        self.subtract(bytes, bytes).then(|| Taken { budget: Arc::clone(self), bytes })
    }

    /// Takes `bytes` as soon as they are free, but no more than [`Budget::most`].
    pub async fn take(self: &Arc<Budget>, bytes: usize) -> Taken {
        let bytes = bytes.min(self.most());
        let mut pause = RETRY;
        loop {
            if let Some(taken) = self.try_take(bytes) {
                return taken;
            }
            tokio::time::sleep(pause).await;
            pause = (2 * pause).min(LATE_RETRY);
        }
    }

    /// The most that a single request can take.
    pub fn most(&self) -> usize {
        let own = self.all - self.left_by(self.all);
        self.above.as_ref().map_or(own, |above| own.min(above.most()))
    }

    /// Whether a shared budget was recently too small for a request.
    pub fn is_short(&self) -> bool {
        let is_short = |budget: &Budget| {
            budget.refused.elapsed().is_some_and(|elapsed| elapsed < BUDGET_SHORTAGE)
        };
        let first = self.above.as_deref().unwrap_or(self);
        std::iter::successors(Some(first), |budget| budget.above.as_deref()).any(is_short)
    }

    pub fn free(&self) -> usize {
        self.free.load(Ordering::Relaxed)
    }

    /// Whether half of this budget, and of each above it, would be free with so many more bytes.
    pub fn can_spare(&self, bytes: usize) -> bool {
        let mut all = std::iter::successors(Some(self), |budget| budget.above.as_deref());
        all.all(|budget| budget.free().saturating_sub(bytes) >= budget.all / 2)
    }

    /// How much a request of `whole` bytes must leave to smaller ones.
    fn left_by(&self, whole: usize) -> usize {
        if !self.is_shared || whole <= BUDGET_SMALL {
            0
        } else if whole <= BUDGET_MEDIUM {
            self.all / 4
        } else {
            self.all / 2
        }
    }

    /// Takes `bytes` for a request of `whole` bytes in total, from this budget and all above it, or
    /// from none.
    fn subtract(&self, bytes: usize, whole: usize) -> bool {
        let left = self.left_by(whole);
        let less = |free: usize| free.checked_sub(bytes).filter(|rest| *rest >= left);
        if self.free.fetch_update(Ordering::Relaxed, Ordering::Relaxed, less).is_err() {
            self.refused.set(Instant::now());
            return false;
        }
        let is_taken = self.above.as_ref().is_none_or(|above| above.subtract(bytes, whole));
        if !is_taken {
            self.free.fetch_add(bytes, Ordering::Relaxed);
        }
        is_taken
    }

    fn add(&self, bytes: usize) {
        self.free.fetch_add(bytes, Ordering::Relaxed);
        if let Some(above) = &self.above {
            above.add(bytes);
        }
    }
}

/// Reserved bytes. Dropping this returns them.
#[derive(Debug)]
pub struct Taken {
    budget: Arc<Budget>,
    bytes: usize,
}

impl Taken {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Takes more if it is free now.
    pub fn try_grow(&mut self, more: usize) -> bool {
        let is_taken = self.budget.subtract(more, self.bytes + more);
        self.bytes += if is_taken { more } else { 0 };
        is_taken
    }

    /// Grows or shrinks to this size. Returns whether that was possible.
    pub fn resize(&mut self, bytes: usize) -> bool {
        self.keep(bytes);
        self.bytes == bytes || self.try_grow(bytes - self.bytes)
    }

    /// Whether other requests lack memory.
    pub fn is_wanted(&self) -> bool {
        self.budget.is_short()
    }

    /// Splits off `bytes`, or all if there are fewer.
    pub fn split(&mut self, bytes: usize) -> Taken {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        Taken { budget: Arc::clone(&self.budget), bytes }
    }

    /// Returns everything above this size.
    pub fn keep(&mut self, bytes: usize) {
        let rest = self.bytes.saturating_sub(bytes);
        if rest > 0 {
            self.bytes -= rest;
            self.budget.add(rest);
        }
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        self.keep(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    #[test]
    fn freed_memory_returns_to_all_budgets_above() {
        let node = Budget::new(100 * MIB);
        let address = node.part(50 * MIB, true);
        let connection = address.part(10 * MIB, false);
        let mut taken = connection.try_take(MIB).expect("it is free");
        assert!(taken.try_grow(MIB));
        assert_eq!((node.free(), address.free(), connection.free()), (98 * MIB, 48 * MIB, 8 * MIB));
        taken.keep(MIB);
        assert_eq!(node.free(), 99 * MIB);
        drop(taken);
        assert_eq!(
            (node.free(), address.free(), connection.free()),
            (100 * MIB, 50 * MIB, 10 * MIB)
        );
    }

    #[test]
    fn neither_a_connection_nor_an_address_can_take_the_whole_budget() {
        let node = Budget::new(100 * MIB);
        let address = node.part(50 * MIB, true);
        let connection = address.part(10 * MIB, false);
        assert!(connection.try_take(11 * MIB).is_none());
        assert_eq!(node.free(), 100 * MIB, "what is refused takes nothing");
        let others: Vec<_> =
            (0..5).filter_map(|_| address.part(10 * MIB, false).try_take(10 * MIB)).collect();
        assert!(others.len() < 5, "an address leaves room within its part");
        assert!(node.part(50 * MIB, true).try_take(20 * MIB).is_some(), "others have theirs");
    }

    #[test]
    fn large_requests_leave_memory_to_small_ones() {
        let node = Budget::new(100 * MIB);
        let mut all = Vec::new();
        for size in [5 * MIB, MIB, BUDGET_SMALL] {
            assert!(node.try_take(size).is_some(), "{size} bytes beside larger ones");
            all.extend(std::iter::from_fn(|| node.try_take(size)));
        }
        assert_eq!(node.free(), 0);
    }

    #[test]
    fn a_request_that_grows_in_small_steps_has_the_same_limit() {
        let node = Budget::new(100 * MIB);
        let mut taken = node.nothing();
        while taken.try_grow(BUDGET_SMALL) {}
        assert_eq!(node.free(), 50 * MIB);
    }

    #[test]
    fn a_shortage_in_a_shared_budget_is_seen_by_all_of_its_parts() {
        let node = Budget::new(MIB);
        let (one, other) = (node.part(MIB, false), node.part(MIB, false));
        let _all = one.try_take(BUDGET_SMALL);
        assert!(!one.is_short());
        assert!(other.try_take(MIB).is_none());
        assert!(one.is_short());
    }
}
