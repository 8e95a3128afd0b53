//! DescribeTopicPartitions: topics page by page, with their ELR (KIP-966).

use std::collections::BTreeSet;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::Partition;
use proto_kafka::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use proto_kafka::messages::{
    BrokerId, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
};

use super::wire::{
    NO_OPERATIONS, NONE, PARTITION_BYTES, broker_ids, check_topic_name, is_internal, leader_id,
    topic_name, wire_id,
};
use super::{Api, Call, Operation, Versions};
use crate::call::Cluster;

/// Partitions in one answer: Kafka's `max.request.partition.size.limit`.
const PARTITION_LIMIT: usize = 2_000;

impl Api for DescribeTopicPartitionsRequest {
    const SERVED: Versions = 0..=0;

    fn answer_bytes(&self, _call: &Call) -> usize {
        PARTITION_LIMIT * PARTITION_BYTES
    }

    async fn answer(self, call: &Call) -> DescribeTopicPartitionsResponse {
        let cluster = call.cluster();
        let mut names: BTreeSet<String> = if self.topics.is_empty() {
            cluster.topics().map(|topic| topic.name.to_string()).collect_by_insert()
        } else {
            self.topics.iter().map(|topic| topic.name.to_string()).collect_by_insert()
        };
        let mut first_index = 0;
        if let Some(cursor) = &self.cursor {
            let from = cursor.topic_name.to_string();
            if cursor.partition_index < 0 || !(self.topics.is_empty() || names.contains(&from)) {
                return with_invalid_cursor(&self);
            }
            names = names.split_off(&from);
            if names.contains(&from) {
                first_index = usize::try_from(cursor.partition_index).unwrap_or(0);
            }
        }
        let limit = usize::try_from(self.response_partition_limit).unwrap_or(0);
        let mut page = Page {
            call,
            cluster: &cluster,
            left: limit.clamp(1, PARTITION_LIMIT),
            topics: Vec::new(),
            next: None,
        };
        for name in &names {
            if page.next.is_none() {
                page.topic(name, first_index);
                first_index = 0;
            }
        }
        DescribeTopicPartitionsResponse::default()
            .with_topics(page.topics)
            .with_next_cursor(page.next)
    }
}

fn with_invalid_cursor(
    request: &DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let topics = request.topics.iter().map(|topic| {
        DescribeTopicPartitionsResponseTopic::default()
            .with_name(Some(topic.name.clone()))
            .with_error_code(ErrorCode::InvalidRequest.code())
    });
    DescribeTopicPartitionsResponse::default().with_topics(topics.collect())
}

/// An answer that is being filled.
struct Page<'a> {
    call: &'a Call,
    cluster: &'a Cluster<'a>,
    left: usize,
    topics: Vec<DescribeTopicPartitionsResponseTopic>,
    /// Where the next page begins, once this one is full.
    next: Option<Cursor>,
}

impl Page<'_> {
    fn topic(&mut self, name: &str, from: usize) {
        let answer = DescribeTopicPartitionsResponseTopic::default()
            .with_name(Some(topic_name(name)))
            .with_is_internal(is_internal(name));
        let topic = match self.cluster.topic(Operation::Describe, name) {
            Ok(topic) => topic,
            Err(error) => {
                let is_invalid =
                    error == ErrorCode::UnknownTopicOrPartition && check_topic_name(name).is_err();
                let error = if is_invalid { ErrorCode::InvalidTopic } else { error };
                let answer = answer.with_error_code(error.code());
                let operations = match error {
                    ErrorCode::TopicAuthorizationFailed => NO_OPERATIONS,
                    _ => self.call.topic_operations(name),
                };
                self.topics.push(answer.with_topic_authorized_operations(operations));
                return;
            }
        };
        if self.left == 0 {
            self.next = Some(cursor(name, from));
            return;
        }
        let rest = topic.partitions.iter().skip(from).take(self.left);
        let partitions: Vec<_> =
            rest.map(|(&index, partition)| self.partition(index, partition)).collect();
        self.left -= partitions.len();
        let end = from + partitions.len();
        if end < topic.partitions.len() {
            self.next = Some(cursor(name, end));
        }
        self.topics.push(
            answer
                .with_topic_id(wire_id(topic.id))
                .with_partitions(partitions)
                .with_topic_authorized_operations(self.call.topic_operations(name)),
        );
    }

    fn partition(
        &self,
        index: i32,
        partition: &Partition,
    ) -> DescribeTopicPartitionsResponsePartition {
        let reaches = |node| self.cluster.is_reachable(node);
        let leader = partition.leader.filter(|&leader| reaches(leader));
        let error = match leader {
            Some(_) => NONE,
            None => ErrorCode::LeaderNotAvailable.code(),
        };
        let offline = partition.replicas.iter().filter(|&&replica| !reaches(replica));
        DescribeTopicPartitionsResponsePartition::default()
            .with_error_code(error)
            .with_partition_index(index)
            .with_leader_id(leader_id(leader))
            .with_leader_epoch(partition.leader_epoch.0)
            .with_replica_nodes(broker_ids(&partition.replicas))
            .with_isr_nodes(broker_ids(&partition.isr))
            .with_eligible_leader_replicas(Some(broker_ids(&partition.elr)))
            .with_last_known_elr(Some(broker_ids(&partition.last_known_elr)))
            .with_offline_replicas(offline.map(|replica| BrokerId(replica.0)).collect())
    }
}

fn cursor(topic: &str, index: usize) -> Cursor {
    Cursor::default().with_topic_name(topic_name(topic)).with_partition_index(index as i32)
}
