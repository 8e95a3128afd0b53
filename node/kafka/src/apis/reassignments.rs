//! AlterPartitionReassignments and ListPartitionReassignments (KIP-455, P7).

use std::collections::BTreeMap;

use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::metadata::{Partition, ReassignPartition, Refusal, Topic};
use kraft_model::{ErrorCode, NodeId, TopicPartition};
use proto_kafka::messages::alter_partition_reassignments_request::ReassignablePartition;
use proto_kafka::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use proto_kafka::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use proto_kafka::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use proto_kafka::protocol::StrBytes;

use super::repeats::limit_partition_repeats;
use super::wire::{PARTITION_BYTES, broker_ids, outcome, refused, timeout, topic_name};
use super::{Api, Call, Operation, Versions};
use crate::call::no_result;

impl Api for AlterPartitionReassignmentsRequest {
    const SERVED: Versions = 0..=1;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> AlterPartitionReassignmentsResponse {
        let granted = match call.authorize_cluster(Operation::Alter) {
            Ok(granted) => granted,
            Err(denied) => return all_refused(&self, denied.code(), None),
        };
        let cluster = call.cluster();
        let keep_factor = !self.allow_replication_factor_change;
        // Of several changes of a partition the last counts.
        let mut asked = BTreeMap::new();
        // In the request's order: a refusal, or which partition was asked for.
        let mut forms = Vec::new();
        for topic in &self.topics {
            let found = cluster.any_topic(granted, &topic.name);
            for wanted in &topic.partitions {
                forms.push(change(found, wanted, keep_factor).map(|change| {
                    asked.insert(change.id, change);
                    change.id
                }));
            }
        }
        let asked = granted.with(asked.into_values().collect());
        let results = call.reassign_partitions(asked, timeout(self.timeout_ms)).await;
        let results: BTreeMap<_, _> = match results {
            Ok(results) => results.into_iter().collect_by_insert(),
            Err(refusal) => {
                let (error, message) = refused(&refusal);
                return all_refused(&self, error, message);
            }
        };
        let mut outcomes = forms.into_iter().map(|form| {
            let answer: Option<&Result<(), Refusal>> = results.get(&form?);
            answer.cloned().unwrap_or_else(|| Err(no_result()))
        });
        let responses = self.topics.iter().map(|topic| {
            let partitions = topic.partitions.iter().zip(outcomes.by_ref());
            let partitions = partitions.map(|(wanted, result)| {
                let (error, message) = outcome(&result);
                ReassignablePartitionResponse::default()
                    .with_partition_index(wanted.partition_index)
                    .with_error_code(error)
                    .with_error_message(message)
            });
            ReassignableTopicResponse::default()
                .with_name(topic.name.clone())
                .with_partitions(partitions.collect())
        });
        AlterPartitionReassignmentsResponse::default()
            .with_error_message(None)
            .with_allow_replication_factor_change(self.allow_replication_factor_change)
            .with_responses(responses.collect())
    }
}

/// Java's client reports another error if the answer lacks a partition.
fn all_refused(
    request: &AlterPartitionReassignmentsRequest,
    error: i16,
    message: Option<StrBytes>,
) -> AlterPartitionReassignmentsResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|wanted| {
            ReassignablePartitionResponse::default()
                .with_partition_index(wanted.partition_index)
                .with_error_code(error)
                .with_error_message(message.clone())
        });
        ReassignableTopicResponse::default()
            .with_name(topic.name.clone())
            .with_partitions(partitions.collect())
    });
    AlterPartitionReassignmentsResponse::default()
        .with_responses(topics.collect())
        .with_error_code(error)
        .with_error_message(message)
}

fn change(
    topic: Option<&Topic>,
    wanted: &ReassignablePartition,
    keep_factor: bool,
) -> Result<ReassignPartition, Refusal> {
    let unknown = || Refusal::new(ErrorCode::UnknownTopicOrPartition, "there is no such partition");
    let topic = topic.ok_or_else(unknown)?;
    let partition = topic.partitions.get(&wanted.partition_index).ok_or_else(unknown)?;
    let id = TopicPartition { topic: topic.id, partition: wanted.partition_index };
    let Some(replicas) = &wanted.replicas else {
        return Ok(ReassignPartition { id, replicas: None });
    };
    let replicas: Vec<NodeId> = replicas.iter().map(|broker| NodeId(broker.0)).collect();
    let target = Nodes::try_from_slice(&replicas).map_err(|_| {
        let message = format!("a partition has at most {MAX_REPLICAS} replicas");
        Refusal::new(ErrorCode::InvalidReplicaAssignment, message)
    })?;
    // The client's own condition on its request (KIP-860), not a rule of the cluster.
    let factor = partition.replicas.without(&partition.removing).len();
    if keep_factor && target.len() != factor {
        let message = format!("{} replicas would change the factor of {factor}", target.len());
        return Err(Refusal::new(ErrorCode::InvalidReplicationFactor, message));
    }
    Ok(ReassignPartition { id, replicas: Some(target) })
}

impl Api for ListPartitionReassignmentsRequest {
    const SERVED: Versions = 0..=0;

    fn drop_repeats(&mut self) {
        if let Some(topics) = &mut self.topics {
            limit_partition_repeats(
                topics,
                |t| t.name.clone(),
                |t| &mut t.partition_indexes,
                |&i| i,
            );
        }
    }

    fn answer_bytes(&self, call: &Call) -> usize {
        let all = || call.cluster().partition_count() * PARTITION_BYTES;
        if self.topics.is_none() { all() } else { 0 }
    }

    async fn answer(self, call: &Call) -> ListPartitionReassignmentsResponse {
        let granted = match call.authorize_cluster(Operation::Describe) {
            Ok(granted) => granted,
            Err(denied) => {
                let topics = self.topics.into_iter().flatten().map(|topic| {
                    let partition =
                        |index| OngoingPartitionReassignment::default().with_partition_index(index);
                    let partitions = topic.partition_indexes.into_iter().map(partition).collect();
                    OngoingTopicReassignment::default()
                        .with_name(topic.name)
                        .with_partitions(partitions)
                });
                return ListPartitionReassignmentsResponse::default()
                    .with_topics(topics.collect())
                    .with_error_code(denied.code());
            }
        };
        let cluster = call.cluster();
        let topics = match &self.topics {
            None => cluster
                .every_topic(granted)
                .filter_map(|topic| ongoing(topic, 0..topic.partitions.len() as i32))
                .collect(),
            Some(wanted) => wanted
                .iter()
                .filter_map(|wanted| {
                    let topic = cluster.any_topic(granted, &wanted.name)?;
                    ongoing(topic, wanted.partition_indexes.iter().copied())
                })
                .collect(),
        };
        ListPartitionReassignmentsResponse::default().with_error_message(None).with_topics(topics)
    }
}

fn ongoing(topic: &Topic, indexes: impl Iterator<Item = i32>) -> Option<OngoingTopicReassignment> {
    let partitions: Vec<_> =
        indexes.filter_map(|index| reassignment(index, topic.partitions.get(&index)?)).collect();
    let topic = OngoingTopicReassignment::default().with_name(topic_name(&topic.name));
    (!partitions.is_empty()).then(|| topic.with_partitions(partitions))
}

fn reassignment(index: i32, partition: &Partition) -> Option<OngoingPartitionReassignment> {
    if partition.adding.is_empty() && partition.removing.is_empty() {
        return None;
    }
    Some(
        OngoingPartitionReassignment::default()
            .with_partition_index(index)
            .with_replicas(broker_ids(&partition.replicas))
            .with_adding_replicas(broker_ids(&partition.adding))
            .with_removing_replicas(broker_ids(&partition.removing)),
    )
}
