//! The models in which changes of the voters meet late messages and rivals.
//!
//! With every message in any order, two changes in two epochs have far too many states. So each of these models names
//! its *slow* links. There requests and responses arrive at any later time, and in any order. On the other links they
//! arrive at once. Two more bounds keep a slow link finite: it does not hold two equal messages, and a node repeats a request
//! only when nothing is on its way from it or to it. A change can time out at any moment.

mod config;
pub(super) mod invariants;
#[cfg(test)]
mod negative_controls;

pub(super) use config::configurations;

use super::{Bounds, QuorumModel, State};

/// The messages from one node to another, by their indices.
pub(super) type Link = (usize, usize);

impl<const N: usize> QuorumModel<N> {
    fn with_slow_links(bounds: Bounds, slow_links: &'static [Link]) -> Self {
        QuorumModel { slow_links, ..Self::new(bounds) }
    }

    pub(super) fn has_slow_links(&self) -> bool {
        !self.slow_links.is_empty()
    }

    pub(super) fn may_retry(&self, state: &State<N>, at: usize) -> bool {
        !self.has_slow_links() || state.network.each().all(|(from, to, _)| from != at && to != at)
    }

    /// The end of the bounds in words.
    pub(super) fn slow_links_in_words(&self) -> String {
        if !self.has_slow_links() {
            return String::new();
        }
        let words = |(from, to): &Link| format!("{} to {}", from + 1, to + 1);
        let links: Vec<String> = self.slow_links.iter().map(words).collect();
        format!(" from node {}, and at once elsewhere", links.join(", "))
    }
}
