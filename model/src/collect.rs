//! Sorts, and builds B-trees, with less machine code than the standard library's methods. That saves build time.
//!
//! The compiler makes a copy of the whole stable sort, about 8 KB, for each call of `sort_by` or `sort_by_key`. It also does
//! for each `collect()` into a `BTreeMap` or a `BTreeSet`, which first sorts its items. Use the methods here unless a
//! profile shows the call.

use std::cmp::Ordering;

/// Gives every iterator the method [`collect_by_insert`](Self::collect_by_insert).
pub trait CollectByInsert: Iterator + Sized {
    /// Returns the same collection as `collect()`: of several entries with the same key, the last value stays.
    /// `insert` is compiled once for each type of tree, and is needed anyway.
    fn collect_by_insert<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> CollectByInsert for I {}

/// Stable sorts that order the indices of a slice and then move its items, so that all callers share one copy of the sort.
pub trait IndirectSort<T> {
    /// Gives the same order as `sort_by`.
    fn indirect_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Gives the same order as `sort_by_key`.
    fn indirect_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.indirect_sort_by(|one, other| key(one).cmp(&key(other)));
    }
}

impl<T> IndirectSort<T> for [T] {
    fn indirect_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = swaps_to_sort(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        for (one, other) in swaps {
            self.swap(one, other);
        }
    }
}

#[inline(never)]
fn swaps_to_sort(
    len: usize,
    compare: &mut dyn FnMut(usize, usize) -> Ordering,
) -> Vec<(usize, usize)> {
    let mut swaps = Vec::new();
    if (1..len).all(|index| compare(index - 1, index).is_le()) {
        return swaps;
    }
    // The item for each place is at `sources[place]`. The loop follows each cycle of that permutation once.
    let mut sources = Vec::from_iter(0..len);
    sources.sort_by(|&one, &other| compare(one, other));
    for start in 0..len {
        let mut place = start;
        while sources[place] != start {
            let source = std::mem::replace(&mut sources[place], place);
            swaps.push((place, source));
            place = source;
        }
        sources[place] = place;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_indirect_sort_gives_the_order_of_the_stable_sort() {
        for len in 0..=5 {
            for number in 0..5_usize.pow(len) {
                let items = Vec::from_iter((0..len).map(|at| (number / 5_usize.pow(at) % 5, at)));
                let (mut indirect, mut stable) = (items.clone(), items);
                indirect.indirect_sort_by_key(|&(key, _)| key);
                stable.sort_by_key(|&(key, _)| key);
                assert_eq!(indirect, stable);
            }
        }
    }
}
