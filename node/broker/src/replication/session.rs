//! The leader's side, on one shard: the positions of the followers' fetchers, and the responses to
//! them.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use kraft_model::broker::SessionKey;
use kraft_model::limits::MAX_PRODUCERS;
use kraft_model::replica::{Fetch, FetchOutcome, FetchPosition};
use kraft_model::{BrokerEpoch, NodeId, Offset, TopicPartition};
use rustc_hash::FxHashMap;

use kraft_base::limits::{MESSAGE_PARTITIONS, REPLICA_ANSWER, SESSION_PARTITIONS};
use kraft_peer::{FetchedPartition, PartitionFetch, ReplicaFetched};
use kraft_records::Records;

/// The part of a request for one shard.
#[derive(Debug)]
pub(crate) struct SessionPart {
    pub key: SessionKey,
    pub sequence: u64,
    pub begins: bool,
    pub broker_epoch: BrokerEpoch,
    pub max_bytes: u32,
    pub partitions: Vec<PartitionFetch>,
    pub forgotten: Vec<TopicPartition>,
}

/// All sessions with partitions on this shard.
#[derive(Default)]
pub(crate) struct Sessions {
    by_key: FxHashMap<SessionKey, Session>,
    /// The sessions that fetch each partition.
    watchers: FxHashMap<TopicPartition, Vec<SessionKey>>,
    /// Sessions with something in `ready` or `queued`.
    active: Vec<SessionKey>,
    /// Watermarks to send soon, unless records are sent with them first.
    later: Vec<(SessionKey, TopicPartition)>,
}

struct Session {
    sequence: u64,
    broker_epoch: BrokerEpoch,
    max_bytes: usize,
    /// Bytes that were sent for positions that the follower has not replaced yet.
    outstanding: usize,
    partitions: FxHashMap<TopicPartition, Watch>,
    ready: VecDeque<TopicPartition>,
    /// The partition that has just left `ready`.
    turn: Option<TopicPartition>,
    queued: Vec<FetchedPartition>,
    is_active: bool,
}

/// A partition in a follower's session.
struct Watch {
    position: FetchPosition,
    /// The leader has answered this position, and sends nothing more until it receives another one.
    spent: bool,
    /// In [`Session::ready`].
    is_ready: bool,
    /// In [`Sessions::later`].
    is_later: bool,
    /// Records have carried the watermarks since then, so more records will probably follow.
    is_busy: bool,
    /// The watermarks that were sent last, and the present ones.
    sent: (Offset, Offset),
    due: (Offset, Offset),
    bytes: usize,
}

/// Nothing was sent yet.
const NOTHING: (Offset, Offset) = (Offset(-1), Offset(-1));

impl Sessions {
    /// Handles a request without its positions: the session, and the partitions that it no longer
    /// fetches. [`Sessions::move_position`] follows for each position.
    pub(crate) fn open(&mut self, part: &SessionPart) {
        if part.begins {
            self.close(part.key);
        }
        // If the follower's limit is 0, it gets one batch at a time. If it is very high, it gets what fits in a frame.
        let max_bytes = (part.max_bytes as usize).clamp(1, REPLICA_ANSWER);
        let session = self.by_key.entry(part.key).or_insert_with(|| Session {
            sequence: part.sequence,
            broker_epoch: part.broker_epoch,
            max_bytes,
            outstanding: 0,
            partitions: FxHashMap::default(),
            ready: VecDeque::new(),
            turn: None,
            queued: Vec::new(),
            is_active: false,
        });
        session.sequence = part.sequence;
        session.broker_epoch = part.broker_epoch;
        session.max_bytes = max_bytes;
        for &id in &part.forgotten {
            if let Some(watch) = session.partitions.remove(&id) {
                session.outstanding -= watch.bytes;
                unwatch(&mut self.watchers, id, part.key);
            }
        }
        if !part.forgotten.is_empty() {
            // The bytes of these partitions no longer count, so others may continue.
            self.activate(part.key);
        }
    }

    /// The follower has a new position. Returns the fetch for the leader's replica.
    pub(crate) fn move_position(
        &mut self,
        key: SessionKey,
        fetch: PartitionFetch,
    ) -> Option<Fetch> {
        let session = self.by_key.get_mut(&key)?;
        let PartitionFetch { id, position } = fetch;
        let is_full = session.partitions.len() >= SESSION_PARTITIONS;
        match session.partitions.get_mut(&id) {
            Some(watch) => {
                session.outstanding -= std::mem::take(&mut watch.bytes);
                watch.position = position;
                watch.spent = false;
            }
            None if is_full => return None,
            None => {
                session.partitions.insert(id, Watch::at(position));
                self.watchers.entry(id).or_default().push(key);
            }
        }
        // The bytes of the old position no longer count, so waiting partitions may continue.
        self.activate(key);
        let broker_epoch = self.by_key.get(&key)?.broker_epoch;
        Some(Fetch { follower: key.peer, broker_epoch, position })
    }

    /// A partition has new records or watermarks: its waiting fetches are handled again.
    pub(crate) fn changed(&mut self, id: TopicPartition) {
        let mut index = 0;
        while let Some(&key) = self.watchers.get(&id).and_then(|keys| keys.get(index)) {
            self.make_ready(key, id);
            index += 1;
        }
    }

    /// Ends every session of `peer`.
    pub(crate) fn drop_peer(&mut self, peer: NodeId) {
        let keys: Vec<_> = self.by_key.keys().filter(|key| key.peer == peer).copied().collect();
        keys.into_iter().for_each(|key| self.close(key));
    }

    /// The next waiting fetch to handle again, if its session has room for more bytes.
    pub(crate) fn next_ready(&mut self) -> Option<(TopicPartition, Fetch)> {
        for &key in &self.active {
            let Some(session) = self.by_key.get_mut(&key) else { continue };
            while session.has_room()
                && let Some(id) = session.ready.pop_front()
            {
                let Some(watch) = session.partitions.get_mut(&id) else { continue };
                watch.is_ready = false;
                if watch.spent {
                    continue;
                }
                let (broker_epoch, position) = (session.broker_epoch, watch.position);
                session.turn = Some(id);
                return Some((id, Fetch { follower: key.peer, broker_epoch, position }));
            }
        }
        None
    }

    /// The number of bytes that may now be read for `follower` from this partition. With 0 the
    /// fetch waits until there is room. Partitions take turns, so that those with a backlog do not starve the others.
    pub(crate) fn room(&mut self, follower: NodeId, id: TopicPartition) -> usize {
        let Some(key) = self.key_of(follower, id) else { return 0 };
        let Some(session) = self.by_key.get_mut(&key) else { return 0 };
        let is_next = session.turn.take() == Some(id) || session.ready.is_empty();
        if is_next && session.has_room() {
            return session.max_bytes - session.outstanding;
        }
        self.make_ready(key, id);
        0
    }

    /// Queues a response that spends the position.
    pub(crate) fn respond(
        &mut self,
        follower: NodeId,
        id: TopicPartition,
        position: FetchPosition,
        outcome: FetchOutcome<Option<Records>>,
    ) {
        let Some(key) = self.key_of(follower, id) else { return };
        let Some(session) = self.by_key.get_mut(&key) else { return };
        let Some(watch) = session.partitions.get_mut(&id) else { return };
        if watch.position != position {
            return;
        }
        session.outstanding -= std::mem::take(&mut watch.bytes);
        if let FetchOutcome::Records { records, high_watermark, log_start } = &outcome {
            watch.sent = (*high_watermark, *log_start);
            watch.due = watch.sent;
            watch.is_busy = watch.is_later;
            watch.bytes = records.as_ref().map_or(0, |records| records.bytes.len());
        }
        session.outstanding += watch.bytes;
        watch.spent = true;
        session.queued.push(FetchedPartition { id, position, outcome });
        self.activate(key);
    }

    /// Records are being read for `follower`. The position is spent, and [`Sessions::respond`]
    /// follows.
    pub(crate) fn reading(&mut self, follower: NodeId, id: TopicPartition, bytes: usize) {
        let Some(key) = self.key_of(follower, id) else { return };
        let Some(session) = self.by_key.get_mut(&key) else { return };
        if let Some(watch) = session.partitions.get_mut(&id) {
            session.outstanding = session.outstanding - watch.bytes + bytes;
            watch.bytes = bytes;
            watch.spent = true;
        }
    }

    /// The follower has all records. If it does not have these watermarks, they are sent soon.
    /// Returns whether that is the case.
    pub(crate) fn queue_watermark(
        &mut self,
        follower: NodeId,
        id: TopicPartition,
        high_watermark: Offset,
        log_start: Offset,
    ) -> bool {
        let Some(key) = self.key_of(follower, id) else { return false };
        let watch = self.by_key.get_mut(&key).and_then(|session| session.partitions.get_mut(&id));
        let Some(watch) = watch else { return false };
        watch.due = (high_watermark, log_start);
        if watch.due == watch.sent {
            return false;
        }
        if !watch.is_later {
            watch.is_later = true;
            self.later.push((key, id));
        }
        true
    }

    /// Queues the delayed watermarks that were not sent with records in the meantime. Those of busy
    /// partitions wait for the next call; returns whether there are any.
    pub(crate) fn flush_watermarks(&mut self) -> bool {
        for (key, id) in std::mem::take(&mut self.later) {
            let Some(session) = self.by_key.get_mut(&key) else { continue };
            let Some(watch) = session.partitions.get_mut(&id) else { continue };
            if std::mem::take(&mut watch.is_busy) {
                self.later.push((key, id));
                continue;
            }
            watch.is_later = false;
            if watch.spent || watch.due == watch.sent {
                continue;
            }
            watch.sent = watch.due;
            let (high_watermark, log_start) = watch.due;
            let outcome = FetchOutcome::Records { records: None, high_watermark, log_start };
            session.queued.push(FetchedPartition { id, position: watch.position, outcome });
            self.activate(key);
        }
        !self.later.is_empty()
    }

    /// The queued responses, by follower.
    pub(crate) fn take_answers(&mut self) -> Vec<(NodeId, ReplicaFetched)> {
        let mut answers = Vec::new();
        for key in std::mem::take(&mut self.active) {
            let Some(session) = self.by_key.get_mut(&key) else { continue };
            session.is_active = false;
            if !session.queued.is_empty() {
                let mut queued = std::mem::take(&mut session.queued).into_iter().peekable();
                while queued.peek().is_some() {
                    let answer = ReplicaFetched {
                        fetcher: key.fetcher,
                        sequence: session.sequence,
                        unknown_session: false,
                        partitions: take_one_message(&mut queued),
                    };
                    answers.push((key.peer, answer));
                }
            }
        }
        answers
    }

    /// A response could not be sent, so the session ends. The response to the follower's next
    /// request reports an unknown session.
    pub(crate) fn close(&mut self, key: SessionKey) {
        if let Some(session) = self.by_key.remove(&key) {
            session.partitions.keys().for_each(|&id| unwatch(&mut self.watchers, id, key));
        }
    }

    fn make_ready(&mut self, key: SessionKey, id: TopicPartition) {
        let Some(session) = self.by_key.get_mut(&key) else { return };
        let Some(watch) = session.partitions.get_mut(&id) else { return };
        if !watch.spent && !watch.is_ready {
            watch.is_ready = true;
            session.ready.push_back(id);
            self.activate(key);
        }
    }

    fn activate(&mut self, key: SessionKey) {
        if let Some(session) = self.by_key.get_mut(&key)
            && !session.is_active
        {
            session.is_active = true;
            self.active.push(key);
        }
    }

    fn key_of(&self, follower: NodeId, id: TopicPartition) -> Option<SessionKey> {
        self.watchers.get(&id)?.iter().find(|key| key.peer == follower).copied()
    }
}

impl Session {
    fn has_room(&self) -> bool {
        self.outstanding < self.max_bytes
    }
}

impl Watch {
    fn at(position: FetchPosition) -> Watch {
        Watch {
            position,
            spent: false,
            is_ready: false,
            is_later: false,
            is_busy: false,
            sent: NOTHING,
            due: NOTHING,
            bytes: 0,
        }
    }
}

fn unwatch(
    watchers: &mut FxHashMap<TopicPartition, Vec<SessionKey>>,
    id: TopicPartition,
    key: SessionKey,
) {
    if let Some(keys) = watchers.get_mut(&id) {
        keys.retain(|&watcher| watcher != key);
        if keys.is_empty() {
            watchers.remove(&id);
        }
    }
}

/// The next responses, as many as fit into one header. It has room for the producers of three partitions at their limit, and
/// one partition has at most twice as many, if it has that many open transactions.
fn take_one_message(queued: impl Iterator<Item = FetchedPartition>) -> Vec<FetchedPartition> {
    let mut taken = Vec::new();
    let mut producer_count = 0;
    for partition in queued.take(MESSAGE_PARTITIONS) {
        if let FetchOutcome::OutOfRangeWithProducers { producers, .. } = &partition.outcome {
            producer_count += producers.len();
        }
        taken.push(partition);
        if producer_count >= MAX_PRODUCERS {
            break;
        }
    }
    taken
}
