//! Groups: list, describe, delete; their offsets: fetch, commit, delete.

use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use proto_kafka::messages::offset_fetch_request::OffsetFetchRequestGroup;
use proto_kafka::messages::offset_fetch_response::{
    OffsetFetchResponseTopic, OffsetFetchResponseTopics,
};
use proto_kafka::messages::{
    ApiKey, DeleteGroupsRequest, DescribeGroupsRequest, GroupId, ListGroupsRequest,
    OffsetCommitRequest, OffsetDeleteRequest, OffsetFetchRequest,
};

use crate::error::ClientError;
use crate::fields::{first, text, topic_name};
use crate::group::{Partitions, assigned};
use crate::offsets::CommitOffset;
use crate::retry::retrying;
use crate::routing::Client;

/// The first version of OffsetFetch for several groups.
const GROUPS_VERSION: i16 = 8;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedGroup {
    pub group: String,
    /// Empty if the broker is older than Kafka 2.6.
    pub state: String,
    /// `classic`, `consumer` (KIP-848), `share` or `streams`. Empty if the broker is older than Kafka 3.8.
    pub kind: String,
    pub protocol_type: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupDescription {
    pub group: String,
    /// The broker that coordinates it.
    pub coordinator: i32,
    /// `Dead` if there is no such group.
    pub state: String,
    pub protocol_type: String,
    pub protocol: String,
    pub members: Vec<GroupMember>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMember {
    pub id: String,
    pub instance: Option<String>,
    pub client_id: String,
    pub host: String,
    /// Whether the coordinator shows what the member has joined with. While a group rebalances, kraft shows it of those
    /// that have joined again.
    pub has_joined: bool,
    pub assignment: Partitions,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CommittedOffset {
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
    pub metadata: String,
}

/// Whether this error means that there is no share group or streams group of the name, or that the brokers have none.
pub(super) fn is_absent(code: i16) -> bool {
    let absent =
        [ErrorCode::GroupIdNotFound, ErrorCode::InvalidGroupId, ErrorCode::UnsupportedVersion];
    absent.map(ErrorCode::code).contains(&code)
}

impl Client {
    /// The groups of all brokers.
    pub async fn groups(&self) -> Result<Vec<ListedGroup>, ClientError> {
        let request = ListGroupsRequest::default();
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let brokers = self.refresh(Some(&[])).await?.brokers;
            let mut groups = Vec::new();
            for &broker in brokers.keys() {
                let response = self.broker(broker).await?.call(&request, timeout).await?;
                ClientError::check(ApiKey::ListGroups, response.error_code, None)?;
                groups.extend(response.groups.into_iter().map(|group| ListedGroup {
                    group: group.group_id.to_string(),
                    state: group.group_state.to_string(),
                    kind: group.group_type.to_string(),
                    protocol_type: group.protocol_type.to_string(),
                }));
            }
            groups.sort_by(|one, other| one.group.cmp(&other.group));
            // A group may have moved from one broker to the next meanwhile.
            groups.dedup_by(|one, other| one.group == other.group);
            Ok(groups)
        })
        .await
    }

    pub async fn describe_group(&self, group: &str) -> Result<GroupDescription, ClientError> {
        if let Some(found) = self.describe_consumer_group(group).await? {
            return Ok(found);
        }
        let request = DescribeGroupsRequest::default().with_groups(vec![GroupId(text(group))]);
        let timeout = self.options().request_timeout;
        self.with_coordinator(group, async |connection, coordinator| {
            let response = connection.call(&request, timeout).await?;
            let found = first(ApiKey::DescribeGroups, "the group", response.groups)?;
            let message = found.error_message.as_deref();
            ClientError::check(ApiKey::DescribeGroups, found.error_code, message)?;
            let members = found.members.into_iter().map(|member| GroupMember {
                id: member.member_id.to_string(),
                instance: member.group_instance_id.map(|instance| instance.to_string()),
                client_id: member.client_id.to_string(),
                host: member.client_host.trim_start_matches('/').to_owned(),
                has_joined: !member.member_metadata.is_empty(),
                assignment: assigned(&member.member_assignment),
            });
            Ok(GroupDescription {
                group: group.to_owned(),
                coordinator: coordinator.id,
                state: found.group_state.to_string(),
                protocol_type: found.protocol_type.to_string(),
                protocol: found.protocol_data.to_string(),
                members: members.collect(),
            })
        })
        .await
    }

    /// Deletes a group without members, and its offsets.
    pub async fn delete_group(&self, group: &str) -> Result<(), ClientError> {
        let request = DeleteGroupsRequest::default().with_groups_names(vec![GroupId(text(group))]);
        let timeout = self.options().request_timeout;
        self.with_coordinator(group, async |connection, _| {
            let response = connection.call(&request, timeout).await?;
            let deleted = first(ApiKey::DeleteGroups, "the group", response.results)?;
            ClientError::check(ApiKey::DeleteGroups, deleted.error_code, None)
        })
        .await
    }

    /// All offsets that the group has committed.
    pub async fn committed_offsets(
        &self,
        group: &str,
    ) -> Result<Vec<CommittedOffset>, ClientError> {
        let found = self.committed_offsets_with_epochs(group).await?;
        Ok(found.into_iter().map(|(offset, _)| offset).collect())
    }

    /// The same, each with the leader epoch that was committed with it.
    pub async fn committed_offsets_with_epochs(
        &self,
        group: &str,
    ) -> Result<Vec<(CommittedOffset, Option<i32>)>, ClientError> {
        let timeout = self.options().request_timeout;
        self.with_coordinator(group, async |connection, _| {
            let id = GroupId(text(group));
            if connection.version(ApiKey::OffsetFetch)? < GROUPS_VERSION {
                let request = OffsetFetchRequest::default().with_group_id(id).with_topics(None);
                let response = connection.call(&request, timeout).await?;
                ClientError::check(ApiKey::OffsetFetch, response.error_code, None)?;
                return response.topics.into_iter().flat_map(of_topic).collect();
            }
            let wanted = OffsetFetchRequestGroup::default().with_group_id(id).with_topics(None);
            let request = OffsetFetchRequest::default().with_groups(vec![wanted]);
            let response = connection.call(&request, timeout).await?;
            let found = first(ApiKey::OffsetFetch, "the group", response.groups)?;
            ClientError::check(ApiKey::OffsetFetch, found.error_code, None)?;
            found.topics.into_iter().flat_map(of_topics).collect()
        })
        .await
    }

    /// Deletes committed offsets. Returns each partition with its error code.
    pub async fn delete_offsets(
        &self,
        group: &str,
        partitions: &Partitions,
    ) -> Result<Vec<(String, i32, i16)>, ClientError> {
        let topics = partitions.iter().map(|(topic, indexes)| {
            let partition = |&it| OffsetDeleteRequestPartition::default().with_partition_index(it);
            OffsetDeleteRequestTopic::default()
                .with_name(topic_name(topic))
                .with_partitions(indexes.iter().map(partition).collect())
        });
        let request = OffsetDeleteRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_topics(topics.collect());
        let timeout = self.options().request_timeout;
        self.with_coordinator(group, async |connection, _| {
            let response = connection.call(&request, timeout).await?;
            ClientError::check(ApiKey::OffsetDelete, response.error_code, None)?;
            let results = response.topics.iter().flat_map(|topic| {
                let partitions = topic.partitions.iter();
                partitions.map(|it| (topic.name.to_string(), it.partition_index, it.error_code))
            });
            Ok(results.collect())
        })
        .await
    }

    /// Commits offsets, as the member with this id and generation or, if the group has no members, without one.
    pub async fn commit_offsets(
        &self,
        group: &str,
        member: Option<(&str, i32)>,
        offsets: &[CommitOffset],
    ) -> Result<(), ClientError> {
        let blank = |CommitOffset { topic, partition, offset }| CommittedOffset {
            topic,
            partition,
            offset,
            metadata: String::new(),
        };
        self.commit_with_metadata(
            group,
            member,
            &Vec::from_iter(offsets.iter().cloned().map(blank)),
        )
        .await
    }

    /// The same with the text that clients store beside each offset.
    pub async fn commit_with_metadata(
        &self,
        group: &str,
        member: Option<(&str, i32)>,
        offsets: &[CommittedOffset],
    ) -> Result<(), ClientError> {
        let mut topics: BTreeMap<&str, Vec<OffsetCommitRequestPartition>> = BTreeMap::new();
        for CommittedOffset { topic, partition, offset, metadata } in offsets {
            let partition = OffsetCommitRequestPartition::default()
                .with_partition_index(*partition)
                .with_committed_offset(*offset)
                .with_committed_metadata(Some(text(metadata)));
            topics.entry(topic).or_default().push(partition);
        }
        let topics = topics.into_iter().map(|(topic, partitions)| {
            OffsetCommitRequestTopic::default()
                .with_name(topic_name(topic))
                .with_partitions(partitions)
        });
        let (member, generation) = member.unwrap_or(("", -1));
        let request = OffsetCommitRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_member_id(text(member))
            .with_generation_id_or_member_epoch(generation)
            .with_topics(topics.collect());
        let timeout = self.options().request_timeout;
        self.with_coordinator(group, async |connection, _| {
            let response = connection.call(&request, timeout).await?;
            let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.try_for_each(|partition| {
                ClientError::check(ApiKey::OffsetCommit, partition.error_code, None)
            })
        })
        .await
    }
}

type Found = Result<(CommittedOffset, Option<i32>), ClientError>;

fn of_topic(topic: OffsetFetchResponseTopic) -> impl Iterator<Item = Found> {
    let name = topic.name.to_string();
    topic.partitions.into_iter().map(move |it| {
        let metadata = it.metadata.unwrap_or_default();
        let committed = (it.committed_offset, it.committed_leader_epoch);
        found(&name, it.partition_index, committed, &metadata, it.error_code)
    })
}

fn of_topics(topic: OffsetFetchResponseTopics) -> impl Iterator<Item = Found> {
    let name = topic.name.to_string();
    topic.partitions.into_iter().map(move |it| {
        let metadata = it.metadata.unwrap_or_default();
        let committed = (it.committed_offset, it.committed_leader_epoch);
        found(&name, it.partition_index, committed, &metadata, it.error_code)
    })
}

fn found(
    topic: &str,
    partition: i32,
    (offset, epoch): (i64, i32),
    metadata: &str,
    error: i16,
) -> Found {
    ClientError::check(ApiKey::OffsetFetch, error, None)?;
    let (topic, metadata) = (topic.to_owned(), metadata.to_owned());
    Ok((CommittedOffset { topic, partition, offset, metadata }, (epoch >= 0).then_some(epoch)))
}
