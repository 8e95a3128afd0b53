//! Builds B-trees from iterators without a sort, which saves build time.
//!
//! `collect()` into a `BTreeMap` or a `BTreeSet` first sorts the items, and the compiler makes a copy of the whole stable
//! sort for each such call. These copies would be a sixth of this crate's code. `insert` is compiled once for each type
//! of tree, and is needed anyway.

/// Gives every iterator the method [`collect_by_insert`](Self::collect_by_insert).
pub trait CollectByInsert: Iterator + Sized {
    /// Returns the same collection as `collect()`: of several entries with the same key, the last value stays.
    fn collect_by_insert<C: Default + Extend<Self::Item>>(self) -> C {
        let mut collection = C::default();
        collection.extend(self);
        collection
    }
}

impl<I: Iterator> CollectByInsert for I {}
