//! The shell of the quorum's two machines: the order of their work, parked fetches, and writes.

#[cfg(test)]
mod tests;
mod timings;
mod writes;

pub use timings::{Micros, Rivals, Timings};
pub use writes::{WriteJob, Writes};

use std::collections::{BTreeMap, VecDeque};

use super::Platform;
use crate::raft::{Event, Fetch, Message};
use crate::{NodeId, Rules, metadata};

/// An event that waits for its machine. `L` names the link on which a message arrived.
#[derive(Debug)]
pub enum Work<B, L> {
    Quorum(Event<B>, Option<L>),
    Controller(metadata::Event),
}

/// The longest wait of a parked fetch of this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ParkedFetch(pub NodeId);

/// The pending events, fetches and writes of the quorum's machines. `B` is the log's batch.
#[derive(Debug)]
pub struct QuorumShell<R, B, L> {
    pub writes: Writes<R, B>,
    /// The controller's records, in its order.
    proposals: VecDeque<B>,
    work: VecDeque<Work<B, L>>,
    /// `None` if a newer fetch has arrived, which may be parked in its turn.
    parked: BTreeMap<NodeId, Option<Fetch>>,
}

impl<R: Rules, B, L> QuorumShell<R, B, L> {
    pub fn new(rules: R) -> Self {
        QuorumShell {
            writes: Writes::new(rules),
            proposals: VecDeque::new(),
            work: VecDeque::new(),
            parked: BTreeMap::new(),
        }
    }

    pub fn add_work(&mut self, work: Work<B, L>) {
        self.work.push_back(work);
    }

    /// The controller appends records.
    pub fn propose(&mut self, batch: B) {
        self.proposals.push_back(batch);
    }

    /// The next event. Proposals come first: their offsets begin where the log ends now.
    pub fn next_work(&mut self) -> Option<Work<B, L>> {
        let proposal = self.proposals.pop_front();
        let proposal = proposal.map(|batch| Work::Quorum(Event::Propose(batch), None));
        proposal.or_else(|| self.work.pop_front())
    }

    /// The process stops: no machine takes another step.
    pub fn drop_work(&mut self) {
        self.proposals.clear();
        self.work.clear();
    }

    /// Keeps a fetch until there is something to answer, or until its timer expires.
    pub fn park(
        &mut self,
        from: NodeId,
        fetch: Fetch,
        platform: &mut impl Platform<Timer = ParkedFetch>,
    ) {
        // The node has waited since the timer was set.
        if self.parked.insert(from, Some(fetch)).is_none() {
            platform.set_timer(ParkedFetch(from));
        }
    }

    /// The log's end or the high watermark moved: every parked fetch is handled as if it had just
    /// arrived.
    pub fn wake_fetches(&mut self, platform: &mut impl Platform<Timer = ParkedFetch>) {
        for (from, fetch) in std::mem::take(&mut self.parked) {
            platform.cancel_timer(ParkedFetch(from));
            let Some(fetch) = fetch else { continue };
            let message = Message::Fetch(fetch);
            self.work.push_back(Work::Quorum(Event::Received { from, message }, None));
        }
    }

    /// A newer fetch has arrived, so the parked one needs no response. The timer runs on: a node that looks for the
    /// leader sends fetches faster than it expires, and would never get a response.
    pub fn replace_fetch(&mut self, from: NodeId) {
        if let Some(parked) = self.parked.get_mut(&from) {
            *parked = None;
        }
    }

    /// The link is closed, so the parked fetch needs no response.
    pub fn drop_fetch(&mut self, from: NodeId, platform: &mut impl Platform<Timer = ParkedFetch>) {
        if self.parked.remove(&from).is_some() {
            platform.cancel_timer(ParkedFetch(from));
        }
    }

    /// The timer of a parked fetch expired: the machine answers it now.
    pub fn fetch_expired(&mut self, from: NodeId) -> Option<Event<B>> {
        self.parked.remove(&from).flatten().map(|fetch| Event::ParkExpired { from, fetch })
    }
}
