//! DescribeConfigs and IncrementalAlterConfigs.

use std::sync::Arc;

use kraft_model::metadata::ResourceKind;
use proto_kafka::messages::describe_configs_request::DescribeConfigsResource;
use proto_kafka::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use proto_kafka::messages::{ApiKey, DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use super::{first, text};
use crate::connection::Connection;
use crate::error::{ClientError, check_lengths};
use crate::retry::retrying;
use crate::routing::Client;

/// One change of one key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AlterOp {
    Set(String, String),
    /// Back to the default.
    Delete(String),
}

/// One key of a resource's configuration.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize)]
pub struct ConfigEntry {
    pub name: String,
    /// `None` if the broker hides it.
    pub value: Option<String>,
    /// `default`, `static`, `dynamic-topic`, `dynamic-broker`, `dynamic-default`,
    /// `dynamic-group`, `dynamic-client-metrics` or `other`.
    pub source: &'static str,
    pub read_only: bool,
    pub sensitive: bool,
}

impl Client {
    pub async fn describe_configs(
        &self,
        kind: ResourceKind,
        name: &str,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        check_lengths(ApiKey::DescribeConfigs, [name])?;
        let resource = DescribeConfigsResource::default()
            .with_resource_type(number(kind))
            .with_resource_name(text(name))
            .with_configuration_keys(None);
        let request = DescribeConfigsRequest::default().with_resources(vec![resource]);
        let timeout = self.options().request_timeout;
        retrying(self.options(), async || {
            let connection = self.config_target(kind, name).await?;
            let response = connection.call(&request, timeout).await?;
            let result = first(ApiKey::DescribeConfigs, "the resource", response.results)?;
            let message = result.error_message.as_deref();
            ClientError::check(ApiKey::DescribeConfigs, result.error_code, message)?;
            let entries = result.configs.into_iter().map(|entry| ConfigEntry {
                name: entry.name.to_string(),
                value: entry.value.map(|value| value.to_string()),
                source: source_name(entry.config_source),
                read_only: entry.read_only,
                sensitive: entry.is_sensitive,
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
        let resource = AlterConfigsResource::default()
            .with_resource_type(number(kind))
            .with_resource_name(text(name))
            .with_configs(changes.iter().map(change).collect());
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
    async fn config_target(
        &self,
        kind: ResourceKind,
        name: &str,
    ) -> Result<Arc<Connection>, ClientError> {
        match (kind, name.parse()) {
            (ResourceKind::Broker, Ok(id)) => self.broker(id).await,
            _ => self.any().await,
        }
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
        7 => "dynamic-client-metrics",
        8 => "dynamic-group",
        _ => "other",
    }
}
