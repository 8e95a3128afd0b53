//! DescribeLogDirs: the sizes of replicas.

use std::collections::BTreeMap;

use proto_kafka::messages::describe_log_dirs_request::DescribableLogDirTopic;
use proto_kafka::messages::{ApiKey, DescribeLogDirsRequest};

use super::partitions::PartitionName;
use crate::error::ClientError;
use crate::fields::topic_name;
use crate::metadata::TopicMetadata;
use crate::routing::Client;

/// One of a broker's `log.dirs`.
#[derive(Clone, Debug)]
pub struct LogDir {
    pub path: String,
    /// If it has failed.
    pub error: Option<ClientError>,
    /// Of its disk. Brokers before Kafka 3.3 do not say.
    pub total_bytes: Option<u64>,
    pub usable_bytes: Option<u64>,
    pub logs: Vec<LogSize>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LogSize {
    pub partition: PartitionName,
    pub bytes: u64,
    pub offset_lag: i64,
    /// It will replace the replica's log in another directory.
    pub is_future: bool,
}

impl Client {
    /// With the logs of these partitions, which are sorted, or of all. Sent once.
    pub async fn log_dirs(
        &self,
        broker: i32,
        partitions: Option<&[PartitionName]>,
    ) -> Result<Vec<LogDir>, ClientError> {
        let topic = |same: &[PartitionName]| {
            DescribableLogDirTopic::default()
                .with_topic(topic_name(&same[0].0))
                .with_partitions(same.iter().map(|it| it.1).collect())
        };
        let topics =
            partitions.map(|all| all.chunk_by(|one, next| one.0 == next.0).map(topic).collect());
        let request = DescribeLogDirsRequest::default().with_topics(topics);
        let response =
            self.broker(broker).await?.call(&request, self.options().request_timeout).await?;
        ClientError::check(ApiKey::DescribeLogDirs, response.error_code, None)?;
        let dirs = response.results.into_iter().map(|dir| {
            let logs = dir.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|it| LogSize {
                    partition: (topic.name.to_string(), it.partition_index),
                    bytes: it.partition_size.try_into().unwrap_or(0),
                    offset_lag: it.offset_lag,
                    is_future: it.is_future_key,
                })
            });
            LogDir {
                path: dir.log_dir.to_string(),
                error: ClientError::check(ApiKey::DescribeLogDirs, dir.error_code, None).err(),
                total_bytes: dir.total_bytes.try_into().ok(),
                usable_bytes: dir.usable_bytes.try_into().ok(),
                logs: logs.collect(),
            }
        });
        Ok(dirs.collect())
    }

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
