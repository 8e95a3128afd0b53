//! What Metadata does not say about replicas: DescribeTopicPartitions and ListPartitionReassignments.

use std::collections::BTreeMap;

use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use proto_kafka::messages::{
    ApiKey, BrokerId, DescribeTopicPartitionsRequest, ListPartitionReassignmentsRequest,
};

use crate::error::ClientError;
use crate::fields::topic_name;
use crate::retry::retrying;
use crate::routing::Client;

/// The eligible leader replicas of a partition (KIP-966).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EligibleLeaders {
    pub current: Vec<i32>,
    pub last_known: Vec<i32>,
}

/// A partition that moves to other brokers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reassignment {
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
}

impl Client {
    /// By topic and partition. Each response has at most `page` partitions.
    pub async fn eligible_leaders(
        &self,
        topics: &[&str],
        page: i32,
    ) -> Result<BTreeMap<(String, i32), EligibleLeaders>, ClientError> {
        let topics = topics.iter().map(|name| TopicRequest::default().with_name(topic_name(name)));
        let mut request = DescribeTopicPartitionsRequest::default()
            .with_topics(topics.collect())
            .with_response_partition_limit(page.max(1));
        let mut found = BTreeMap::new();
        loop {
            let response = self.call_any(&request).await?;
            for topic in response.topics {
                let name = topic.name.unwrap_or_default().to_string();
                for it in topic.partitions {
                    let current = ids(&it.eligible_leader_replicas.unwrap_or_default());
                    let last_known = ids(&it.last_known_elr.unwrap_or_default());
                    let place = (name.clone(), it.partition_index);
                    found.insert(place, EligibleLeaders { current, last_known });
                }
            }
            let Some(next) = response.next_cursor else { return Ok(found) };
            let cursor = Cursor::default().with_topic_name(next.topic_name);
            request.cursor = Some(cursor.with_partition_index(next.partition_index));
        }
    }

    /// By topic and partition.
    pub async fn reassignments(
        &self,
    ) -> Result<BTreeMap<(String, i32), Reassignment>, ClientError> {
        let request = ListPartitionReassignmentsRequest::default()
            .with_timeout_ms(self.operation_timeout_ms())
            .with_topics(None);
        retrying(self.options(), async || {
            let response = self.call_controller(&request).await?;
            let message = response.error_message.as_deref();
            ClientError::check(ApiKey::ListPartitionReassignments, response.error_code, message)?;
            let moving = response.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|it| {
                    let (adding, removing) = (ids(&it.adding_replicas), ids(&it.removing_replicas));
                    (
                        (topic.name.to_string(), it.partition_index),
                        Reassignment { adding, removing },
                    )
                })
            });
            Ok(moving.collect_by_insert())
        })
        .await
    }
}

fn ids(brokers: &[BrokerId]) -> Vec<i32> {
    brokers.iter().map(|id| id.0).collect()
}
