//! A request may repeat a name; its answer does not. So the size of an answer, and the work for it, are bounded by the
//! size of the cluster: a request of 117 KiB that names one topic 20,000 times would otherwise be answered with 2 GiB.
//!
//! Requests to the controller keep their repetitions, which it refuses.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

/// Keeps the first item of each key.
pub fn keep_first<T, K: Hash + Eq>(items: &mut Vec<T>, key: impl Fn(&T) -> K) {
    if items.len() > 1 {
        let mut seen = HashSet::with_capacity(items.len());
        items.retain(|item| seen.insert(key(item)));
    }
}

/// Keeps the first item of each partition. Clients may name a topic in several places, each with
/// other partitions.
pub fn keep_first_partitions<T, P, K: Hash + Eq>(
    topics: &mut Vec<T>,
    name: impl Fn(&T) -> K,
    partitions: impl Fn(&mut T) -> &mut Vec<P>,
    index: impl Fn(&P) -> i32,
) {
    let mut seen = HashMap::<_, HashSet<i32>>::new();
    topics.retain_mut(|topic| {
        let seen = seen.entry(name(topic)).or_default();
        let partitions = partitions(topic);
        partitions.retain(|partition| seen.insert(index(partition)));
        !partitions.is_empty()
    });
}
