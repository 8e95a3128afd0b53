//! The permissions for changes of groups and transactions, whose requests cannot be validated without being carried out.
//!
//! Brokers tell what a client may do as a field of bits (KIP-430). With one that does not, each check passes.

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{
    ApiKey, DescribeClusterRequest, DescribeGroupsRequest, GroupId, MetadataRequest,
};

use crate::error::ClientError;
use crate::fields::{text, topic_name};
use crate::routing::Client;
use crate::scatter::Answers;

const READ: i32 = 1 << 3;
const DELETE: i32 = 1 << 6;
const ALTER: i32 = 1 << 7;
const CLUSTER_ACTION: i32 = 1 << 9;

/// These versions of DescribeGroups have the bits also for a group that is not classic, or does not exist.
const GROUP_VERSIONS: std::ops::RangeInclusive<i16> = 3..=5;
/// The first version of Metadata with the bits.
const TOPIC_VERSION: i16 = 8;

impl Client {
    /// Has an error for each group that the client may not delete.
    pub async fn check_group_deletions(&self, groups: &[String]) -> Answers<String, ()> {
        self.check_groups(ApiKey::DeleteGroups, groups, DELETE).await
    }

    /// Fails if the client may not commit the group's offsets in these topics.
    pub async fn check_commit(&self, group: &str, topics: &[&str]) -> Result<(), ClientError> {
        self.check_offsets(ApiKey::OffsetCommit, group, READ, topics).await
    }

    /// Fails if the client may not delete the group's offsets in these topics.
    pub async fn check_offset_deletion(
        &self,
        group: &str,
        topics: &[&str],
    ) -> Result<(), ClientError> {
        self.check_offsets(ApiKey::OffsetDelete, group, DELETE, topics).await
    }

    /// A change of offsets needs an operation on the group, and Read on each topic.
    async fn check_offsets(
        &self,
        api: ApiKey,
        group: &str,
        needed: i32,
        topics: &[&str],
    ) -> Result<(), ClientError> {
        self.check_groups(api, &[group.to_owned()], needed).await.remove(group).transpose()?;
        if self.any().await?.version(ApiKey::Metadata)? < TOPIC_VERSION {
            return Ok(());
        }
        let named = |name: &&str| MetadataRequestTopic::default().with_name(Some(topic_name(name)));
        let request = MetadataRequest::default()
            .with_topics(Some(topics.iter().map(named).collect()))
            .with_allow_auto_topic_creation(false)
            .with_include_topic_authorized_operations(true);
        self.call_any(&request).await?.topics.iter().try_for_each(|topic| {
            refuse_if(
                lacks(topic.topic_authorized_operations, READ),
                api,
                ErrorCode::TopicAuthorizationFailed,
            )
        })
    }

    /// Fails if the client may not call [`Client::abort_in_partition`], or may not describe the cluster.
    pub async fn check_abort(&self) -> Result<(), ClientError> {
        let request =
            DescribeClusterRequest::default().with_include_cluster_authorized_operations(true);
        let allowed = self.call_any(&request).await?.cluster_authorized_operations;
        let is_denied = allowed == 0 || lacks(allowed, ALTER | CLUSTER_ACTION);
        refuse_if(is_denied, ApiKey::WriteTxnMarkers, ErrorCode::ClusterAuthorizationFailed)
    }

    async fn check_groups(
        &self,
        api: ApiKey,
        groups: &[String],
        needed: i32,
    ) -> Answers<String, ()> {
        let (asked, absent) = (ApiKey::DescribeGroups, || Ok(()));
        self.at_coordinators(asked, groups, absent, async |connection, _, groups| {
            let version =
                connection.version(ApiKey::DescribeGroups).unwrap_or(0).min(*GROUP_VERSIONS.end());
            if !GROUP_VERSIONS.contains(&version) {
                return Ok(groups.iter().map(|group| (group.clone(), Ok(()))).collect_by_insert());
            }
            let request = DescribeGroupsRequest::default()
                .with_groups(groups.iter().map(|group| GroupId(text(group))).collect())
                .with_include_authorized_operations(true);
            let response =
                connection.call_in(version, &request, self.options().request_timeout).await?;
            let answers = response.groups.iter().map(|found| {
                let is_denied = lacks(found.authorized_operations, needed);
                (
                    found.group_id.to_string(),
                    refuse_if(is_denied, api, ErrorCode::GroupAuthorizationFailed),
                )
            });
            Ok(answers.collect_by_insert())
        })
        .await
    }
}

/// Whoever sees a resource may at least describe it, so a field without any operation was not filled in.
fn lacks(allowed: i32, any_of: i32) -> bool {
    allowed > 0 && allowed & any_of == 0
}

fn refuse_if(is_denied: bool, api: ApiKey, refusal: ErrorCode) -> Result<(), ClientError> {
    ClientError::check(api, if is_denied { refusal.code() } else { 0 }, None)
}
