//! CreateTopics and CreatePartitions.

use std::collections::BTreeMap;

use bytes::Bytes;
use kraft_messages::{
    CreatableTopic, CreatableTopicConfig, CreatableTopicResult, CreateTopicsRequest,
    CreateTopicsResponse,
};
use kraft_model::collect::IndirectSort;
use kraft_model::metadata::{
    CreatePartitions, METADATA_TOPIC, NewTopic, Refusal, ResourceKind, TopicCreated,
};
use kraft_model::{ErrorCode, NodeId};
use proto_kafka::messages::create_partitions_request::CreatePartitionsTopic;
use proto_kafka::messages::create_partitions_response::CreatePartitionsTopicResult;
use proto_kafka::messages::{BrokerId, CreatePartitionsRequest, CreatePartitionsResponse};

use super::configs::{self, PLAIN_CONFIGURATION};
use super::repeats::{keep_first, repeated};
use super::wire::{
    check_topic_name, is_internal, named_twice, outcome, timeout, topic_name, wire_id,
};
use super::{Api, Call, Granted, Operation, Versions};
use crate::call::{AboveQuota, no_result};

/// The first version that returns the new topic's partition count, replication factor and configuration (KIP-525).
const SHAPE_VERSION: i16 = 5;
/// The tag of the field `TopicConfigErrorCode`, which says why a response lacks these.
const CONFIG_ERROR_TAG: usize = 0;

impl Api for CreateTopicsRequest {
    const SERVED: Versions = 2..=7;
    const LEGACY_FROM: i16 = 0;
    const FOR_CONTROLLER: bool = true;

    fn answer_bytes(&self, _call: &Call) -> usize {
        self.topics.len() * PLAIN_CONFIGURATION
    }

    async fn answer(mut self, call: &Call) -> CreateTopicsResponse {
        let repeated = repeated(self.topics.iter().map(|topic| topic.name.clone()));
        keep_first(&mut self.topics, |topic| topic.name.clone());
        let mut accepted = Vec::new();
        let mut results = BTreeMap::<String, Result<TopicCreated, Refusal>>::new();
        for topic in &self.topics {
            let new = match repeated.contains(&topic.name) {
                true => Err(named_twice()),
                false => new_topic(call, topic),
            };
            match new {
                Ok(new) => accepted.push(new),
                Err(refusal) => {
                    results.insert(topic.name.to_string(), Err(refusal));
                }
            }
        }
        let names: Vec<String> = accepted.iter().map(|topic| topic.name.clone()).collect();
        let time = timeout(self.timeout_ms);
        match call
            .create_topics(accepted, self.validate_only, AboveQuota::RefusedSince(6), time)
            .await
        {
            Ok(created) => results.extend(created),
            Err(refusal) => {
                results.extend(names.into_iter().map(|name| (name, Err(refusal.clone()))));
            }
        }
        if !self.validate_only {
            let created = results.iter().filter_map(|(name, it)| Some((name, it.as_ref().ok()?)));
            for (name, created) in created {
                let values = created.configs.iter().map(|(name, value)| (name, value));
                configs::warn_without_effect(ResourceKind::Topic, name, values);
            }
            for topic in &self.topics {
                if let Some(Ok(created)) = results.get(topic.name.as_str()) {
                    warn_of_other_defaults(call, topic, created);
                }
            }
        }
        let topics = self.topics.iter().map(|topic| {
            let result = results.get(topic.name.as_str()).cloned();
            created(call, topic, result.unwrap_or_else(|| Err(no_result())))
        });
        CreateTopicsResponse::default().with_topics(topics.collect())
    }
}

/// The controller chooses the counts that a request leaves out, as in Kafka. The operator may expect those of this broker.
fn warn_of_other_defaults(call: &Call, asked: &CreatableTopic, created: &TopicCreated) {
    let counts = [
        ("num.partitions", asked.num_partitions, created.partitions),
        (
            "default.replication.factor",
            asked.replication_factor.into(),
            created.replication_factor.into(),
        ),
    ];
    for (key, wanted, got) in counts {
        let file = call.config().given_number::<i32>(key).filter(|file| *file != got);
        if let Some(file) = file.filter(|_| wanted == -1 && asked.assignments.is_empty()) {
            tracing::warn!(
                topic = asked.name.as_str(),
                "{key}={file} in this broker's file has no effect on CreateTopics: the topic has got {got} from the \
                 active controller's file. Set the key there, too"
            );
        }
    }
}

/// Checks the permission and the form: a legal name, counts or assignments but not both, assignments for
/// partitions 0, 1, 2 ...
fn new_topic(call: &Call, topic: &CreatableTopic) -> Result<Granted<NewTopic>, Refusal> {
    if topic.name.as_str() == METADATA_TOPIC {
        let message = format!("'{METADATA_TOPIC}' is the log of the cluster's metadata");
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let granted = call.authorize_new_topic(&topic.name)?;
    check_topic_name(&topic.name)?;
    let mut assignments: Vec<_> = topic.assignments.iter().collect();
    assignments.indirect_sort_by_key(|assignment| assignment.partition_index);
    let dense = assignments.iter().zip(0..).all(|(given, index)| given.partition_index == index);
    if !dense {
        let message = "assignments must be for partitions 0, 1, 2 ... without gap or repetition";
        return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    if !assignments.is_empty() && (topic.num_partitions != -1 || topic.replication_factor != -1) {
        let message = "with assignments, partition count and replication factor must be -1";
        return Err(Refusal::new(ErrorCode::InvalidRequest, message));
    }
    let new = NewTopic {
        name: topic.name.to_string(),
        partitions: (topic.num_partitions != -1).then_some(topic.num_partitions),
        replication_factor: (topic.replication_factor != -1).then_some(topic.replication_factor),
        assignments: assignments.iter().map(|given| nodes(&given.broker_ids)).collect(),
        configs: topic.configs.iter().map(value).collect::<Result<_, _>>()?,
    };
    Ok(granted.with(new))
}

fn value(config: &CreatableTopicConfig) -> Result<(String, String), Refusal> {
    let missing =
        || Refusal::new(ErrorCode::InvalidConfig, format!("{} has no value", config.name));
    Ok((config.name.to_string(), config.value.as_ref().ok_or_else(missing)?.to_string()))
}

fn nodes(brokers: &[BrokerId]) -> Vec<NodeId> {
    brokers.iter().map(|broker| NodeId(broker.0)).collect()
}

fn created(
    call: &Call,
    topic: &CreatableTopic,
    result: Result<TopicCreated, Refusal>,
) -> CreatableTopicResult {
    let (error, message) = outcome(&result);
    let answer = CreatableTopicResult::default()
        .with_name(topic.name.clone())
        .with_error_code(error)
        .with_error_message(message)
        .with_num_partitions(-1)
        .with_replication_factor(-1);
    let created = match result {
        Ok(created) if call.version >= SHAPE_VERSION => created,
        _ => return answer,
    };
    let answer = answer.with_topic_id(wire_id(created.id));
    match call.authorize_topic_unasked(Operation::DescribeConfigs, &topic.name) {
        Ok(granted) => answer
            .with_num_partitions(created.partitions)
            .with_replication_factor(created.replication_factor)
            .with_configs(Some(configs::of_created_topic(call, granted.with(topic)))),
        Err(denied) => {
            let code = Bytes::copy_from_slice(&denied.code().to_be_bytes());
            CreatableTopicResult { extension: Some((CONFIG_ERROR_TAG, code)), ..answer }
        }
    }
}

impl Api for CreatePartitionsRequest {
    const SERVED: Versions = 0..=3;
    const FOR_CONTROLLER: bool = true;

    async fn answer(mut self, call: &Call) -> CreatePartitionsResponse {
        let repeated = repeated(self.topics.iter().map(|topic| topic.name.clone()));
        keep_first(&mut self.topics, |topic| topic.name.clone());
        let mut accepted = Vec::new();
        let mut results = Vec::new();
        for topic in &self.topics {
            let is_repeated = repeated.contains(&topic.name);
            match if is_repeated { Err(named_twice()) } else { growth(call, topic) } {
                Ok(granted) => accepted.push(granted.with(more_partitions(topic))),
                Err(refusal) => results.push((topic.name.to_string(), Err(refusal))),
            }
        }
        let names: Vec<String> = accepted.iter().map(|topic| topic.topic.clone()).collect();
        let time = timeout(self.timeout_ms);
        match call
            .create_partitions(accepted, self.validate_only, AboveQuota::RefusedSince(3), time)
            .await
        {
            Ok(created) => results.extend(created),
            Err(refusal) => {
                results.extend(names.into_iter().map(|name| (name, Err(refusal.clone()))));
            }
        }
        let results = results.iter().map(|(name, result)| {
            let (error, message) = outcome(result);
            CreatePartitionsTopicResult::default()
                .with_name(topic_name(name))
                .with_error_code(error)
                .with_error_message(message)
        });
        CreatePartitionsResponse::default().with_results(results.collect())
    }
}

/// A coordinator finds its records by the number of partitions. With another number, all groups would lose their
/// committed offsets.
fn growth(call: &Call, topic: &CreatePartitionsTopic) -> Result<Granted<()>, Refusal> {
    let granted = call.authorize_topic(Operation::Alter, &topic.name)?.with(());
    if topic.assignments.as_ref().is_some_and(Vec::is_empty) {
        let message = "the list of assignments is empty; null lets the controller choose";
        return Err(Refusal::new(ErrorCode::InvalidReplicaAssignment, message));
    }
    match is_internal(&topic.name) {
        true => Err(Refusal::new(
            ErrorCode::InvalidPartitions,
            "The number of partitions of an internal topic cannot change: groups would lose their offsets.",
        )),
        false => Ok(granted),
    }
}

fn more_partitions(topic: &CreatePartitionsTopic) -> CreatePartitions {
    let assignments = topic.assignments.as_deref().unwrap_or_default();
    CreatePartitions {
        topic: topic.name.to_string(),
        total: topic.count,
        assignments: assignments.iter().map(|given| nodes(&given.broker_ids)).collect(),
    }
}
