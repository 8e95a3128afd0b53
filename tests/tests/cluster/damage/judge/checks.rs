//! What consumers get from a leader, and what the replicas have in their files.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use bytes::Bytes;
use kraft_tests::Cluster;
use kraft_tests::wire::topic_name;
use proto_kafka::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::fetch_response::PartitionData;
use proto_kafka::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use proto_kafka::messages::*;
use proto_kafka::records::RecordBatchDecoder;

use super::cells::Policy;
use super::leaders::{by_leader, led_by, no_error};
use super::ledger::Entry;
use super::run::{OTHERS, Run, Trial, Trials, VICTIM, any, call, find};
use super::segments;

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// Gives `found` the offset of each trial for this timestamp, as a consumer of committed records gets it.
fn list_offsets(
    cluster: &Cluster,
    broker: i32,
    trials: &mut Trials,
    timestamp: i64,
    found: impl Fn(&mut Trial, i64),
) {
    let topic = |trial: &&mut Trial| {
        let wanted = ListOffsetsPartition::default().with_timestamp(timestamp);
        ListOffsetsTopic::default().with_name(topic_name(&trial.name)).with_partitions(vec![wanted])
    };
    let request = ListOffsetsRequest::default()
        .with_replica_id(BrokerId(-1))
        .with_isolation_level(1)
        .with_topics(trials.iter().map(topic).collect());
    for topic in call(cluster, broker, 5, &request).into_iter().flat_map(|it| it.topics) {
        let (trial, answer) = (find(trials, &topic.name), &topic.partitions[0]);
        match no_error(answer.error_code) {
            Ok(()) => found(trial, answer.offset),
            Err(why) => trial.waits(why),
        }
    }
}

/// Retention may be late, but a confirmed deletion, at `deleted`, is never undone. `data` is the leader's directory.
fn judge_start(trial: &mut Trial, start: i64, deleted: i64, data: &Path) {
    let right = trial.ledger.start;
    let detail = format!("the log starts at {start}, not at {right}");
    // A repair may join two segments, and retention deletes only whole ones.
    trial.keeps_expired =
        start < right && !trial.log(data).join(format!("{right:020}.log")).exists();
    if start > right {
        trial.ends(Err(format!("acknowledged records are deleted: {detail}")));
    } else if start < deleted.min(right) {
        trial.ends(Err(format!("deleted records are back: {detail}")));
    } else if start == right || trial.keeps_expired {
        trial.ends(Ok(()));
    } else {
        trial.waits(format!("no retention: {detail}"));
    }
}

/// One pass of a consumer through a log.
#[derive(Default)]
struct Reading {
    next: i64,
    records: BTreeMap<i64, Entry>,
}

impl Reading {
    /// Skips aborted transactions as Kafka's consumer does.
    fn take(&mut self, part: &PartitionData) -> Result<(), String> {
        let mut announced = part.aborted_transactions.clone().unwrap_or_default();
        let mut aborted = BTreeSet::new();
        for mut batch in segments::split(part.records.clone().unwrap_or_default()).0 {
            let (end, producer) = (batch.end(), batch.producer());
            if !batch.has_its_checksum() || batch.base() > self.next || end <= self.next {
                return Err(format!("a damaged batch is sent: for offset {}", self.next));
            }
            aborted.extend(
                announced.extract_if(.., |it| it.first_offset < end).map(|it| it.producer_id.0),
            );
            let is_skipped = batch.is_transactional() && aborted.contains(&producer);
            if batch.is_marker() {
                aborted.remove(&producer);
            } else if !is_skipped && !batch.is_empty() {
                let decoded = RecordBatchDecoder::decode(&mut batch.0);
                let records =
                    decoded.map_err(|it| format!("a damaged batch is sent: {it}"))?.records;
                let text = |bytes: Bytes| String::from_utf8_lossy(&bytes).into_owned();
                for record in records.into_iter().filter(|it| it.offset >= self.next) {
                    let (key, value) =
                        (text(record.key.unwrap_or_default()), record.value.map(text));
                    self.records
                        .insert(record.offset, Entry { key, value, timestamp: record.timestamp });
                }
            }
            self.next = end;
        }
        Ok(())
    }

    /// Returns whether the next fetch can get further.
    fn advance(&mut self, trial: &mut Trial, part: &PartitionData) -> bool {
        let from = self.next;
        if part.error_code != 0 {
            trial.waits(format!("error {}: at offset {from}", part.error_code));
        } else if let Err(wrong) = self.take(part) {
            trial.ends(Err(wrong));
        } else if self.next >= part.high_watermark.max(trial.ledger.end) {
            trial.ends(trial.ledger.judge(&self.records, trial.cell.policy == Policy::Compact));
        } else {
            let (stable, high, end) =
                (part.last_stable_offset, part.high_watermark, trial.ledger.end);
            trial.waits(format!(
                "no records come: at {from} of {end}, stable {stable}, committed {high}"
            ));
            return self.next > from;
        }
        false
    }
}

fn read(cluster: &Cluster, broker: i32, mut trials: Trials) {
    let begin = |it: &&mut Trial| {
        (it.name.clone(), Reading { next: it.ledger.start, ..Reading::default() })
    };
    let mut readings: BTreeMap<String, Reading> = trials.iter().map(begin).collect();
    while !readings.is_empty() {
        let topic = |(name, reading): (&String, &Reading)| {
            let wanted = FetchPartition::default()
                .with_fetch_offset(reading.next)
                .with_partition_max_bytes(1 << 20);
            FetchTopic::default().with_topic(topic_name(name)).with_partitions(vec![wanted])
        };
        let request = FetchRequest::default()
            .with_isolation_level(1)
            .with_topics(readings.iter().map(topic).collect());
        let mut asked = std::mem::take(&mut readings);
        for topic in call(cluster, broker, 11, &request).into_iter().flat_map(|it| it.responses) {
            let (name, mut reading) =
                asked.remove_entry(topic.topic.as_str()).expect("it was asked for");
            if reading.advance(find(&mut trials, &name), &topic.partitions[0]) {
                readings.insert(name, reading);
            }
        }
    }
}

/// Compaction makes replicas differ, but not in their ends and epochs.
fn compare(cluster: &Cluster, trial: &Trial) -> Result<(), String> {
    let batches = |id| segments::of(&trial.log(&cluster.node(id).data_dir()), trial.ledger.start);
    let own = batches(VICTIM)?;
    let ends_of_epochs = |batches: &[segments::Batch]| -> BTreeMap<i64, i64> {
        batches.iter().map(|it| (it.epoch(), it.end())).collect()
    };
    for other in OTHERS {
        let theirs = batches(other).map_err(|what| format!("on broker {other} {what}"))?;
        let (own_ends, their_ends) = (ends_of_epochs(&own), ends_of_epochs(&theirs));
        if own_ends != their_ends {
            return Err(format!("the replicas' epochs differ: {own_ends:?} and {their_ends:?}"));
        }
        if trial.cell.policy == Policy::Delete && own != theirs {
            return Err("the replicas' batches differ".to_owned());
        }
    }
    Ok(())
}

impl Run {
    /// No transaction is open, and all that was written is committed.
    pub fn wait_until_stable(&mut self, wanted: impl Fn(&Trial) -> bool) {
        let found = |trial: &mut Trial, stable: i64| match stable >= trial.ledger.end {
            true => trial.ends(Ok(())),
            false => trial.waits(format!("it stays open: stable {stable} of {}", trial.ledger.end)),
        };
        self.step("the end of a transaction is seen", wanted, |cluster, trials| {
            for (leader, mut trials) in by_leader(cluster, trials) {
                list_offsets(cluster, leader, &mut trials, LATEST, found);
            }
        });
    }

    pub fn delete_below(&mut self, wanted: impl Fn(&Trial) -> bool, offset: i64) {
        let topic = |trial: &&mut Trial| {
            let partition = DeleteRecordsPartition::default().with_offset(offset);
            DeleteRecordsTopic::default()
                .with_name(topic_name(&trial.name))
                .with_partitions(vec![partition])
        };
        self.step("records are deleted", wanted, |cluster, trials| {
            for (leader, mut trials) in by_leader(cluster, trials) {
                let topics = trials.iter().map(topic).collect();
                let request =
                    DeleteRecordsRequest::default().with_topics(topics).with_timeout_ms(10_000);
                for topic in call(cluster, leader, 1, &request).into_iter().flat_map(|it| it.topics)
                {
                    let trial = find(&mut trials, &topic.name);
                    trial.ledger.start = offset;
                    trial.awaits(no_error(topic.partitions[0].error_code));
                }
            }
        });
    }

    pub fn check_start(&mut self, broker: i32, deleted: i64) {
        self.step("the log's start", any, |cluster, trials| {
            let data = cluster.node(broker).data_dir();
            let found = |trial: &mut Trial, start| judge_start(trial, start, deleted, &data);
            list_offsets(
                cluster,
                broker,
                &mut led_by(cluster, trials, |_| broker),
                EARLIEST,
                found,
            );
        });
    }

    pub fn check_search(&mut self, broker: i32, timestamp: i64) {
        let found = |trial: &mut Trial, offset: i64| match trial.ledger.first_since(timestamp) {
            Some(right) if right == offset => trial.ends(Ok(())),
            // A new leader may not know yet that the record is committed.
            _ if offset < 0 => trial.waits("nothing is found"),
            _ if trial.keeps_expired && offset < trial.ledger.start => trial.ends(Ok(())),
            right => trial.ends(Err(format!("a wrong offset is found: {offset}, not {right:?}"))),
        };
        let is_known =
            |it: &Trial| it.cell.policy == Policy::Delete && it.ledger.repeated.is_empty();
        self.step("a search by timestamp", is_known, |cluster, trials| {
            list_offsets(
                cluster,
                broker,
                &mut led_by(cluster, trials, |_| broker),
                timestamp,
                found,
            );
        });
    }

    pub fn check_records(&mut self, broker: i32) {
        self.step("a consumer reads", any, |cluster, trials| {
            read(cluster, broker, led_by(cluster, trials, |_| broker));
        });
    }

    pub fn check_files(&mut self) {
        self.step("the replicas are equal", any, |cluster, trials| {
            trials.iter_mut().for_each(|trial| trial.awaits(compare(cluster, trial)));
        });
    }
}
