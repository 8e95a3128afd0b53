//! Groups whose coordinator assigns the partitions (KIP-848).

use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::consumer_group_describe_response::{Assignment, DescribedGroup, Member};
use proto_kafka::messages::{ApiKey, ConsumerGroupDescribeRequest, GroupId};

use super::groups::{GroupDescription, GroupMember, is_absent};
use crate::connection::Connection;
use crate::error::ClientError;
use crate::fields::{first, text};
use crate::group::Partitions;
use crate::routing::Client;
use crate::scatter::Answers;

const API: ApiKey = ApiKey::ConsumerGroupDescribe;
/// There is no such group, or it is one of the classic protocol. Kafka 3.9 with ZooKeeper lists the request and refuses it.
const ABSENT: [ErrorCode; 2] = [ErrorCode::GroupIdNotFound, ErrorCode::UnsupportedVersion];

/// How far the members of a group have got towards their target assignment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupEpochs {
    pub group: i32,
    pub target_assignment: i32,
    /// By the members' ids.
    pub members: BTreeMap<String, MemberEpoch>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MemberEpoch {
    pub epoch: i32,
    pub target: Partitions,
    /// Whether it uses the consumer protocol. `None` if the broker does not say.
    pub is_upgraded: Option<bool>,
}

impl Client {
    /// `None` if there is no such group of the consumer protocol, or the brokers do not know this
    /// protocol.
    pub(super) async fn describe_consumer_group(
        &self,
        group: &str,
    ) -> Result<Option<GroupDescription>, ClientError> {
        Ok(self
            .consumer_group(group)
            .await?
            .map(|(coordinator, found)| description(found, coordinator)))
    }

    /// Describes those of a coordinator's groups that use the consumer protocol.
    pub(super) async fn consumer_groups_at(
        &self,
        connection: &Connection,
        coordinator: i32,
        groups: &[String],
    ) -> Result<Answers<String, GroupDescription>, ClientError> {
        if connection.version(API).is_err() {
            return Ok(Answers::new());
        }
        let ids = groups.iter().map(|group| GroupId(text(group))).collect();
        let request = ConsumerGroupDescribeRequest::default().with_group_ids(ids);
        let response = connection.call(&request, self.options().request_timeout).await?;
        let present = response.groups.into_iter().filter(|found| !is_absent(found.error_code));
        let answers = present.map(|found| {
            let checked = ClientError::check(API, found.error_code, found.error_message.as_deref());
            (found.group_id.to_string(), checked.map(|()| description(found, coordinator)))
        });
        Ok(answers.collect_by_insert())
    }

    /// `None` unless it is a group of the consumer protocol.
    pub async fn group_epochs(&self, group: &str) -> Result<Option<GroupEpochs>, ClientError> {
        let member = |it: Member| {
            let is_upgraded = (it.member_type >= 0).then_some(it.member_type == 1);
            let target = partitions(it.target_assignment);
            (it.member_id.to_string(), MemberEpoch { epoch: it.member_epoch, target, is_upgraded })
        };
        Ok(self.consumer_group(group).await?.map(|(_, found)| GroupEpochs {
            group: found.group_epoch,
            target_assignment: found.assignment_epoch,
            members: found.members.into_iter().map(member).collect_by_insert(),
        }))
    }

    /// With the id of its coordinator.
    async fn consumer_group(
        &self,
        group: &str,
    ) -> Result<Option<(i32, DescribedGroup)>, ClientError> {
        let request =
            ConsumerGroupDescribeRequest::default().with_group_ids(vec![GroupId(text(group))]);
        let timeout = self.options().request_timeout;
        let absent = || Ok(None);
        self.ask_coordinator(group, absent, async |connection, coordinator| {
            if connection.version(API).is_err() {
                return Ok(None);
            }
            let response = connection.call(&request, timeout).await?;
            let found = first(API, "the group", response.groups)?;
            if ABSENT.map(ErrorCode::code).contains(&found.error_code) {
                return Ok(None);
            }
            ClientError::check(API, found.error_code, found.error_message.as_deref())?;
            Ok(Some((coordinator.id, found)))
        })
        .await
    }
}

fn description(found: DescribedGroup, coordinator: i32) -> GroupDescription {
    GroupDescription {
        group: found.group_id.to_string(),
        coordinator,
        state: found.group_state.to_string(),
        protocol_type: "consumer".to_owned(),
        protocol: found.assignor_name.to_string(),
        members: found.members.into_iter().map(described).collect(),
    }
}

fn partitions(assignment: Assignment) -> Partitions {
    let topics = assignment.topic_partitions.into_iter();
    topics.map(|it| (it.topic_name.to_string(), it.partitions)).collect_by_insert()
}

fn described(member: Member) -> GroupMember {
    GroupMember {
        id: member.member_id.to_string(),
        instance: member.instance_id.map(|instance| instance.to_string()),
        client_id: member.client_id.to_string(),
        host: member.client_host.trim_start_matches('/').to_owned(),
        has_joined: true,
        assignment: partitions(member.assignment),
    }
}
