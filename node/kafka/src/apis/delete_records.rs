//! DeleteRecords: moves the start of logs forward (KIP-107).

use std::time::Duration;

use futures_util::future::join_all;
use kraft_base::limits::LONGEST_WAIT;
use kraft_model::metadata::Topic;
use kraft_model::{ErrorCode, Offset};
use proto_kafka::messages::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use proto_kafka::messages::{DeleteRecordsRequest, DeleteRecordsResponse};
use tokio::time::timeout;

use super::repeats::keep_last_partitions;
use super::wire::{NONE, is_internal};
use super::{Api, Call, Granted, Operation, Versions};

/// A deletion that needs no other replica succeeds also with a timeout of 0.
const SHORTEST_WAIT: Duration = Duration::from_secs(1);

impl Api for DeleteRecordsRequest {
    const SERVED: Versions = 0..=2;

    fn drop_repeats(&mut self) {
        keep_last_partitions(
            &mut self.topics,
            |t| t.name.clone(),
            |t| &mut t.partitions,
            |p| p.partition_index,
        );
    }

    async fn answer(self, call: &Call) -> DeleteRecordsResponse {
        let cluster = call.cluster();
        let patience =
            Duration::from_millis(self.timeout_ms.max(0) as u64).clamp(SHORTEST_WAIT, LONGEST_WAIT);
        let topics = self.topics.iter().map(|topic| async {
            let found = cluster.topic(Operation::Delete, &topic.name);
            let partitions = topic.partitions.iter().map(|wanted| async {
                let index = wanted.partition_index;
                let deleted = timeout(patience, delete(call, found, index, wanted.offset)).await;
                answer(index, deleted.unwrap_or(Err(ErrorCode::RequestTimedOut)))
            });
            DeleteRecordsTopicResult::default()
                .with_name(topic.name.clone())
                .with_partitions(join_all(partitions).await)
        });
        DeleteRecordsResponse::default().with_topics(join_all(topics).await)
    }
}

async fn delete(
    call: &Call,
    topic: Result<Granted<&Topic>, ErrorCode>,
    index: i32,
    before: i64,
) -> Result<Offset, ErrorCode> {
    let topic = topic?;
    let partition = topic.partition(index)?;
    if is_internal(&topic.name) {
        return Err(ErrorCode::InvalidTopic);
    }
    let leader = topic.partitions.get(&index).and_then(|it| it.leader);
    let policy = call.cluster().configs(&topic).topic_value(&topic.name, "cleanup.policy");
    if leader != Some(call.config().node_id) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    // The records of such a topic are a table, whose rows are deleted by their keys.
    if policy.contains("compact")
        && !policy.contains("delete")
        && !call.cluster().rules(&topic).is_mirror
    {
        return Err(ErrorCode::PolicyViolation);
    }
    if before < -1 {
        return Err(ErrorCode::OffsetOutOfRange);
    }
    call.delete_records(partition, before).await
}

fn answer(index: i32, start: Result<Offset, ErrorCode>) -> DeleteRecordsPartitionResult {
    let answer = DeleteRecordsPartitionResult::default().with_partition_index(index);
    match start {
        Ok(start) => answer.with_error_code(NONE).with_low_watermark(start.0),
        Err(error) => answer.with_error_code(error.code()).with_low_watermark(-1),
    }
}
