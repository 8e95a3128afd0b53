//! The time of the cluster (W1): that on which the wall clocks of most nodes agree.
//!
//! ```text
//!   wall clocks of all nodes ──▶ Poll, on the active controller ──▶ Time ──▶ ClusterTime, on each node
//! ```
//!
//! Between two results a node counts with its monotonic clock, so a jump of its wall clock changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{Bug, NodeId, Rules};

#[cfg(test)]
mod tests;

/// A wall clock that differs by more from the cluster's time is not used. Synchronized clocks differ by milliseconds.
pub const TOLERANCE_MS: i64 = 5_000;

/// Clocks that are this close agree. Without synchronization they need weeks to drift so far.
const AGREEMENT_MS: i64 = 60_000;

/// A time counts for this long after it was asked for, because it is unknown when in between its clock was read. A time
/// passes two nodes, and both delays together must be within the tolerance.
const FRESH_MS: i64 = TOLERANCE_MS / 2;

/// Both clocks of a node at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Reading {
    /// Since 1970. It can be wrong, and can jump.
    pub wall_ms: i64,
    /// The monotonic clock, since any moment.
    pub steady_ms: i64,
}

/// The time of the cluster, as far as a node knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Time {
    /// Since 1970.
    pub ms: i64,
    /// A majority has agreed on it. Otherwise it is the latest of the known clocks: it is stored, because a time that is
    /// too late lets nothing expire early, but nothing expires by it.
    pub is_confirmed: bool,
}

impl Time {
    /// The time by which things expire.
    pub fn confirmed(self) -> Option<i64> {
        self.is_confirmed.then_some(self.ms)
    }
}

/// What a node has last learned about the time of the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterTime {
    /// The cluster's time minus the monotonic clock.
    pub offset_ms: i64,
    pub is_confirmed: bool,
}

impl ClusterTime {
    /// A process cannot know whether it has started with the right time.
    pub fn start(own: Reading) -> ClusterTime {
        ClusterTime { offset_ms: own.wall_ms.saturating_sub(own.steady_ms), is_confirmed: false }
    }

    /// The node's own wall clock if that is right, because it is more exact.
    pub fn now(self, rules: impl Rules, own: Reading) -> Time {
        if rules.injects(Bug::OwnClock) {
            return Time { ms: own.wall_ms, is_confirmed: true };
        }
        let counted = own.steady_ms.saturating_add(self.offset_ms);
        let is_near = counted.abs_diff(own.wall_ms) <= TOLERANCE_MS.unsigned_abs();
        let is_own = is_near || !self.is_confirmed && own.wall_ms > counted;
        Time { ms: if is_own { own.wall_ms } else { counted }, is_confirmed: self.is_confirmed }
    }

    /// The result of a poll, which was asked for at `asked_ms` of the monotonic clock. A confirmed time continues while there
    /// is no majority.
    pub fn learn(&mut self, time: Time, asked_ms: i64, steady_ms: i64) {
        if is_fresh(asked_ms, steady_ms) && (time.is_confirmed || !self.is_confirmed) {
            let offset_ms = time.ms.saturating_sub(steady_ms);
            *self = ClusterTime { offset_ms, is_confirmed: time.is_confirmed };
        }
    }
}

fn is_fresh(asked_ms: i64, steady_ms: i64) -> bool {
    (0..=FRESH_MS).contains(&steady_ms.saturating_sub(asked_ms))
}

/// The wall clocks of the other nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Poll(BTreeMap<NodeId, Heard>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Heard {
    asked_ms: i64,
    /// Its wall clock minus the own monotonic clock.
    offset_ms: i64,
}

impl Poll {
    /// A node has responded to the request of `asked_ms`.
    pub fn hear(&mut self, node: NodeId, wall_ms: i64, asked_ms: i64, steady_ms: i64) {
        self.0.retain(|_, heard| is_fresh(heard.asked_ms, steady_ms));
        let offset_ms = wall_ms.saturating_sub(steady_ms);
        self.0.insert(node, Heard { asked_ms, offset_ms });
    }

    /// The time on which a majority agrees: of this node, those that have responded, and those that are `expected` to.
    /// One clock is a majority only if it `is_alone` in its cluster.
    pub fn result(&self, own: Reading, mut expected: BTreeSet<NodeId>, is_alone: bool) -> Time {
        let mut clocks = vec![own.wall_ms];
        for (node, heard) in self.0.iter().filter(|(_, it)| is_fresh(it.asked_ms, own.steady_ms)) {
            expected.remove(node);
            clocks.push(heard.offset_ms.saturating_add(own.steady_ms));
        }
        clocks.sort_unstable();
        let nodes = (clocks.len() + expected.len()).max(if is_alone { 1 } else { 2 });
        let majority = nodes / 2 + 1;
        let agree = |some: &[i64]| some[majority - 1].saturating_sub(some[0]) <= AGREEMENT_MS;
        let is_confirmed = clocks.windows(majority).any(agree);
        // The latest time that a majority has reached, or else the latest of all.
        let from_end = if is_confirmed { majority } else { 1 };
        Time { ms: clocks[clocks.len() - from_end], is_confirmed }
    }
}

/// W2: whether a stored time is from a clock that was ahead. It is then replaced by the present time.
pub fn is_future(rules: impl Rules, stored_ms: i64, now_ms: i64) -> bool {
    stored_ms > now_ms.saturating_add(TOLERANCE_MS) && !rules.injects(Bug::OwnClock)
}

/// W3: the time that a local cluster has skipped. Each skip has the real time at which it happened, and its length.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Skips(Vec<(i64, i64)>);

impl Skips {
    pub fn add(&mut self, at_ms: i64, by_ms: i64) {
        self.0.push((at_ms, by_ms));
    }

    pub fn total_ms(&self) -> i64 {
        self.since(i64::MIN)
    }

    /// By how much all has aged that was there at this real time.
    pub fn since(&self, real_ms: i64) -> i64 {
        self.0
            .iter()
            .filter(|(at, _)| real_ms <= *at)
            .fold(0, |sum, (_, by)| sum.saturating_add(*by))
    }

    /// The real time in which a thing has reached this age by now.
    pub fn real_age(&self, age_ms: i64, now_ms: i64) -> i64 {
        self.0.iter().rev().fold(age_ms, |age, (at, by)| {
            age.saturating_sub(*by).max(age.min(now_ms.saturating_sub(*at)))
        })
    }
}
