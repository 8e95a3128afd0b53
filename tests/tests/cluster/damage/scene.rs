//! A cluster with records, transactions and committed offsets, and what its clients were told.

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use kraft_tests::producer::{Producer, batch_at};
use kraft_tests::wire::{self, Connection, topic_name};
use kraft_tests::{Cluster, Layout, eventually};
use proto_kafka::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use proto_kafka::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use proto_kafka::messages::fetch_request::{FetchPartition, FetchTopic};
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::*;
use proto_kafka::protocol::{Request, StrBytes};
use proto_kafka::records::RecordBatchDecoder;

use super::files::{self, of_log};

pub const TOPICS: [&str; 3] = ["t", "__consumer_offsets", "__transaction_state"];

const OFFSET_OUT_OF_RANGE: i16 = 1;
const NAME: StrBytes = StrBytes::from_static_str("writer");

pub struct Scene {
    pub cluster: Cluster,
    pub victim: i32,
    pub others: [i32; 2],
    /// The confirmed start of the log.
    pub start: i64,
    began_ms: i64,
    /// The acknowledged records that no transaction has aborted.
    records: Vec<(i64, String)>,
    committed_offset: i64,
    /// The owner of the last transaction, which was aborted.
    producer: Producer,
}

impl Scene {
    /// With `min.insync.replicas=1`, the default, only one replica is electable after a stop of all.
    pub fn start(victim_follows: bool) -> Scene {
        let layout = Layout::split(1, 3)
            .set("offsets.topic.num.partitions", "1")
            .set("transaction.state.log.num.partitions", "1")
            .set("transaction.state.log.min.isr", "1")
            .set("auto.leader.rebalance.enable", "false")
            .set("replica.high.watermark.checkpoint.interval.ms", "100")
            // A repair seals a segment of the coordinators' topics, which only that replica would compact.
            .set("log.cleaner.backoff.ms", "3600000")
            .set("log.scrub.interval.ms", "1000");
        let cluster = Cluster::start(&layout);
        let [victim, one, other] = cluster.brokers()[..] else { panic!("three brokers") };
        let configs = [("segment.ms", "60000"), ("index.interval.bytes", "100")];
        let created = wire::create_topic(cluster.node(victim).address(), "t", 1, 3, &configs);
        assert_eq!(created.expect("a response"), 0);
        let began_ms =
            SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later").as_millis() as i64;
        let (others, records, producer) = ([one, other], Vec::new(), Producer::NONE);
        let mut scene = Scene {
            cluster,
            victim,
            others,
            start: 0,
            began_ms,
            records,
            committed_offset: 0,
            producer,
        };
        for kind in [0, 1] {
            let find = FindCoordinatorRequest::default().with_key_type(kind).with_key(NAME);
            scene.eventually("the coordinator's topic is there", |it| {
                (it.call(victim, 3, &find)?.error_code == 0).then_some(())
            });
        }
        scene.make_leader(if victim_follows { one } else { victim });
        scene
    }

    /// Starts processes again that end meanwhile, as a service manager does.
    pub fn eventually<T>(&mut self, what: &str, probe: impl Fn(&Scene) -> Option<T>) -> T {
        eventually(what, || {
            let node = self.cluster.node_mut(self.victim);
            if node.is_running() && node.has_ended() {
                node.kill();
                node.start();
            }
            probe(self)
        })
    }

    fn call<R: Request>(&self, broker: i32, version: i16, request: &R) -> Option<R::Response> {
        Connection::open(self.cluster.node(broker).address()).ok()?.call(version, request).ok()
    }

    /// The partition according to any broker that runs.
    fn partition(&self, topic: &str) -> Option<wire::Partition> {
        let mut running = self.cluster.nodes().filter(|it| it.is_broker && it.is_running());
        running.find_map(|node| wire::describe(node.address(), topic).ok()?.pop())
    }

    fn call_leader<R: Request>(
        &self,
        topic: &str,
        version: i16,
        request: &R,
    ) -> Option<R::Response> {
        self.call(Some(self.partition(topic)?.leader).filter(|id| *id >= 0)?, version, request)
    }

    pub fn stop(&mut self, id: i32) {
        self.cluster.node_mut(id).terminate();
        self.cluster.node_mut(id).wait_for_end();
    }

    /// Returns when the controller has unfenced it.
    pub fn start_if_stopped(&mut self, id: i32) {
        if !self.cluster.node(id).is_running() {
            self.cluster.node_mut(id).start();
        }
        self.eventually("the broker serves", |it| {
            wire::brokers(it.cluster.node(id).address()).ok()?.contains(&BrokerId(id)).then_some(())
        });
    }

    pub fn wait_until_out_of_sync(&mut self, id: i32) {
        for topic in TOPICS {
            self.eventually("it has left the ISR", |it| {
                it.partition(topic).filter(|it| !it.isr.contains(&id))
            });
        }
    }

    /// This broker leads all three topics, and all replicas are in sync.
    pub fn make_leader(&mut self, leader: i32) {
        let others = self.cluster.brokers().into_iter().filter(|id| *id != leader);
        let replicas = [leader].into_iter().chain(others).map(BrokerId).collect();
        let partition = ReassignablePartition::default().with_replicas(Some(replicas));
        let topic = |name| {
            ReassignableTopic::default()
                .with_name(topic_name(name))
                .with_partitions(vec![partition.clone()])
        };
        let reassign =
            AlterPartitionReassignmentsRequest::default().with_topics(TOPICS.map(topic).into());
        let elect = ElectLeadersRequest::default().with_topic_partitions(None);
        self.eventually(&format!("broker {leader} leads, and all are in sync"), |it| {
            it.call(leader, 0, &reassign)?;
            it.call(leader, 1, &elect)?;
            let is_done = |topic| {
                it.partition(topic).is_some_and(|it| it.leader == leader && it.isr.len() == 3)
            };
            TOPICS.into_iter().all(is_done).then_some(())
        });
    }

    /// The records of each round have a segment of their own.
    fn write(
        &mut self,
        round: i64,
        values: &[&str],
        transaction: Option<Producer>,
    ) -> Vec<(i64, String)> {
        let (producer, time) =
            (transaction.unwrap_or(Producer::NONE), self.began_ms + round * 300_000);
        let bytes: Vec<_> = values.iter().map(|value| value.as_bytes()).collect();
        let batch = batch_at(&bytes, producer, transaction.is_some(), time);
        let request = wire::produce_request("t", 0, -1, batch)
            .with_transactional_id(transaction.map(|_| TransactionalId(NAME)));
        let offset = self.eventually("a record is acknowledged", |it| {
            let (error, offset) = wire::produced(&it.call_leader("t", 12, &request)?).ok()?;
            (error == 0).then_some(offset)
        });
        (offset..).zip(values.iter().map(|value| (*value).to_owned())).collect()
    }

    pub fn write_batch(&mut self, round: i64, values: &[&str]) {
        let records = self.write(round, values, None);
        self.records.extend(records);
    }

    pub fn write_plain(&mut self, round: i64) {
        self.write_batch(round, &[&format!("plain {}", self.records.len())]);
    }

    /// Plain records, a committed transaction, an aborted one, and an offset.
    pub fn write_round(&mut self, round: i64) {
        (0..3).for_each(|_| self.write_plain(round));
        for commits in [true, false] {
            let init = InitProducerIdRequest::default()
                .with_transactional_id(Some(TransactionalId(NAME)))
                .with_transaction_timeout_ms(60_000);
            let owner = self.eventually("the producer has its id", |it| {
                it.call_leader(TOPICS[2], 4, &init).filter(|it| it.error_code == 0)
            });
            self.producer =
                Producer { id: owner.producer_id.0, epoch: owner.producer_epoch, sequence: 0 };
            let records = self.write(round, &[&format!("commits: {commits}")], Some(self.producer));
            self.records.extend(records.into_iter().filter(|_| commits));
            let end = EndTxnRequest::default()
                .with_transactional_id(TransactionalId(NAME))
                .with_producer_id(owner.producer_id)
                .with_producer_epoch(owner.producer_epoch)
                .with_committed(commits);
            self.eventually("the transaction ends", |it| {
                it.call_leader(TOPICS[2], 5, &end).filter(|it| it.error_code == 0)
            });
        }
        self.eventually("the markers are written", |it| {
            it.transaction().filter(|it| it.0 == "CompleteAbort")
        });
        self.committed_offset += 1;
        let partition =
            OffsetCommitRequestPartition::default().with_committed_offset(self.committed_offset);
        let topic = OffsetCommitRequestTopic::default()
            .with_name(topic_name("t"))
            .with_partitions(vec![partition]);
        let commit =
            OffsetCommitRequest::default().with_group_id(GroupId(NAME)).with_topics(vec![topic]);
        self.eventually("the offset is committed", |it| {
            it.call_leader(TOPICS[1], 7, &commit)
                .filter(|it| it.topics[0].partitions[0].error_code == 0)
        });
    }

    /// The state of the last transaction, and its producer's epoch.
    fn transaction(&self) -> Option<(String, i16)> {
        let request = DescribeTransactionsRequest::default()
            .with_transactional_ids(vec![TransactionalId(NAME)]);
        let found = self.call_leader(TOPICS[2], 0, &request)?.transaction_states.pop()?;
        (found.error_code == 0).then(|| (found.transaction_state.to_string(), found.producer_epoch))
    }

    /// A copy of the victim's directory, when that has every kind of file.
    pub fn copy_disk(&mut self) -> PathBuf {
        let (data, copy) =
            (self.cluster.node(self.victim).data_dir(), self.cluster.dir.path().join("older"));
        self.eventually("the full segments are flushed", |_| {
            (of_log(&data.join("t-0"), ".snapshot").len() == 2).then_some(())
        });
        files::copy(&data, &copy);
        copy
    }

    /// Returns the error of a DeleteRecords request.
    pub fn delete_below(&self, offset: i64, timeout_ms: i32) -> Option<i16> {
        let partition = DeleteRecordsPartition::default().with_offset(offset);
        let topic = DeleteRecordsTopic::default()
            .with_name(topic_name("t"))
            .with_partitions(vec![partition]);
        let request =
            DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(timeout_ms);
        Some(self.call_leader("t", 1, &request)?.topics[0].partitions[0].error_code)
    }

    pub fn delete_first_records(&mut self) {
        self.start = 2;
        self.eventually("the deletion is confirmed", |it| {
            it.delete_below(it.start, 4_000).filter(|it| *it == 0)
        });
        self.records.retain(|(offset, _)| *offset >= self.start);
    }

    /// As a consumer of committed records.
    fn fetch(&self, broker: i32, offset: i64) -> Option<fetch_response::PartitionData> {
        let wanted =
            FetchPartition::default().with_fetch_offset(offset).with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default().with_topic(topic_name("t")).with_partitions(vec![wanted]);
        let request = FetchRequest::default().with_isolation_level(1).with_topics(vec![topic]);
        self.call(broker, 11, &request)?.responses.pop()?.partitions.pop()
    }

    /// Requests may fail while a log is repaired, but no response may be wrong.
    pub fn assert_all_is_there(&mut self, broker: i32) {
        let (mut read, mut offset) = (Vec::new(), self.start);
        let end = self.records.last().map_or(0, |(offset, _)| offset + 1);
        while offset < end {
            let part = self.eventually(&format!("broker {broker} returns offset {offset}"), |it| {
                it.fetch(broker, offset)
                    .filter(|it| it.records.as_ref().is_some_and(|it| !it.is_empty()))
            });
            let mut bytes = part.records.unwrap_or_default();
            let batches =
                RecordBatchDecoder::decode_all(&mut bytes).expect("the checksums are right");
            let aborted = part.aborted_transactions.unwrap_or_default();
            let records = batches.into_iter().flat_map(|batch| batch.records);
            for record in records.filter(|record| record.offset >= self.start) {
                assert_eq!(record.offset, offset, "the offsets from broker {broker}");
                offset += 1;
                // Each transaction has one record.
                if !record.control && !aborted.iter().any(|it| it.first_offset == record.offset) {
                    let value = record.value.unwrap_or_default();
                    read.push((record.offset, String::from_utf8_lossy(&value).into_owned()));
                }
            }
        }
        assert_eq!(read, self.records, "the records from broker {broker}");
        let deleted = self.eventually("a fetch gets a response", |it| it.fetch(broker, 0));
        assert!(
            deleted.records.unwrap_or_default().is_empty(),
            "deleted records from broker {broker}"
        );
        self.eventually("the log begins later", |it| {
            it.fetch(broker, 0).filter(|it| it.error_code == OFFSET_OUT_OF_RANGE)
        });

        let request = OffsetFetchRequest::default().with_group_id(GroupId(NAME)).with_topics(None);
        let offsets = self.eventually("the group's coordinator responds", |it| {
            it.call_leader(TOPICS[1], 5, &request).filter(|it| it.error_code == 0)
        });
        let committed: Vec<_> =
            offsets.topics.iter().map(|it| it.partitions[0].committed_offset).collect();
        assert_eq!(committed, [self.committed_offset]);
        let transaction =
            self.eventually("the transaction's coordinator responds", Scene::transaction);
        assert_eq!(transaction, ("CompleteAbort".to_owned(), self.producer.epoch + 1));
    }
}
