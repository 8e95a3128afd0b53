//! DescribeConfigs on topics and brokers (KIP-133, KIP-226).
//!
//! Stored values without effect are described too, because operators must find what they have set. Their documentation
//! states that they have no effect, and a warning is logged when they are set.

use std::collections::HashSet;

use kraft_model::ErrorCode;
use kraft_model::metadata::config::unused::{ALTERABLE, Alterable};
use kraft_model::metadata::config::{
    Change, Kind, NodeKey, TOPIC_KEYS, TopicKey, node_keys, without_effect,
};
use kraft_model::metadata::{Refusal, ResourceKind, TopicCreated};
use proto_kafka::messages::create_topics_response::CreatableTopicConfigs;
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;
use proto_kafka::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use proto_kafka::messages::{DescribeConfigsRequest, DescribeConfigsResponse};

use super::repeats::keep_first;
use super::wire::{check_topic_name, outcome, string};
use super::{Api, Call, Granted, Operation, Versions};
use crate::kafka::call::Cluster;
use crate::kafka::effective::{Effective, Setting, Source};

pub const TOPIC: i8 = 2;
pub const BROKER: i8 = 4;

/// The memory for the configuration of a topic, with documentation and synonyms.
const CONFIGURATION: usize = 32 * 1024;
/// The same without them.
pub const PLAIN_CONFIGURATION: usize = 8 * 1024;

/// The whole configuration of a new topic, for the answer to CreateTopics. This broker's metadata need not have the
/// topic yet.
pub fn of_created_topic(
    call: &Call,
    created: Granted<&TopicCreated>,
) -> Vec<CreatableTopicConfigs> {
    let cluster = call.cluster();
    let effective = cluster.configs(&created);
    let configs = TOPIC_KEYS.iter().map(|key| {
        let own = created.configs.iter().find(|(name, _)| name == key.name);
        let (value, source) = match own {
            Some((_, value)) => (Some(value.clone()), Source::Topic),
            None => {
                let first = effective.topic_default(key).into_iter().next();
                first.map_or((None, Source::Default), |set| (set.value, set.source))
            }
        };
        CreatableTopicConfigs::default()
            .with_name(string(key.name))
            .with_value(value.as_deref().map(string))
            .with_config_source(source as i8)
    });
    configs.collect()
}

impl Api for DescribeConfigsRequest {
    const SERVED: Versions = 1..=4;

    fn drop_repeats(&mut self) {
        keep_first(&mut self.resources, |one| (one.resource_type, one.resource_name.clone()));
    }

    /// For resources that exist; the answer for others repeats the request.
    fn answer_bytes(&self, call: &Call) -> usize {
        let is_plain = !self.include_documentation && !self.include_synonyms;
        let each = if is_plain { PLAIN_CONFIGURATION } else { CONFIGURATION };
        // Beside topics there are this broker and the default of all brokers.
        self.resources.len().min(call.cluster().topic_count() + 2) * each
    }

    async fn answer(self, call: &Call) -> DescribeConfigsResponse {
        let cluster = call.cluster();
        let describer = Describer {
            call,
            cluster: &cluster,
            synonyms: self.include_synonyms,
            documentation: self.include_documentation && call.version >= 3,
        };
        let results = self.resources.iter().map(|resource| {
            let described = describer.resource(resource);
            let (error, message) = outcome(&described);
            let answer = DescribeConfigsResult::default()
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone())
                .with_error_code(error)
                .with_error_message(message);
            answer.with_configs(described.unwrap_or_default())
        });
        DescribeConfigsResponse::default().with_results(results.collect())
    }
}

struct Describer<'a> {
    call: &'a Call,
    cluster: &'a Cluster<'a>,
    synonyms: bool,
    documentation: bool,
}

impl Describer<'_> {
    fn resource(
        &self,
        resource: &DescribeConfigsResource,
    ) -> Result<Vec<DescribeConfigsResourceResult>, Refusal> {
        let name = resource.resource_name.as_str();
        let keys = resource.configuration_keys.as_ref();
        let keys: Option<HashSet<&str>> =
            keys.map(|keys| keys.iter().map(|key| key.as_str()).collect());
        let wanted = |key: &str| keys.as_ref().is_none_or(|keys| keys.contains(key));
        match resource.resource_type {
            TOPIC => {
                let topic = self.cluster.topic(Operation::DescribeConfigs, name);
                let topic = topic.map_err(|error| match error {
                    ErrorCode::UnknownTopicOrPartition => no_topic(name),
                    denied => denied.into(),
                })?;
                let effective = self.cluster.configs(&topic);
                let keys = TOPIC_KEYS.iter().filter(|key| wanted(key.name));
                Ok(keys.map(|key| self.topic_key(effective, name, key)).collect())
            }
            BROKER => {
                let granted = self.call.authorize_cluster(Operation::DescribeConfigs)?;
                let effective = self.cluster.configs(&granted);
                let own = self.call.config().node_id;
                if name.is_empty() {
                    Ok(self.default_of_brokers(effective, wanted))
                } else if name == own.to_string() {
                    let keys = node_keys().filter(|key| wanted(key.name));
                    let used = keys.map(|key| self.broker_key(effective, &key));
                    let stored = ALTERABLE.iter().filter(|key| wanted(key.name));
                    let stored = stored.filter_map(|key| self.stored(effective, key));
                    Ok(used.chain(stored).collect())
                } else {
                    let message = format!("this is broker {own}; ask broker '{name}' itself");
                    Err(Refusal::new(ErrorCode::InvalidRequest, message))
                }
            }
            other => Err(unknown_resource(other)),
        }
    }

    fn topic_key(
        &self,
        effective: Effective<'_>,
        topic: &str,
        key: &TopicKey,
    ) -> DescribeConfigsResourceResult {
        let settings = effective.topic(topic, key);
        self.entry(ResourceKind::Topic, (key.name, key.kind, key.doc), &settings)
    }

    fn broker_key(&self, effective: Effective<'_>, key: &NodeKey) -> DescribeConfigsResourceResult {
        let settings = effective.broker(key);
        let entry = self.entry(ResourceKind::Broker, (key.name, key.kind, key.doc), &settings);
        entry.with_read_only(key.change == Change::Refused)
    }

    /// A key of Kafka that has no effect in kraft: it is listed only if an operator has set it.
    fn stored(
        &self,
        effective: Effective<'_>,
        key: &Alterable,
    ) -> Option<DescribeConfigsResourceResult> {
        let settings = effective.dynamic_of_broker(key.name);
        let row = (key.name, key.kind, "");
        (!settings.is_empty()).then(|| self.entry(ResourceKind::Broker, row, &settings))
    }

    /// The default of all brokers has only what was set there.
    fn default_of_brokers(
        &self,
        effective: Effective<'_>,
        wanted: impl Fn(&str) -> bool,
    ) -> Vec<DescribeConfigsResourceResult> {
        let Some(set) = effective.dynamic(ResourceKind::Broker, "") else { return Vec::new() };
        let used = node_keys().map(|key| (key.name, key.kind, key.doc));
        let stored = ALTERABLE.iter().map(|key| (key.name, key.kind, ""));
        let keys = used.chain(stored).filter(|(name, ..)| wanted(name));
        let entries = keys.filter_map(|row| {
            let value = Some(set.get(row.0)?.clone());
            let setting = Setting { name: row.0, value, source: Source::DynamicDefault };
            Some(self.entry(ResourceKind::Broker, row, &[setting]))
        });
        entries.collect()
    }

    /// One key with its settings, of which there is at least one; the first is in force.
    fn entry(
        &self,
        resource: ResourceKind,
        (name, kind, doc): (&str, Kind, &str),
        settings: &[Setting],
    ) -> DescribeConfigsResourceResult {
        let is_secret = kind == Kind::Secret;
        let is_shown = |set: &&Setting| self.synonyms && set.value.is_some() && !is_secret;
        let synonyms = settings.iter().filter(is_shown);
        let synonyms = synonyms.map(|set| {
            DescribeConfigsSynonym::default()
                .with_name(string(set.name))
                .with_value(set.value.as_deref().map(string))
                .with_source(set.source as i8)
        });
        let (value, source) = (settings[0].value.as_deref(), settings[0].source);
        // Values from the node's file are in force.
        let stored = value.filter(|_| !matches!(source, Source::Static | Source::Default));
        let unused = stored.and_then(|value| without_effect(resource, name, value));
        let doc = unused.map_or_else(|| doc.to_owned(), |why| format!("Has no effect: {why}."));
        DescribeConfigsResourceResult::default()
            .with_name(string(name))
            .with_value(value.filter(|_| !is_secret).map(string))
            .with_is_sensitive(is_secret)
            .with_config_source(source as i8)
            .with_synonyms(synonyms.collect())
            .with_config_type(wire_type(kind))
            .with_documentation(self.documentation.then(|| string(&doc)))
    }
}

fn no_topic(name: &str) -> Refusal {
    let unknown = || {
        let message = format!("there is no topic '{name}'");
        Refusal::new(ErrorCode::UnknownTopicOrPartition, message)
    };
    check_topic_name(name).err().unwrap_or_else(unknown)
}

/// The number of a value's type (KIP-569).
fn wire_type(kind: Kind) -> i8 {
    match kind {
        Kind::Bool => 1,
        Kind::Text | Kind::OneOf(_) => 2,
        Kind::Int(..) | Kind::IntOrNone(..) => 3,
        Kind::Short(..) => 4,
        Kind::Long(..) | Kind::LongOrNone(_) => 5,
        Kind::Double(..) => 6,
        Kind::List | Kind::ListOf(_) | Kind::Throttles => 7,
        Kind::Secret => 9,
    }
}

pub fn unknown_resource(resource_type: i8) -> Refusal {
    let message = format!(
        "resource type {resource_type} has no configuration; topics (2) and brokers (4) do"
    );
    Refusal::new(ErrorCode::InvalidRequest, message)
}

/// Logs a warning for each new value of a resource that has no effect.
pub fn warn_without_effect<'a>(
    kind: ResourceKind,
    resource: &str,
    values: impl Iterator<Item = (&'a String, &'a String)>,
) {
    for (name, value) in values {
        if let Some(why) = without_effect(kind, name, value) {
            tracing::warn!(?kind, resource, "{name}={value:?} is stored and has no effect: {why}");
        }
    }
}
