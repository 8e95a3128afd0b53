//! ListGroups, DescribeGroups and DeleteGroups: the groups that this broker coordinates.

use std::collections::HashSet;

use bytes::Bytes;
use kraft_model::ErrorCode;
use kraft_model::group::{DescribedMember, GroupDescription, GroupPhase};
use proto_kafka::messages::delete_groups_response::DeletableGroupResult;
use proto_kafka::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use proto_kafka::messages::list_groups_response::ListedGroup;
use proto_kafka::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    GroupId, ListGroupsRequest, ListGroupsResponse,
};
use proto_kafka::protocol::StrBytes;

use super::repeats::limit_repeats;
use super::wire::{NONE, UNKNOWN_GROUP_BYTES, error_code, in_order, string};
use super::{Api, Call, Operation, Versions};

/// The first version of ListGroups that returns the state of each group (KIP-518).
const STATE_VERSION: i16 = 4;
/// The first that returns its type (KIP-848).
const TYPE_VERSION: i16 = 5;
/// The first version of DescribeGroups with an error for a group that does not exist (KIP-1043).
const NOT_FOUND_VERSION: i16 = 6;

/// Kafka's name for a state.
pub(super) fn state_name(phase: GroupPhase) -> StrBytes {
    StrBytes::from_static_str(match phase {
        GroupPhase::Empty => "Empty",
        GroupPhase::PreparingRebalance => "PreparingRebalance",
        GroupPhase::CompletingRebalance => "CompletingRebalance",
        GroupPhase::Stable => "Stable",
        GroupPhase::Dead => "Dead",
        GroupPhase::Assigning => "Assigning",
        GroupPhase::Reconciling => "Reconciling",
        GroupPhase::NotReady => "NotReady",
    })
}

impl Api for ListGroupsRequest {
    const SERVED: Versions = 0..=5;

    fn answer_bytes(&self, _call: &Call) -> usize {
        UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> ListGroupsResponse {
        let groups = match call.groups().await {
            Ok(groups) => groups,
            Err(error) => return ListGroupsResponse::default().with_error_code(error.code()),
        };
        let lowercase = |filter: &[StrBytes]| -> HashSet<String> {
            filter.iter().map(|wanted| wanted.trim().to_ascii_lowercase()).collect()
        };
        let (states, types) = (lowercase(&self.states_filter), lowercase(&self.types_filter));
        let passes = |filter: &HashSet<String>, value: &str| {
            filter.is_empty() || filter.contains(&value.to_ascii_lowercase())
        };
        let is_wanted = |group: &kraft_model::group::ListedGroup| {
            passes(&states, &state_name(group.phase)) && passes(&types, group.kind.name())
        };
        let wanted = groups.into_iter().filter(is_wanted).map(|group| {
            let mut listed = ListedGroup::default()
                .with_group_id(GroupId(StrBytes::from_string(group.group)))
                .with_protocol_type(StrBytes::from_string(group.protocol_type));
            if call.version >= STATE_VERSION {
                listed.group_state = state_name(group.phase);
            }
            if call.version >= TYPE_VERSION {
                listed.group_type = StrBytes::from_static_str(group.kind.name());
            }
            listed
        });
        ListGroupsResponse::default().with_groups(wanted.collect())
    }
}

impl Api for DescribeGroupsRequest {
    const SERVED: Versions = 0..=6;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.groups, Clone::clone);
    }

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.groups.len() * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> DescribeGroupsResponse {
        let with_operations = self.include_authorized_operations;
        let groups = self.groups.into_iter().map(|id| async move {
            let described = match call.authorize_group(Operation::Describe, &id) {
                Ok(granted) => call.describe_group(granted).await,
                Err(denied) => Err(denied),
            };
            let answer = match described {
                Ok(group) => described_group(group),
                Err(ErrorCode::GroupIdNotFound) => not_found(&id, call.version),
                Err(error) => DescribedGroup::default().with_error_code(error.code()),
            };
            let answer = match with_operations && answer.error_code == NONE {
                true => answer.with_authorized_operations(call.group_operations(&id)),
                false => answer,
            };
            answer.with_group_id(id)
        });
        DescribeGroupsResponse::default().with_groups(in_order(groups).await)
    }
}

fn described_group(group: GroupDescription) -> DescribedGroup {
    DescribedGroup::default()
        .with_group_state(state_name(group.phase))
        .with_protocol_type(StrBytes::from_string(group.protocol_type))
        .with_protocol_data(StrBytes::from_string(group.protocol))
        .with_members(group.members.into_iter().map(member).collect())
}

fn member(member: DescribedMember) -> DescribedGroupMember {
    DescribedGroupMember::default()
        .with_member_id(StrBytes::from_string(member.member))
        .with_group_instance_id(member.instance.map(StrBytes::from_string))
        .with_client_id(StrBytes::from_string(member.client_id))
        .with_client_host(StrBytes::from_string(member.client_host))
        .with_member_metadata(Bytes::from(member.metadata))
        .with_member_assignment(Bytes::from(member.assignment))
}

/// Older clients recognise a group that does not exist by its state alone.
fn not_found(group: &str, version: i16) -> DescribedGroup {
    let answer = DescribedGroup::default().with_group_state(state_name(GroupPhase::Dead));
    if version < NOT_FOUND_VERSION {
        return answer;
    }
    let message = format!("Group {group} not found.");
    answer
        .with_error_code(ErrorCode::GroupIdNotFound.code())
        .with_error_message(Some(string(&message)))
}

impl Api for DeleteGroupsRequest {
    const SERVED: Versions = 0..=2;

    async fn answer(self, call: &Call) -> DeleteGroupsResponse {
        let mut seen = HashSet::new();
        let once = self.groups_names.into_iter().filter(|id| seen.insert(id.clone()));
        let results = once.map(|id| async move {
            let deleted = match call.authorize_group(Operation::Delete, &id) {
                Ok(granted) => call.delete_group(granted).await,
                Err(denied) => Err(denied),
            };
            DeletableGroupResult::default().with_group_id(id).with_error_code(error_code(&deleted))
        });
        DeleteGroupsResponse::default().with_results(in_order(results).await)
    }
}
