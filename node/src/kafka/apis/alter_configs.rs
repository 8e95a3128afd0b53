//! IncrementalAlterConfigs and AlterConfigs on topics and brokers (KIP-339). The controller decides, by the
//! table of keys.

use kraft_model::metadata::config::without_effect;
use kraft_model::metadata::{ConfigChange, ConfigOp, Refusal, ResourceKind};
use kraft_model::{ErrorCode, NodeId};
use proto_kafka::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, alter_configs_response, incremental_alter_configs_response,
};

use super::configs::{BROKER, TOPIC, unknown_resource, warn_without_effect};
use super::wire::{check_topic_name, outcome};
use super::{Api, Call, Granted, Operation, Versions};
use crate::config::{HIDDEN, is_secret};
use crate::kafka::call::no_result;

impl Api for IncrementalAlterConfigsRequest {
    const SERVED: Versions = 0..=1;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> IncrementalAlterConfigsResponse {
        let changes = self.resources.iter().map(|resource| {
            let kind = kind(resource.resource_type)?;
            let ops = resource.configs.iter().map(|config| {
                let value = config.value.as_ref().map(|value| value.as_str());
                operation(&config.name, config.config_operation, value)
            });
            change(call, kind, &resource.resource_name, ops.collect::<Result<_, _>>()?, false)
        });
        let outcomes = submit(call, changes.collect(), self.validate_only).await;
        let responses = self.resources.iter().zip(&outcomes).map(|(resource, result)| {
            let (error, message) = outcome(result);
            incremental_alter_configs_response::AlterConfigsResourceResponse::default()
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone())
                .with_error_code(error)
                .with_error_message(message)
        });
        IncrementalAlterConfigsResponse::default().with_responses(responses.collect())
    }
}

/// AlterConfigs: keys that the request does not name return to their defaults.
impl Api for AlterConfigsRequest {
    const SERVED: Versions = 0..=2;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> AlterConfigsResponse {
        let changes = self.resources.iter().map(|resource| {
            let kind = kind(resource.resource_type)?;
            let ops = resource.configs.iter().map(|config| {
                let value = config.value.as_ref().map(|value| value.as_str());
                operation(&config.name, if value.is_some() { SET } else { DELETE }, value)
            });
            change(call, kind, &resource.resource_name, ops.collect::<Result<_, _>>()?, true)
        });
        let outcomes = submit(call, changes.collect(), self.validate_only).await;
        let responses = self.resources.iter().zip(&outcomes).map(|(resource, result)| {
            let (error, message) = outcome(result);
            alter_configs_response::AlterConfigsResourceResponse::default()
                .with_resource_type(resource.resource_type)
                .with_resource_name(resource.resource_name.clone())
                .with_error_code(error)
                .with_error_message(message)
        });
        AlterConfigsResponse::default().with_responses(responses.collect())
    }
}

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn kind(resource_type: i8) -> Result<ResourceKind, Refusal> {
    match resource_type {
        TOPIC => Ok(ResourceKind::Topic),
        BROKER => Ok(ResourceKind::Broker),
        other => Err(unknown_resource(other)),
    }
}

/// One change of one key. The controller checks name and value.
fn operation(
    name: &str,
    operation: i8,
    value: Option<&str>,
) -> Result<(String, ConfigOp), Refusal> {
    let invalid = |message| Refusal::new(ErrorCode::InvalidRequest, message);
    // The controller refuses to change a secret, but the request would be in its trace.
    let value = value.map(|value| if is_secret(name) { HIDDEN } else { value });
    let value = || value.map(str::to_owned).ok_or_else(|| invalid(format!("{name} has no value")));
    let op = match operation {
        SET => ConfigOp::Set(value()?),
        DELETE => ConfigOp::Delete,
        APPEND => ConfigOp::Append(value()?),
        SUBTRACT => ConfigOp::Subtract(value()?),
        other => {
            return Err(invalid(format!("there is no operation {other}; 0 to 3 are possible")));
        }
    };
    Ok((name.to_owned(), op))
}

/// The change of one resource that the client may alter and whose name is possible.
fn change(
    call: &Call,
    kind: ResourceKind,
    resource: &str,
    ops: Vec<(String, ConfigOp)>,
    replace: bool,
) -> Result<Granted<ConfigChange>, Refusal> {
    let granted = match kind {
        ResourceKind::Topic => {
            let granted = call.authorize_topic(Operation::AlterConfigs, resource)?;
            check_topic_name(resource)?;
            granted.with(())
        }
        ResourceKind::Broker => {
            let granted = call.authorize_cluster(Operation::AlterConfigs)?;
            let cluster = call.cluster();
            let known = resource.parse().is_ok_and(|id| cluster.broker(NodeId(id)).is_some());
            if !resource.is_empty() && !known {
                let message = format!("there is no broker '{resource}'; '' means all brokers");
                return Err(Refusal::new(ErrorCode::InvalidRequest, message));
            }
            granted.with(())
        }
    };
    Ok(granted.with(ConfigChange { kind, resource: resource.to_owned(), ops, replace }))
}

/// Sends the changes that were not refused to the controller; results in the order of `changes`.
async fn submit(
    call: &Call,
    changes: Vec<Result<Granted<ConfigChange>, Refusal>>,
    validate_only: bool,
) -> Vec<Result<(), Refusal>> {
    let mut accepted = Vec::new();
    // In the request's order: a refusal, or the values that have no effect.
    let forms: Vec<Result<_, Refusal>> = changes
        .into_iter()
        .map(|change| {
            let change = change?;
            let unused = unused_values(&change);
            accepted.push(change);
            Ok(unused)
        })
        .collect();
    let answers = call.alter_configs(accepted, validate_only).await;
    let mut answers = answers.map(Vec::into_iter);
    let mut outcome = |unused: Vec<(String, String)>| {
        let answer = answers.as_mut().map_err(|refusal| refusal.clone())?.next();
        let (kind, resource, result) = answer.ok_or_else(no_result)?;
        if result.is_ok() && !validate_only {
            warn_without_effect(kind, &resource, unused.iter().map(|(name, value)| (name, value)));
        }
        result
    };
    forms.into_iter().map(|form| outcome(form?)).collect()
}

/// The new values that have no effect.
fn unused_values(change: &ConfigChange) -> Vec<(String, String)> {
    let values = change.ops.iter().filter_map(|(name, op)| match op {
        ConfigOp::Set(value) => Some((name, value)),
        _ => None,
    });
    let unused = values.filter(|(name, value)| without_effect(change.kind, name, value).is_some());
    unused.map(|(name, value)| (name.clone(), value.clone())).collect()
}
