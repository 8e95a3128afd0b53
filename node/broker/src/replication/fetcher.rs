//! The follower's side: one fetcher for each leader of this shard's partitions.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use kraft_base::limits::{LINK_FULL_BACKOFF, MESSAGE_PARTITIONS};
use kraft_model::replica::FetchPosition;
use kraft_model::{BrokerEpoch, NodeId, TopicPartition};
use kraft_peer::{PartitionFetch, ReplicaFetch};

/// All fetchers of one shard.
pub(crate) struct Fetchers {
    shard: u32,
    max_wait: Duration,
    max_bytes: u32,
    /// That of all sessions.
    broker_epoch: BrokerEpoch,
    by_leader: HashMap<NodeId, Fetcher>,
    /// The leader that each partition follows.
    leader_of: HashMap<TopicPartition, NodeId>,
}

#[derive(Default)]
struct Fetcher {
    linked: bool,
    /// The sequence of the next request; 0 begins a session.
    next: u64,
    positions: HashMap<TopicPartition, FetchState>,
    /// Partitions whose position must be sent to the leader.
    dirty: Vec<TopicPartition>,
    forgotten: Vec<TopicPartition>,
    /// When the next request is due, even if it is only a sign of life.
    due: Option<Instant>,
}

struct FetchState {
    position: FetchPosition,
    /// In [`Fetcher::dirty`].
    is_dirty: bool,
    /// The leader has answered this position, so it sends nothing more until it receives another
    /// one.
    is_spent: bool,
}

impl Fetchers {
    pub fn new(shard: u32, max_wait: Duration, max_bytes: usize) -> Fetchers {
        Fetchers {
            shard,
            max_wait,
            max_bytes: u32::try_from(max_bytes).unwrap_or(u32::MAX),
            broker_epoch: BrokerEpoch::NONE,
            by_leader: HashMap::new(),
            leader_of: HashMap::new(),
        }
    }

    /// Fetches the partition from `leader`, beginning at `position`. This replaces its previous
    /// fetch. Returns whether a link to the leader is needed.
    pub fn fetch(&mut self, leader: NodeId, id: TopicPartition, position: FetchPosition) -> bool {
        if self.leader_of.get(&id).is_some_and(|&before| before != leader) {
            self.stop(id);
        }
        self.leader_of.insert(id, leader);
        let fetcher = self.by_leader.entry(leader).or_default();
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
        let fetcher = self.by_leader.entry(leader).or_default();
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

    /// The request could not be sent, because the link's queue is full. Begins a new session after
    /// a pause.
    pub fn unsent(&mut self, leader: NodeId, now: Instant) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.begin_new_session();
            fetcher.due = Some(now + LINK_FULL_BACKOFF);
        }
    }

    /// The requests that are due now, by leader.
    pub fn requests(
        &mut self,
        now: Instant,
        broker_epoch: BrokerEpoch,
    ) -> Vec<(NodeId, ReplicaFetch)> {
        // L1: a follower joins an ISR only after a fetch with its present epoch. Idle partitions would send none.
        if std::mem::replace(&mut self.broker_epoch, broker_epoch) != broker_epoch {
            self.by_leader.values_mut().for_each(Fetcher::begin_new_session);
        }
        let mut requests = Vec::new();
        for (&leader, fetcher) in &mut self.by_leader {
            if !fetcher.has_request(now) {
                continue;
            }
            loop {
                let (sequence, partitions, forgotten) = fetcher.take_request();
                requests.push((
                    leader,
                    ReplicaFetch {
                        fetcher: self.shard,
                        sequence,
                        broker_epoch,
                        max_wait_ms: self.max_wait.as_millis() as u32,
                        max_bytes: self.max_bytes,
                        partitions,
                        forgotten,
                    },
                ));
                if fetcher.dirty.is_empty() {
                    break;
                }
            }
            // A session without partitions sends no requests.
            fetcher.due = (!fetcher.positions.is_empty()).then_some(now + self.max_wait);
        }
        requests
    }

    /// The time at which [`Fetchers::requests`] returns something even if nothing changes until
    /// then.
    pub fn next_due(&self) -> Option<Instant> {
        self.by_leader.values().filter_map(|fetcher| fetcher.due).min()
    }

    /// Leaders without a link from which this shard fetches.
    pub fn unlinked(&self) -> Vec<NodeId> {
        let is_unlinked = |fetcher: &Fetcher| !fetcher.linked && !fetcher.positions.is_empty();
        let unlinked = self.by_leader.iter().filter(|(_, fetcher)| is_unlinked(fetcher));
        unlinked.map(|(&leader, _)| leader).collect()
    }
}

impl Fetcher {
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

    fn has_request(&self, now: Instant) -> bool {
        let is_due = self.due.is_some_and(|due| due <= now);
        match self.linked {
            false => false,
            // A session begins when a position must be sent, and not before the end of a pause.
            true if self.next == 0 => !self.dirty.is_empty() && (self.due.is_none() || is_due),
            true => is_due || !self.dirty.is_empty() || !self.forgotten.is_empty(),
        }
    }

    fn take_request(&mut self) -> (u64, Vec<PartitionFetch>, Vec<TopicPartition>) {
        let count = self.dirty.len().min(MESSAGE_PARTITIONS);
        let mut partitions = Vec::with_capacity(count);
        for id in self.dirty.drain(..count) {
            if let Some(state) = self.positions.get_mut(&id)
                && state.is_dirty
            {
                state.is_dirty = false;
                partitions.push(PartitionFetch { id, position: state.position });
            }
        }
        let sequence = self.next;
        self.next += 1;
        (sequence, partitions, std::mem::take(&mut self.forgotten))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use kraft_model::{LeaderEpoch, Offset};

    const LEADER: NodeId = NodeId(2);
    const WAIT: Duration = Duration::from_millis(500);

    fn id(partition: i32) -> TopicPartition {
        TopicPartition { partition, ..Default::default() }
    }

    fn at(offset: i64) -> FetchPosition {
        FetchPosition {
            leader_epoch: LeaderEpoch(1),
            offset: Offset(offset),
            last_epoch: LeaderEpoch(1),
            log_start: Offset::ZERO,
        }
    }

    fn linked() -> (Fetchers, Instant) {
        let mut fetchers = Fetchers::new(0, WAIT, 1 << 20);
        assert!(fetchers.fetch(LEADER, id(0), at(0)), "the first partition asks for a link");
        fetchers.fetch(LEADER, id(1), at(0));
        fetchers.link_up(LEADER);
        (fetchers, Instant::now())
    }

    fn request(fetchers: &mut Fetchers, now: Instant) -> Option<(u64, usize, usize)> {
        let requests = fetchers.requests(now, BrokerEpoch(1));
        assert!(requests.len() <= 1);
        let (_, request) = requests.into_iter().next()?;
        Some((request.sequence, request.partitions.len(), request.forgotten.len()))
    }

    #[test]
    fn many_positions_are_sent_in_several_requests() {
        let (mut fetchers, now) = linked();
        let count = 2 * MESSAGE_PARTITIONS + 7;
        for partition in 2..count as i32 {
            fetchers.fetch(LEADER, id(partition), at(0));
        }
        let requests = fetchers.requests(now, BrokerEpoch(1));
        let sent = requests.iter().map(|(_, it)| (it.sequence, it.partitions.len()));
        assert_eq!(
            sent.collect::<Vec<_>>(),
            [(0, MESSAGE_PARTITIONS), (1, MESSAGE_PARTITIONS), (2, 7)]
        );
        assert_eq!(request(&mut fetchers, now), None);
    }

    #[test]
    fn a_session_sends_all_positions_once_and_then_those_that_moved() {
        let (mut fetchers, now) = linked();
        assert_eq!(request(&mut fetchers, now), Some((0, 2, 0)));
        assert_eq!(request(&mut fetchers, now), None, "nothing moved");
        fetchers.answered(LEADER, id(0), at(0));
        fetchers.fetch(LEADER, id(0), at(3));
        assert_eq!(request(&mut fetchers, now), Some((1, 1, 0)));
        fetchers.fetch(LEADER, id(0), at(3));
        assert_eq!(
            request(&mut fetchers, now),
            None,
            "the position is the same and has no answer yet"
        );
    }

    #[test]
    fn all_positions_are_sent_again_when_the_broker_has_registered_again() {
        let (mut fetchers, now) = linked();
        request(&mut fetchers, now);
        let requests = fetchers.requests(now, BrokerEpoch(2));
        let sent = requests.iter().map(|(_, it)| (it.sequence, it.partitions.len()));
        assert_eq!(sent.collect::<Vec<_>>(), [(0, 2)]);
        assert_eq!(fetchers.requests(now, BrokerEpoch(2)), []);
    }

    #[test]
    fn an_idle_session_sends_an_empty_request_at_intervals() {
        let (mut fetchers, now) = linked();
        request(&mut fetchers, now);
        assert_eq!(fetchers.next_due(), Some(now + WAIT));
        assert_eq!(request(&mut fetchers, now + WAIT / 2), None);
        assert_eq!(request(&mut fetchers, now + WAIT), Some((1, 0, 0)));
        fetchers.stop(id(0));
        fetchers.stop(id(1));
        assert_eq!(request(&mut fetchers, now + WAIT), Some((2, 0, 2)));
        assert_eq!(fetchers.next_due(), None, "without partitions no request is due");
    }

    #[test]
    fn an_unknown_session_begins_again_but_not_for_an_old_response() {
        let (mut fetchers, now) = linked();
        request(&mut fetchers, now);
        fetchers.unknown_session(LEADER, 7);
        assert_eq!(request(&mut fetchers, now), None, "no such request was sent in this session");
        fetchers.unknown_session(LEADER, 0);
        assert_eq!(request(&mut fetchers, now), Some((0, 2, 0)));
    }

    #[test]
    fn another_leader_takes_a_partition_from_the_first_one() {
        let (mut fetchers, now) = linked();
        request(&mut fetchers, now);
        fetchers.link_up(NodeId(3));
        fetchers.fetch(NodeId(3), id(0), at(0));
        let requests = fetchers.requests(now, BrokerEpoch(1));
        let of = |leader| requests.iter().find(|(to, _)| *to == leader).map(|(_, r)| r);
        assert_eq!(of(LEADER).expect("it has a request").forgotten, vec![id(0)]);
        assert_eq!(of(NodeId(3)).expect("it has a request").partitions.len(), 1);
    }
}
