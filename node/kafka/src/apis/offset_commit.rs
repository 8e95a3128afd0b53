//! OffsetCommit and OffsetDelete: what a group remembers of the partitions that it has read.

use std::collections::HashMap;

use kraft_model::group::{Caller, CommitOffsets, OffsetToCommit};
use kraft_model::metadata::Topic;
use kraft_model::{ErrorCode, Offset, TopicPartition};
use proto_kafka::messages::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use proto_kafka::messages::{OffsetDeleteRequest, OffsetDeleteResponse};

use super::wire::{error_code, leader_epoch, topic_id};
use super::{Api, Call, Granted, Operation, Versions};
use kraft_messages::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse,
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};

/// The outcome for one partition.
pub(super) type Outcome = Result<(), ErrorCode>;

/// For one partition of a request: its place among those that the coordinator is asked about, or why it has none.
pub(super) type IndexInCommit = Result<usize, ErrorCode>;

/// The first version with the ids of topics instead of their names (KIP-848).
pub(super) const TOPIC_IDS_VERSION: i16 = 10;

/// In this version of OffsetCommit and OffsetFetch the offsets are in ZooKeeper. Kafka 3 refuses
/// it, too, if it runs without one.
pub(super) const ZOOKEEPER_VERSION: i16 = 0;

/// The error code of a partition. If the coordinator has refused the whole request, that is the outcome of each.
pub(super) fn code_at(place: IndexInCommit, answer: &Result<Vec<Outcome>, ErrorCode>) -> i16 {
    let outcome = place.and_then(|place| match answer {
        Ok(outcomes) => outcomes.get(place).copied().unwrap_or(Err(ErrorCode::UnknownServerError)),
        Err(refused) => Err(*refused),
    });
    error_code(&outcome)
}

/// The offsets of a request. Of several for one partition the last counts. Only that one is kept, because each is a
/// record, and so a small request could fill the log.
#[derive(Default)]
pub(super) struct Commits {
    pub offsets: Vec<OffsetToCommit>,
    places: HashMap<TopicPartition, usize>,
}

impl Commits {
    pub(super) fn add(
        &mut self,
        call: &Call,
        topic: Granted<&Topic>,
        (partition, offset, epoch, metadata): (i32, i64, i32, Option<&str>),
    ) -> IndexInCommit {
        let id = *topic.partition(partition)?;
        let offset = OffsetToCommit {
            topic: topic.name.to_string(),
            topic_id: topic.id,
            partition,
            offset: Offset(offset),
            leader_epoch: leader_epoch(epoch),
            metadata: metadata.unwrap_or_default().to_owned(),
        };
        // The coordinator may refuse this offset. Then the one before it counts.
        if offset.metadata.len() > call.config().groups.max_offset_metadata {
            self.places.remove(&id);
        } else if let Some(&place) = self.places.get(&id) {
            self.offsets[place] = offset;
            return Ok(place);
        } else {
            self.places.insert(id, self.offsets.len());
        }
        self.offsets.push(offset);
        Ok(self.offsets.len() - 1)
    }
}

impl Api for OffsetCommitRequest {
    const SERVED: Versions = 2..=10;
    const LEGACY_FROM: i16 = 0;

    async fn answer(self, call: &Call) -> OffsetCommitResponse {
        let group = call.authorize_group(Operation::Read, &self.group_id);
        let (checked, offsets) = check(call, group, &self.topics);
        let committed = match group {
            _ if call.version == ZOOKEEPER_VERSION => Err(ErrorCode::UnsupportedVersion),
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
        let topics = self.topics.into_iter().zip(checked).map(|(topic, checked)| {
            let partitions = topic.partitions.iter().zip(checked).map(|(partition, checked)| {
                OffsetCommitResponsePartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_error_code(code_at(checked, &committed))
            });
            let partitions = partitions.collect();
            OffsetCommitResponseTopic { name: topic.name, topic_id: topic.topic_id, partitions }
        });
        let topics = topics.filter(|topic| !topic.partitions.is_empty());
        OffsetCommitResponse::default().with_topics(topics.collect())
    }
}

/// Whether each partition may be committed, and the offsets of those that may.
fn check(
    call: &Call,
    group: Result<Granted<&str>, ErrorCode>,
    topics: &[OffsetCommitRequestTopic],
) -> (Vec<Vec<IndexInCommit>>, Vec<OffsetToCommit>) {
    let (cluster, mut commits) = (call.cluster(), Commits::default());
    let checked = topics.iter().map(|topic| {
        let found = group.and_then(|_| match call.version < TOPIC_IDS_VERSION {
            true => cluster.topic(Operation::Read, &topic.name),
            false => cluster.topic_by_id(Operation::Read, topic_id(topic.topic_id)),
        });
        let partitions = topic.partitions.iter().map(|it| {
            let (epoch, metadata) = (it.committed_leader_epoch, it.committed_metadata.as_deref());
            commits.add(call, found?, (it.partition_index, it.committed_offset, epoch, metadata))
        });
        partitions.collect()
    });
    (checked.collect(), commits.offsets)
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
        let (mut accepted, mut checked, mut places) = (Vec::new(), Vec::new(), HashMap::new());
        let cluster = call.cluster();
        for topic in &self.topics {
            let found = cluster.topic(Operation::Read, &topic.name);
            for partition in &topic.partitions {
                let index = partition.partition_index;
                let found = found.and_then(|topic| topic.partition(index));
                // Each deletion is a record, so a repeated partition is deleted once.
                checked.push(found.map(|found| {
                    *places.entry(*found).or_insert_with(|| {
                        accepted.push(found.with((topic.name.to_string(), index)));
                        accepted.len() - 1
                    })
                }));
            }
        }
        let deleted = match call.delete_offsets(group, accepted).await {
            Ok(deleted) => deleted,
            Err(refused) => return refuse(refused),
        };
        let (mut checked, deleted) = (checked.into_iter(), Ok(deleted));
        let topics = self.topics.into_iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(checked.by_ref());
            let partitions = partitions.map(|(partition, checked)| {
                OffsetDeleteResponsePartition::default()
                    .with_partition_index(partition.partition_index)
                    .with_error_code(code_at(checked, &deleted))
            });
            let partitions = partitions.collect();
            OffsetDeleteResponseTopic::default().with_name(topic.name).with_partitions(partitions)
        });
        let topics = topics.filter(|topic| !topic.partitions.is_empty());
        OffsetDeleteResponse::default().with_topics(topics.collect())
    }
}
