//! The leader's side of fetch sessions: a session ends if one of its requests is missing.

use std::collections::BTreeMap;

use crate::NodeId;

/// Identifies a fetcher of a follower.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SessionKey {
    pub peer: NodeId,
    pub fetcher: u32,
}

/// The next expected sequence of each session.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Sequences(BTreeMap<SessionKey, u64>);

impl Sequences {
    /// Whether the request has the expected sequence. If not, its session ends. A follower may have `most`
    /// sessions.
    pub fn advance(&mut self, key: SessionKey, sequence: u64, most: usize) -> bool {
        if sequence == 0 {
            let of_peer = self.0.keys().filter(|known| known.peer == key.peer).count();
            if of_peer >= most && !self.0.contains_key(&key) {
                return false;
            }
            self.0.insert(key, 1);
            return true;
        }
        match self.0.get_mut(&key) {
            Some(expected) if *expected == sequence => {
                *expected += 1;
                true
            }
            _ => {
                self.0.remove(&key);
                false
            }
        }
    }

    pub fn end(&mut self, key: SessionKey) {
        self.0.remove(&key);
    }

    pub fn end_all_of(&mut self, peer: NodeId) {
        self.0.retain(|key, _| key.peer != peer);
    }
}
