//! DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932, KIP-1226).

use std::collections::BTreeMap;

use kraft_base::shares::AtLeader;
use kraft_model::collect::CollectByInsert;
use kraft_model::group::share::{ShareOffset, ShareRequest, ShareResponse};
use kraft_model::metadata::Refusal;
use kraft_model::share::Standing;
use kraft_model::{ErrorCode, Offset, TopicPartition};
use proto_kafka::messages::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition as AlteredPartition,
    AlterShareGroupOffsetsResponseTopic as AlteredTopic,
};
use proto_kafka::messages::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic as DeletedTopic;
use proto_kafka::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
};

use super::consumer_groups::by_topic;
use super::repeats::limit_repeats;
use super::wire::{UNKNOWN_GROUP_BYTES, error_code, in_order, outcome, topic_name, wire_id};
use super::{Api, Call, Operation, Versions};
use kraft_messages::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup as AskedGroup,
    DescribeShareGroupOffsetsResponse, DescribeShareGroupOffsetsResponseGroup as DescribedGroup,
    DescribeShareGroupOffsetsResponsePartition as DescribedPartition,
    DescribeShareGroupOffsetsResponseTopic as DescribedTopic,
};

impl Api for DescribeShareGroupOffsetsRequest {
    const SERVED: Versions = 0..=1;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.groups, |group| group.group_id.clone());
    }

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.groups.len() * UNKNOWN_GROUP_BYTES
    }

    async fn answer(self, call: &Call) -> DescribeShareGroupOffsetsResponse {
        let groups = self.groups.into_iter().map(|asked| async move {
            let (group_id, topics) = (asked.group_id.clone(), describe(call, asked).await);
            let (error_code, error_message) = outcome(&topics);
            DescribedGroup {
                group_id,
                topics: topics.unwrap_or_default(),
                error_code,
                error_message,
            }
        });
        DescribeShareGroupOffsetsResponse::default().with_groups(in_order(groups).await)
    }
}

async fn describe(call: &Call, asked: AskedGroup) -> Result<Vec<DescribedTopic>, Refusal> {
    let group = call.authorize_group(Operation::Describe, &asked.group_id)?;
    let stored = match call.share_group(group, ShareRequest::Offsets).await {
        Ok(ShareResponse::Offsets(stored)) => stored,
        Ok(_)
        | Err(Refusal { code: ErrorCode::GroupIdNotFound | ErrorCode::InvalidGroupId, .. }) => {
            BTreeMap::new()
        }
        Err(refusal) => return Err(refusal),
    };
    let (live, cluster) =
        (call.standings(group, stored.keys().copied().collect()).await, call.cluster());
    let topics: Vec<_> = match asked.topics {
        Some(topics) => topics.into_iter().map(|it| (it.topic_name, it.partitions)).collect(),
        None => {
            let all = by_topic(stored.keys().copied().collect_by_insert()).into_iter();
            let name =
                |id| Some(topic_name(&cluster.topic_by_id(Operation::Describe, id).ok()?.name));
            all.filter_map(|(id, partitions)| Some((name(id)?, partitions))).collect()
        }
    };
    let topics = topics.into_iter().map(|(topic_name, partitions)| {
        let found = cluster.topic(Operation::Describe, &topic_name).map(|topic| topic.id);
        let denial = found.err().filter(|&error| error == ErrorCode::TopicAuthorizationFailed);
        let topic = found.unwrap_or_default();
        let partitions = partitions.into_iter().map(|partition| {
            let at = TopicPartition { topic, partition };
            let entry = described(stored.get(&at), live.get(&at)).with_partition_index(partition);
            entry.with_error_code(denial.map_or(0, ErrorCode::code))
        });
        DescribedTopic { topic_name, topic_id: wire_id(topic), partitions: partitions.collect() }
    });
    Ok(topics.collect())
}

fn described(stored: Option<&ShareOffset>, live: Option<&AtLeader>) -> DescribedPartition {
    let Some(stored) = stored else { return DescribedPartition::default().with_start_offset(-1) };
    // The finished records must be those above the stored start.
    let standing = live.and_then(|it| it.standing).unwrap_or(stored.standing);
    let standing = Standing { finished: stored.standing.finished, ..standing };
    DescribedPartition {
        start_offset: stored.start.0,
        leader_epoch: stored.leader_epoch.0,
        lag: live.map_or(-1, |it| stored.lag(it.high_watermark)),
        extension: Some((Standing::TAG, standing.encode().into())),
        ..Default::default()
    }
}

impl Api for AlterShareGroupOffsetsRequest {
    const SERVED: Versions = 0..=0;

    async fn answer(self, call: &Call) -> AlterShareGroupOffsetsResponse {
        let topics = alter(self, call).await;
        let (code, message) = outcome(&topics);
        let response = AlterShareGroupOffsetsResponse::default().with_error_code(code);
        response.with_error_message(message).with_responses(topics.unwrap_or_default())
    }
}

async fn alter(
    request: AlterShareGroupOffsetsRequest,
    call: &Call,
) -> Result<Vec<AlteredTopic>, Refusal> {
    let group = call.authorize_group(Operation::Read, &request.group_id)?;
    let (cluster, mut starts) = (call.cluster(), Vec::new());
    let topics = Vec::from_iter(request.topics.into_iter().map(|asked| {
        let topic = cluster.topic(Operation::Read, &asked.topic_name);
        let partitions = asked.partitions.iter().map(|it| {
            let found = topic.and_then(|topic| topic.partition(it.partition_index));
            starts.extend(found.map(|partition| (*partition, Offset(it.start_offset))));
            AlteredPartition::default()
                .with_partition_index(it.partition_index)
                .with_error_code(error_code(&found))
        });
        AlteredTopic::default()
            .with_topic_id(wire_id(topic.map(|it| it.id).unwrap_or_default()))
            .with_partitions(partitions.collect())
            .with_topic_name(asked.topic_name)
    }));
    call.share_group(group, ShareRequest::Reset(starts)).await.map(|_| topics)
}

impl Api for DeleteShareGroupOffsetsRequest {
    const SERVED: Versions = 0..=0;

    async fn answer(self, call: &Call) -> DeleteShareGroupOffsetsResponse {
        let topics = delete(self, call).await;
        let (code, message) = outcome(&topics);
        let response = DeleteShareGroupOffsetsResponse::default().with_error_code(code);
        response.with_error_message(message).with_responses(topics.unwrap_or_default())
    }
}

async fn delete(
    request: DeleteShareGroupOffsetsRequest,
    call: &Call,
) -> Result<Vec<DeletedTopic>, Refusal> {
    let (group, cluster) =
        (call.authorize_group(Operation::Delete, &request.group_id)?, call.cluster());
    let ids = Vec::from_iter(
        request
            .topics
            .iter()
            .map(|it| cluster.topic(Operation::Read, &it.topic_name).map(|it| it.id)),
    );
    let forget = ShareRequest::Forget(ids.iter().flatten().copied().collect_by_insert());
    let ShareResponse::Forgotten(known) = call.share_group(group, forget).await? else {
        return Err(ErrorCode::UnknownServerError.into());
    };
    let unknown = || {
        Refusal::new(ErrorCode::UnknownTopicOrPartition, "The group has no offsets in this topic.")
    };
    let topics = request.topics.into_iter().zip(ids).map(|(asked, id)| {
        let id =
            id.map_err(Refusal::from).and_then(|id| known.get(&id).copied().ok_or_else(unknown));
        let (code, message) = outcome(&id);
        let topic = DeletedTopic::default().with_topic_name(asked.topic_name);
        topic
            .with_topic_id(wire_id(id.unwrap_or_default()))
            .with_error_code(code)
            .with_error_message(message)
    });
    Ok(topics.collect())
}
