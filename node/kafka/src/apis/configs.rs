//! DescribeConfigs (KIP-133, KIP-226).
//!
//! Keys without effect are described too, because operators must find what they have set. Their documentation
//! states that they have no effect, and a warning is logged when they are set.

use std::collections::HashSet;

use kraft_config::effective::Source;
use kraft_messages::{
    CreatableTopic, CreatableTopicConfigs, DescribeConfigsRequest, DescribeConfigsResource,
    DescribeConfigsResourceResult, DescribeConfigsResponse, DescribeConfigsResult,
    DescribeConfigsSynonym,
};
use kraft_model::ErrorCode;
use kraft_model::NodeId;
use kraft_model::metadata::config::{Kind, without_effect};
use kraft_model::metadata::{Refusal, ResourceKind};

use super::described_keys::{self, Described, Wanted};
use super::repeats::{ECHOED, limit_repeats};
use super::wire::{check_topic_name, invalid, refused, string};
use super::{Api, Call, Granted, Operation, Versions, loggers};
use crate::call::Cluster;

pub(super) const TOPIC: i8 = 2;
pub(super) const BROKER: i8 = 4;
pub(super) const LOGGERS: i8 = 8;
pub(super) const CLIENT_METRICS: i8 = 16;
pub(super) const GROUP: i8 = 32;

/// The memory for the configuration of a topic or a group, with documentation and synonyms.
const CONFIGURATION: usize = 32 * 1024;
/// The same without them.
pub(super) const PLAIN_CONFIGURATION: usize = 8 * 1024;
/// That of a broker is as large as so many of them.
const BROKERS_WEIGHT: usize = 12;
/// Groups and subscriptions in one request. Each name has a configuration, so the cluster's size does not bound them.
const MOST_GROUPS: usize = 5_000;

/// The whole configuration of a new topic, for the answer to CreateTopics. This broker's metadata need not have the
/// topic yet.
pub(super) fn of_created_topic(
    call: &Call,
    created: Granted<&CreatableTopic>,
) -> Vec<CreatableTopicConfigs> {
    let cluster = call.cluster();
    let effective = cluster.configs(&created);
    let own =
        |key: &str| created.configs.iter().rfind(|it| it.name.as_str() == key)?.value.as_deref();
    let keys = described_keys::topic_keys(effective, |key| own(key.name).is_some());
    let configs = keys.map(|key| {
        let (value, source) = match own(key.name) {
            Some(value) => (Some(value.to_owned()), Source::Topic),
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
    const LEGACY_FROM: i16 = 0;

    fn drop_repeats(&mut self) {
        limit_repeats(&mut self.resources, |one| (one.resource_type, one.resource_name.clone()));
    }

    /// For resources that exist; the answer for others repeats the request.
    fn answer_bytes(&self, call: &Call) -> usize {
        let is_plain = !self.include_documentation && !self.include_synonyms;
        let each = if is_plain { PLAIN_CONFIGURATION } else { CONFIGURATION };
        let count = |types: &[i8]| {
            self.resources.iter().filter(|it| types.contains(&it.resource_type)).count()
        };
        let topics = count(&[TOPIC]).min(call.cluster().topic_count() + ECHOED);
        // This broker, its loggers, and the default of all brokers.
        let brokers = count(&[BROKER, LOGGERS]).min(3 + ECHOED);
        (topics + brokers * BROKERS_WEIGHT + count(&[GROUP, CLIENT_METRICS]).min(MOST_GROUPS))
            * each
    }

    async fn answer(self, call: &Call) -> DescribeConfigsResponse {
        let (cluster, mut groups) = (call.cluster(), 0..MOST_GROUPS);
        let results = call.map_in_slices(&self.resources, |resource| {
            let answer = DescribeConfigsResult::default()
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone());
            let described = match resource.resource_type {
                GROUP | CLIENT_METRICS if groups.next().is_none() => {
                    Err(invalid(format!("one request describes at most {MOST_GROUPS} groups")))
                }
                _ => describe(call, &cluster, resource),
            };
            match described {
                Ok(keys) => {
                    answer.with_configs(keys.into_iter().map(|key| entry(&self, key)).collect())
                }
                Err(refusal) => {
                    let (error, message) = refused(&refusal);
                    answer.with_error_code(error).with_error_message(message)
                }
            }
        });
        DescribeConfigsResponse::default().with_results(results.await)
    }
}

fn describe(
    call: &Call,
    cluster: &Cluster,
    resource: &DescribeConfigsResource,
) -> Result<Vec<Described>, Refusal> {
    let name = resource.resource_name.as_str();
    let keys: HashSet<&str> =
        resource.configuration_keys.iter().flatten().map(|key| key.as_str()).collect();
    let wanted: Wanted<'_> = &|key| keys.is_empty() || keys.contains(key);
    let granted = authorize(call, Operation::DescribeConfigs, resource.resource_type, name)?;
    let configs = cluster.configs(&granted);
    match resource.resource_type {
        TOPIC if configs.image.topic_named(name).is_none() => Err(no_topic(name)),
        TOPIC => Ok(described_keys::of_topic(configs, name, wanted)),
        BROKER if name.is_empty() => Ok(described_keys::of_all_brokers(configs, wanted)),
        BROKER => match check_own(call, name) {
            Ok(()) => Ok(described_keys::of_this_broker(configs, wanted)),
            // Clients cannot reach a node that is only a controller.
            Err(refusal) => {
                let id = name
                    .parse()
                    .ok()
                    .map(NodeId)
                    .filter(|id| !configs.image.brokers.contains_key(id));
                let settings = id.and_then(|id| call.controller_settings(id)).ok_or(refusal)?;
                Ok(described_keys::of_controller(settings, wanted))
            }
        },
        LOGGERS => check_own(call, name).map(|()| loggers::describe(call, wanted)),
        _ if name.is_empty() => Err(invalid("the name must not be empty")),
        other => Ok(described_keys::of_resource(configs, kind(other)?, name, wanted)),
    }
}

/// `is_default` of version 0 stays false, as in Kafka 3.9.
fn entry(request: &DescribeConfigsRequest, key: Described) -> DescribeConfigsResourceResult {
    let is_secret = key.kind.is_none_or(|kind| kind == Kind::Secret);
    let shown = |value: &str| (!is_secret).then(|| string(value));
    let synonyms =
        key.synonyms.iter().filter(|_| request.include_synonyms).map(|(name, value, source)| {
            DescribeConfigsSynonym::default()
                .with_name(string(name))
                .with_value(shown(value))
                .with_source(*source)
        });
    let doc = || {
        key.unused.map_or_else(|| string(key.doc), |why| string(&format!("Has no effect: {why}.")))
    };
    DescribeConfigsResourceResult::default()
        .with_name(string(&key.name))
        .with_value(key.value.as_deref().and_then(shown))
        .with_is_sensitive(is_secret)
        .with_read_only(key.is_read_only)
        .with_config_source(key.synonyms.first().map_or(Source::Default as i8, |first| first.2))
        .with_synonyms(synonyms.collect())
        .with_config_type(key.kind.map_or(0, wire_type))
        .with_documentation(request.include_documentation.then(doc))
}

/// The kind of a resource whose configuration is in the metadata.
pub(super) fn kind(resource_type: i8) -> Result<ResourceKind, Refusal> {
    match resource_type {
        TOPIC => Ok(ResourceKind::Topic),
        BROKER => Ok(ResourceKind::Broker),
        CLIENT_METRICS => Ok(ResourceKind::ClientMetrics),
        GROUP => Ok(ResourceKind::Group),
        other => Err(invalid(format!(
            "this request is not for resource type {other}; it is for topics (2), brokers (4), client metrics (16) \
             and groups (32)"
        ))),
    }
}

pub(super) fn authorize(
    call: &Call,
    operation: Operation,
    resource_type: i8,
    name: &str,
) -> Result<Granted<()>, Refusal> {
    let kind = if resource_type == LOGGERS { ResourceKind::Broker } else { kind(resource_type)? };
    Ok(match kind {
        ResourceKind::Topic => call.authorize_topic(operation, name)?.with(()),
        ResourceKind::Group => call.authorize_group(operation, name)?.with(()),
        ResourceKind::Broker | ResourceKind::ClientMetrics => {
            call.authorize_cluster(operation)?.with(())
        }
    })
}

/// Each broker answers for its own configuration.
pub(super) fn check_own(call: &Call, broker: &str) -> Result<(), Refusal> {
    let own = call.config().node_id;
    match broker == own.to_string() {
        true => Ok(()),
        false => Err(invalid(format!("this is broker {own}; ask broker '{broker}' itself"))),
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
        Kind::Bool | Kind::Off => 1,
        Kind::Text | Kind::OneOf(_) | Kind::OffsetReset => 2,
        Kind::Int(..) | Kind::IntOrNone(..) => 3,
        Kind::Short(..) => 4,
        Kind::Long(..) | Kind::LongOrNone(_) => 5,
        Kind::Double(..) => 6,
        Kind::List | Kind::ListOf(_) | Kind::Throttles | Kind::ClientPatterns => 7,
        Kind::Class => 8,
        Kind::Secret => 9,
    }
}

/// Logs a warning for each new value of a resource that has no effect.
pub(super) fn warn_without_effect<'a>(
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
