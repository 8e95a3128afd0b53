//! Requests as Kafka's clients send them.

use bytes::BytesMut;
use kraft_model::group::{
    Caller, CommitOffsets, ConsumerHeartbeat, FetchOffsets, Join, Leave, Partitions, Request, Sync,
};
use proto_kafka::messages::consumer_group_heartbeat_request::TopicPartitions;
use proto_kafka::messages::join_group_request::JoinGroupRequestProtocol;
use proto_kafka::messages::leave_group_request::MemberIdentity;
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use proto_kafka::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use proto_kafka::messages::sync_group_request::SyncGroupRequestAssignment;
use proto_kafka::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest,
    DescribeGroupsRequest, GroupId, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest,
    ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
    SyncGroupRequest, TopicName,
};
use proto_kafka::protocol::{Message, Request as Api, StrBytes};
use uuid::Uuid;

/// The first version of LeaveGroup for several members.
const MANY_LEAVE_VERSION: i16 = 3;

pub struct Wire {
    pub api: i16,
    pub version: i16,
    /// The newest version of the response, which has all fields.
    pub answer_version: i16,
    pub body: Vec<u8>,
}

pub fn encode(request: &Request, version: i16) -> Wire {
    match request {
        Request::Join(it) => wire(join(it), version),
        Request::Sync(it) => wire(sync(it), version),
        Request::Heartbeat(it) => wire(heartbeat(it), version),
        Request::Leave(it) => wire(leave(it, version), version),
        Request::CommitOffsets(it) => wire(commit(it), version),
        Request::FetchOffsets(it) => wire(fetch(it), version),
        Request::DeleteOffsets { group, partitions } => wire(delete(group, partitions), version),
        Request::DeleteGroup { group } => {
            wire(DeleteGroupsRequest::default().with_groups_names(vec![group_id(group)]), version)
        }
        Request::DescribeGroup { group } => {
            wire(DescribeGroupsRequest::default().with_groups(vec![group_id(group)]), version)
        }
        Request::ListGroups => wire(ListGroupsRequest::default(), version),
        Request::ConsumerHeartbeat(it) => wire(consumer_heartbeat(it), version),
        Request::DescribeConsumerGroup { group } => {
            let groups = vec![group_id(group)];
            wire(ConsumerGroupDescribeRequest::default().with_group_ids(groups), version)
        }
        Request::CommitInTransaction(_) | Request::EndTransaction { .. } => {
            panic!("the sequences have no transactions")
        }
        Request::Share { .. }
        | Request::StreamsHeartbeat(_)
        | Request::DescribeStreamsGroup { .. } => panic!("the sequences have only consumer groups"),
        Request::ResolvePattern { .. } | Request::Exists { .. } => {
            panic!("clients do not send this request")
        }
    }
}

fn wire<A: Api>(body: A, version: i16) -> Wire {
    let mut bytes = BytesMut::new();
    body.encode(&mut bytes, version).expect("a valid request");
    let answer_version = newest::<A::Response>();
    Wire { api: A::KEY, version, answer_version, body: bytes.to_vec() }
}

/// The newest version of a message in which topics have names. Later ones have only their ids.
pub fn newest<T: Message>() -> i16 {
    T::VERSIONS.max.min(9)
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

fn maybe(value: &Option<String>) -> Option<StrBytes> {
    value.as_deref().map(text)
}

fn group_id(group: &str) -> GroupId {
    GroupId(text(group))
}

fn topic_name(topic: &str) -> TopicName {
    TopicName(text(topic))
}

fn join(join: &Join) -> JoinGroupRequest {
    let protocols = join.protocols.iter().map(|it| {
        JoinGroupRequestProtocol::default()
            .with_name(text(&it.name))
            .with_metadata(it.metadata.clone().into())
    });
    JoinGroupRequest::default()
        .with_group_id(group_id(&join.group))
        .with_session_timeout_ms(join.session_timeout)
        .with_rebalance_timeout_ms(join.rebalance_timeout)
        .with_member_id(text(&join.member))
        .with_group_instance_id(maybe(&join.instance))
        .with_protocol_type(text(&join.protocol_type))
        .with_protocols(protocols.collect())
}

fn sync(sync: &Sync) -> SyncGroupRequest {
    let assignments = sync.assignments.iter().map(|it| {
        SyncGroupRequestAssignment::default()
            .with_member_id(text(&it.member))
            .with_assignment(it.assignment.clone().into())
    });
    SyncGroupRequest::default()
        .with_group_id(group_id(&sync.caller.group))
        .with_generation_id(sync.caller.generation)
        .with_member_id(text(&sync.caller.member))
        .with_group_instance_id(maybe(&sync.caller.instance))
        .with_protocol_type(maybe(&sync.protocol_type))
        .with_protocol_name(maybe(&sync.protocol))
        .with_assignments(assignments.collect())
}

fn heartbeat(caller: &Caller) -> HeartbeatRequest {
    HeartbeatRequest::default()
        .with_group_id(group_id(&caller.group))
        .with_generation_id(caller.generation)
        .with_member_id(text(&caller.member))
        .with_group_instance_id(maybe(&caller.instance))
}

fn leave(leave: &Leave, version: i16) -> LeaveGroupRequest {
    let request = LeaveGroupRequest::default().with_group_id(group_id(&leave.group));
    if version < MANY_LEAVE_VERSION {
        return request.with_member_id(text(&leave.members[0].0));
    }
    let members = leave.members.iter().map(|(member, instance)| {
        let member = MemberIdentity::default().with_member_id(text(member));
        member.with_group_instance_id(maybe(instance))
    });
    request.with_members(members.collect())
}

fn commit(commit: &CommitOffsets) -> OffsetCommitRequest {
    let topics = commit.offsets.iter().map(|it| {
        let partition = OffsetCommitRequestPartition::default()
            .with_partition_index(it.partition)
            .with_committed_offset(it.offset.0)
            .with_committed_leader_epoch(it.leader_epoch.map_or(-1, |epoch| epoch.0))
            .with_committed_metadata(Some(text(&it.metadata)));
        let topic = OffsetCommitRequestTopic::default().with_name(topic_name(&it.topic));
        topic.with_partitions(vec![partition])
    });
    OffsetCommitRequest::default()
        .with_group_id(group_id(&commit.caller.group))
        .with_generation_id_or_member_epoch(commit.caller.generation)
        .with_member_id(text(&commit.caller.member))
        .with_group_instance_id(maybe(&commit.caller.instance))
        .with_retention_time_ms(commit.retention.unwrap_or(-1))
        .with_topics(topics.collect())
}

fn fetch(fetch: &FetchOffsets) -> OffsetFetchRequest {
    let topics = fetch.topics.as_ref().map(|topics| {
        let topics = topics.iter().map(|it| {
            OffsetFetchRequestTopics::default()
                .with_name(topic_name(&it.topic))
                .with_partition_indexes(it.partitions.clone())
        });
        topics.collect()
    });
    let member = &fetch.caller.member;
    let group = OffsetFetchRequestGroup::default()
        .with_group_id(group_id(&fetch.caller.group))
        .with_member_id((!member.is_empty()).then(|| text(member)))
        .with_member_epoch(fetch.caller.generation)
        .with_topics(topics);
    OffsetFetchRequest::default().with_groups(vec![group]).with_require_stable(fetch.require_stable)
}

fn delete(group: &str, partitions: &[(String, i32)]) -> OffsetDeleteRequest {
    let topics = partitions.iter().map(|(topic, partition)| {
        let partition = OffsetDeleteRequestPartition::default().with_partition_index(*partition);
        let topic = OffsetDeleteRequestTopic::default().with_name(topic_name(topic));
        topic.with_partitions(vec![partition])
    });
    let request = OffsetDeleteRequest::default().with_group_id(group_id(group));
    request.with_topics(topics.collect())
}

fn consumer_heartbeat(heartbeat: &ConsumerHeartbeat) -> ConsumerGroupHeartbeatRequest {
    let topics = heartbeat.topics.as_ref();
    ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group_id(&heartbeat.group))
        .with_member_id(text(&heartbeat.member))
        .with_member_epoch(heartbeat.epoch)
        .with_instance_id(maybe(&heartbeat.instance))
        .with_rack_id(maybe(&heartbeat.rack))
        .with_rebalance_timeout_ms(heartbeat.rebalance_timeout.unwrap_or(-1))
        .with_subscribed_topic_names(topics.map(|it| it.iter().map(|it| topic_name(it)).collect()))
        .with_subscribed_topic_regex(maybe(&heartbeat.pattern))
        .with_server_assignor(maybe(&heartbeat.assignor))
        .with_topic_partitions(heartbeat.owned.as_ref().map(by_topic))
}

fn by_topic(partitions: &Partitions) -> Vec<TopicPartitions> {
    let mut topics: Vec<TopicPartitions> = Vec::new();
    for it in partitions {
        let id = Uuid::from_u128(it.topic.0);
        match topics.last_mut().filter(|last| last.topic_id == id) {
            Some(last) => last.partitions.push(it.partition),
            None => {
                let topic = TopicPartitions::default().with_topic_id(id);
                topics.push(topic.with_partitions(vec![it.partition]));
            }
        }
    }
    topics
}
