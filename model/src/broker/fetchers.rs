//! The follower's side of fetch sessions: which positions it sends to which leader, and when a session begins again.
//!
//! A session begins with all positions, in the request with sequence 0. Later requests have only those that have changed.

use std::collections::BTreeMap;

use crate::replica::FetchPosition;
use crate::{BrokerEpoch, Bug, NodeId, Rules, Shipped, TopicPartition};

/// One fetcher for each leader of a shard's partitions. `T` is a point in time.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Fetchers<T, R = Shipped> {
    rules: R,
    /// The largest number of positions in one request.
    most_positions: usize,
    /// That of all sessions.
    broker_epoch: BrokerEpoch,
    by_leader: BTreeMap<NodeId, Fetcher<T>>,
    /// The leader that each partition follows.
    leader_of: BTreeMap<TopicPartition, NodeId>,
}

/// A follower's request in its session with a leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SessionRequest {
    /// 0 begins a session.
    pub sequence: u64,
    pub broker_epoch: BrokerEpoch,
    pub positions: Vec<(TopicPartition, FetchPosition)>,
    /// These partitions leave the session, before the positions are handled.
    pub forgotten: Vec<TopicPartition>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Fetcher<T> {
    linked: bool,
    /// The sequence of the next request; 0 begins a session.
    next: u64,
    positions: BTreeMap<TopicPartition, FetchState>,
    /// Partitions whose position must be sent to the leader.
    dirty: Vec<TopicPartition>,
    forgotten: Vec<TopicPartition>,
    /// When the next request is due, even if it is only a sign of life.
    due: Option<T>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct FetchState {
    position: FetchPosition,
    /// In [`Fetcher::dirty`].
    is_dirty: bool,
    /// The leader has answered this position, so it sends nothing more until it receives another
    /// one.
    is_spent: bool,
}

impl<T: Copy + Ord, R: Rules> Fetchers<T, R> {
    /// A request has at most `most_positions`, which must not be 0.
    pub fn new(rules: R, most_positions: usize) -> Self {
        let (by_leader, leader_of) = Default::default();
        Fetchers { rules, most_positions, broker_epoch: BrokerEpoch::NONE, by_leader, leader_of }
    }

    /// Fetches the partition from `leader`, beginning at `position`. This replaces its previous
    /// fetch. Returns whether a link to the leader is needed.
    pub fn fetch(&mut self, leader: NodeId, id: TopicPartition, position: FetchPosition) -> bool {
        if self.leader_of.get(&id).is_some_and(|&before| before != leader) {
            self.stop(id);
        }
        self.leader_of.insert(id, leader);
        let fetcher = self.by_leader.entry(leader).or_insert_with(Fetcher::new);
        let wants_link = fetcher.positions.is_empty() && !fetcher.linked;
        let state = fetcher.positions.entry(id).or_insert(FetchState {
            position,
            is_dirty: false,
            is_spent: true,
        });
        if state.position != position || state.is_spent {
            state.position = position;
            state.is_spent = false;
            if !state.is_dirty {
                state.is_dirty = true;
                fetcher.dirty.push(id);
            }
        }
        wants_link
    }

    /// The leader has answered `position` with more than watermarks, so it sends nothing more until
    /// it receives another position.
    pub fn answered(&mut self, leader: NodeId, id: TopicPartition, position: FetchPosition) {
        let fetcher = self.by_leader.get_mut(&leader);
        if let Some(state) = fetcher.and_then(|fetcher| fetcher.positions.get_mut(&id))
            && state.position == position
            && !state.is_dirty
        {
            state.is_spent = true;
        }
    }

    pub fn stop(&mut self, id: TopicPartition) {
        let Some(leader) = self.leader_of.remove(&id) else { return };
        let Some(fetcher) = self.by_leader.get_mut(&leader) else { return };
        // The leader ignores partitions that it does not know.
        if fetcher.positions.remove(&id).is_some() && fetcher.linked && fetcher.next > 0 {
            fetcher.forgotten.push(id);
        }
    }

    /// There is a link to `leader`: begins a session.
    pub fn link_up(&mut self, leader: NodeId) {
        let fetcher = self.by_leader.entry(leader).or_insert_with(Fetcher::new);
        fetcher.linked = true;
        fetcher.begin_new_session();
    }

    /// The link is closed. The positions are sent again over the next one.
    pub fn link_down(&mut self, leader: NodeId) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.linked = false;
            fetcher.due = None;
            if fetcher.positions.is_empty() {
                self.by_leader.remove(&leader);
            }
        }
    }

    /// The leader does not know the session of the request `sequence`.
    pub fn unknown_session(&mut self, leader: NodeId, sequence: u64) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader)
            && sequence < fetcher.next
        {
            fetcher.begin_new_session();
        }
    }

    /// The request could not be sent, because the link's queue is full. Begins a new session at
    /// `again`.
    pub fn unsent(&mut self, leader: NodeId, again: T) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.begin_new_session();
            fetcher.due = Some(again);
        }
    }

    /// The requests that are due now, by leader. These sessions send their next request at `next` at the latest.
    pub fn requests(
        &mut self,
        now: T,
        next: T,
        broker_epoch: BrokerEpoch,
    ) -> Vec<(NodeId, SessionRequest)> {
        // L1: a follower joins an ISR only after a fetch with its present epoch. Idle partitions would send none.
        if std::mem::replace(&mut self.broker_epoch, broker_epoch) != broker_epoch
            && !self.rules.injects(Bug::SessionOutlivesEpoch)
        {
            self.by_leader.values_mut().for_each(Fetcher::begin_new_session);
        }
        let mut requests = Vec::new();
        for (&leader, fetcher) in &mut self.by_leader {
            if !fetcher.has_request(now) {
                // A pause can end without a position to send. The shard must not wake up for it again.
                fetcher.due.take_if(|due| *due <= now);
                continue;
            }
            loop {
                requests.push((leader, fetcher.take_request(broker_epoch, self.most_positions)));
                if fetcher.dirty.is_empty() {
                    break;
                }
            }
            // A session without partitions sends no requests.
            fetcher.due = (!fetcher.positions.is_empty()).then_some(next);
        }
        requests
    }

    /// The time at which [`Fetchers::requests`] returns something even if nothing changes until
    /// then.
    pub fn next_due(&self) -> Option<T> {
        self.by_leader.values().filter_map(|fetcher| fetcher.due).min()
    }

    /// Leaders without a link from which this shard fetches.
    pub fn unlinked(&self) -> Vec<NodeId> {
        let is_unlinked = |fetcher: &Fetcher<T>| !fetcher.linked && !fetcher.positions.is_empty();
        let unlinked = self.by_leader.iter().filter(|(_, fetcher)| is_unlinked(fetcher));
        unlinked.map(|(&leader, _)| leader).collect()
    }
}

impl<T: Copy + Ord> Fetcher<T> {
    fn new() -> Self {
        let (positions, dirty, forgotten) = Default::default();
        Fetcher { linked: false, next: 0, positions, dirty, forgotten, due: None }
    }

    fn begin_new_session(&mut self) {
        self.next = 0;
        self.forgotten.clear();
        self.dirty.clear();
        self.due = None;
        for (&id, state) in &mut self.positions {
            state.is_dirty = !state.is_spent;
            if state.is_dirty {
                self.dirty.push(id);
            }
        }
    }

    fn has_request(&self, now: T) -> bool {
        let is_due = self.due.is_some_and(|due| due <= now);
        match self.linked {
            false => false,
            // A session begins when a position must be sent, and not before the end of a pause.
            true if self.next == 0 => !self.dirty.is_empty() && (self.due.is_none() || is_due),
            true => is_due || !self.dirty.is_empty() || !self.forgotten.is_empty(),
        }
    }

    fn take_request(&mut self, broker_epoch: BrokerEpoch, most: usize) -> SessionRequest {
        let count = self.dirty.len().min(most);
        let mut positions = Vec::with_capacity(count);
        for id in self.dirty.drain(..count) {
            if let Some(state) = self.positions.get_mut(&id)
                && state.is_dirty
            {
                state.is_dirty = false;
                positions.push((id, state.position));
            }
        }
        let sequence = self.next;
        self.next += 1;
        let forgotten = std::mem::take(&mut self.forgotten);
        SessionRequest { sequence, broker_epoch, positions, forgotten }
    }
}
