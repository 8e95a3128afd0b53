//! ShareGroupHeartbeat and ShareGroupDescribe (KIP-932).

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::Beat;
use kraft_model::group::share::{
    DescribedShareMember, ShareHeartbeat, ShareRequest, ShareResponse,
};
use kraft_model::metadata::Refusal;
use proto_kafka::messages::share_group_describe_response::{
    self as described, DescribedGroup, Member,
};
use proto_kafka::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
use proto_kafka::messages::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
};
use tokio::time::Instant;

use super::consumer_groups::{by_topic, paced};
use super::groups::state_name;
use super::repeats::limit_repeats;
use super::wire::{
    UNKNOWN_GROUP_BYTES, in_order, refuse_faults, refused, string, topic_name, wire_id,
};
use super::{Api, Call, Operation, Resource, Versions};

impl Api for ShareGroupHeartbeatRequest {
    const SERVED: Versions = 1..=1;
    const NEEDS_CLIENT_ID: bool = true;

    async fn answer(self, call: &Call) -> ShareGroupHeartbeatResponse {
        let response = ShareGroupHeartbeatResponse::default();
        let beat = match beat(self, call).await.map_err(|refusal| refused(&refusal)) {
            Ok(beat) => beat,
            Err((code, message)) => {
                return response.with_error_code(code).with_error_message(message);
            }
        };
        let assignment = beat.assignment.map(|partitions| {
            let topics = by_topic(partitions).into_iter().map(|(topic, partitions)| {
                TopicPartitions::default().with_topic_id(wire_id(topic)).with_partitions(partitions)
            });
            Assignment::default().with_topic_partitions(topics.collect())
        });
        response
            .with_member_id(Some(string(&beat.member)))
            .with_member_epoch(beat.epoch)
            .with_heartbeat_interval_ms(beat.interval)
            .with_assignment(assignment)
    }
}

async fn beat(request: ShareGroupHeartbeatRequest, call: &Call) -> Result<Beat, Refusal> {
    let (arrived, epoch, topics) =
        (Instant::now(), request.member_epoch, request.subscribed_topic_names);
    let group = call.authorize_group(Operation::Read, &request.group_id)?;
    for topic in topics.iter().flatten() {
        call.authorize_topic(Operation::Describe, topic)?;
    }
    refuse_faults([
        (group.trim().is_empty(), "the group id is empty"),
        (request.member_id.trim().is_empty(), "the member id is empty"),
        (request.rack_id.as_ref().is_some_and(|it| it.trim().is_empty()), "the rack is empty"),
        (epoch < -1, "there is no such member epoch"),
        (epoch == 0 && topics.as_ref().is_none_or(Vec::is_empty), "a member joins with topics"),
    ])?;
    let heartbeat = ShareHeartbeat {
        member: request.member_id.to_string(),
        epoch,
        rack: request.rack_id.map(|rack| rack.to_string()),
        client_id: call.member_client_id(),
        client_host: call.client_host(),
        topics: topics.map(|topics| topics.iter().map(|it| it.to_string()).collect_by_insert()),
    };
    let ShareResponse::Beat(beat) =
        call.share_group(group, ShareRequest::Heartbeat(heartbeat)).await?
    else {
        return Err(ErrorCode::UnknownServerError.into());
    };
    Ok(Beat {
        interval: paced(call, group, "share.heartbeat.interval.ms", beat.interval, arrived),
        ..beat
    })
}

impl Api for ShareGroupDescribeRequest {
    const SERVED: Versions = 1..=1;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.group_ids, Clone::clone);
    }

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.group_ids.len() * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> ShareGroupDescribeResponse {
        let with_operations = self.include_authorized_operations;
        let groups = self.group_ids.into_iter().map(|id| async move {
            let group = match describe(call, &id).await.map_err(|refusal| refused(&refusal)) {
                Ok(group) if with_operations => {
                    group.with_authorized_operations(call.group_operations(&id))
                }
                Ok(group) => group,
                Err((code, message)) => {
                    DescribedGroup::default().with_error_code(code).with_error_message(message)
                }
            };
            group.with_group_id(id)
        });
        ShareGroupDescribeResponse::default().with_groups(in_order(groups).await)
    }
}

async fn describe(call: &Call, id: &str) -> Result<DescribedGroup, Refusal> {
    let granted = call.authorize_group(Operation::Describe, id)?;
    let ShareResponse::Described(group) = call.share_group(granted, ShareRequest::Describe).await?
    else {
        return Err(ErrorCode::UnknownServerError.into());
    };
    check_visible(call, group.members.iter().flat_map(|it| &it.member.topics))?;
    let members =
        group.members.into_iter().map(|it| member(call, it).with_member_epoch(group.epoch));
    Ok(DescribedGroup::default()
        .with_group_state(state_name(group.phase))
        .with_group_epoch(group.epoch)
        .with_assignment_epoch(group.epoch)
        .with_assignor_name(string("simple"))
        .with_members(members.collect()))
}

/// A description shows the names of the group's topics.
pub(super) fn check_visible<'a>(
    call: &Call,
    topics: impl IntoIterator<Item = &'a String>,
) -> Result<(), Refusal> {
    if topics.into_iter().all(|name| call.may(Operation::Describe, Resource::Topic(name))) {
        return Ok(());
    }
    let message = "The group reads topics that the client may not describe.";
    Err(Refusal::new(ErrorCode::TopicAuthorizationFailed, message))
}

fn member(
    call: &Call,
    DescribedShareMember { id, member, assigned }: DescribedShareMember,
) -> Member {
    let cluster = call.cluster();
    let topics = by_topic(assigned).into_iter().filter_map(|(id, partitions)| {
        let name = topic_name(&cluster.topic_by_id(Operation::Describe, id).ok()?.name);
        let topic = described::TopicPartitions::default().with_topic_id(wire_id(id));
        Some(topic.with_topic_name(name).with_partitions(partitions))
    });
    Member::default()
        .with_member_id(string(&id))
        .with_rack_id(member.rack.as_deref().map(string))
        .with_client_id(string(&member.client_id))
        .with_client_host(string(&member.client_host))
        .with_subscribed_topic_names(member.topics.iter().map(|it| topic_name(it)).collect())
        .with_assignment(described::Assignment::default().with_topic_partitions(topics.collect()))
}
