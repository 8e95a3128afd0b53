//! Changes of single partitions: AlterPartitionReassignments, ElectLeaders and DeleteRecords.

use std::collections::BTreeMap;

use kraft_model::metadata::ElectionType;
use proto_kafka::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use proto_kafka::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use proto_kafka::messages::elect_leaders_request::TopicPartitions;
use proto_kafka::messages::{
    AlterPartitionReassignmentsRequest, ApiKey, BrokerId, DeleteRecordsRequest, ElectLeadersRequest,
};

use crate::error::{ClientError, check_lengths};
use crate::fields::{first, topic_name};
use crate::retry::retrying;
use crate::routing::Client;

/// A topic, and the index of one of its partitions.
pub type PartitionName = (String, i32);

/// The result for each partition of a request.
pub type Outcomes = BTreeMap<PartitionName, Result<(), ClientError>>;

/// Controllers write at most 10,000 records for one request.
const PER_REQUEST: usize = 5_000;

impl Client {
    /// Starts moves to these replicas. `None` cancels the partition's move.
    pub async fn reassign(
        &self,
        targets: &[(PartitionName, Option<Vec<i32>>)],
    ) -> Result<Outcomes, ClientError> {
        const API: ApiKey = ApiKey::AlterPartitionReassignments;
        check_lengths(API, targets.iter().map(|((topic, _), _)| topic))?;
        let mut outcomes = Outcomes::new();
        for targets in targets.chunks(PER_REQUEST) {
            let partitions = targets.iter().map(|((topic, index), replicas)| {
                let replicas =
                    replicas.as_ref().map(|ids| ids.iter().copied().map(BrokerId).collect());
                (
                    topic,
                    ReassignablePartition::default()
                        .with_partition_index(*index)
                        .with_replicas(replicas),
                )
            });
            let topics = by_topic(partitions).map(|(name, all)| {
                ReassignableTopic::default().with_name(topic_name(name)).with_partitions(all)
            });
            let request = AlterPartitionReassignmentsRequest::default()
                .with_timeout_ms(self.operation_timeout_ms())
                .with_topics(topics.collect());
            let topics = retrying(self.options(), async || {
                let response = self.call_controller(&request).await?;
                ClientError::check(API, response.error_code, response.error_message.as_deref())?;
                Ok(response.responses)
            });
            for topic in topics.await? {
                for it in topic.partitions {
                    let outcome =
                        ClientError::check(API, it.error_code, it.error_message.as_deref());
                    outcomes.insert((topic.name.to_string(), it.partition_index), outcome);
                }
            }
        }
        Ok(outcomes)
    }

    pub async fn elect_leaders(
        &self,
        kind: ElectionType,
        partitions: &[PartitionName],
    ) -> Result<Outcomes, ClientError> {
        const API: ApiKey = ApiKey::ElectLeaders;
        check_lengths(API, partitions.iter().map(|(topic, _)| topic))?;
        let mut outcomes = Outcomes::new();
        for partitions in partitions.chunks(PER_REQUEST) {
            let topics = by_topic(partitions.iter().map(|(topic, index)| (topic, *index))).map(
                |(name, all)| {
                    TopicPartitions::default().with_topic(topic_name(name)).with_partitions(all)
                },
            );
            let request = ElectLeadersRequest::default()
                .with_election_type(i8::from(kind == ElectionType::Unclean))
                .with_timeout_ms(self.operation_timeout_ms())
                .with_topic_partitions(Some(topics.collect()));
            let topics = retrying(self.options(), async || {
                let response = self.call_controller(&request).await?;
                ClientError::check(API, response.error_code, None)?;
                Ok(response.replica_election_results)
            });
            for topic in topics.await? {
                for it in topic.partition_result {
                    let outcome =
                        ClientError::check(API, it.error_code, it.error_message.as_deref());
                    outcomes.insert((topic.topic.to_string(), it.partition_id), outcome);
                }
            }
        }
        Ok(outcomes)
    }

    /// Deletes the records below `offset`, or with -1 all committed ones. Returns the log's new start.
    pub async fn delete_records(
        &self,
        topic: &str,
        partition: i32,
        offset: i64,
    ) -> Result<i64, ClientError> {
        const API: ApiKey = ApiKey::DeleteRecords;
        let wanted =
            DeleteRecordsPartition::default().with_partition_index(partition).with_offset(offset);
        let wanted = DeleteRecordsTopic::default()
            .with_name(topic_name(topic))
            .with_partitions(vec![wanted]);
        let request = DeleteRecordsRequest::default()
            .with_topics(vec![wanted])
            .with_timeout_ms(self.operation_timeout_ms());
        retrying(self.options(), async || {
            let leaders = self.by_leader(topic, &[partition]).await?;
            let leader = first(API, "a leader", Vec::from_iter(leaders.into_keys()))?;
            let deleted = async {
                let response = self
                    .broker(leader)
                    .await?
                    .call(&request, self.options().request_timeout)
                    .await?;
                let result = first(
                    API,
                    "the partition",
                    first(API, "the topic", response.topics)?.partitions,
                )?;
                ClientError::check(API, result.error_code, None).map(|()| result.low_watermark)
            };
            deleted.await.inspect_err(|_| self.forget_leader(topic, partition))
        })
        .await
    }
}

fn by_topic<'a, T>(
    items: impl Iterator<Item = (&'a String, T)>,
) -> impl Iterator<Item = (&'a String, Vec<T>)> {
    let mut topics = BTreeMap::<_, Vec<T>>::new();
    items.for_each(|(topic, item)| topics.entry(topic).or_default().push(item));
    topics.into_iter()
}
