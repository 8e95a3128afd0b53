//! OffsetCommit and OffsetDelete: what a group remembers of the partitions that it has read.

use std::collections::HashSet;

use kraft_model::group::{Caller, CommitOffsets, OffsetToCommit};
use kraft_model::metadata::Topic;
use kraft_model::{ErrorCode, Offset};
use proto_kafka::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use proto_kafka::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use proto_kafka::messages::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use proto_kafka::messages::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
};

use super::wire::{error_code, leader_epoch};
use super::{Api, Call, Granted, Operation, Versions};

/// The outcome for one partition.
pub type Outcome = Result<(), ErrorCode>;

/// The outcomes of the partitions that the coordinator was asked about, one by one. If it has refused the whole
/// request, that is the outcome of each.
pub fn outcomes(answer: Result<Vec<Outcome>, ErrorCode>) -> impl FnMut() -> Outcome {
    let mut answer = answer.map(Vec::into_iter);
    move || match &mut answer {
        Ok(outcomes) => outcomes.next().unwrap_or(Err(ErrorCode::UnknownServerError)),
        Err(refused) => Err(*refused),
    }
}

/// The codec does not know version 10, in which topics have their ids. Clients take 9 instead.
impl Api for OffsetCommitRequest {
    const SERVED: Versions = 2..=9;

    async fn answer(self, call: &Call) -> OffsetCommitResponse {
        let group = call.authorize_group(Operation::Read, &self.group_id);
        let (checked, offsets) = check(call, group, &self.topics);
        let committed = match group {
            Ok(group) if !offsets.is_empty() => {
                let request = CommitOffsets {
                    accepted: call.connection_number(),
                    caller: Caller {
                        group: self.group_id.to_string(),
                        member: self.member_id.to_string(),
                        instance: self.group_instance_id.as_ref().map(ToString::to_string),
                        generation: self.generation_id_or_member_epoch,
                    },
                    version: call.version,
                    retention: (self.retention_time_ms >= 0).then_some(self.retention_time_ms),
                    offsets,
                };
                call.commit_offsets(group.with(request)).await
            }
            _ => Ok(Vec::new()),
        };
        let mut next = outcomes(committed);
        let topics = self.topics.into_iter().zip(checked).map(|(topic, checked)| {
            let partitions = topic.partitions.iter().zip(checked).map(|(partition, checked)| {
                OffsetCommitResponsePartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_error_code(error_code(&checked.and_then(|()| next())))
            });
            let partitions = partitions.collect();
            OffsetCommitResponseTopic::default().with_name(topic.name).with_partitions(partitions)
        });
        OffsetCommitResponse::default().with_topics(topics.collect())
    }
}

/// Whether each partition may be committed, and the offsets of those that may.
fn check(
    call: &Call,
    group: Result<Granted<&str>, ErrorCode>,
    topics: &[OffsetCommitRequestTopic],
) -> (Vec<Vec<Outcome>>, Vec<OffsetToCommit>) {
    let cluster = call.cluster();
    let (mut offsets, mut seen) = (Vec::new(), HashSet::new());
    let checked = topics.iter().map(|topic| {
        let found = group.and_then(|_| cluster.topic(Operation::Read, &topic.name));
        let partitions = topic.partitions.iter().map(|partition| {
            let topic = found?;
            topic.partition(partition.partition_index)?;
            // No client names a partition twice. Each offset is a record, so a small request could fill the log.
            if !seen.insert((topic.id, partition.partition_index)) {
                return Err(ErrorCode::InvalidRequest);
            }
            offsets.push(offset(&topic, partition));
            Ok(())
        });
        partitions.collect()
    });
    (checked.collect(), offsets)
}

fn offset(topic: &Topic, partition: &OffsetCommitRequestPartition) -> OffsetToCommit {
    OffsetToCommit {
        topic: topic.name.to_string(),
        topic_id: topic.id,
        partition: partition.partition_index,
        offset: Offset(partition.committed_offset),
        leader_epoch: leader_epoch(partition.committed_leader_epoch),
        metadata: partition.committed_metadata.as_deref().unwrap_or_default().to_owned(),
    }
}

impl Api for OffsetDeleteRequest {
    const SERVED: Versions = 0..=0;

    async fn answer(self, call: &Call) -> OffsetDeleteResponse {
        let refuse =
            |error: ErrorCode| OffsetDeleteResponse::default().with_error_code(error.code());
        let group = match call.authorize_group(Operation::Delete, &self.group_id) {
            Ok(_) if self.group_id.is_empty() => return refuse(ErrorCode::InvalidGroupId),
            Ok(group) => group,
            Err(denied) => return refuse(denied),
        };
        let (mut accepted, mut checked, mut seen) = (Vec::new(), Vec::new(), HashSet::new());
        let cluster = call.cluster();
        for topic in &self.topics {
            let found = cluster.topic(Operation::Read, &topic.name);
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let found = found.and_then(|topic| topic.partition(index));
                checked.push(found.and_then(|found| {
                    // As above: each deletion is a record.
                    if !seen.insert(*found) {
                        return Err(ErrorCode::InvalidRequest);
                    }
                    accepted.push(found.with((topic.name.to_string(), index)));
                    Ok(())
                }));
            }
        }
        let deleted = match call.delete_offsets(group, accepted).await {
            Ok(deleted) => deleted,
            Err(refused) => return refuse(refused),
        };
        let (mut checked, mut next) = (checked.into_iter(), outcomes(Ok(deleted)));
        let topics = self.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(checked.by_ref());
            let partitions = partitions.map(|(partition, checked)| {
                OffsetDeleteResponsePartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_error_code(error_code(&checked.and_then(|()| next())))
            });
            let partitions = partitions.collect();
            OffsetDeleteResponseTopic::default().with_name(topic.name).with_partitions(partitions)
        });
        OffsetDeleteResponse::default().with_topics(topics.collect())
    }
}
