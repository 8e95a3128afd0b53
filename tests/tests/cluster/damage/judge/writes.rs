//! Plain, idempotent and transactional producers. Each writes to all its cells with one request to each leader.

use std::collections::BTreeSet;

use bytes::{Bytes, BytesMut};
use kraft_tests::Cluster;
use kraft_tests::producer::Producer;
use kraft_tests::wire::{self, topic_name};
use proto_kafka::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use proto_kafka::messages::produce_request::{PartitionProduceData, TopicProduceData};
use proto_kafka::messages::*;
use proto_kafka::protocol::Request;
use proto_kafka::records::{
    Compression, Record, RecordBatchEncoder, RecordEncodeOptions, TimestampType,
};

use super::leaders::{by_leader, describe, no_error, text};
use super::ledger::Entry;
use super::run::{OTHERS, Run, Trial, Trials, any, call, find};

const NOT_LEADER_OR_FOLLOWER: i16 = 6;
/// A wrong sequence number, a wrong epoch, an unknown producer, an invalid record: no client retries after these.
const FATAL: [i16; 4] = [45, 47, 59, 87];

/// A record to write.
#[derive(Clone, Copy)]
pub enum Key {
    /// Compaction never removes it.
    Unique,
    Put(&'static str),
    Delete(&'static str),
}

pub struct Author {
    producer: Producer,
    transaction: Option<Transaction>,
}

struct Transaction {
    id: TransactionalId,
    topics: BTreeSet<String>,
    commits: bool,
}

pub const PLAIN: Author = Author { producer: Producer::NONE, transaction: None };

/// An acknowledged batch.
#[derive(Clone)]
pub struct Sent {
    bytes: Bytes,
    base: i64,
    next_sequence: i32,
}

impl Author {
    fn id(&self) -> i64 {
        self.producer.id
    }

    fn writes_to(&self, trial: &Trial) -> bool {
        self.transaction.as_ref().is_none_or(|it| it.topics.contains(&trial.name))
    }

    fn encode(&self, entries: &[Entry], sequence: i32) -> Bytes {
        let record = |(delta, entry): (i32, &Entry)| Record {
            transactional: self.transaction.is_some(),
            control: false,
            delete_horizon_ms: None,
            partition_leader_epoch: -1,
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            timestamp_type: TimestampType::Creation,
            offset: delta.into(),
            sequence: if self.id() < 0 { -1 } else { sequence + delta },
            timestamp: entry.timestamp,
            key: Some(entry.key.clone().into()),
            value: entry.value.clone().map(Bytes::from),
            headers: Vec::new(),
        };
        let records: Vec<Record> = (0..).zip(entries).map(record).collect();
        let options = RecordEncodeOptions { version: 2, compression: Compression::None };
        let mut batch = BytesMut::new();
        RecordBatchEncoder::encode(&mut batch, &records, &options).expect("one batch");
        batch.freeze()
    }

    /// Gives `answered` each trial with its error code and offset. Without a response the code is -1.
    fn produce(
        &self,
        cluster: &Cluster,
        trials: &mut Trials,
        batch: impl Fn(&Trial) -> Bytes,
        answered: impl Fn(&mut Trial, i16, i64),
    ) {
        let topic = |trial: &&mut Trial| {
            let data = PartitionProduceData::default().with_records(Some(batch(trial)));
            TopicProduceData::default()
                .with_name(topic_name(&trial.name))
                .with_partition_data(vec![data])
        };
        for (leader, mut trials) in by_leader(cluster, trials) {
            let request = ProduceRequest::default()
                .with_transactional_id(self.transaction.as_ref().map(|it| it.id.clone()))
                .with_acks(-1)
                .with_timeout_ms(10_000)
                .with_topic_data(trials.iter().map(topic).collect());
            let Some(response) = call(cluster, leader, 12, &request) else {
                trials.into_iter().for_each(|trial| answered(trial, -1, -1));
                continue;
            };
            for topic in response.responses {
                let answer = &topic.partition_responses[0];
                answered(find(&mut trials, &topic.name), answer.error_code, answer.base_offset);
            }
        }
    }
}

fn refused(trial: &mut Trial, code: i16) {
    match FATAL.contains(&code) {
        true => trial.ends(Err(format!("the producer gets the fatal error {code}"))),
        false if code == NOT_LEADER_OR_FOLLOWER => trial.waits("no leader takes it"),
        false => trial.waits(format!("error {code}")),
    }
}

fn entries(trial: &Trial, keys: &[Key]) -> Vec<Entry> {
    let entry = |(number, key): (i64, &Key)| {
        let (key, value) = match key {
            Key::Unique => (format!("k{number}"), Some(format!("v{number}"))),
            Key::Put(key) => ((*key).to_owned(), Some(format!("v{number}"))),
            Key::Delete(key) => ((*key).to_owned(), None),
        };
        Entry { key, value, timestamp: trial.time }
    };
    (trial.ledger.end..).zip(keys).map(entry).collect()
}

fn call_coordinator<R: Request>(
    cluster: &Cluster,
    version: i16,
    request: &R,
) -> Result<R::Response, String> {
    let find = FindCoordinatorRequest::default().with_key_type(1).with_key(text("any"));
    let mut known = describe(cluster, OTHERS[0], ["__transaction_state"].into_iter());
    let Some(leader) = known.pop_first().map(|it| it.1.leader_id.0).filter(|id| *id >= 0) else {
        call(cluster, OTHERS[0], 3, &find);
        return Err("no coordinator".to_owned());
    };
    call(cluster, leader, version, request).ok_or_else(|| "no response".to_owned())
}

impl Run {
    /// One batch for each wanted cell. [`Trial::sent`] has it afterwards.
    pub fn write(&mut self, author: &Author, wanted: impl Fn(&Trial) -> bool, keys: &[Key]) {
        let sequence =
            |trial: &Trial| trial.sent.get(&author.id()).map_or(0, |it| it.next_sequence);
        let batch = |trial: &Trial| author.encode(&entries(trial, keys), sequence(trial));
        let aborts = author.transaction.as_ref().is_some_and(|it| !it.commits);
        let answered = |trial: &mut Trial, code, base| {
            let entries = entries(trial, keys);
            if code != 0 {
                trial.ledger.repeated.extend(entries.into_iter().filter(|_| author.id() < 0));
                return refused(trial, code);
            }
            let (bytes, next_sequence) = (batch(trial), sequence(trial) + keys.len() as i32);
            trial.sent.insert(author.id(), Sent { bytes, base, next_sequence });
            let result = trial.ledger.acknowledge(base, &entries, aborts);
            trial.ends(result);
        };
        let wanted = |trial: &Trial| wanted(trial) && author.writes_to(trial);
        self.step("a write", wanted, |cluster, trials| {
            author.produce(cluster, trials, batch, answered)
        });
    }

    /// An idempotent producer sends its last batch again, which must be recognised.
    pub fn repeat_last_batch(&mut self, author: &Author) {
        let last = |trial: &Trial| trial.sent[&author.id()].clone();
        let answered = |trial: &mut Trial, code, base| match (code, last(trial).base) {
            (0, first) if first == base => trial.ends(Ok(())),
            (0, first) => {
                trial.ends(Err(format!("a duplicate is appended: at {first} and {base}")))
            }
            _ => refused(trial, code),
        };
        let wanted = |trial: &Trial| trial.sent.contains_key(&author.id());
        self.step("a repeated write", wanted, |cluster, trials| {
            author.produce(cluster, trials, |trial| last(trial).bytes, answered);
        });
    }

    pub fn idempotent_author(&mut self) -> Author {
        let id = self.common_step("a producer gets its id", any, |cluster, _| {
            wire::producer_id(cluster.node(OTHERS[0]).address()).map_err(|it| it.to_string())
        });
        Author {
            producer: Producer { id: id.unwrap_or(0), epoch: 0, sequence: 0 },
            transaction: None,
        }
    }

    /// Each transaction has a producer of its own, so that a stuck cell holds up no other.
    pub fn begin(&mut self, wanted: impl Fn(&Trial) -> bool, commits: bool) -> Author {
        self.transactions += 1;
        let id = TransactionalId(text(format!("transaction-{}", self.transactions)));
        let init = InitProducerIdRequest::default()
            .with_transactional_id(Some(id.clone()))
            .with_transaction_timeout_ms(900_000);
        let begun = self.common_step("a transaction begins", wanted, |cluster, trials| {
            let owner = call_coordinator(cluster, 4, &init)?;
            no_error(owner.error_code)?;
            let topics: BTreeSet<_> = trials.iter().map(|it| it.name.clone()).collect();
            let topic = |name: &String| {
                AddPartitionsToTxnTopic::default()
                    .with_name(topic_name(name))
                    .with_partitions(vec![0])
            };
            let add = AddPartitionsToTxnRequest::default()
                .with_v3_and_below_transactional_id(id.clone())
                .with_v3_and_below_producer_id(owner.producer_id)
                .with_v3_and_below_producer_epoch(owner.producer_epoch)
                .with_v3_and_below_topics(topics.iter().map(topic).collect());
            let added = call_coordinator(cluster, 3, &add)?.results_by_topic_v3_and_below;
            added
                .iter()
                .try_for_each(|it| no_error(it.results_by_partition[0].partition_error_code))?;
            Ok((
                Producer { id: owner.producer_id.0, epoch: owner.producer_epoch, sequence: 0 },
                topics,
            ))
        });
        let (producer, topics) = begun.unwrap_or((Producer::NONE, BTreeSet::new()));
        Author { producer, transaction: Some(Transaction { id, topics, commits }) }
    }

    /// Returns when the markers are committed.
    pub fn end(&mut self, author: &Author) {
        let Some(transaction) = &author.transaction else { return };
        let request = EndTxnRequest::default()
            .with_transactional_id(transaction.id.clone())
            .with_producer_id(ProducerId(author.id()))
            .with_producer_epoch(author.producer.epoch)
            .with_committed(transaction.commits);
        let wanted = |trial: &Trial| author.writes_to(trial);
        self.common_step("a transaction ends", wanted, |cluster, _| {
            no_error(call_coordinator(cluster, 5, &request)?.error_code)
        });
        self.trials.iter_mut().filter(|it| wanted(it)).for_each(|it| it.ledger.end += 1);
        self.wait_until_stable(wanted);
    }
}
