//! Share groups (KIP-932): their members and their start offsets.

use kraft_messages::{DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::share::Standing;
use proto_kafka::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition as AlteredPartition,
    AlterShareGroupOffsetsRequestTopic as AlteredTopic,
};
use proto_kafka::messages::{
    AlterShareGroupOffsetsRequest, ApiKey, GroupId, ShareGroupDescribeRequest,
};

use super::groups::{GroupDescription, GroupMember, is_absent};
use crate::error::ClientError;
use crate::fields::{first, text, topic_name};
use crate::offsets::CommitOffset;
use crate::routing::Client;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareOffset {
    pub topic: String,
    pub partition: i32,
    /// All records below it are finished.
    pub start: i64,
    pub lag: Option<i64>,
    /// Only kraft's brokers report it.
    pub standing: Option<Standing>,
}

impl Client {
    /// As [`Client::describe_group`], also for the protocol types `share` and `streams`.
    pub async fn describe_any_group(&self, group: &str) -> Result<GroupDescription, ClientError> {
        match self.describe_group(group).await {
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound.code()) => {
                match self.describe_share_group(group).await? {
                    Some(found) => Ok(found),
                    None => self.describe_streams_group(group).await?.ok_or(error),
                }
            }
            found => found,
        }
    }

    /// `None` if there is no such share group, or the brokers have none.
    pub async fn describe_share_group(
        &self,
        group: &str,
    ) -> Result<Option<GroupDescription>, ClientError> {
        const API: ApiKey = ApiKey::ShareGroupDescribe;
        let request =
            ShareGroupDescribeRequest::default().with_group_ids(vec![GroupId(text(group))]);
        let absent = || Ok(None);
        self.ask_coordinator(group, absent, async |connection, coordinator| {
            if connection.version(API).is_err() {
                return Ok(None);
            }
            let response = connection.call(&request, self.options().request_timeout).await?;
            let found = first(API, "the group", response.groups)?;
            if is_absent(found.error_code) {
                return Ok(None);
            }
            ClientError::check(API, found.error_code, found.error_message.as_deref())?;
            let members = found.members.into_iter().map(|it| {
                let topics = it.assignment.topic_partitions.into_iter();
                GroupMember {
                    id: it.member_id.to_string(),
                    instance: None,
                    client_id: it.client_id.to_string(),
                    host: it.client_host.trim_start_matches('/').to_owned(),
                    has_joined: true,
                    assignment: topics
                        .map(|it| (it.topic_name.to_string(), it.partitions))
                        .collect_by_insert(),
                }
            });
            Ok(Some(GroupDescription {
                group: group.to_owned(),
                coordinator: coordinator.id,
                state: found.group_state.to_string(),
                protocol_type: "share".to_owned(),
                protocol: found.assignor_name.to_string(),
                members: members.collect(),
            }))
        })
        .await
    }

    /// The partitions in which the group has a start offset.
    pub async fn share_offsets(&self, group: &str) -> Result<Vec<ShareOffset>, ClientError> {
        const API: ApiKey = ApiKey::DescribeShareGroupOffsets;
        let groups = vec![DescribeShareGroupOffsetsRequestGroup {
            group_id: GroupId(text(group)),
            topics: None,
        }];
        let request = DescribeShareGroupOffsetsRequest { groups };
        let absent = || Ok(Vec::new());
        self.ask_coordinator(group, absent, async |connection, _| {
            let response = connection.call(&request, self.options().request_timeout).await?;
            let (found, mut all) = (first(API, "the group", response.groups)?, Vec::new());
            ClientError::check(API, found.error_code, found.error_message.as_deref())?;
            for topic in found.topics {
                for it in topic.partitions {
                    ClientError::check(API, it.error_code, it.error_message.as_deref())?;
                    let own = it.extension.filter(|(tag, _)| *tag == Standing::TAG);
                    all.extend((it.start_offset >= 0).then(|| ShareOffset {
                        topic: topic.topic_name.to_string(),
                        partition: it.partition_index,
                        start: it.start_offset,
                        lag: Some(it.lag).filter(|&lag| lag >= 0),
                        standing: own.and_then(|(_, bytes)| Standing::decode(&bytes).ok()),
                    }));
                }
            }
            Ok(all)
        })
        .await
    }

    /// Sets the start offsets of a share group without members, and creates it if necessary. Those of a topic must be neighbours.
    pub async fn reset_share_offsets(
        &self,
        group: &str,
        offsets: &[CommitOffset],
    ) -> Result<(), ClientError> {
        const API: ApiKey = ApiKey::AlterShareGroupOffsets;
        let topics = offsets.chunk_by(|one, next| one.topic == next.topic).map(|same| {
            let partitions = same.iter().map(|it| {
                AlteredPartition::default()
                    .with_partition_index(it.partition)
                    .with_start_offset(it.offset)
            });
            AlteredTopic::default()
                .with_topic_name(topic_name(&same[0].topic))
                .with_partitions(partitions.collect())
        });
        let request = AlterShareGroupOffsetsRequest::default()
            .with_group_id(GroupId(text(group)))
            .with_topics(topics.collect());
        self.with_coordinator(group, async |connection, _| {
            let response = connection.call(&request, self.options().request_timeout).await?;
            ClientError::check(API, response.error_code, response.error_message.as_deref())?;
            let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            partitions.try_for_each(|it| {
                ClientError::check(API, it.error_code, it.error_message.as_deref())
            })
        })
        .await
    }
}
