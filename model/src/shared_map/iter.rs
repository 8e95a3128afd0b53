//! Iterates over all entries.

use super::{Child, Node};

/// The entries of a `SharedMap` in the order of their keys.
pub struct Iter<'a, K, V> {
    entries: std::slice::Iter<'a, (K, V)>,
    /// The remaining parts of the branches above, the nearest last.
    above: Vec<std::slice::Iter<'a, Child<K, V>>>,
}

impl<'a, K, V> Iter<'a, K, V> {
    pub(super) fn new(root: Option<&'a Node<K, V>>) -> Iter<'a, K, V> {
        let mut iter = Iter { entries: [].iter(), above: Vec::new() };
        root.into_iter().for_each(|root| iter.enter(root));
        iter
    }

    fn enter(&mut self, mut node: &'a Node<K, V>) {
        loop {
            match node {
                Node::Leaf(entries) => return self.entries = entries.iter(),
                Node::Branch(children) => {
                    let mut children = children.iter();
                    let Some((_, first)) = children.next() else { return };
                    self.above.push(children);
                    node = first;
                }
            }
        }
    }
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some((key, value)) = self.entries.next() {
                return Some((key, value));
            }
            match self.above.last_mut()?.next() {
                Some((_, node)) => self.enter(node),
                None => drop(self.above.pop()),
            }
        }
    }
}
