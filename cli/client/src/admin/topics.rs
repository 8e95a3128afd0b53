//! CreateTopics, DeleteTopics, CreatePartitions.

use std::cell::Cell;
use std::collections::BTreeMap;

use kraft_model::ErrorCode;
use kraft_model::access::Operation;
use kraft_model::collect::CollectByInsert;
use proto_kafka::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use proto_kafka::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use proto_kafka::messages::delete_topics_request::DeleteTopicState;
use proto_kafka::messages::metadata_request::MetadataRequestTopic;
use proto_kafka::messages::{
    ApiKey, BrokerId, CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest,
    MetadataRequest,
};

use super::acls::includes;
use crate::error::{ClientError, check_lengths};
use crate::fields::{first, text, topic_name};
use crate::retry::retrying;
use crate::routing::Client;

/// A topic to create. `None`: the broker's default.
#[derive(Clone, Debug)]
pub struct NewTopic {
    pub name: String,
    pub partitions: Option<i32>,
    pub replication_factor: Option<i16>,
    pub configs: Vec<(String, String)>,
}

impl NewTopic {
    /// A topic with the brokers' defaults.
    pub fn named(name: impl Into<String>) -> NewTopic {
        let (partitions, replication_factor) = (None, None);
        NewTopic { name: name.into(), partitions, replication_factor, configs: Vec::new() }
    }
}

/// What a new topic has, with the brokers' defaults. Brokers tell that from Kafka 2.4 on, to a
/// client with DescribeConfigs on the topic.
#[derive(Clone, Debug, Default)]
pub struct CreatedTopic {
    pub replication_factor: Option<i16>,
    pub configs: BTreeMap<String, String>,
}

impl Client {
    /// Creates a topic, or only checks whether it could be (`validate_only`).
    pub async fn create_topic(
        &self,
        topic: &NewTopic,
        validate_only: bool,
    ) -> Result<(), ClientError> {
        self.create_topic_on(topic, &[], validate_only).await
    }

    /// The same with the brokers of each partition. Without any, the controller chooses them.
    pub async fn create_topic_on(
        &self,
        topic: &NewTopic,
        replicas: &[Vec<i32>],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        self.create_and_describe_topic(topic, replicas, validate_only).await.map(drop)
    }

    /// As [`Client::create_topic_on`]. Returns what the topic has, or would have.
    pub async fn create_and_describe_topic(
        &self,
        topic: &NewTopic,
        replicas: &[Vec<i32>],
        validate_only: bool,
    ) -> Result<CreatedTopic, ClientError> {
        let assignments = replicas.iter().zip(0..).map(|(brokers, index)| {
            CreatableReplicaAssignment::default()
                .with_partition_index(index)
                .with_broker_ids(broker_ids(brokers))
        });
        let texts = topic.configs.iter().flat_map(|(name, value)| [name, value]);
        check_lengths(ApiKey::CreateTopics, texts.chain([&topic.name]))?;
        let configs = topic.configs.iter().map(|(name, value)| {
            CreatableTopicConfig::default().with_name(text(name)).with_value(Some(text(value)))
        });
        let wanted = CreatableTopic::default()
            .with_name(topic_name(&topic.name))
            .with_num_partitions(topic.partitions.unwrap_or(-1))
            .with_replication_factor(topic.replication_factor.unwrap_or(-1))
            .with_assignments(assignments.collect())
            .with_configs(configs.collect());
        let request = CreateTopicsRequest::default()
            .with_topics(vec![wanted])
            .with_timeout_ms(self.operation_timeout_ms())
            .with_validate_only(validate_only);
        retrying(self.options(), async || {
            let response = self.call_controller(&request).await?;
            let result = first(ApiKey::CreateTopics, "the topic", response.topics)?;
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::CreateTopics, result.error_code, message)?;
            let configs = result.configs.into_iter().flatten();
            let configs =
                configs.filter_map(|key| Some((key.name.to_string(), key.value?.to_string())));
            Ok(CreatedTopic {
                replication_factor: Some(result.replication_factor).filter(|&factor| factor > 0),
                configs: configs.collect_by_insert(),
            })
        })
        .await
    }

    /// Returns false if a repeated request did not find the topic. Usually an earlier attempt has deleted it, but
    /// the broker that named its id may also have been behind.
    pub async fn delete_topic(&self, name: &str) -> Result<bool, ClientError> {
        // By its id, because there may be a new topic of this name when the request is repeated.
        let id = self.existing_topic(name).await?.id;
        let state = match id.is_nil() {
            false => DeleteTopicState::default().with_topic_id(id),
            true => DeleteTopicState::default().with_name(Some(topic_name(name))),
        };
        let attempts = Cell::new(0);
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let connection = self.controller().await?;
            let mut request =
                DeleteTopicsRequest::default().with_timeout_ms(self.operation_timeout_ms());
            // Version 6 can name topics by id and so names them in another field.
            request = if connection.version(ApiKey::DeleteTopics)? >= 6 {
                request.with_topics(vec![state.clone()])
            } else {
                request.with_topic_names(vec![topic_name(name)])
            };
            attempts.set(attempts.get() + 1);
            let response = connection.call(&request, timeout).await?;
            let result = first(ApiKey::DeleteTopics, "the topic", response.responses)?;
            if result.error_code == ErrorCode::UnknownTopicId.code() {
                return match attempts.get() {
                    1 => Err(ClientError::UnknownTopic(name.to_owned())),
                    _ => Ok(false),
                };
            }
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::DeleteTopics, result.error_code, message).map(|()| true)
        })
        .await
    }

    /// Raises a topic's partition count to `count`.
    pub async fn create_partitions(&self, topic: &str, count: i32) -> Result<(), ClientError> {
        self.create_partitions_on(topic, count, None).await
    }

    /// The same with the brokers of each new partition.
    pub async fn create_partitions_on(
        &self,
        topic: &str,
        count: i32,
        replicas: Option<&[Vec<i32>]>,
    ) -> Result<(), ClientError> {
        self.send_partitions(topic, count, replicas, false).await
    }

    /// Only checks whether a topic's partition count could be raised to `count`.
    pub async fn validate_partitions(&self, topic: &str, count: i32) -> Result<(), ClientError> {
        self.send_partitions(topic, count, None, true).await
    }

    /// Whether this client may do something with a topic. Returns `None` if the broker does not tell.
    pub async fn may_on_topic(
        &self,
        operation: Operation,
        topic: &str,
    ) -> Result<Option<bool>, ClientError> {
        if retrying(self.options(), async || self.any().await?.version(ApiKey::Metadata)).await? < 8
        {
            return Ok(None);
        }
        let request = MetadataRequest::default()
            .with_topics(Some(vec![
                MetadataRequestTopic::default().with_name(Some(topic_name(topic))),
            ]))
            .with_allow_auto_topic_creation(false)
            .with_include_topic_authorized_operations(true);
        let found = first(ApiKey::Metadata, "the topic", self.call_any(&request).await?.topics)?;
        Ok(includes(found.topic_authorized_operations, operation))
    }

    async fn send_partitions(
        &self,
        topic: &str,
        count: i32,
        replicas: Option<&[Vec<i32>]>,
        validate_only: bool,
    ) -> Result<(), ClientError> {
        check_lengths(ApiKey::CreatePartitions, [topic])?;
        let assignment = |brokers: &Vec<i32>| {
            CreatePartitionsAssignment::default().with_broker_ids(broker_ids(brokers))
        };
        let wanted = CreatePartitionsTopic::default()
            .with_name(topic_name(topic))
            .with_count(count)
            .with_assignments(replicas.map(|all| all.iter().map(assignment).collect()));
        let request = CreatePartitionsRequest::default()
            .with_validate_only(validate_only)
            .with_topics(vec![wanted])
            .with_timeout_ms(self.operation_timeout_ms());
        retrying(self.options(), async || {
            let response = self.call_controller(&request).await?;
            let result = first(ApiKey::CreatePartitions, "the topic", response.results)?;
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::CreatePartitions, result.error_code, message)
        })
        .await
    }
}

fn broker_ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

/// Whether a deletion failed only because there was nothing to delete.
pub fn is_unknown_topic(error: &ClientError) -> bool {
    matches!(error, ClientError::UnknownTopic(_))
        || error.code() == Some(ErrorCode::UnknownTopicOrPartition.code())
}
