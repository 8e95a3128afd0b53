//! How a trace records the replica machine.

use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};

use super::role::{Leader, Role};
use super::{DataLog, Effect, Effects, EndedTransaction, Event, Fetched, Producers, Replica};
use crate::digest::Digest;
use crate::machine::Machine;
use crate::traced::{BatchSummary, ExtentLog, RecordedLog, Replayable, Traced};
use crate::{NodeId, Offset, Rules, TopicPartition};

/// The arguments with which the machine is created.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Start {
    pub id: TopicPartition,
    /// The topic's name, for readers of the trace.
    pub topic: String,
    pub me: NodeId,
    pub high_watermark: Offset,
    pub producers: Producers,
    pub ending: Vec<EndedTransaction>,
}

impl<R: Rules, L: DataLog + RecordedLog> Machine<L> for Replica<R> {
    type Event = Event<L::Batch>;
    type Effect = Effect;

    #[inline]
    fn step(&mut self, log: &mut L, event: Event<L::Batch>, fx: &mut Effects) {
        Replica::step(self, log, event, fx);
    }
}

impl<R: Rules, L: DataLog + RecordedLog> Traced<L> for Replica<R> {
    type Input = Event<BatchSummary>;

    fn input(event: &Event<L::Batch>) -> Event<BatchSummary> {
        event.map(&mut |batch| L::extents(batch))
    }

    fn digest_effects(fx: &[Effect]) -> u64 {
        Digest::of(fx)
    }

    fn hash_state(&self, is_thorough: bool, digest: &mut Digest) {
        Replica::hash_state(self, is_thorough, digest);
    }

    fn weight(&self) -> usize {
        Replica::weight(self)
    }
}

impl<R: Rules> Replayable<R> for Replica<R> {
    type Start = Start;

    fn name(start: &Start) -> String {
        format!("{}-{}", start.topic, start.id.partition)
    }

    fn begin(rules: R, start: Start, _: &mut ExtentLog) -> Replica<R> {
        let Start { id, topic: _, me, high_watermark, producers, ending } = start;
        Replica::new(rules, id, me, high_watermark, producers).with_ending(ending)
    }
}

impl<R: Rules> Replica<R> {
    /// Hashes everything except the rules, for the digests of a trace. Of producers and waiting
    /// requests it hashes only the number, unless `thorough`.
    pub(crate) fn hash_state(&self, thorough: bool, hasher: &mut impl Hasher) {
        let Replica {
            rules: _,
            id,
            me,
            view,
            role,
            high_watermark,
            producers,
            ending,
            followers,
            health,
            is_mirror,
        } = self;
        (id, me, view, high_watermark, ending, followers, health, is_mirror).hash(hasher);
        match role {
            Role::Leader(Leader { epoch_start, proposal, .. }) if !thorough => {
                (epoch_start, proposal).hash(hasher);
            }
            role => role.hash(hasher),
        }
        (producers.len(), self.waiting_requests()).hash(hasher);
        if thorough {
            producers.hash(hasher);
        }
    }

    /// Roughly how much a thorough digest has to hash.
    pub(crate) fn weight(&self) -> usize {
        self.producers.len() + self.waiting_requests()
    }
}

impl<B> Event<B> {
    /// The same event with `f(batch)` in place of each batch.
    pub fn map<C>(&self, f: &mut impl FnMut(&B) -> C) -> Event<C> {
        match self {
            Event::View(view) => Event::View(view.clone()),
            Event::Append { request, batch, acks, origin } => {
                Event::Append { request: *request, batch: f(batch), acks: *acks, origin: *origin }
            }
            Event::RequestExpired(request) => Event::RequestExpired(*request),
            Event::Fetch(fetch) => Event::Fetch(*fetch),
            Event::Fetched { leader, answer } => {
                let Fetched { position, outcome } = answer;
                let answer = Fetched { position: *position, outcome: outcome.map(f) };
                Event::Fetched { leader: *leader, answer }
            }
            Event::FetchFailed { leader, position } => {
                Event::FetchFailed { leader: *leader, position: *position }
            }
            Event::AlterPartitionResponse { leader_epoch, partition_epoch, answer } => {
                Event::AlterPartitionResponse {
                    leader_epoch: *leader_epoch,
                    partition_epoch: *partition_epoch,
                    answer: *answer,
                }
            }
            Event::FollowerSilent(follower) => Event::FollowerSilent(*follower),
            Event::Timeout(timer) => Event::Timeout(*timer),
            Event::Flushed(end) => Event::Flushed(*end),
            Event::StartMoved(start) => Event::StartMoved(*start),
            Event::ProducersChecked { now, expiration } => {
                Event::ProducersChecked { now: *now, expiration: *expiration }
            }
            Event::ReplicaRemoved => Event::ReplicaRemoved,
            &Event::Announced { producer, epoch, sequence } => {
                Event::Announced { producer, epoch, sequence }
            }
            Event::Damaged(is_damaged) => Event::Damaged(*is_damaged),
            Event::Repaired => Event::Repaired,
            Event::Mirrors(is_mirror) => Event::Mirrors(*is_mirror),
            &Event::Objection { follower, broker_epoch, objection } => {
                Event::Objection { follower, broker_epoch, objection }
            }
            &Event::Overruled { leader, objection } => Event::Overruled { leader, objection },
        }
    }
}
