//! ListOffsets: offsets by time, and a log's two ends.

use kraft_base::partitions::{ListOffset, ListedOffset};
use kraft_model::metadata::Topic;
use kraft_model::{ErrorCode, LeaderEpoch};

use super::repeats::keep_last_partitions;
use super::wire::{NONE, READ_COMMITTED, current_epoch, in_order};
use super::{Api, Call, Granted, Operation, Versions};
use kraft_messages::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopicResponse,
};

/// The result of a search that finds no record.
const NO_OFFSET: i64 = -1;

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;
/// The first version that returns the leader epoch (KIP-320).
const EPOCH_VERSION: i16 = 4;
/// The first version that may ask for the largest timestamp (KIP-734).
const MAX_TIMESTAMP_VERSION: i16 = 7;
/// The first that may ask for the first offset on the leader's own disk (KIP-405).
const EARLIEST_LOCAL_VERSION: i16 = 8;
/// The first that may ask for the last offset in tiered storage (KIP-1005).
const LATEST_TIERED_VERSION: i16 = 9;
/// The first that may ask for the first offset that tiered storage lacks (KIP-1023).
const PENDING_UPLOAD_VERSION: i16 = 11;

impl Api for ListOffsetsRequest {
    const SERVED: Versions = 1..=11;
    const LEGACY_FROM: i16 = 0;

    async fn answer(mut self, call: &Call) -> ListOffsetsResponse {
        let repeated = keep_last_partitions(
            &mut self.topics,
            |t| t.name.clone(),
            |t| &mut t.partitions,
            |p| p.partition_index,
        );
        let committed_only = self.isolation_level == READ_COMMITTED;
        let cluster = call.cluster();
        let topics = self.topics.iter().map(|topic| async {
            let found = cluster.topic(Operation::Describe, &topic.name);
            let repeated = repeated.get(&topic.name);
            let partitions = topic.partitions.iter().map(|wanted| async {
                let is_repeated = repeated.is_some_and(|it| it.contains(&wanted.partition_index));
                let listed = match found {
                    Err(denied @ ErrorCode::TopicAuthorizationFailed) => Err(denied),
                    _ if call.version == 0 => return answer_with_list(call, found, wanted).await,
                    _ if is_repeated => Err(ErrorCode::InvalidRequest),
                    _ => list(call, found, wanted, committed_only).await,
                };
                answer(wanted.partition_index, listed, call.version)
            });
            ListOffsetsTopicResponse::default()
                .with_name(topic.name.clone())
                .with_partitions(in_order(partitions).await)
        });
        ListOffsetsResponse::default().with_topics(in_order(topics).await)
    }
}

async fn list(
    call: &Call,
    topic: Result<Granted<&Topic>, ErrorCode>,
    wanted: &ListOffsetsPartition,
    committed_only: bool,
) -> Result<ListedOffset, ErrorCode> {
    let query = match wanted.timestamp {
        LATEST if committed_only => ListOffset::LatestStable,
        LATEST => ListOffset::Latest,
        EARLIEST => ListOffset::Earliest,
        MAX_TIMESTAMP if call.version >= MAX_TIMESTAMP_VERSION => match committed_only {
            true => ListOffset::StableMaxTimestamp,
            false => ListOffset::MaxTimestamp,
        },
        // All records are on the leader's disk.
        EARLIEST_LOCAL if call.version >= EARLIEST_LOCAL_VERSION => ListOffset::Earliest,
        LATEST_TIERED if call.version >= LATEST_TIERED_VERSION => ListOffset::Latest,
        EARLIEST_PENDING_UPLOAD if call.version >= PENDING_UPLOAD_VERSION => ListOffset::Latest,
        time if time >= 0 && committed_only => ListOffset::StableTimestamp(time),
        time if time >= 0 => ListOffset::Timestamp(time),
        _ => return Err(ErrorCode::UnsupportedVersion),
    };
    let partition = topic?.partition(wanted.partition_index)?;
    let epoch = current_epoch(wanted.current_leader_epoch);
    let listed = call.list_offset(partition, epoch, query).await?;
    Ok(match wanted.timestamp {
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => {
            ListedOffset { offset: -1, leader_epoch: LeaderEpoch(-1), ..listed }
        }
        _ => listed,
    })
}

/// Version 0 lists the log's end and the starts of its segments, the newest first, as far as they
/// were written before the time. Here a log counts as one segment.
async fn answer_with_list(
    call: &Call,
    topic: Result<Granted<&Topic>, ErrorCode>,
    wanted: &ListOffsetsPartition,
) -> ListOffsetsPartitionResponse {
    let answer =
        ListOffsetsPartitionResponse::default().with_partition_index(wanted.partition_index);
    match ends_before(call, topic, wanted).await {
        Ok(offsets) => answer.with_old_style_offsets(offsets),
        Err(error) => answer.with_error_code(error.code()),
    }
}

async fn ends_before(
    call: &Call,
    topic: Result<Granted<&Topic>, ErrorCode>,
    wanted: &ListOffsetsPartition,
) -> Result<Vec<i64>, ErrorCode> {
    let partition = topic?.partition(wanted.partition_index)?;
    let offset = async |query| call.list_offset(partition, None, query).await.map(|at| at.offset);
    let ends: &[ListOffset] = match wanted.timestamp {
        time if time == LATEST || time >= call.now_ms() => {
            &[ListOffset::Latest, ListOffset::Earliest]
        }
        EARLIEST => &[ListOffset::Earliest],
        ..EARLIEST => return Err(ErrorCode::UnsupportedVersion),
        time => match offset(ListOffset::Timestamp(time)).await? {
            NO_OFFSET => &[ListOffset::Earliest],
            _ => &[],
        },
    };
    let mut offsets = Vec::new();
    for &end in ends.iter().take(usize::try_from(wanted.max_num_offsets).unwrap_or(0)) {
        offsets.push(offset(end).await?);
    }
    offsets.dedup();
    Ok(offsets)
}

fn answer(
    index: i32,
    found: Result<ListedOffset, ErrorCode>,
    version: i16,
) -> ListOffsetsPartitionResponse {
    let answer = ListOffsetsPartitionResponse::default().with_partition_index(index);
    match found {
        Ok(listed) => {
            let epoch = if version >= EPOCH_VERSION { listed.leader_epoch.0 } else { -1 };
            answer
                .with_error_code(NONE)
                .with_offset(listed.offset)
                .with_timestamp(listed.timestamp)
                .with_leader_epoch(epoch)
        }
        Err(error) => answer
            .with_error_code(error.code())
            .with_offset(-1)
            .with_timestamp(-1)
            .with_leader_epoch(-1),
    }
}
