//! An ordered map whose copies share their equal parts.
//!
//! ```text
//!   copy A ──▶ ┌───┐        ┌───┐ ◀── copy B
//!              │ b │        │ b'│          a change copies the nodes on the way to an entry,
//!              └┬─┬┘        └┬─┬┘          and shares all others
//!               │ └─ n     n'┘ │
//!               └──────────────┘
//! ```
//!
//! A copy costs one reference at any size of the map, and [`SharedMap::changes`] finds the
//! differences between two copies without reading the shared parts. The metadata image is published
//! after every record, and the checker copies millions of states, so both depend on this.

mod changes;
mod iter;
mod traits;

#[cfg(test)]
mod tests;

use std::borrow::Borrow;
use std::sync::Arc;

pub use changes::Change;
pub use iter::Iter;

/// The most entries of a leaf and children of a branch.
const WIDTH: usize = 32;

/// A B-tree with shared nodes. Removing entries does not join nodes, but an empty node is removed.
#[derive(Clone)]
pub struct SharedMap<K, V> {
    root: Option<Arc<Node<K, V>>>,
    len: usize,
}

#[derive(Clone)]
enum Node<K, V> {
    Leaf(Vec<(K, V)>),
    /// Each child with a lower bound: it is above all keys of the children before it, and not above
    /// any key of the child. The bound of the first child is not used. All leaves have the same
    /// depth.
    Branch(Vec<(K, Arc<Node<K, V>>)>),
}

impl<K: Ord + Clone, V: Clone> SharedMap<K, V> {
    pub fn new() -> SharedMap<K, V> {
        SharedMap::default()
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn clear(&mut self) {
        *self = SharedMap::default();
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.get_key_value(key).map(|(_, value)| value)
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.get_key_value(key).is_some()
    }

    pub fn get_key_value<Q: Ord + ?Sized>(&self, key: &Q) -> Option<(&K, &V)>
    where
        K: Borrow<Q>,
    {
        find(self.root.as_deref()?, key)
    }

    /// The value for changing it. Copies the shared nodes on the way to it.
    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        let (mut node, mut is_found) = (self.root.as_mut()?, false);
        loop {
            // A shared node is copied only if it has the key.
            if !is_found && Arc::strong_count(node) > 1 {
                find(node, key)?;
                is_found = true;
            }
            match Arc::make_mut(node) {
                Node::Branch(children) => {
                    let at = child_of(children, key);
                    node = &mut children[at].1;
                }
                Node::Leaf(entries) => {
                    let at = place_of(entries, key).ok()?;
                    return Some(&mut entries[at].1);
                }
            }
        }
    }

    /// Sets the value of `key`. Returns the previous one.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        let Some(root) = &mut self.root else {
            *self = SharedMap { root: Some(Arc::new(Node::Leaf(vec![(key, value)]))), len: 1 };
            return None;
        };
        match put(root, key, value) {
            Put::Replaced(previous) => return Some(previous),
            Put::Added(None) => {}
            Put::Added(Some(right)) => {
                let left = (right.0.clone(), Arc::clone(root));
                *root = Arc::new(Node::Branch(vec![left, right]));
            }
        }
        self.len += 1;
        None
    }

    /// Changes the value of `key`. If there is none, it begins as the default.
    pub fn change<Q>(&mut self, key: &Q, change: impl FnOnce(&mut V))
    where
        K: Borrow<Q>,
        Q: Ord + ToOwned<Owned = K> + ?Sized,
        V: Default,
    {
        if let Some(value) = self.get_mut(key) {
            return change(value);
        }
        let mut value = V::default();
        change(&mut value);
        self.insert(key.to_owned(), value);
    }

    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        if !self.contains_key(key) {
            return None;
        }
        self.len -= 1;
        let mut root = self.root.take()?;
        let value = take(&mut root, key);
        while let Node::Branch(children) = &*root
            && let [(_, only)] = &children[..]
        {
            root = Arc::clone(only);
        }
        self.root = (self.len > 0).then_some(root);
        value
    }

    /// Replaces the values for which there is a new one.
    pub fn update(&mut self, new: impl Fn(&K, &V) -> Option<V>) {
        let changed = |(key, value): (&K, &V)| Some((key.clone(), new(key, value)?));
        let changed: Vec<(K, V)> = self.iter().filter_map(changed).collect();
        self.extend(changed);
    }

    /// The entries in the order of their keys.
    pub fn iter(&self) -> Iter<'_, K, V> {
        Iter::new(self.root.as_deref())
    }

    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.iter().map(|(_, value)| value)
    }
}

fn find<'a, K: Borrow<Q>, Q: Ord + ?Sized, V>(
    mut node: &'a Node<K, V>,
    key: &Q,
) -> Option<(&'a K, &'a V)> {
    loop {
        match node {
            Node::Branch(children) => node = &children[child_of(children, key)].1,
            Node::Leaf(entries) => {
                let (key, value) = &entries[place_of(entries, key).ok()?];
                return Some((key, value));
            }
        }
    }
}

/// The only child that can contain `key`.
fn child_of<K: Borrow<Q>, Q: Ord + ?Sized, C>(children: &[(K, C)], key: &Q) -> usize {
    children[1..].partition_point(|(least, _)| least.borrow() <= key)
}

fn place_of<K: Borrow<Q>, Q: Ord + ?Sized, V>(entries: &[(K, V)], key: &Q) -> Result<usize, usize> {
    entries.binary_search_by(|(own, _)| own.borrow().cmp(key))
}

/// A node with its lower bound.
type Child<K, V> = (K, Arc<Node<K, V>>);

/// The result of an insertion.
enum Put<K, V> {
    /// The key had this value.
    Replaced(V),
    /// The key is new. There is a new node on the right if this one was full.
    Added(Option<Child<K, V>>),
}

fn put<K: Ord + Clone, V: Clone>(node: &mut Arc<Node<K, V>>, key: K, value: V) -> Put<K, V> {
    match Arc::make_mut(node) {
        Node::Leaf(entries) => match place_of(entries, &key) {
            Ok(at) => Put::Replaced(std::mem::replace(&mut entries[at].1, value)),
            Err(at) => {
                let rest = add(entries, at, (key, value));
                Put::Added(rest.map(|rest| (rest[0].0.clone(), Arc::new(Node::Leaf(rest)))))
            }
        },
        Node::Branch(children) => {
            let at = child_of(children, &key);
            match put(&mut children[at].1, key, value) {
                Put::Added(Some(new)) => {
                    let rest = add(children, at + 1, new);
                    Put::Added(rest.map(|rest| (rest[0].0.clone(), Arc::new(Node::Branch(rest)))))
                }
                done => done,
            }
        }
    }
}

/// Adds an item to a node. If it is full, it is split, and the right part is returned. If keys are
/// added in ascending order, all nodes except the last are full.
fn add<T>(items: &mut Vec<T>, at: usize, item: T) -> Option<Vec<T>> {
    if items.len() < WIDTH {
        items.insert(at, item);
        return None;
    }
    if at == items.len() {
        return Some(vec![item]);
    }
    let mut right = items.split_off(WIDTH / 2);
    match at.checked_sub(items.len()) {
        Some(at) => right.insert(at, item),
        None => items.insert(at, item),
    }
    Some(right)
}

/// Removes the entry of an existing key.
fn take<K: Ord + Clone + Borrow<Q>, V: Clone, Q: Ord + ?Sized>(
    node: &mut Arc<Node<K, V>>,
    key: &Q,
) -> Option<V> {
    match Arc::make_mut(node) {
        Node::Leaf(entries) => place_of(entries, key).ok().map(|at| entries.remove(at).1),
        Node::Branch(children) => {
            let at = child_of(children, key);
            let value = take(&mut children[at].1, key);
            if children[at].1.is_empty() {
                children.remove(at);
            }
            value
        }
    }
}

impl<K, V> Node<K, V> {
    fn is_empty(&self) -> bool {
        match self {
            Node::Leaf(entries) => entries.is_empty(),
            Node::Branch(children) => children.is_empty(),
        }
    }
}
