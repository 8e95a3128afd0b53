//! Finds the differences between two copies. The cost depends only on the parts that they do not
//! share.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Node, SharedMap};
use crate::collect::CollectByInsert;

/// An entry that was added, removed, or may have changed: the key with the values before and after.
pub type Change<'a, K, V> = (&'a K, Option<&'a V>, Option<&'a V>);

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    /// All entries that are different in `after`: first those of this map, then the new ones. Some
    /// may be equal, if they are near a change.
    pub fn changes<'a>(
        &'a self,
        after: &'a SharedMap<K, V>,
    ) -> impl Iterator<Item = Change<'a, K, V>> {
        let [before, new] = unshared(self, after);
        let had = entries(before).map(|(key, value)| (key, Some(value), after.get(key)));
        let came = entries(new).filter(|(key, _)| !self.contains_key(key));
        had.chain(came.map(|(key, value)| (key, None, Some(value))))
    }
}

/// Nodes of one depth, from left to right.
type Level<'a, K, V> = Vec<&'a Arc<Node<K, V>>>;

/// The leaves that only one of the two maps has.
fn unshared<'a, K, V>(
    one: &'a SharedMap<K, V>,
    other: &'a SharedMap<K, V>,
) -> [Level<'a, K, V>; 2] {
    let (mut one, mut other): (Level<_, _>, Level<_, _>) =
        (one.root.iter().collect(), other.root.iter().collect());
    loop {
        let heights = (height(&one), height(&other));
        if heights.0 == heights.1 {
            let [ones, others] = [&one, &other].map(|level| {
                level.iter().map(|it| Arc::as_ptr(it)).collect_by_insert::<BTreeSet<_>>()
            });
            one.retain(|node| !others.contains(&Arc::as_ptr(node)));
            other.retain(|node| !ones.contains(&Arc::as_ptr(node)));
        }
        if heights == (0, 0) {
            return [one, other];
        }
        if heights.0 >= heights.1 {
            one = below(one);
        }
        if heights.1 >= heights.0 {
            other = below(other);
        }
    }
}

/// Levels below this one.
fn height<K, V>(level: &Level<K, V>) -> usize {
    let mut node = level.first().copied();
    let mut height = 0;
    while let Some(Node::Branch(children)) = node.map(|it| &**it) {
        node = children.first().map(|(_, child)| child);
        height += 1;
    }
    height
}

fn below<'a, K, V>(level: Level<'a, K, V>) -> Level<'a, K, V> {
    let children = level.into_iter().filter_map(|node| match &**node {
        Node::Branch(children) => Some(children.iter().map(|(_, child)| child)),
        Node::Leaf(_) => None,
    });
    children.flatten().collect()
}

fn entries<'a, K, V>(leaves: Level<'a, K, V>) -> impl Iterator<Item = &'a (K, V)> {
    let entries = leaves.into_iter().filter_map(|node| match &**node {
        Node::Leaf(entries) => Some(entries),
        Node::Branch(_) => None,
    });
    entries.flatten()
}
