//! Passes replication messages of other brokers from the links to the shards.

mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use kraft_base::limits::FETCHERS_PER_PEER;
use kraft_model::{NodeId, TopicId, TopicPartition};
use kraft_peer::{
    CleanPoint, LinkId, PartitionFetch, Repair, ReplicaFetch, ReplicaFetched, Supply,
};
use kraft_records::Records;

use super::command::{
    Command, HighWatermarks, MetadataCommand, RepairCommand, ReplicationCommand, UpkeepCommand,
};
use super::handle::{ShardHandle, shard_of};
use crate::replication::{FollowerActivity, Sequences, SessionKey, split};
pub use requests::Answering;
use requests::{BrokerQuestions, PeerRequests};

/// Passes replication messages to the shards. Links call it on their own threads, also before the
/// shards have opened their logs: until then the queues store the messages.
pub struct ReplicationRouter {
    pub(super) shards: Vec<ShardHandle>,
    pub(super) watermarks: PeerRequests<HighWatermarks>,
    pub(super) questions: BrokerQuestions,
    pub(super) activity: FollowerActivity,
    /// Locked until all shards have their commands. So the end of a link and a request on another
    /// link with the same broker reach all shards in the same order.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The links that are up: up to two with each broker.
    links: BTreeSet<(NodeId, LinkId)>,
    sequences: Sequences,
    /// The link on which each session has begun.
    begun_on: BTreeMap<SessionKey, Option<LinkId>>,
}

impl ReplicationRouter {
    pub(super) fn new(shards: Vec<ShardHandle>) -> ReplicationRouter {
        let (watermarks, questions, activity) = Default::default();
        ReplicationRouter { shards, watermarks, questions, activity, state: Mutex::default() }
    }

    /// Passes a follower's request to the shards. Returns a response if the follower must begin a
    /// new session.
    #[must_use = "the follower waits for the response"]
    pub fn fetch(&self, peer: NodeId, request: ReplicaFetch) -> Option<ReplicaFetched> {
        self.fetch_on(None, peer, request)
    }

    /// As [`ReplicationRouter::fetch`], for a request on this link. A session ends if it changes its link: when a second one
    /// comes up, the first request of the old session can arrive after that of the new one, and lack its newest partitions.
    #[must_use = "the follower waits for the response"]
    pub fn fetch_on(
        &self,
        link: Option<LinkId>,
        peer: NodeId,
        request: ReplicaFetch,
    ) -> Option<ReplicaFetched> {
        let (fetcher, sequence) = (request.fetcher, request.sequence);
        let key = SessionKey { peer, fetcher };
        let count = self.shards.len();
        let parts = split(peer, request, count, |id| shard_of(id, count));
        let mut state = self.state();
        let mut is_known = state.sequences.advance(key, sequence, FETCHERS_PER_PEER);
        if is_known && sequence == 0 {
            state.begun_on.insert(key, link);
        }
        is_known &= state.begun_on.get(&key) == Some(&link);
        if is_known {
            self.activity.note(peer, Instant::now());
            for (shard, part) in self.shards.iter().zip(parts) {
                let Some(part) = part else { continue };
                let bytes = part.partitions.len() * size_of::<PartitionFetch>();
                is_known &= shard.try_send(Command::ReplicaFetch(part), bytes).is_ok();
            }
        }
        if is_known {
            return None;
        }
        // A shard that has missed a part of the session would never respond to it.
        state.sequences.end(key);
        state.begun_on.remove(&key);
        let partitions = Vec::new();
        Some(ReplicaFetched { fetcher, sequence, unknown_session: true, partitions })
    }

    /// Passes the response of the leader `peer` to a shard.
    pub fn fetched(&self, peer: NodeId, answer: ReplicaFetched) {
        let Some(shard) = self.shards.get(answer.fetcher as usize) else {
            tracing::warn!(%peer, fetcher = answer.fetcher, "an answer for a fetcher that does not exist");
            return;
        };
        let ReplicaFetched { sequence, unknown_session, partitions, .. } = answer;
        if unknown_session {
            shard.deliver(Command::Replication(ReplicationCommand::UnknownSession {
                leader: peer,
                sequence,
            }));
        } else {
            shard.deliver(Command::Fetched { leader: peer, partitions });
        }
    }

    /// Passes the clean points of `peer` to the shards. Some may be lost, because `peer` repeats
    /// them.
    pub fn clean_points(&self, peer: NodeId, points: Vec<CleanPoint>) {
        let count = self.shards.len();
        for (index, shard) in self.shards.iter().enumerate() {
            let own = points.iter().filter(|point| shard_of(point.id, count) == index);
            let points: Vec<CleanPoint> = own.copied().collect();
            if !points.is_empty() {
                let bytes = points.len() * size_of::<CleanPoint>();
                let _ = shard
                    .try_send(Command::Upkeep(UpkeepCommand::CleanPoints { peer, points }), bytes);
            }
        }
    }

    /// Passes a message of another replica to the partition's shard. It may be lost, because `peer` repeats it.
    pub fn repair(&self, peer: NodeId, id: TopicPartition, repair: Repair<Records>) {
        let bytes = match &repair {
            Repair::Found { supply: Supply::Records(records), .. } => records.bytes.len(),
            _ => 0,
        };
        let shard = &self.shards[shard_of(id, self.shards.len())];
        let command = match repair {
            Repair::Purged(point) => {
                Command::Replication(ReplicationCommand::Purged(peer, id, point))
            }
            Repair::Adopted(point) => {
                Command::Replication(ReplicationCommand::Adopted(peer, id, point))
            }
            repair => Command::Repair(RepairCommand::Message { peer, id, repair }),
        };
        let _ = shard.try_send(command, bytes);
    }

    /// Users have deleted these topics. `is_skipped`: the next image is a snapshot from after that.
    pub fn topics_deleted(&self, topics: &[TopicId], is_skipped: bool) {
        let topics: Arc<[TopicId]> = topics.into();
        for shard in &self.shards {
            let command =
                MetadataCommand::TopicsDeleted { topics: Arc::clone(&topics), is_skipped };
            shard.deliver(Command::Metadata(command));
        }
    }

    /// There is a link to `peer`. There may be a second one, which the other side has opened.
    pub fn link_up(&self, peer: NodeId, link: LinkId) {
        let mut state = self.state();
        state.links.insert((peer, link));
        self.restart_sessions(&mut state, peer);
    }

    /// The link has closed, and messages on it are lost. If there is another link, new sessions
    /// begin on it.
    pub fn link_down(&self, peer: NodeId, link: LinkId) {
        let mut state = self.state();
        state.links.remove(&(peer, link));
        self.watermarks.forget(peer);
        self.questions.waiting.forget(peer);
        self.restart_sessions(&mut state, peer);
    }

    /// A response was not sent, so the follower must begin a new session. It learns this from the
    /// response to its next request.
    pub(super) fn end_session(&self, key: SessionKey) {
        self.state().sequences.end(key);
    }

    /// The sessions with `peer` end. If there is still a link, new ones begin.
    fn restart_sessions(&self, state: &mut State, peer: NodeId) {
        state.sequences.end_all_of(peer);
        state.begun_on.retain(|key, _| key.peer != peer);
        let is_linked = state.links.iter().any(|(other, _)| *other == peer);
        let command =
            if is_linked { ReplicationCommand::LinkUp } else { ReplicationCommand::LinkDown };
        self.shards.iter().for_each(|shard| shard.deliver(Command::Replication(command(peer))));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use kraft_model::BrokerEpoch;

    use super::*;

    #[test]
    fn a_late_beginning_on_another_link_is_not_continued() {
        let (shard, _commands) = ShardHandle::new();
        let router = ReplicationRouter::new(vec![shard]);
        let is_known = |link, sequence| {
            let request = ReplicaFetch {
                fetcher: 0,
                sequence,
                broker_epoch: BrokerEpoch(1),
                max_wait_ms: 0,
                max_bytes: 1,
                partitions: Vec::new(),
                forgotten: Vec::new(),
            };
            router.fetch_on(Some(LinkId(link)), NodeId(2), request).is_none()
        };
        assert_eq!([is_known(2, 0), is_known(1, 0), is_known(2, 1)], [true, true, false]);
        assert_eq!([is_known(2, 0), is_known(2, 1)], [true, true]);
    }
}
