//! The partition of `__consumer_offsets` in which the group of the producers stores its offsets. The record of
//! transaction `n` is a commit of offset `n + 1`.

use kraft_model::coordinator::Fold;
use kraft_model::group::{
    Caller, CommitInTransaction, CommitOffsets, Effect, Event, GroupConfig, GroupCoordinator,
    GroupState, OffsetToCommit, Record, Request, Response,
};
use kraft_model::replica::small_log::{SmallKind, SmallRecord};
use kraft_model::replica::{Marker, Origin, ProducerStanding};
use kraft_model::transaction::Outcome;
use kraft_model::{Epoch, Offset, TopicId};

use super::answer::{Answer, Found, Written};
use super::bounds::{TRANSACTIONS, producer};
use crate::Mutated;

const GROUP: &str = "g";
const TOPIC: &str = "t";

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Offsets {
    machine: GroupCoordinator<Mutated>,
    pub log: Vec<Record>,
    epoch: i32,
    /// Whether there are other replicas.
    is_replicated: bool,
}

impl Offsets {
    pub fn new(rules: Mutated, is_replicated: bool) -> Offsets {
        let machine = GroupCoordinator::with_rules(GroupConfig::default(), 0, rules);
        let mut offsets = Offsets { machine, log: Vec::new(), epoch: 0, is_replicated };
        offsets.step(Event::Lead { epoch: Epoch(0), next: Offset(0) });
        offsets
    }

    pub fn end(&self) -> Offset {
        Offset(self.log.len() as i64)
    }

    pub fn committed(&self) -> Offset {
        self.machine.committed().end()
    }

    pub fn append(&mut self, id: u64, record: SmallRecord, origin: Origin) -> Vec<Answer> {
        let producer = producer(record.producer_epoch);
        let marker = |commits| Marker { commits, coordinator_epoch: record.value.into() };
        let request = match record.kind {
            SmallKind::Plain | SmallKind::Transactional => {
                let joined = match origin {
                    Origin::Joined { since, version } => Some((since, version)),
                    _ => None,
                };
                let commit = commit(i64::from(record.value) + 1);
                Request::CommitInTransaction(CommitInTransaction { producer, joined, commit })
            }
            end => {
                let marker = marker(end == SmallKind::Commit);
                Request::EndTransaction { producer, marker, origin }
            }
        };
        let mut answers = self.step(Event::Request { id, request, entropy: 0 });
        if !self.is_replicated {
            answers.extend(self.replicate());
        }
        answers
    }

    pub(crate) fn replicate(&mut self) -> Vec<Answer> {
        self.commit(self.end())
    }

    /// Another broker takes over with `kept` of the uncommitted records.
    pub fn fail_over(&mut self, rules: Mutated, kept: u8) -> Vec<Answer> {
        let answers = self.step(Event::LostLeadership);
        self.log.truncate(self.committed().0 as usize + usize::from(kept));
        self.machine = GroupCoordinator::with_rules(GroupConfig::default(), 0, rules);
        self.commit(self.end());
        self.epoch += 1;
        self.step(Event::Lead { epoch: Epoch(self.epoch), next: self.end() });
        answers
    }

    fn commit(&mut self, end: Offset) -> Vec<Answer> {
        let base = self.committed();
        let records = self.log[base.0 as usize..end.0 as usize].to_vec();
        self.step(Event::Committed { base, records, end })
    }

    fn step(&mut self, event: Event) -> Vec<Answer> {
        let mut effects = Vec::new();
        self.machine.step(event, &mut effects);
        let mut answers = Vec::new();
        for effect in effects {
            match effect {
                Effect::Append { records, .. } => self.log.extend(records),
                Effect::Reply { id, response } => answers.push(match response {
                    Response::CommitOffsets(result) => Answer::Response(id, result.map(drop)),
                    Response::EndTransaction(result) => Answer::Response(id, result),
                    Response::JoinTransaction { since, coordinator_epoch } => {
                        let standing =
                            ProducerStanding { opens: true, end: since, coordinator_epoch };
                        Answer::Join(id as u8, standing)
                    }
                    _ => Answer::Response(id, Err(kraft_model::ErrorCode::NotCoordinator)),
                }),
                Effect::Violation(_) => answers.push(Answer::Violation),
                _ => {}
            }
        }
        answers
    }

    /// From the log alone.
    pub fn found(&self) -> Found {
        let mut written = [Written::Nothing; TRANSACTIONS];
        let (mut order, mut counts) = (Vec::new(), None);
        for (at, record) in (0..).map(Offset).zip(&self.log) {
            match record {
                Record::PendingOffset { stored, .. } => {
                    let transaction = (stored.committed.offset.0 - 1) as usize;
                    written[transaction] = Written::Open;
                    order.push(transaction);
                }
                Record::Ended { marker, .. } => {
                    let outcome = if marker.commits { Outcome::Commit } else { Outcome::Abort };
                    let open = (0..).zip(&mut written).filter(|(_, it)| **it == Written::Open);
                    for (transaction, written) in open {
                        *written = Written::Ended(outcome);
                        if marker.commits && at < self.committed() {
                            counts = Some(transaction + 1);
                        }
                    }
                }
                _ => {}
            }
        }
        let stored = offset(self.machine.committed());
        // A commit whose response was lost comes again.
        Found { written, is_sorted: order.is_sorted(), is_stable: stored == counts }
    }
}

fn offset(state: &GroupState) -> Option<i64> {
    state.offset(GROUP, TOPIC, 0).map(|stored| stored.committed.offset.0)
}

fn commit(offset: i64) -> CommitOffsets {
    let caller =
        Caller { group: GROUP.to_owned(), member: String::new(), instance: None, generation: -1 };
    let offset = OffsetToCommit {
        topic: TOPIC.to_owned(),
        topic_id: TopicId(7),
        partition: 0,
        offset: Offset(offset),
        leader_epoch: None,
        metadata: String::new(),
    };
    CommitOffsets { accepted: 0, caller, version: i16::MAX, retention: None, offsets: vec![offset] }
}
