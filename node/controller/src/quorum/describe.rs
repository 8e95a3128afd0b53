//! The response to DescribeQuorum.

use std::collections::BTreeMap;

use kraft_base::quorum_view::{QuorumView, VoterView};
use kraft_model::collect::IndirectSort;
use kraft_model::log::Log;
use kraft_model::raft::Fetch;
use kraft_model::{DirectoryId, NodeId, Offset, ReplicaKey};
use kraft_storage::VoterEndpoint;
use kraft_storage::clock::now_ms;

use super::QuorumActor;

/// An observer without a fetch in this time is left out (Kafka's value).
const OBSERVER_TIME_MS: i64 = 300_000;

/// The last fetch of each replica of the metadata log. Only for display.
#[derive(Default)]
pub(super) struct Progress {
    replicas: BTreeMap<NodeId, Seen>,
}

#[derive(Clone, Copy)]
struct Seen {
    directory: DirectoryId,
    end: Offset,
    last_fetch_ms: i64,
    last_caught_up_ms: i64,
}

impl Progress {
    pub(super) fn fetched(&mut self, fetch: &Fetch, leader_end: Offset) {
        let now = now_ms();
        let ReplicaKey { id, directory } = fetch.replica;
        let new = Seen { directory, end: fetch.offset, last_fetch_ms: now, last_caught_up_ms: -1 };
        let seen = self.replicas.entry(id).or_insert(new);
        if seen.directory != directory {
            *seen = new;
        }
        seen.end = fetch.offset;
        seen.last_fetch_ms = now;
        if fetch.offset >= leader_end {
            seen.last_caught_up_ms = now;
        }
    }
}

impl Progress {
    pub(super) fn forget(&mut self, node: NodeId) {
        self.replicas.remove(&node);
    }
}

impl QuorumActor {
    pub(super) fn describe(&self) -> QuorumView {
        let leads = self.quorum.is_leader();
        let mut voters: Vec<VoterView> =
            self.quorum.voters().iter().map(|key| self.replica_view(*key, leads)).collect();
        voters.indirect_sort_by_key(|voter| voter.id);
        let recent = now_ms() - OBSERVER_TIME_MS;
        let observers = self.progress.replicas.iter();
        let observers = observers.filter(|(_, seen)| leads && seen.last_fetch_ms >= recent);
        let observers = observers.map(|(&id, seen)| ReplicaKey { id, directory: seen.directory });
        let observers = observers.filter(|key| !self.is_voter(*key));
        QuorumView {
            leader: self.quorum.leader(),
            epoch: self.quorum.epoch(),
            high_watermark: self.quorum.high_watermark(),
            voters,
            observers: observers.map(|key| self.replica_view(key, leads)).collect(),
        }
    }

    /// Whether the replica is a voter. Static voters may have no directory id in the configuration.
    fn is_voter(&self, key: ReplicaKey) -> bool {
        let mut voters = self.quorum.voters().iter();
        voters.any(|v| *v == key || v.id == key.id && v.directory.is_zero())
    }

    /// The endpoints of a replica. The log contains those of the voters, the links those of other
    /// nodes.
    fn endpoints(&self, key: ReplicaKey) -> Vec<VoterEndpoint> {
        let named = self.log.voters().iter().find(|voter| voter.key == key);
        if let Some(voter) = named {
            return voter.endpoints.clone();
        }
        if key.id == self.me.id {
            return self.endpoints.clone();
        }
        let Some((true, (host, port))) = self.discovery.of(key.id) else { return Vec::new() };
        let name = self.config.controller_listeners.first().cloned().unwrap_or_default();
        vec![VoterEndpoint { name, host: host.clone(), port: *port }]
    }

    fn replica_view(&self, key: ReplicaKey, leads: bool) -> VoterView {
        let unknown = VoterView {
            id: key.id,
            directory: key.directory,
            end: Offset(-1),
            last_fetch_ms: -1,
            last_caught_up_ms: -1,
            controller: key.id == self.me.id && self.config.roles.controller
                || self.is_controller(key.id)
                || self.discovery.of(key.id).is_some_and(|(is_controller, _)| *is_controller),
            endpoints: self.endpoints(key),
        };
        if !leads {
            return unknown;
        }
        if key.id == self.me.id {
            let (directory, now) = (self.me.directory, now_ms());
            let end = self.log.end();
            return VoterView {
                directory,
                end,
                last_fetch_ms: now,
                last_caught_up_ms: now,
                ..unknown
            };
        }
        let seen = self.progress.replicas.get(&key.id);
        match seen.filter(|seen| key.directory.is_zero() || seen.directory == key.directory) {
            Some(seen) => VoterView {
                directory: seen.directory,
                end: seen.end,
                last_fetch_ms: seen.last_fetch_ms,
                last_caught_up_ms: seen.last_caught_up_ms,
                ..unknown
            },
            None => unknown,
        }
    }
}
