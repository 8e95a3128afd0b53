//! Evens out replicas and bytes. Replicas go only from brokers above their share to those below, so none is moved to
//! make room for another.

use std::collections::BTreeSet;

use super::planner::{Planner, Reason, scattered};
use super::shares::Shares;
use crate::collect::CollectByInsert;

/// A broker's bytes may differ from its share by this part of it, and by [`NEGLIGIBLE_BYTES`].
const TOLERANCE: f64 = 0.1;
const NEGLIGIBLE_BYTES: f64 = 1_000_000.0;

/// Replicas that may move from one broker to another: their bytes, an order among equals, and their partitions.
struct Candidates(BTreeSet<(u64, u32, usize)>);

impl Candidates {
    fn keep_between(&mut self, above: f64, below: f64) {
        while self.0.first().is_some_and(|it| it.0 as f64 <= above) {
            self.0.pop_first();
        }
        while self.0.last().is_some_and(|it| it.0 as f64 >= below) {
            self.0.pop_last();
        }
    }

    fn take_nearest(&mut self, bytes: f64) -> Option<(f64, usize)> {
        let wanted = (bytes as u64, 0, 0);
        let around =
            self.0.range(..wanted).next_back().into_iter().chain(self.0.range(wanted..).next());
        let nearest = *around.min_by_key(|it| it.0.abs_diff(wanted.0))?;
        self.0.take(&nearest).map(|(bytes, _, partition)| (bytes as f64, partition))
    }
}

/// The number of replicas down to which brokers give, and up to which they take, by their shares.
type Levels = (fn(f64) -> f64, fn(f64) -> f64);

/// First the moves that both brokers need.
const LEVELS: [Levels; 3] =
    [(f64::ceil, f64::floor), (f64::ceil, f64::ceil), (f64::floor, f64::floor)];

impl Planner<'_> {
    /// All steps that make a cluster even.
    pub fn balance(&mut self) {
        self.spread_over_racks();
        let counts = |it: &Planner| it.loads.iter().map(|load| load.replicas).collect::<Vec<_>>();
        let mut before = Vec::new();
        self.even_replicas();
        // Each step can open a way between two racks for the other.
        while before != counts(self) {
            before = counts(self);
            self.even_bytes();
            self.even_replicas();
        }
        self.even_leaders();
    }

    pub(crate) fn even_replicas(&mut self) {
        let (shares, bytes) = (self.shares(|_| 1.0), self.shares(|it| it.bytes as f64));
        self.level(&self.open().collect::<Vec<_>>(), &shares, &bytes);
        // The spread can leave no direct move between racks. Within a rack there always is one.
        let means = self.means(|it| it.replicas as f64);
        for rack in self.racks.clone() {
            self.level(&rack, &means, &bytes);
        }
    }

    fn level(&mut self, brokers: &[usize], shares: &Shares, bytes: &Shares) {
        for (keeps, takes) in LEVELS {
            for (from, to) in self.pairs(brokers, bytes) {
                let share = |broker: usize| shares[self.loads[broker].rack];
                self.transfer(
                    (from, keeps(share(from)) as usize),
                    (to, takes(share(to)) as usize),
                    bytes,
                );
            }
        }
    }

    /// Moves replicas of the size with which the brokers reach their share of bytes together with that of replicas.
    fn transfer(
        &mut self,
        (from, keeps): (usize, usize),
        (to, takes): (usize, usize),
        bytes: &Shares,
    ) {
        let mut candidates = None;
        while self.loads[from].replicas > keeps && self.loads[to].replicas < takes {
            let moves = (self.loads[from].replicas - keeps).min(takes - self.loads[to].replicas);
            let size = self.excess(from, bytes).min(-self.excess(to, bytes)) / moves as f64;
            let candidates = candidates.get_or_insert_with(|| self.candidates(from, to));
            let Some((_, partition)) = candidates.take_nearest(size) else { return };
            self.shift(partition, Some(from), Some(to), Reason::Replicas);
        }
    }

    /// Exchanges large replicas for small ones. This ends, because each exchange lowers the sum of the squared excesses.
    pub(crate) fn even_bytes(&mut self) {
        let (brokers, shares): (Vec<_>, _) =
            (self.open().collect(), self.shares(|it| it.bytes as f64));
        let mut has_changed = true;
        while std::mem::take(&mut has_changed) {
            for (from, to) in self.pairs(&brokers, &shares) {
                has_changed |= self.exchange(from, to, &shares);
            }
        }
    }

    fn exchange(&mut self, from: usize, to: usize, shares: &Shares) -> bool {
        let (mut candidates, mut has_changed) = (None, false);
        loop {
            let (over, under) = (self.excess(from, shares), -self.excess(to, shares));
            let tolerance =
                |it: usize| (shares[self.loads[it].rack] * TOLERANCE).max(NEGLIGIBLE_BYTES);
            // If one broker is beyond the tolerance, another is off by at least this much.
            let least = tolerance(from).min(tolerance(to)) / self.loads.len() as f64;
            if over.min(under) <= least || (over <= tolerance(from) && under <= tolerance(to)) {
                return has_changed;
            }
            let (forth, back) = candidates
                .get_or_insert_with(|| (self.candidates(from, to), self.candidates(to, from)));
            let Some((small_bytes, small)) = back.take_nearest(0.0) else { return has_changed };
            // Two copies must be worth their gain, and the brokers must not just change places.
            let least = 2.0 * small_bytes + NEGLIGIBLE_BYTES / 10.0;
            let most = small_bytes + (over + under) * (1.0 - TOLERANCE);
            forth.keep_between(least, most);
            let Some((_, large)) = forth.take_nearest(small_bytes + over.min(under)) else {
                return has_changed;
            };
            self.shift(large, Some(from), Some(to), Reason::Bytes);
            self.shift(small, Some(to), Some(from), Reason::Bytes);
            has_changed = true;
        }
    }

    fn excess(&self, broker: usize, bytes: &Shares) -> f64 {
        self.loads[broker].bytes as f64 - bytes[self.loads[broker].rack]
    }

    /// First within racks. The fullest brokers give first, and the emptiest take first.
    fn pairs(&self, brokers: &[usize], bytes: &Shares) -> Vec<(usize, usize)> {
        let mut order = brokers.to_vec();
        order.sort_by(|&one, &other| self.excess(one, bytes).total_cmp(&self.excess(other, bytes)));
        let mut pairs: Vec<_> =
            order.iter().rev().flat_map(|&from| order.iter().map(move |&to| (from, to))).collect();
        pairs.sort_by_key(|&(from, to)| self.loads[from].rack != self.loads[to].rack);
        pairs
    }

    fn candidates(&self, from: usize, to: usize) -> Candidates {
        let is_one_rack = self.loads[from].rack == self.loads[to].rack;
        let may_move = |&&partition: &&usize| {
            let (brokers, neighbours) =
                (&self.drafts[partition].brokers, |it| self.neighbours(partition, it, Some(from)));
            !self.drafts[partition].is_pinned
                && brokers.contains(&from)
                && !brokers.contains(&to)
                && (is_one_rack || neighbours(to) <= neighbours(from))
        };
        let keyed = |&partition: &usize| {
            (self.drafts[partition].bytes, scattered(partition + from), partition)
        };
        Candidates(self.loads[from].visitors.iter().filter(may_move).map(keyed).collect_by_insert())
    }
}
