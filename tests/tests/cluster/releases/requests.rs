//! What kraft's commands cannot do: transactions, members that stay in their groups, and deleting records.

use std::net::SocketAddr;

use bytes::Bytes;
use kraft_messages::StreamsGroupHeartbeatRequest;
use kraft_messages::streams_group_heartbeat_request::{Subtopology, Topology};
use kraft_tests::eventually;
use kraft_tests::local::Local;
use kraft_tests::producer::{Producer, transactional_batch};
use kraft_tests::wire::{Connection, produce_request, produced, topic_name};
use proto_kafka::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use proto_kafka::messages::join_group_request::JoinGroupRequestProtocol;
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::sync_group_request::SyncGroupRequestAssignment;
use proto_kafka::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use proto_kafka::messages::{
    ConsumerGroupHeartbeatRequest, DeleteRecordsRequest, EndTxnRequest, FindCoordinatorRequest,
    GroupId, HeartbeatRequest, InitProducerIdRequest, JoinGroupRequest, OffsetCommitRequest,
    ProducerId, SyncGroupRequest, TransactionalId, TxnOffsetCommitRequest,
};
use proto_kafka::protocol::{Request, StrBytes};
use serde::{Deserialize, Serialize};

/// The topic that groups read.
pub const TOPIC: &str = "orders";
/// Version 0 of a consumer's subscription to the topic, and of the assignment of its partition 0.
const SUBSCRIPTION: &[u8] = b"\0\0\0\0\0\x01\0\x06orders\xff\xff\xff\xff";
const ASSIGNMENT: &[u8] = b"\0\0\0\0\0\x01\0\x06orders\0\0\0\x01\0\0\0\0\xff\xff\xff\xff";
const CONSUMER_PROTOCOL_MEMBER: &str = "bWVtYmVyLW9mLWEtZ3JvdQ";
/// The longest timeouts that brokers accept by default.
const SESSION_MS: i32 = 1_800_000;
const TRANSACTION_MS: i32 = 900_000;

pub struct Brokers(Vec<SocketAddr>);

#[derive(Debug, Serialize, Deserialize)]
pub struct Member {
    group: String,
    id: String,
    /// The generation of a classic group.
    epoch: i32,
    is_classic: bool,
    #[serde(default)]
    is_of_streams: bool,
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

impl Brokers {
    pub fn of(local: &Local) -> Brokers {
        let bootstrap = local.json(&["status"])["bootstrap"].take();
        Brokers(serde_json::from_value(bootstrap).expect("a list of addresses"))
    }

    /// Sends the request to one broker after the other, until the leader or the coordinator accepts it.
    #[track_caller]
    fn call<R: Request>(
        &self,
        version: i16,
        request: &R,
        error: impl Fn(&R::Response) -> i16,
    ) -> R::Response {
        let mut brokers = self.0.iter().cycle();
        eventually(&format!("a broker accepts a {}", std::any::type_name::<R>()), || {
            let response = Connection::open(*brokers.next()?).ok()?.call(version, request).ok()?;
            (error(&response) == 0).then_some(response)
        })
    }

    /// This creates the topic of the coordinators.
    fn find_coordinator(&self, key_type: i8, key: &str) {
        let find = FindCoordinatorRequest::default().with_key_type(key_type).with_key(text(key));
        self.call(3, &find, |found| found.error_code);
    }

    pub fn delete_records(&self, topic: &str, before: i64) {
        let partitions = vec![DeleteRecordsPartition::default().with_offset(before)];
        let topic =
            DeleteRecordsTopic::default().with_name(topic_name(topic)).with_partitions(partitions);
        let request =
            DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(4_000);
        self.call(1, &request, |deleted| deleted.topics[0].partitions[0].error_code);
    }

    /// A producer for this transactional id, or an idempotent one. It aborts the id's open transaction.
    pub fn producer(&self, id: Option<&str>) -> Producer {
        id.inspect(|id| self.find_coordinator(1, id));
        let init = InitProducerIdRequest::default()
            .with_transactional_id(id.map(|id| TransactionalId(text(id))))
            .with_transaction_timeout_ms(TRANSACTION_MS);
        let owned = self.call(4, &init, |owned| owned.error_code);
        Producer { id: owned.producer_id.0, epoch: owned.producer_epoch, sequence: 0 }
    }

    /// Writes a record with the transactional id as its value to partition 0, and leaves the transaction open.
    pub fn begin(&self, id: &str, topic: &str) -> Producer {
        let producer = self.producer(Some(id));
        let request =
            produce_request(topic, 0, -1, transactional_batch(&[id.as_bytes()], producer))
                .with_transactional_id(Some(TransactionalId(text(id))));
        self.call(12, &request, |response| produced(response).expect("a partition").0);
        producer
    }

    pub fn commit_in_transaction(&self, id: &str, producer: Producer, group: &str, offset: i64) {
        self.find_coordinator(0, group);
        let partition = TxnOffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic = TxnOffsetCommitRequestTopic::default()
            .with_name(topic_name(TOPIC))
            .with_partitions(vec![partition]);
        let request = TxnOffsetCommitRequest::default()
            .with_transactional_id(TransactionalId(text(id)))
            .with_group_id(GroupId(text(group)))
            .with_producer_id(ProducerId(producer.id))
            .with_producer_epoch(producer.epoch)
            .with_topics(vec![topic]);
        self.call(5, &request, |response| response.topics[0].partitions[0].error_code);
    }

    pub fn end(&self, id: &str, producer: Producer, commits: bool) {
        let request = EndTxnRequest::default()
            .with_transactional_id(TransactionalId(text(id)))
            .with_producer_id(ProducerId(producer.id))
            .with_producer_epoch(producer.epoch)
            .with_committed(commits);
        self.call(5, &request, |ended| ended.error_code);
    }

    /// A static member of the classic protocol, with its assignment.
    pub fn join_classic(&self, group: &str) -> Member {
        self.find_coordinator(0, group);
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(text("range"))
            .with_metadata(Bytes::from_static(SUBSCRIPTION));
        let join = JoinGroupRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_group_instance_id(Some(text("instance")))
            .with_session_timeout_ms(SESSION_MS)
            .with_rebalance_timeout_ms(SESSION_MS)
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        let joined = self.call(5, &join, |joined| joined.error_code);
        let assignment = SyncGroupRequestAssignment::default()
            .with_member_id(joined.member_id.clone())
            .with_assignment(Bytes::from_static(ASSIGNMENT));
        let sync = SyncGroupRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_generation_id(joined.generation_id)
            .with_member_id(joined.member_id.clone())
            .with_assignments(vec![assignment]);
        self.call(3, &sync, |synced| synced.error_code);
        let (id, epoch) = (joined.member_id.to_string(), joined.generation_id);
        Member { group: group.to_owned(), id, epoch, is_classic: true, is_of_streams: false }
    }

    /// A member of the consumer protocol (KIP-848), with its assignment.
    pub fn join_consumer(&self, group: &str) -> Member {
        self.find_coordinator(0, group);
        let join = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_member_id(text(CONSUMER_PROTOCOL_MEMBER))
            .with_rebalance_timeout_ms(SESSION_MS)
            .with_subscribed_topic_names(Some(vec![topic_name(TOPIC)]))
            .with_topic_partitions(Some(Vec::new()));
        let epoch = self.call(1, &join, |joined| joined.error_code).member_epoch;
        let id = CONSUMER_PROTOCOL_MEMBER.to_owned();
        Member { group: group.to_owned(), id, epoch, is_classic: false, is_of_streams: false }
    }

    /// A member of a streams group (KIP-1071), with its tasks.
    pub fn join_streams(&self, group: &str) -> Member {
        self.find_coordinator(0, group);
        let reader = Subtopology::default()
            .with_subtopology_id(text("0"))
            .with_source_topics(vec![topic_name(TOPIC)]);
        let join = StreamsGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_member_id(text(CONSUMER_PROTOCOL_MEMBER))
            .with_process_id(Some(text("process")))
            .with_rebalance_timeout_ms(SESSION_MS)
            .with_topology(Some(Topology::default().with_subtopologies(vec![reader])))
            .with_active_tasks(Some(Vec::new()))
            .with_standby_tasks(Some(Vec::new()))
            .with_warmup_tasks(Some(Vec::new()));
        let epoch = self.call(0, &join, |joined| joined.error_code).member_epoch;
        let id = CONSUMER_PROTOCOL_MEMBER.to_owned();
        Member { group: group.to_owned(), id, epoch, is_classic: false, is_of_streams: true }
    }

    /// Succeeds only if the coordinator knows the member with this epoch.
    pub fn heartbeat(&self, member: &Member) {
        let (group, id) = (GroupId(text(&member.group)), text(&member.id));
        if member.is_classic {
            let request = HeartbeatRequest::default().with_group_id(group).with_member_id(id);
            self.call(3, &request.with_generation_id(member.epoch), |beat| beat.error_code);
        } else if member.is_of_streams {
            let request =
                StreamsGroupHeartbeatRequest::default().with_group_id(group).with_member_id(id);
            self.call(0, &request.with_member_epoch(member.epoch), |beat| beat.error_code);
        } else {
            let request =
                ConsumerGroupHeartbeatRequest::default().with_group_id(group).with_member_id(id);
            self.call(1, &request.with_member_epoch(member.epoch), |beat| beat.error_code);
        }
    }

    pub fn commit(&self, member: &Member, offset: i64) {
        let partition = OffsetCommitRequestPartition::default().with_committed_offset(offset);
        let topic = OffsetCommitRequestTopic::default()
            .with_name(topic_name(TOPIC))
            .with_partitions(vec![partition]);
        let request = OffsetCommitRequest::default()
            .with_group_id(GroupId(text(&member.group)))
            .with_member_id(text(&member.id))
            .with_generation_id_or_member_epoch(member.epoch)
            .with_topics(vec![topic]);
        self.call(9, &request, |response| response.topics[0].partitions[0].error_code);
    }
}
