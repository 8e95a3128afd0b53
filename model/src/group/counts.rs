//! Counts that follow the members of a group, so that a request need not read all of them.

use std::borrow::Borrow;

use crate::shared_map::SharedMap;

/// Whether something enters a count or leaves it. One function does both, so they cannot differ.
#[derive(Clone, Copy, Debug)]
pub(super) enum Sign {
    Plus,
    Minus,
}

impl Sign {
    pub(super) fn apply(self, sum: &mut usize, amount: usize) {
        match self {
            Sign::Plus => *sum += amount,
            Sign::Minus => *sum -= amount,
        }
    }
}

/// How often each key occurs. No entry is 0.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Counts<K: Ord + Clone>(SharedMap<K, usize>);

impl<K: Ord + Clone> Default for Counts<K> {
    fn default() -> Self {
        Counts(SharedMap::new())
    }
}

impl<K: Ord + Clone> Counts<K> {
    pub(super) fn count(&mut self, key: K, sign: Sign) {
        let mut count = self.of(&key);
        sign.apply(&mut count, 1);
        match count {
            0 => self.0.remove(&key),
            _ => self.0.insert(key, count),
        };
    }

    pub(super) fn of<Q: Ord + ?Sized>(&self, key: &Q) -> usize
    where
        K: Borrow<Q>,
    {
        self.0.get(key).copied().unwrap_or_default()
    }

    /// The number of different keys.
    pub(super) fn distinct(&self) -> usize {
        self.0.len()
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.keys()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, usize)> {
        self.0.iter().map(|(key, &count)| (key, count))
    }
}

/// The values that occur with each key. No entry is empty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Index<K: Ord + Clone, V: Ord + Clone>(SharedMap<K, Counts<V>>);

impl<K: Ord + Clone, V: Ord + Clone> Default for Index<K, V> {
    fn default() -> Self {
        Index(SharedMap::new())
    }
}

impl<K: Ord + Clone, V: Ord + Clone> Index<K, V> {
    pub(super) fn count(&mut self, key: K, value: V, sign: Sign) {
        let mut values = self.0.remove(&key).unwrap_or_default();
        values.count(value, sign);
        if values.distinct() > 0 {
            self.0.insert(key, values);
        }
    }

    /// The lowest value of the key.
    pub(super) fn first<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.0.get(key)?.keys().next()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, &Counts<V>)> {
        self.0.iter()
    }
}
