//! A partition with records: the leader's replica and its log.

use std::hash::{Hash, Hasher};

use kraft_model::invariant::replica::last_stable;
use kraft_model::log::Log;
use kraft_model::metadata::Partition as Metadata;
use kraft_model::replica::small_log::{SmallBatch, SmallKind, SmallLog, SmallRecord};
use kraft_model::replica::{
    Acks, DataLog, Effect, Event, Fetch, FetchOutcome, FetchPosition, Fetched, Origin,
    ProducerStanding, Replica, View,
};
use kraft_model::transaction::Outcome;
use kraft_model::{BrokerEpoch, LeaderEpoch, NodeId, Offset, PartitionEpoch, TopicPartition};

use super::answer::{Answer, Found, Written};
use super::bounds::{PRODUCER, TRANSACTIONS, producer};
use crate::Mutated;

/// The leader has this number, whichever broker it is.
const LEADER: NodeId = NodeId(0);
const FOLLOWER: NodeId = NodeId(1);

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Records {
    pub replica: Replica<Mutated>,
    pub log: SmallLog,
    pub found: Found,
}

impl Hash for Records {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.replica.hash_variable_state(state);
        self.log.hash(state);
    }
}

impl Records {
    /// An empty log with this number of replicas.
    pub fn new(rules: Mutated, replicas: i32) -> Records {
        let (id, start) = (TopicPartition::default(), Offset(0));
        let replica = Replica::new(rules, id, LEADER, start, Default::default());
        let mut records = Records { replica, log: SmallLog::default(), found: Found::default() };
        records.step(Event::View(Box::new(view(LeaderEpoch(0), LEADER, replicas))));
        records
    }

    pub(crate) fn standing(&self, epoch: u8) -> ProducerStanding {
        self.replica.producers().standing(PRODUCER, producer(epoch).epoch)
    }

    pub fn end(&self) -> Offset {
        self.log.end()
    }

    pub fn committed(&self) -> Offset {
        self.replica.high_watermark()
    }

    pub fn append(&mut self, request: u64, record: SmallRecord, origin: Origin) -> Vec<Answer> {
        let batch = SmallBatch { base: 0, records: [record].into_iter().collect() };
        answers(self.step(Event::Append { request, batch, acks: Acks::All, origin }))
    }

    fn step(&mut self, event: Event<SmallBatch>) -> Vec<Effect> {
        let mut effects = Vec::new();
        self.replica.step(&mut self.log, event, &mut effects);
        self.replica.forget_irrelevant_state(false);
        let all = self.log.read(Offset(0));
        let stable = last_stable(SmallLog::headers(&all), self.committed());
        self.found = Found {
            written: self.written(),
            is_sorted: self.transactions().is_sorted_by(|one, next| one < next),
            is_stable: self.replica.last_stable() == stable,
        };
        effects
    }

    /// The follower has fetched all records.
    pub(crate) fn replicate(&mut self) -> Vec<Answer> {
        let position = FetchPosition {
            leader_epoch: self.replica.leader_epoch(),
            offset: self.log.end(),
            last_epoch: LeaderEpoch(self.log.last_epoch()),
            log_start: Offset(0),
        };
        let (follower, broker_epoch) = (FOLLOWER, BrokerEpoch(0));
        answers(self.step(Event::Fetch(Fetch { follower, broker_epoch, position })))
    }

    pub fn fail_over(&mut self, rules: Mutated, kept: u8) -> Vec<Answer> {
        let epoch = self.replica.leader_epoch();
        let mut records = self.log.read(Offset(0));
        let end = self.committed().0 as usize + usize::from(kept);
        records.records = records.records.iter().take(end).copied().collect();
        let mut next = Records::new(rules, 2);
        let effects = next.step(Event::View(Box::new(view(after(epoch), FOLLOWER, 2))));
        let position = effects.into_iter().find_map(|effect| match effect {
            Effect::Fetch { position, .. } => Some(position),
            _ => None,
        });
        if let Some(position) = position {
            let (high_watermark, log_start) = (self.committed(), Offset(0));
            let outcome = FetchOutcome::Records { records, high_watermark, log_start };
            let answer = Fetched { position, outcome };
            next.step(Event::Fetched { leader: FOLLOWER, answer });
        }
        next.step(Event::View(Box::new(view(after(after(epoch)), LEADER, 2))));
        let effects = self.step(Event::View(Box::new(view(after(epoch), FOLLOWER, 2))));
        *self = next;
        answers(effects)
    }

    /// The state of each transaction's record in the log, independently of the replica's own state.
    fn written(&self) -> [Written; TRANSACTIONS] {
        let mut all = [Written::Nothing; TRANSACTIONS];
        for record in self.log.records() {
            match outcome(record) {
                None => all[usize::from(record.value)] = Written::Open,
                Some(outcome) => {
                    all.iter_mut().filter(|written| **written == Written::Open).for_each(
                        |written| {
                            *written = Written::Ended(outcome);
                        },
                    );
                }
            }
        }
        all
    }

    /// The transactions of the records that are not markers, in the order of the log.
    fn transactions(&self) -> impl Iterator<Item = u8> + '_ {
        let records = self.log.records().iter().filter(|record| outcome(record).is_none());
        records.map(|record| record.value)
    }
}

fn after(epoch: LeaderEpoch) -> LeaderEpoch {
    LeaderEpoch(epoch.0 + 1)
}

fn outcome(record: &SmallRecord) -> Option<Outcome> {
    match record.kind {
        SmallKind::Plain | SmallKind::Transactional => None,
        SmallKind::Commit => Some(Outcome::Commit),
        SmallKind::Abort => Some(Outcome::Abort),
    }
}

pub(super) fn view(epoch: LeaderEpoch, leader: NodeId, replicas: i32) -> View {
    let nodes = || (0..replicas).map(NodeId);
    View {
        partition: Metadata {
            replicas: nodes().collect(),
            isr: nodes().collect(),
            leader: Some(leader),
            leader_epoch: epoch,
            partition_epoch: PartitionEpoch(epoch.0),
            ..Metadata::default()
        },
        min_isr: replicas,
        brokers: nodes().map(|node| (node, BrokerEpoch(0), true)).collect(),
        flush_before_ack: false,
    }
}

fn answers(effects: Vec<Effect>) -> Vec<Answer> {
    let answers = effects.into_iter().filter_map(|effect| match effect {
        Effect::ProduceResponse { request, result } => {
            Some(Answer::Response(request, result.map(drop)))
        }
        Effect::Violation(_) | Effect::Reject { .. } => Some(Answer::Violation),
        _ => None,
    });
    answers.collect()
}
