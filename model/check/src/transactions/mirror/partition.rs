//! Replicas of a partition with their logs, and a consumer of committed records that reads from them.

use kraft_model::log::Log;
use kraft_model::replica::{
    Acks, Appended, BatchKind, Effect, Event, Fetch, Fetched, Origin, Producers, Replica,
};
use kraft_model::{BrokerEpoch, ErrorCode, LeaderEpoch, NodeId, Offset, TopicPartition};

use super::super::records::view;
use super::log::{Batch, BatchLog, Batches};
use crate::Mutated;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Host {
    pub replica: Replica<Mutated>,
    pub log: BatchLog,
}

/// The results of produce requests, each after the id of its request.
pub(super) type Produced = Vec<(u64, Result<Appended, ErrorCode>)>;

impl Host {
    /// An empty replica. Broker 0 is the leader.
    pub(super) fn new(rules: Mutated, me: NodeId, replicas: i32) -> Host {
        let replica =
            Replica::new(rules, TopicPartition::default(), me, Offset::ZERO, Producers::default());
        let mut host = Host { replica, log: BatchLog::default() };
        host.learn(LeaderEpoch(0), NodeId(0), replicas);
        host
    }

    pub(super) fn step(&mut self, event: Event<Batches>) -> Vec<Effect> {
        let mut effects = Vec::new();
        self.replica.step(&mut self.log, event, &mut effects);
        self.replica.forget_irrelevant_state(false);
        effects
    }

    pub(super) fn learn(&mut self, epoch: LeaderEpoch, leader: NodeId, replicas: i32) -> Produced {
        produced(&self.step(Event::View(Box::new(view(epoch, leader, replicas)))))
    }

    pub(super) fn append(&mut self, request: u64, batch: Batch, origin: Origin) -> Produced {
        let batch = Batches(vec![batch]);
        produced(&self.step(Event::Append { request, batch, acks: Acks::All, origin }))
    }

    /// The batches that a consumer of committed records returns from one response with this range. It skips those of
    /// a producer from the first offset of an aborted transaction to the next abort marker.
    pub(super) fn consume(&self, from: Offset, below: Offset) -> Vec<Batch> {
        let (mut aborted, mut skipped) = (self.log.aborted(from, below), Vec::new());
        let mut batches = self.log.read(from, below).0;
        batches.retain(|Batch { header, .. }| {
            skipped
                .extend(aborted.extract_if(.., |it| it.first < header.end).map(|it| it.producer));
            let Some(batch) = header.producer else { return true };
            match batch.kind {
                BatchKind::Plain => true,
                BatchKind::Transactional => !skipped.contains(&batch.id),
                BatchKind::Marker(marker) => {
                    skipped.retain(|&id| marker.commits || id != batch.id);
                    false
                }
            }
        });
        batches
    }
}

/// Two replicas, both in sync.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Replicas {
    pub leader: Host,
    pub follower: Host,
}

impl Replicas {
    pub(super) fn new(rules: Mutated) -> Replicas {
        Replicas {
            leader: Host::new(rules, NodeId(0), 2),
            follower: Host::new(rules, NodeId(1), 2),
        }
    }

    pub(super) fn hosts(&self) -> [&Host; 2] {
        [&self.leader, &self.follower]
    }

    /// One fetch of the follower, and its response.
    pub(super) fn fetch(&mut self) -> Produced {
        let Some((leader, position)) = self.follower.replica.fetching() else { return Vec::new() };
        let fetch =
            Fetch { follower: NodeId(1 - leader.0), broker_epoch: BrokerEpoch(0), position };
        let effects = self.leader.step(Event::Fetch(fetch));
        for effect in &effects {
            if let Effect::FetchResponse { outcome, .. } = effect {
                let log = &self.leader.log;
                let outcome = outcome.map(&mut |&from| log.read(from, log.end()));
                self.follower
                    .step(Event::Fetched { leader, answer: Fetched { position, outcome } });
            }
        }
        produced(&effects)
    }

    /// The follower becomes the leader, with the records that it has.
    pub(super) fn elect(&mut self) -> Produced {
        let epoch = LeaderEpoch(self.leader.replica.leader_epoch().0 + 1);
        std::mem::swap(&mut self.leader, &mut self.follower);
        self.leader.learn(epoch, NodeId(epoch.0 % 2), 2);
        self.follower.learn(epoch, NodeId(epoch.0 % 2), 2)
    }
}

pub(super) fn produced(effects: &[Effect]) -> Produced {
    let responses = effects.iter().filter_map(|effect| match *effect {
        Effect::ProduceResponse { request, result } => Some((request, result)),
        _ => None,
    });
    responses.collect()
}
