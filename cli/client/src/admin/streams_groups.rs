//! Streams groups (KIP-1071): their members and their tasks.

use std::collections::BTreeMap;

use kraft_messages::StreamsGroupDescribeRequest;
use kraft_messages::streams_group_describe_response::{
    DescribedGroup, Member, Subtopology, TaskIds,
};
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::{ApiKey, GroupId};
use proto_kafka::protocol::Request;

use super::groups::{GroupDescription, GroupMember, is_absent};
use crate::error::ClientError;
use crate::fields::{first, text};
use crate::group::Partitions;
use crate::routing::Client;

/// The tasks of a member, named as Kafka Streams names them: `SUBTOPOLOGY_PARTITION`.
#[derive(Clone, PartialEq, Eq, Debug, Default, serde::Serialize)]
pub struct StreamsTasks {
    pub active: Vec<String>,
    pub standby: Vec<String>,
    pub warmup: Vec<String>,
}

impl Client {
    /// A member's assignment has the input partitions of its active tasks.
    pub(super) async fn describe_streams_group(
        &self,
        group: &str,
    ) -> Result<Option<GroupDescription>, ClientError> {
        Ok(self.streams_group(group).await?.map(|(coordinator, found)| {
            let parts = found.topology.and_then(|it| it.subtopologies).unwrap_or_default();
            GroupDescription {
                group: group.to_owned(),
                coordinator,
                state: found.group_state.to_string(),
                protocol_type: "streams".to_owned(),
                protocol: String::new(),
                members: found.members.iter().map(|it| described(it, &parts)).collect(),
            }
        }))
    }

    /// By the members' ids. Empty unless it is a streams group.
    pub async fn streams_tasks(
        &self,
        group: &str,
    ) -> Result<BTreeMap<String, StreamsTasks>, ClientError> {
        let members = self.streams_group(group).await?.into_iter().flat_map(|it| it.1.members);
        let tasks = |Member { member_id, assignment: it, .. }| {
            let [active, standby, warmup] =
                [it.active_tasks, it.standby_tasks, it.warmup_tasks].map(names);
            (member_id.to_string(), StreamsTasks { active, standby, warmup })
        };
        Ok(members.map(tasks).collect_by_insert())
    }

    /// With the id of its coordinator.
    async fn streams_group(
        &self,
        group: &str,
    ) -> Result<Option<(i32, DescribedGroup)>, ClientError> {
        const API: ApiKey = ApiKey::DescribeGroups;
        let request =
            StreamsGroupDescribeRequest::default().with_group_ids(vec![GroupId(text(group))]);
        let absent = || Ok(None);
        self.ask_coordinator(group, absent, async |connection, coordinator| {
            if !connection
                .supported()
                .any(|(key, first, _)| (key, first) == (StreamsGroupDescribeRequest::KEY, 0))
            {
                return Ok(None);
            }
            let response = connection.call_in(0, &request, self.options().request_timeout).await?;
            let found = first(API, "the group", response.groups)?;
            if is_absent(found.error_code) {
                return Ok(None);
            }
            ClientError::check(API, found.error_code, found.error_message.as_deref())?;
            Ok(Some((coordinator.id, found)))
        })
        .await
    }
}

fn names(tasks: Vec<TaskIds>) -> Vec<String> {
    let each = tasks
        .iter()
        .flat_map(|it| it.partitions.iter().map(|index| format!("{}_{index}", it.subtopology_id)));
    each.collect()
}

fn described(member: &Member, parts: &[Subtopology]) -> GroupMember {
    let mut assignment = Partitions::new();
    for tasks in &member.assignment.active_tasks {
        for part in parts.iter().filter(|it| it.subtopology_id == tasks.subtopology_id) {
            let repartitioned = part.repartition_source_topics.iter().map(|it| &it.name);
            for topic in part.source_topics.iter().chain(repartitioned) {
                assignment.entry(topic.to_string()).or_default().extend(&tasks.partitions);
            }
        }
    }
    GroupMember {
        id: member.member_id.to_string(),
        instance: member.instance_id.as_ref().map(ToString::to_string),
        client_id: member.client_id.to_string(),
        host: member.client_host.trim_start_matches('/').to_owned(),
        has_joined: true,
        assignment,
    }
}
