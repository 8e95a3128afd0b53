//! DescribeLogDirs: the sizes of replicas.

use std::collections::BTreeMap;

use proto_kafka::messages::describe_log_dirs_request::DescribableLogDirTopic;
use proto_kafka::messages::{ApiKey, DescribeLogDirsRequest};

use crate::error::ClientError;
use crate::fields::topic_name;
use crate::metadata::TopicMetadata;
use crate::routing::Client;

impl Client {
    /// The bytes of each partition's log on its leader. Partitions are missing whose leader does not
    /// respond.
    pub async fn partition_sizes(
        &self,
        topic: &TopicMetadata,
    ) -> Result<BTreeMap<i32, i64>, ClientError> {
        let mut led: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for partition in &topic.partitions {
            if let Some(leader) = partition.leader {
                led.entry(leader).or_default().push(partition.index);
            }
        }
        let mut sizes = BTreeMap::new();
        for (leader, partitions) in led {
            let wanted = DescribableLogDirTopic::default()
                .with_topic(topic_name(&topic.name))
                .with_partitions(partitions);
            let request = DescribeLogDirsRequest::default().with_topics(Some(vec![wanted]));
            let connection = match self.broker(leader).await {
                Ok(connection) => connection,
                Err(error) if error.is_retriable() => continue,
                Err(error) => return Err(error),
            };
            let response = connection.call(&request, self.options().request_timeout).await?;
            ClientError::check(ApiKey::DescribeLogDirs, response.error_code, None)?;
            let topics = response.results.into_iter().flat_map(|dir| dir.topics);
            for found in topics.flat_map(|topic| topic.partitions) {
                // The log that will replace this one during a move between directories.
                if !found.is_future_key {
                    sizes.insert(found.partition_index, found.partition_size);
                }
            }
        }
        Ok(sizes)
    }
}
