//! OffsetForLeaderEpoch: where an epoch ends, for a client that checks whether its position was
//! truncated away (KIP-320).

use kraft_messages::{
    EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopicResult,
};
use kraft_model::metadata::Topic;
use kraft_model::{EpochEnd, ErrorCode, LeaderEpoch, Offset};

use super::repeats::limit_partition_repeats;
use super::wire::{current_epoch, in_order};
use super::{Api, Call, Granted, Operation, Versions};

const NO_END: EpochEnd = EpochEnd { epoch: -1, end: Offset(-1) };

impl Api for OffsetForLeaderEpochRequest {
    const SERVED: Versions = 2..=4;
    const LEGACY_FROM: i16 = 0;

    fn drop_repeats(&mut self) {
        limit_partition_repeats(
            &mut self.topics,
            |t| t.topic.clone(),
            |t| &mut t.partitions,
            |p| p.partition,
        );
    }

    async fn answer(self, call: &Call) -> OffsetForLeaderEpochResponse {
        let cluster = call.cluster();
        let topics = self.topics.iter().map(|topic| async {
            let found = cluster.topic(Operation::Describe, &topic.topic);
            let partitions = topic
                .partitions
                .iter()
                .map(|wanted| async { answer(wanted.partition, end(call, found, wanted).await) });
            OffsetForLeaderTopicResult::default()
                .with_topic(topic.topic.clone())
                .with_partitions(in_order(partitions).await)
        });
        OffsetForLeaderEpochResponse::default().with_topics(in_order(topics).await)
    }
}

async fn end(
    call: &Call,
    topic: Result<Granted<&Topic>, ErrorCode>,
    wanted: &OffsetForLeaderPartition,
) -> Result<EpochEnd, ErrorCode> {
    let (topic, epoch) = (topic?, LeaderEpoch(wanted.leader_epoch));
    let partition = topic.partition(wanted.partition)?;
    let end =
        call.end_of_epoch(partition, current_epoch(wanted.current_leader_epoch), epoch).await?;
    let has_begun =
        topic.partitions.get(&wanted.partition).is_some_and(|it| epoch <= it.leader_epoch);
    Ok(if has_begun && epoch.0 != NO_END.epoch { end } else { NO_END })
}

fn answer(index: i32, end: Result<EpochEnd, ErrorCode>) -> EpochEndOffset {
    let answer = EpochEndOffset::default().with_partition(index);
    match end {
        Ok(end) => answer.with_leader_epoch(end.epoch).with_end_offset(end.end.0),
        Err(error) => {
            answer.with_error_code(error.code()).with_leader_epoch(-1).with_end_offset(-1)
        }
    }
}
