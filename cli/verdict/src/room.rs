//! A cluster may be observed for days, so the observer's memory has a limit. All its maps together
//! have at most [`ENTRIES`] entries, and each entry has a limited size.

use std::borrow::Borrow;
use std::collections::{BTreeMap, VecDeque};

pub(crate) const ENTRIES: usize = 50_000;

/// Counts the entries of all maps. Each map gets its entries through [`Room::entry`].
#[derive(Default)]
pub(crate) struct Room {
    used: usize,
    /// Whether an entry was ever refused, so that the observer has missed something.
    pub was_full: bool,
}

impl Room {
    /// Returns the entry for `key`, which is added if need be, or `None` if there is no room for it.
    pub(crate) fn entry<'a, K, V>(
        &mut self,
        map: &'a mut BTreeMap<K::Owned, V>,
        key: &K,
    ) -> Option<&'a mut V>
    where
        K: Ord + ToOwned<Owned: Ord + Borrow<K>> + ?Sized,
        V: Default,
    {
        if !map.contains_key(key) {
            if self.used >= ENTRIES {
                self.was_full = true;
                return None;
            }
            map.insert(key.to_owned(), V::default());
            self.used += 1;
        }
        map.get_mut(key)
    }

    /// Removes the entry for `key`, and makes its room free.
    pub(crate) fn remove<K, Q, V>(&mut self, map: &mut BTreeMap<K, V>, key: &Q) -> Option<V>
    where
        K: Ord + Borrow<Q>,
        Q: Ord + ?Sized,
    {
        let removed = map.remove(key)?;
        self.free(1);
        Some(removed)
    }

    /// Notes that so many entries were removed in another way.
    pub(crate) fn free(&mut self, entries: usize) {
        self.used -= entries;
    }
}

/// Adds an item to a list of the `most` recent ones. Returns the oldest one if it had to go.
pub(crate) fn push_recent<T>(list: &mut VecDeque<T>, item: T, most: usize) -> Option<T> {
    let oldest = if list.len() >= most { list.pop_front() } else { None };
    list.push_back(item);
    oldest
}
