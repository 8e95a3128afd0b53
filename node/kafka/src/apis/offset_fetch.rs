//! OffsetFetch: up to where groups have read.

use kraft_model::group::{Caller, Committed, FetchOffsets, FetchedOffset, TopicToFetch};
use kraft_model::{ErrorCode, TopicId};
use proto_kafka::protocol::StrBytes;

use super::offset_commit::{TOPIC_IDS_VERSION, ZOOKEEPER_VERSION};
use super::repeats::{limit_partition_repeats, limit_repeats};
use super::wire::{NONE, UNKNOWN_GROUP_BYTES, in_order, topic_id, topic_name, wire_id};
use super::{Api, Call, Operation, Resource, Versions};
use kraft_messages::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics, OffsetFetchResponse,
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};

/// The first version with an error for the whole group.
const GROUP_ERROR_VERSION: i16 = 2;
/// The first version for several groups (KIP-709).
const GROUPS_VERSION: i16 = 8;

/// The offsets of a topic, by partition. One that was never committed is -1.
type Topic = (String, TopicId, Vec<(i32, Result<Option<Committed>, ErrorCode>)>);

impl Api for OffsetFetchRequest {
    const SERVED: Versions = 1..=10;
    const LEGACY_FROM: i16 = 0;

    fn drop_repeats(&mut self) {
        if let Some(topics) = &mut self.topics {
            limit_partition_repeats(
                topics,
                |t| t.name.clone(),
                |t| &mut t.partition_indexes,
                |it| *it,
            );
        }
        limit_repeats(&mut self.groups, |group| group.group_id.clone());
        for topics in self.groups.iter_mut().filter_map(|group| group.topics.as_mut()) {
            limit_partition_repeats(
                topics,
                |t| (t.name.clone(), t.topic_id),
                |t| &mut t.partition_indexes,
                |it| *it,
            );
        }
    }

    fn answer_bytes(&self, call: &Call) -> usize {
        let of_all = self.groups.iter().filter(|group| group.topics.is_none()).count();
        let is_of_all = call.version < GROUPS_VERSION && self.topics.is_none();
        (of_all + usize::from(is_of_all)) * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> OffsetFetchResponse {
        let require_stable = self.require_stable;
        if call.version >= GROUPS_VERSION {
            let groups = self.groups.into_iter().map(|group| async move {
                let answer =
                    OffsetFetchResponseGroup::default().with_group_id(group.group_id.clone());
                match fetch(call, &group, require_stable).await {
                    Ok(topics) => answer.with_topics(topics.into_iter().map(of_group).collect()),
                    Err(error) => answer.with_error_code(error.code()),
                }
            });
            return OffsetFetchResponse::default().with_groups(in_order(groups).await);
        }
        let topics = self.topics.map(|topics| {
            let topics = topics.into_iter().map(|topic| {
                let partitions = topic.partition_indexes;
                OffsetFetchRequestTopics::default()
                    .with_name(topic.name)
                    .with_partition_indexes(partitions)
            });
            topics.collect()
        });
        let group =
            OffsetFetchRequestGroup::default().with_group_id(self.group_id).with_topics(topics);
        let (topics, error) = match fetch(call, &group, require_stable).await {
            Ok(topics) => (topics, NONE),
            Err(error) if call.version >= GROUP_ERROR_VERSION => (Vec::new(), error.code()),
            Err(error) => (refused(&group, error), NONE),
        };
        OffsetFetchResponse::default()
            .with_topics(topics.into_iter().map(only).collect())
            .with_error_code(error)
    }
}

/// The offsets of the topics that the client may describe.
async fn fetch(
    call: &Call,
    group: &OffsetFetchRequestGroup,
    require_stable: bool,
) -> Result<Vec<Topic>, ErrorCode> {
    let granted = call.authorize_group(Operation::Describe, &group.group_id)?;
    if call.version == ZOOKEEPER_VERSION {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let may_see = |topic: &str| call.may(Operation::Describe, Resource::Topic(topic));
    let (cluster, named) = (call.cluster(), group.topics.as_deref());
    let (mut seen, mut hidden) = (Vec::new(), Vec::new());
    for topic in named.unwrap_or_default() {
        let found = match call.version < TOPIC_IDS_VERSION {
            true => cluster.topic(Operation::Describe, &topic.name),
            false => cluster.topic_by_id(Operation::Describe, topic_id(topic.topic_id)),
        };
        let (name, id) = match found {
            Ok(found) => (found.name.to_string(), found.id),
            Err(ErrorCode::UnknownTopicOrPartition) => (topic.name.to_string(), TopicId::ZERO),
            Err(error) => {
                hidden.push(failed(topic, error));
                continue;
            }
        };
        seen.push(TopicToFetch { topic: name, id, partitions: topic.partition_indexes.clone() });
    }
    let request = FetchOffsets {
        caller: Caller {
            group: group.group_id.to_string(),
            member: group.member_id.as_ref().map(ToString::to_string).unwrap_or_default(),
            instance: None,
            generation: group.member_epoch,
        },
        topics: named.map(|_| seen),
        require_stable,
    };
    let mut fetched = call.fetch_offsets(granted.with(request)).await?;
    if named.is_none() {
        fetched.retain(|topic| may_see(&topic.topic));
        fetched.retain_mut(|topic| {
            let present = cluster.topic(Operation::Describe, &topic.topic).map(|it| it.id);
            // The group may still have offsets of a deleted topic. They mean nothing in a new one of that name.
            let is_present =
                |id: TopicId| id.is_zero() || present.map_or(true, |present| id == present);
            topic.partitions.retain(|it| is_present(it.topic_id));
            !topic.partitions.is_empty()
        });
    }
    let offset = |it: FetchedOffset| (it.partition, it.committed);
    let topics = fetched.into_iter().filter_map(|it| {
        let id = match call.version < TOPIC_IDS_VERSION {
            true => TopicId::ZERO,
            false => cluster.topic(Operation::Describe, &it.topic).ok()?.id,
        };
        Some((it.topic, id, it.partitions.into_iter().map(offset).collect()))
    });
    Ok(topics.chain(hidden).collect())
}

fn failed(topic: &OffsetFetchRequestTopics, error: ErrorCode) -> Topic {
    let partitions = topic.partition_indexes.iter().map(|&index| (index, Err(error)));
    (topic.name.to_string(), topic_id(topic.topic_id), partitions.collect())
}

/// The error of a group in the oldest versions, which have errors of partitions only.
fn refused(group: &OffsetFetchRequestGroup, error: ErrorCode) -> Vec<Topic> {
    group.topics.iter().flatten().map(|topic| failed(topic, error)).collect()
}

/// An offset in the form of the response: offset, leader epoch, metadata, error.
fn parts(committed: Result<Option<Committed>, ErrorCode>) -> (i64, i32, StrBytes, i16) {
    match committed {
        Ok(Some(it)) => (
            it.offset.0,
            it.leader_epoch.map_or(-1, |it| it.0),
            StrBytes::from_string(it.metadata),
            NONE,
        ),
        Ok(None) => (-1, -1, StrBytes::default(), NONE),
        Err(error) => (-1, -1, StrBytes::default(), error.code()),
    }
}

/// A topic of one group among several.
fn of_group((name, id, partitions): Topic) -> OffsetFetchResponseTopics {
    let partitions = partitions.into_iter().map(|(index, committed)| {
        let (offset, epoch, metadata, error) = parts(committed);
        OffsetFetchResponsePartitions::default()
            .with_partition_index(index)
            .with_committed_offset(offset)
            .with_committed_leader_epoch(epoch)
            .with_metadata(Some(metadata))
            .with_error_code(error)
    });
    OffsetFetchResponseTopics::default()
        .with_topic_id(wire_id(id))
        .with_name(topic_name(&name))
        .with_partitions(partitions.collect())
}

/// A topic of the only group.
fn only((name, _, partitions): Topic) -> OffsetFetchResponseTopic {
    let partitions = partitions.into_iter().map(|(index, committed)| {
        let (offset, epoch, metadata, error) = parts(committed);
        OffsetFetchResponsePartition::default()
            .with_partition_index(index)
            .with_committed_offset(offset)
            .with_committed_leader_epoch(epoch)
            .with_metadata(Some(metadata))
            .with_error_code(error)
    });
    OffsetFetchResponseTopic::default()
        .with_name(topic_name(&name))
        .with_partitions(partitions.collect())
}
