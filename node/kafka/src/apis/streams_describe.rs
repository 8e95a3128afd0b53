//! StreamsGroupDescribe (KIP-1071).

use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::group::streams::{self, DescribedStreamsMember, InternalTopic, Tasks};
use kraft_model::metadata::Refusal;

use super::groups::state_name;
use super::repeats::limit_repeats;
use super::share_groups::check_visible;
use super::wire::{UNKNOWN_GROUP_BYTES, in_order, refused, string, topic_name};
use super::{Api, Call, Operation, Versions};
use kraft_messages::streams_group_describe_response::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member, Subtopology, TaskIds, TopicInfo,
    Topology,
};
use kraft_messages::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};

impl Api for StreamsGroupDescribeRequest {
    const SERVED: Versions = 0..=0;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.group_ids, Clone::clone);
    }

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.group_ids.len() * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> StreamsGroupDescribeResponse {
        let with_operations = self.include_authorized_operations;
        let groups = self.group_ids.into_iter().map(|id| async move {
            let group = match describe(call, &id).await.map_err(|refusal| refused(&refusal)) {
                Ok(group) if with_operations => {
                    group.with_authorized_operations(call.group_operations(&id))
                }
                Ok(group) => group,
                Err((error_code, error_message)) => {
                    DescribedGroup { error_code, error_message, ..Default::default() }
                }
            };
            group.with_group_id(id)
        });
        StreamsGroupDescribeResponse::default().with_groups(in_order(groups).await)
    }
}

async fn describe(call: &Call, id: &str) -> Result<DescribedGroup, Refusal> {
    let granted = call.authorize_group(Operation::Describe, id)?;
    if id.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let group = call.describe_streams_group(granted).await?;
    check_visible(call, group.topology.topics())?;
    let subtopologies = group.topology.subtopologies.iter().map(|it| Subtopology {
        subtopology_id: string(&it.id),
        source_topics: it.sources.iter().map(|name| topic_name(name)).collect(),
        repartition_sink_topics: it.repartition_sinks.iter().map(|name| topic_name(name)).collect(),
        state_changelog_topics: it.changelogs.iter().map(topic).collect(),
        repartition_source_topics: it.repartition_sources.iter().map(topic).collect(),
    });
    Ok(DescribedGroup {
        group_state: state_name(group.phase),
        group_epoch: group.epoch,
        assignment_epoch: group.assignment_epoch,
        topology: Some(Topology {
            epoch: group.topology.epoch,
            subtopologies: Some(subtopologies.collect()),
        }),
        members: group.members.into_iter().map(member).collect(),
        ..Default::default()
    })
}

fn topic(it: &InternalTopic) -> TopicInfo {
    let InternalTopic { partitions, replication_factor, .. } = *it;
    TopicInfo {
        name: topic_name(&it.name),
        partitions,
        replication_factor,
        topic_configs: pairs(&it.configs),
    }
}

fn pairs(all: &BTreeMap<String, String>) -> Vec<KeyValue> {
    all.iter().map(|(key, value)| KeyValue { key: string(key), value: string(value) }).collect()
}

fn member(it: DescribedStreamsMember) -> Member {
    Member {
        member_id: string(&it.id),
        member_epoch: it.epoch,
        rack_id: it.subscriber.rack.as_deref().map(string),
        client_id: string(&it.subscriber.client_id),
        client_host: string(&it.subscriber.client_host),
        topology_epoch: it.process.topology_epoch,
        process_id: string(&it.process.id),
        user_endpoint: it
            .process
            .endpoint
            .map(|(host, port)| Endpoint { host: string(&host), port }),
        client_tags: pairs(&it.process.tags),
        assignment: assignment(it.assigned),
        target_assignment: assignment(it.target),
        ..Default::default()
    }
}

fn assignment(tasks: Tasks) -> Assignment {
    let listed = |ids: streams::TaskIds| {
        Vec::from_iter(ids.into_iter().map(|(id, all)| TaskIds {
            subtopology_id: string(&id),
            partitions: Vec::from_iter(all),
        }))
    };
    Assignment {
        active_tasks: listed(tasks.active),
        standby_tasks: listed(tasks.standby),
        warmup_tasks: Vec::new(),
    }
}
