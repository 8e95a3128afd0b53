//! DescribeConfigs, IncrementalAlterConfigs and ListConfigResources.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::ResourceKind;
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;
use proto_kafka::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult,
};
use proto_kafka::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use proto_kafka::messages::{
    ApiKey, DescribeConfigsRequest, IncrementalAlterConfigsRequest, ListConfigResourcesRequest,
};

use crate::connection::Connection;
use crate::error::{ClientError, check_lengths};
use crate::fields::{first, text};
use crate::guard::Action;
use crate::retry::retrying;
use crate::routing::Client;

/// The protocol's number for the loggers of a broker.
const LOGGERS: i8 = 8;
const TOPICS_PER_REQUEST: usize = 500;

/// One change of one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AlterOp {
    Set(String, String),
    /// Back to the default.
    Delete(String),
}

impl AlterOp {
    /// Returns the change as the guard's list has it. `present` may lack the key.
    pub fn action<'a>(&'a self, present: &'a [ConfigEntry]) -> Action<'a> {
        let (key, to) = match self {
            AlterOp::Set(key, value) => (key, Some(value.as_str())),
            AlterOp::Delete(key) => (key, None),
        };
        let entry = present.iter().find(|entry| entry.name == *key);
        Action::Configure { key, from: entry.and_then(|entry| entry.value.as_deref()), to }
    }
}

/// A change of a key whose value is a list. The controller makes it, so concurrent changes do not undo each other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ListEdit {
    Append = 2,
    Subtract = 3,
}

/// One key of a resource's configuration.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
pub struct ConfigEntry {
    pub name: String,
    /// `None` if the broker hides it.
    pub value: Option<String>,
    /// `default`, `static`, `dynamic-topic`, `dynamic-broker`, `dynamic-default`,
    /// `dynamic-group`, `dynamic-client-metrics`, `dynamic-logger` or `other`.
    pub source: &'static str,
    pub read_only: bool,
    pub sensitive: bool,
}

/// One of the values that a key has from different sources. The first one is in force.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Synonym {
    pub name: String,
    pub value: Option<String>,
    /// As [`ConfigEntry::source`].
    pub source: &'static str,
}

impl Client {
    pub async fn describe_configs(
        &self,
        kind: ResourceKind,
        name: &str,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        let described = self.describe_resource(number(kind), name, false).await?;
        Ok(described.into_iter().map(|(entry, _)| entry).collect())
    }

    pub async fn describe_configs_with_synonyms(
        &self,
        kind: ResourceKind,
        name: &str,
    ) -> Result<Vec<(ConfigEntry, Vec<Synonym>)>, ClientError> {
        self.describe_resource(number(kind), name, true).await
    }

    /// The value of one key for each of these topics that exists.
    pub async fn topic_values(
        &self,
        topics: &[&str],
        key: &str,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        self.values_unless(topics, key, ErrorCode::UnknownTopicOrPartition).await
    }

    /// The same without the topics whose configurations the client may not describe.
    pub async fn permitted_topic_values(
        &self,
        topics: &[&str],
        key: &str,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        self.values_unless(topics, key, ErrorCode::TopicAuthorizationFailed).await
    }

    async fn values_unless(
        &self,
        topics: &[&str],
        key: &str,
        skipped: ErrorCode,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let mut values = BTreeMap::new();
        for result in self.describe_topics(topics, Some(key)).await? {
            if ![ErrorCode::UnknownTopicOrPartition.code(), skipped.code()]
                .contains(&result.error_code)
            {
                ClientError::check(
                    ApiKey::DescribeConfigs,
                    result.error_code,
                    result.error_message.as_deref(),
                )?;
            }
            let value =
                result.configs.into_iter().find(|it| *it.name == *key).and_then(|it| it.value);
            values.extend(value.map(|it| (result.resource_name.to_string(), it.to_string())));
        }
        Ok(values)
    }

    /// The keys that are set for each of these topics itself, or why the broker does not tell.
    pub async fn topic_configs(
        &self,
        topics: &[&str],
    ) -> Result<BTreeMap<String, Result<Vec<ConfigEntry>, ClientError>>, ClientError> {
        let api = ApiKey::DescribeConfigs;
        let missing = ClientError::Incomplete { api, what: "the topic".to_owned() };
        let mut configs = topics
            .iter()
            .map(|name| ((*name).to_owned(), Err(missing.clone())))
            .collect_by_insert::<BTreeMap<_, _>>();
        for result in self.describe_topics(topics, None).await? {
            let own = result
                .configs
                .iter()
                .filter(|entry| source_name(entry.config_source) == "dynamic-topic");
            let checked =
                ClientError::check(api, result.error_code, result.error_message.as_deref());
            configs.insert(
                result.resource_name.to_string(),
                checked.map(|()| own.map(entry_of).collect()),
            );
        }
        Ok(configs)
    }

    async fn describe_topics(
        &self,
        topics: &[&str],
        key: Option<&str>,
    ) -> Result<Vec<DescribeConfigsResult>, ClientError> {
        let mut results = Vec::new();
        for topics in topics.chunks(TOPICS_PER_REQUEST) {
            let resources = topics.iter().map(|name| {
                DescribeConfigsResource::default()
                    .with_resource_type(number(ResourceKind::Topic))
                    .with_resource_name(text(name))
                    .with_configuration_keys(key.map(|key| vec![text(key)]))
            });
            let request = DescribeConfigsRequest::default().with_resources(resources.collect());
            results.extend(self.call_any(&request).await?.results);
        }
        Ok(results)
    }

    /// The level of each logger of a broker.
    pub async fn describe_loggers(&self, broker: i32) -> Result<Vec<ConfigEntry>, ClientError> {
        let described = self.describe_resource(LOGGERS, &broker.to_string(), false).await?;
        Ok(described.into_iter().map(|(entry, _)| entry).collect())
    }

    /// The names of the resources of this kind. Of groups: those that have a configuration.
    pub async fn config_resources(&self, kind: ResourceKind) -> Result<Vec<String>, ClientError> {
        let request = ListConfigResourcesRequest::default().with_resource_types(vec![number(kind)]);
        let response = self.call_any(&request).await?;
        ClientError::check(ApiKey::ListConfigResources, response.error_code, None)?;
        Ok(response.config_resources.iter().map(|it| it.resource_name.to_string()).collect())
    }

    async fn describe_resource(
        &self,
        kind: i8,
        name: &str,
        with_synonyms: bool,
    ) -> Result<Vec<(ConfigEntry, Vec<Synonym>)>, ClientError> {
        self.describe_at(async || self.config_target(kind, name).await, kind, name, with_synonyms)
            .await
    }

    /// The keys that a node of kraft which is only a controller has told a broker. Kafka refuses the request.
    pub async fn controller_configs(
        &self,
        controller: i32,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        let (kind, name) = (number(ResourceKind::Broker), controller.to_string());
        let described = self.describe_at(async || self.any().await, kind, &name, false).await?;
        Ok(described.into_iter().map(|(entry, _)| entry).collect())
    }

    async fn describe_at(
        &self,
        connect: impl AsyncFn() -> Result<Arc<Connection>, ClientError>,
        kind: i8,
        name: &str,
        with_synonyms: bool,
    ) -> Result<Vec<(ConfigEntry, Vec<Synonym>)>, ClientError> {
        check_lengths(ApiKey::DescribeConfigs, [name])?;
        let resource = DescribeConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(text(name))
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default()
            .with_resources(vec![resource])
            .with_include_synonyms(with_synonyms);
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let connection = connect().await?;
            let response = connection.call(&request, timeout).await?;
            let result = first(ApiKey::DescribeConfigs, "the resource", response.results)?;
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::DescribeConfigs, result.error_code, message)?;
            let entries = result.configs.into_iter().map(|entry| {
                let described = entry_of(&entry);
                let synonyms = entry.synonyms.into_iter().map(|synonym| Synonym {
                    name: synonym.name.to_string(),
                    value: synonym.value.map(|value| value.to_string()),
                    source: source_name(synonym.source),
                });
                (described, synonyms.collect())
            });
            Ok(entries.collect())
        })
        .await
    }

    pub async fn alter_configs(
        &self,
        kind: ResourceKind,
        name: &str,
        changes: &[AlterOp],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        self.alter_resource(number(kind), name, changes, validate_only).await
    }

    /// Edits a list among the values of all brokers.
    pub async fn edit_list_of_brokers(
        &self,
        key: &str,
        edit: ListEdit,
        items: &[String],
    ) -> Result<(), ClientError> {
        let change = AlterableConfig::default()
            .with_name(text(key))
            .with_config_operation(edit as i8)
            .with_value(Some(text(&items.join(","))));
        self.send_changes(number(ResourceKind::Broker), "", vec![change], false).await
    }

    /// Sets the levels of loggers, until the broker ends.
    pub async fn alter_loggers(&self, broker: i32, changes: &[AlterOp]) -> Result<(), ClientError> {
        self.alter_resource(LOGGERS, &broker.to_string(), changes, false).await
    }

    async fn alter_resource(
        &self,
        kind: i8,
        name: &str,
        changes: &[AlterOp],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let texts = changes.iter().flat_map(|change| match change {
            AlterOp::Set(key, value) => [key.as_str(), value],
            AlterOp::Delete(key) => [key.as_str(), ""],
        });
        check_lengths(ApiKey::IncrementalAlterConfigs, texts.chain([name]))?;
        let change = |change: &AlterOp| match change {
            AlterOp::Set(key, value) => AlterableConfig::default()
                .with_name(text(key))
                .with_config_operation(0)
                .with_value(Some(text(value))),
            AlterOp::Delete(key) => AlterableConfig::default()
                .with_name(text(key))
                .with_config_operation(1)
                .with_value(None),
        };
        self.send_changes(kind, name, changes.iter().map(change).collect(), validate_only).await
    }

    async fn send_changes(
        &self,
        kind: i8,
        name: &str,
        changes: Vec<AlterableConfig>,
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let resource = AlterConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(text(name))
            .with_configs(changes);
        let request = IncrementalAlterConfigsRequest::default()
            .with_resources(vec![resource])
            .with_validate_only(validate_only);
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let connection = self.config_target(kind, name).await?;
            let response = connection.call(&request, timeout).await?;
            let result =
                first(ApiKey::IncrementalAlterConfigs, "the resource", response.responses)?;
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::IncrementalAlterConfigs, result.error_code, message)
        })
        .await
    }

    /// A broker describes and alters its own configuration; any broker serves the rest.
    async fn config_target(&self, kind: i8, name: &str) -> Result<Arc<Connection>, ClientError> {
        match name.parse() {
            Ok(id) if kind == LOGGERS || kind == number(ResourceKind::Broker) => {
                self.broker(id).await
            }
            _ => self.any().await,
        }
    }
}

fn entry_of(entry: &DescribeConfigsResourceResult) -> ConfigEntry {
    ConfigEntry {
        name: entry.name.to_string(),
        value: entry.value.as_ref().map(ToString::to_string),
        source: source_name(entry.config_source),
        read_only: entry.read_only,
        sensitive: entry.is_sensitive,
    }
}

/// The protocol's number of a kind of resource.
fn number(kind: ResourceKind) -> i8 {
    match kind {
        ResourceKind::Topic => 2,
        ResourceKind::Broker => 4,
        ResourceKind::ClientMetrics => 16,
        ResourceKind::Group => 32,
    }
}

fn source_name(source: i8) -> &'static str {
    match source {
        1 => "dynamic-topic",
        2 => "dynamic-broker",
        3 => "dynamic-default",
        4 => "static",
        5 => "default",
        6 => "dynamic-logger",
        7 => "dynamic-client-metrics",
        8 => "dynamic-group",
        _ => "other",
    }
}
