//! ConsumerGroupHeartbeat and ConsumerGroupDescribe: groups whose coordinator assigns the
//! partitions (KIP-848).

use std::collections::{BTreeMap, BTreeSet};

use kraft_model::collect::CollectByInsert;
use kraft_model::group::{
    Beat, ConsumerGroupDescription, ConsumerHeartbeat, DescribedConsumer, GroupKind, Partitions,
    Unresolved,
};
use kraft_model::metadata::config::CONSUMER_HEARTBEAT_INTERVAL;
use kraft_model::metadata::{Refusal, ResourceKind};
use kraft_model::{ErrorCode, TopicId, TopicPartition};
use proto_kafka::messages::consumer_group_describe_response::{
    Assignment as DescribedAssignment, DescribedGroup, Member, TopicPartitions as DescribedTopic,
};
use proto_kafka::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
use proto_kafka::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse, GroupId,
};
use proto_kafka::protocol::StrBytes;
use tokio::time::Instant;

use super::groups::state_name;
use super::repeats::limit_repeats;
use super::wire::{
    UNKNOWN_GROUP_BYTES, in_order, refuse_faults, refused, string, topic_id, topic_name, wire_id,
};
use super::{Api, Call, Granted, Operation, Reply, Resource, Versions};
use crate::topic_pattern::matching;

/// The first version of ConsumerGroupHeartbeat in which clients choose their member ids (KIP-1082).
const OWN_ID_VERSION: i16 = 1;
/// The first version of ConsumerGroupDescribe that returns the protocol of each member (KIP-1099).
const MEMBER_TYPE_VERSION: i16 = 1;
const CLASSIC_TYPE: i8 = 0;
const CONSUMER_TYPE: i8 = 1;

/// Instead of an epoch: the client joins, leaves, or leaves its place to its next process.
const JOIN: i32 = 0;
const LEAVE: i32 = -1;
const PAUSE: i32 = -2;

impl Api for ConsumerGroupHeartbeatRequest {
    const SERVED: Versions = 0..=1;
    const NEEDS_CLIENT_ID: bool = true;

    async fn answer(self, call: &Call) -> Reply<ConsumerGroupHeartbeatResponse> {
        let response = match beat(self, call).await {
            Ok(beat) => ConsumerGroupHeartbeatResponse::default()
                .with_member_id(Some(StrBytes::from_string(beat.member)))
                .with_member_epoch(beat.epoch)
                .with_heartbeat_interval_ms(beat.interval)
                .with_assignment(beat.assignment.map(assignment)),
            // The response may contain an assignment. The coordinator sends it again when the member
            // has connected again.
            Err(Refusal { code: ErrorCode::RequestTimedOut, .. }) => {
                return Reply::Close("the response to a heartbeat was lost");
            }
            Err(refusal) => {
                let (code, message) = refused(&refusal);
                let answer = ConsumerGroupHeartbeatResponse::default();
                answer.with_error_code(code).with_error_message(message)
            }
        };
        response.into()
    }
}

async fn beat(request: ConsumerGroupHeartbeatRequest, call: &Call) -> Result<Beat, Refusal> {
    let arrived = Instant::now();
    let group = call.authorize_group(Operation::Read, &request.group_id)?;
    for topic in request.subscribed_topic_names.iter().flatten() {
        call.authorize_topic(Operation::Describe, topic)?;
    }
    check(&request, call.version)?;
    let pattern = request.subscribed_topic_regex.as_deref().unwrap_or_default();
    if request.member_epoch != LEAVE && !pattern.is_empty() {
        // Refuses an invalid one.
        resolve(call, pattern, std::iter::empty()).await?;
    }
    let text = |text: &Option<StrBytes>| text.as_ref().map(ToString::to_string);
    let owned = request.topic_partitions.iter().flatten().flat_map(|it| {
        let topic = topic_id(it.topic_id);
        it.partitions.iter().map(move |&partition| TopicPartition { topic, partition })
    });
    let owned: Partitions = owned.collect_by_insert();
    let topics = request.subscribed_topic_names.as_ref();
    let heartbeat = ConsumerHeartbeat {
        accepted: call.connection_number(),
        group: request.group_id.to_string(),
        member: request.member_id.to_string(),
        epoch: request.member_epoch,
        client_id: call.member_client_id(),
        client_host: call.client_host(),
        instance: text(&request.instance_id),
        rack: text(&request.rack_id),
        rebalance_timeout: Some(request.rebalance_timeout_ms).filter(|&timeout| timeout >= 0),
        topics: topics.map(|topics| topics.iter().map(|topic| topic.as_str().to_owned()).collect()),
        pattern: text(&request.subscribed_topic_regex),
        assignor: text(&request.server_assignor),
        owned: request.topic_partitions.is_some().then_some(owned),
        classic: None,
    };
    let mut beat = call.consumer_heartbeat(group.with(heartbeat)).await?;
    if let Some(Unresolved { pattern, among }) = beat.unresolved.take() {
        let found = resolve(call, &pattern, among.names()).await?;
        // The next heartbeat brings the partitions. If the coordinator fails now, it will ask
        // again.
        let _ = call.resolve_pattern(group, pattern, found, among.version()).await;
    }
    beat.interval = paced(call, group, CONSUMER_HEARTBEAT_INTERVAL, beat.interval, arrived);
    Ok(beat)
}

/// N16: a slow connection gets a longer interval. A member that leaves gets none, and one that the group's `key` sets stays.
pub(super) fn paced(
    call: &Call,
    group: Granted<&str>,
    key: &str,
    interval: i32,
    arrived: Instant,
) -> i32 {
    let is_own =
        call.cluster().configs(&group).image.config(ResourceKind::Group, &group, key).is_some();
    match interval > 0 && !is_own {
        true => call.context.round_trip.heartbeat_interval(interval, arrived, call.config()),
        false => interval,
    }
}

/// Those of the topics that the client may see, and that match the pattern.
async fn resolve<'a>(
    call: &Call,
    pattern: &str,
    topics: impl Iterator<Item = &'a str>,
) -> Result<BTreeSet<String>, Refusal> {
    let may_see = |topic: &&str| call.may(Operation::Describe, Resource::Topic(topic));
    let prepare = || {
        let topics = topics.filter(may_see);
        let (pattern, topics) = (pattern.to_owned(), topics.map(str::to_owned).collect());
        move || matching(&pattern, topics)
    };
    call.compute(prepare).await
}

/// Checks the fields that the epoch of the request requires.
fn check(request: &ConsumerGroupHeartbeatRequest, version: i16) -> Result<(), Refusal> {
    let epoch = request.member_epoch;
    let is_empty =
        |text: &Option<StrBytes>| text.as_ref().is_some_and(|text| text.trim().is_empty());
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let faults = [
        (request.group_id.is_empty(), "the group id is empty"),
        (
            request.member_id.trim().is_empty() && (version >= OWN_ID_VERSION || epoch != JOIN),
            "the member id is empty",
        ),
        (
            is_empty(&request.instance_id) || is_empty(&request.rack_id),
            "an instance id or a rack is empty",
        ),
        (epoch < PAUSE, "there is no such member epoch"),
        (epoch == PAUSE && request.instance_id.is_none(), "only static members leave for a while"),
        (
            epoch == JOIN && request.rebalance_timeout_ms < 0,
            "a member joins with a rebalance timeout",
        ),
        (
            epoch == JOIN && request.topic_partitions.as_ref().is_none_or(|it| !it.is_empty()),
            "a member joins without partitions",
        ),
        (epoch == JOIN && !has_subscription, "a member joins with a subscription"),
    ];
    refuse_faults(faults)
}

pub(super) fn by_topic(partitions: Partitions) -> BTreeMap<TopicId, Vec<i32>> {
    let mut topics: BTreeMap<TopicId, Vec<i32>> = BTreeMap::new();
    for TopicPartition { topic, partition } in partitions {
        topics.entry(topic).or_default().push(partition);
    }
    topics
}

fn assignment(partitions: Partitions) -> Assignment {
    let topics = by_topic(partitions).into_iter().map(|(topic, partitions)| {
        TopicPartitions::default().with_topic_id(wire_id(topic)).with_partitions(partitions)
    });
    Assignment::default().with_topic_partitions(topics.collect())
}

impl Api for ConsumerGroupDescribeRequest {
    const SERVED: Versions = 0..=1;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.group_ids, Clone::clone);
    }

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.group_ids.len() * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> ConsumerGroupDescribeResponse {
        let with_operations = self.include_authorized_operations;
        let groups = self.group_ids.into_iter().map(|id| async move {
            let group = describe(call, &id).await;
            let group = match with_operations && group.error_code == 0 {
                true => group.with_authorized_operations(call.group_operations(&id)),
                false => group,
            };
            group.with_group_id(id)
        });
        ConsumerGroupDescribeResponse::default().with_groups(in_order(groups).await)
    }
}

async fn describe(call: &Call, id: &GroupId) -> DescribedGroup {
    let granted = call.authorize_group(Operation::Describe, id);
    let described = match granted {
        Ok(_) if id.is_empty() => Err(ErrorCode::InvalidGroupId),
        Ok(granted) => call.describe_consumer_group(granted).await,
        Err(denied) => Err(denied),
    };
    let answer = DescribedGroup::default();
    match described {
        Ok(group) if !sees_topics(call, &group) => {
            let message = "The group reads topics that the client may not describe.";
            answer
                .with_error_code(ErrorCode::TopicAuthorizationFailed.code())
                .with_error_message(Some(string(message)))
        }
        Ok(group) => described_group(call, group),
        Err(error @ ErrorCode::GroupIdNotFound) => {
            // Kafka's tools then ask for a group of the classic protocol.
            let message = match granted {
                Ok(granted) => call.not_found(granted, GroupKind::Consumer).await.message,
                Err(_) => String::new(),
            };
            answer.with_error_code(error.code()).with_error_message(Some(string(&message)))
        }
        Err(error) => answer.with_error_code(error.code()),
    }
}

/// Whether the client may describe all topics of the members.
fn sees_topics(call: &Call, group: &ConsumerGroupDescription) -> bool {
    let cluster = call.cluster();
    group.members.iter().all(|member| {
        let is_seen = |name: &String| call.may(Operation::Describe, Resource::Topic(name));
        let assigned = member.assigned.iter().chain(&member.target);
        let is_denied = |id| {
            cluster.topic_by_id(Operation::Describe, id).err()
                == Some(ErrorCode::TopicAuthorizationFailed)
        };
        member.subscriber.topics.iter().all(is_seen) && !assigned.map(|it| it.topic).any(is_denied)
    })
}

fn described_group(call: &Call, group: ConsumerGroupDescription) -> DescribedGroup {
    DescribedGroup::default()
        .with_group_state(state_name(group.phase))
        .with_group_epoch(group.epoch)
        .with_assignment_epoch(group.assignment_epoch)
        .with_assignor_name(StrBytes::from_string(group.assignor))
        .with_members(group.members.into_iter().map(|member| described(call, member)).collect())
}

fn described(call: &Call, member: DescribedConsumer) -> Member {
    let subscriber = member.subscriber;
    let member_type = if subscriber.classic.is_some() { CLASSIC_TYPE } else { CONSUMER_TYPE };
    let described = Member::default()
        .with_member_id(StrBytes::from_string(member.member))
        .with_instance_id(subscriber.instance.map(StrBytes::from_string))
        .with_rack_id(subscriber.rack.map(StrBytes::from_string))
        .with_member_epoch(member.epoch)
        .with_client_id(StrBytes::from_string(subscriber.client_id))
        .with_client_host(StrBytes::from_string(subscriber.client_host))
        .with_subscribed_topic_names(subscriber.topics.iter().map(|it| topic_name(it)).collect())
        .with_subscribed_topic_regex(Some(StrBytes::from_string(
            subscriber.pattern.unwrap_or_default(),
        )))
        .with_assignment(named(call, member.assigned))
        .with_target_assignment(named(call, member.target));
    match call.version >= MEMBER_TYPE_VERSION {
        true => described.with_member_type(member_type),
        false => described,
    }
}

/// Without the topics that were deleted, and those that the client may not see.
fn named(call: &Call, partitions: Partitions) -> DescribedAssignment {
    let cluster = call.cluster();
    let topics = by_topic(partitions).into_iter().filter_map(|(id, partitions)| {
        let topic = cluster.topic_by_id(Operation::Describe, id).ok()?;
        let described = DescribedTopic::default().with_topic_id(wire_id(id));
        Some(described.with_topic_name(topic_name(&topic.name)).with_partitions(partitions))
    });
    DescribedAssignment::default().with_topic_partitions(topics.collect())
}
