//! Kafka's responses in the form of kraft's.

use bytes::Bytes;
use kraft_model::group::{
    Beat, Committed, ConsumerGroupDescription, DescribedConsumer, DescribedMember, FetchedOffset,
    FetchedTopic, GroupDescription, GroupKind, GroupPhase, JoinError, Joined, JoinedMember,
    ListedGroup, Partitions, Request, Response, Subscriber, Synced,
};
use kraft_model::{ErrorCode, LeaderEpoch, Offset, TopicId, TopicPartition};
use proto_kafka::messages::{
    ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatResponse, DeleteGroupsResponse,
    DescribeGroupsResponse, HeartbeatResponse, JoinGroupResponse, LeaveGroupResponse,
    ListGroupsResponse, OffsetCommitResponse, OffsetDeleteResponse, OffsetFetchResponse,
    SyncGroupResponse, consumer_group_describe_response as described,
    consumer_group_heartbeat_response as beaten,
};
use proto_kafka::protocol::{Decodable, Message, StrBytes};
use uuid::Uuid;

use crate::requests::newest;

pub fn decode(request: &Request, body: &[u8]) -> Response {
    match request {
        Request::Join(_) => join(read(body)),
        Request::Sync(_) => sync(read(body)),
        Request::Heartbeat(_) => {
            Response::Heartbeat(result(read::<HeartbeatResponse>(body).error_code))
        }
        Request::Leave(_) => leave(read(body)),
        Request::CommitOffsets(_) => commit(read(body)),
        Request::FetchOffsets(_) => fetch(read(body)),
        Request::DeleteOffsets { partitions, .. } => delete_offsets(read(body), partitions),
        Request::DeleteGroup { .. } => {
            Response::DeleteGroup(result(read::<DeleteGroupsResponse>(body).results[0].error_code))
        }
        Request::DescribeGroup { .. } => Response::DescribeGroup(describe(read(body))),
        Request::ListGroups => list(read(body)),
        Request::ConsumerHeartbeat(_) => Response::ConsumerHeartbeat(beat(read(body))),
        Request::DescribeConsumerGroup { .. } => {
            Response::DescribeConsumerGroup(describe_consumers(read(body)))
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

fn read<T: Decodable + Message>(body: &[u8]) -> T {
    T::decode(&mut Bytes::copy_from_slice(body), newest::<T>()).expect("a valid response")
}

fn result(code: i16) -> Result<(), ErrorCode> {
    match code {
        0 => Ok(()),
        _ => Err(ErrorCode::from_code(code).unwrap_or_else(|| panic!("error {code} is unknown"))),
    }
}

fn maybe(text: Option<StrBytes>) -> Option<String> {
    text.map(|text| text.to_string())
}

fn join(answer: JoinGroupResponse) -> Response {
    let member = answer.member_id.to_string();
    match result(answer.error_code) {
        Err(ErrorCode::NotCoordinator) => return Response::NotCoordinator,
        Err(code) => return Response::Join(Err(JoinError { code, member })),
        Ok(()) => {}
    }
    let members = answer.members.into_iter().map(|it| JoinedMember {
        member: it.member_id.to_string(),
        instance: maybe(it.group_instance_id),
        metadata: it.metadata.to_vec(),
    });
    Response::Join(Ok(Joined {
        member,
        generation: answer.generation_id,
        protocol_type: maybe(answer.protocol_type).unwrap_or_default(),
        protocol: maybe(answer.protocol_name).unwrap_or_default(),
        leader: answer.leader.to_string(),
        skip_assignment: answer.skip_assignment,
        members: members.collect(),
    }))
}

fn sync(answer: SyncGroupResponse) -> Response {
    match result(answer.error_code) {
        Err(ErrorCode::NotCoordinator) => Response::NotCoordinator,
        Err(code) => Response::Sync(Err(code)),
        Ok(()) => Response::Sync(Ok(Synced {
            protocol_type: maybe(answer.protocol_type).unwrap_or_default(),
            protocol: maybe(answer.protocol_name).unwrap_or_default(),
            assignment: answer.assignment.to_vec(),
        })),
    }
}

fn leave(answer: LeaveGroupResponse) -> Response {
    let members = answer.members.iter().map(|member| result(member.error_code));
    Response::Leave(result(answer.error_code).map(|()| members.collect()))
}

fn commit(answer: OffsetCommitResponse) -> Response {
    let partitions = answer.topics.iter().flat_map(|topic| &topic.partitions);
    Response::CommitOffsets(Ok(partitions.map(|it| result(it.error_code)).collect()))
}

fn fetch(answer: OffsetFetchResponse) -> Response {
    let group = &answer.groups[0];
    let topics = group.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|it| {
            let committed = (it.committed_offset >= 0).then(|| Committed {
                offset: Offset(it.committed_offset),
                leader_epoch: Some(LeaderEpoch(it.committed_leader_epoch)).filter(|it| it.0 >= 0),
                metadata: it.metadata.as_ref().map(ToString::to_string).unwrap_or_default(),
            });
            FetchedOffset {
                partition: it.partition_index,
                topic_id: TopicId::ZERO,
                committed: result(it.error_code).map(|()| committed),
            }
        });
        FetchedTopic { topic: topic.name.to_string(), partitions: partitions.collect() }
    });
    Response::FetchOffsets(result(group.error_code).map(|()| topics.collect()))
}

fn delete_offsets(answer: OffsetDeleteResponse, asked: &[(String, i32)]) -> Response {
    let outcome = |(name, index): &(String, i32)| {
        let topics = answer.topics.iter().filter(|topic| topic.name.as_str() == name);
        let mut partitions = topics.flat_map(|topic| &topic.partitions);
        let partition = partitions.find(|it| it.partition_index == *index);
        result(partition.expect("the partition of the request").error_code)
    };
    let refused = result(answer.error_code);
    Response::DeleteOffsets(refused.map(|()| asked.iter().map(outcome).collect()))
}

fn phase(state: &str) -> GroupPhase {
    match state {
        "Empty" => GroupPhase::Empty,
        "PreparingRebalance" => GroupPhase::PreparingRebalance,
        "CompletingRebalance" => GroupPhase::CompletingRebalance,
        "Stable" => GroupPhase::Stable,
        "Dead" => GroupPhase::Dead,
        "Assigning" => GroupPhase::Assigning,
        "Reconciling" => GroupPhase::Reconciling,
        _ => panic!("the state {state} is unknown"),
    }
}

fn describe(mut answer: DescribeGroupsResponse) -> Result<GroupDescription, ErrorCode> {
    let group = answer.groups.remove(0);
    result(group.error_code)?;
    let members = group.members.into_iter().map(|it| DescribedMember {
        member: it.member_id.to_string(),
        instance: maybe(it.group_instance_id),
        client_id: it.client_id.to_string(),
        client_host: it.client_host.to_string(),
        metadata: it.member_metadata.to_vec(),
        assignment: it.member_assignment.to_vec(),
    });
    Ok(GroupDescription {
        phase: phase(&group.group_state),
        protocol_type: group.protocol_type.to_string(),
        protocol: group.protocol_data.to_string(),
        members: members.collect(),
    })
}

fn list(answer: ListGroupsResponse) -> Response {
    let groups = answer.groups.into_iter().map(|it| ListedGroup {
        group: it.group_id.to_string(),
        kind: match it.group_type.to_ascii_lowercase().as_str() {
            "classic" => GroupKind::Classic,
            "consumer" => GroupKind::Consumer,
            other => panic!("the type {other} is unknown"),
        },
        protocol_type: it.protocol_type.to_string(),
        phase: phase(&it.group_state),
    });
    Response::ListGroups(groups.collect())
}

fn partitions<'a>(topics: impl Iterator<Item = (Uuid, &'a Vec<i32>)>) -> Partitions {
    let all = topics.flat_map(|(topic, partitions)| {
        let topic = TopicId(topic.as_u128());
        partitions.iter().map(move |&partition| TopicPartition { topic, partition })
    });
    all.collect()
}

fn beat(answer: ConsumerGroupHeartbeatResponse) -> Result<Beat, ErrorCode> {
    result(answer.error_code)?;
    let assignment = |it: beaten::Assignment| {
        partitions(it.topic_partitions.iter().map(|it| (it.topic_id, &it.partitions)))
    };
    Ok(Beat {
        member: maybe(answer.member_id).unwrap_or_default(),
        epoch: answer.member_epoch,
        interval: answer.heartbeat_interval_ms,
        assignment: answer.assignment.map(assignment),
        unresolved: None,
    })
}

fn describe_consumers(
    mut answer: ConsumerGroupDescribeResponse,
) -> Result<ConsumerGroupDescription, ErrorCode> {
    let group = answer.groups.remove(0);
    result(group.error_code)?;
    let assignment = |it: described::Assignment| {
        partitions(it.topic_partitions.iter().map(|it| (it.topic_id, &it.partitions)))
    };
    let members = group.members.into_iter().map(|it| DescribedConsumer {
        member: it.member_id.to_string(),
        epoch: it.member_epoch,
        subscriber: Subscriber {
            instance: maybe(it.instance_id),
            rack: maybe(it.rack_id),
            client_id: it.client_id.to_string(),
            client_host: it.client_host.to_string(),
            topics: it.subscribed_topic_names.iter().map(|it| it.to_string()).collect(),
            pattern: maybe(it.subscribed_topic_regex).filter(|pattern| !pattern.is_empty()),
            // The response does not have the others.
            ..Subscriber::default()
        },
        assigned: assignment(it.assignment),
        target: assignment(it.target_assignment),
    });
    Ok(ConsumerGroupDescription {
        phase: phase(&group.group_state),
        epoch: group.group_epoch,
        assignment_epoch: group.assignment_epoch,
        assignor: group.assignor_name.to_string(),
        members: members.collect(),
    })
}
