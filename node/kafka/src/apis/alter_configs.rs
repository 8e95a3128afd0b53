//! IncrementalAlterConfigs and AlterConfigs (KIP-339). The controller decides, by the tables of keys. A broker checks
//! what depends on its own configuration.

use std::collections::HashSet;

use kraft_config::{HIDDEN, is_secret};
use kraft_model::metadata::config::{
    check_broker_change, check_group, check_unused_change, is_foreign, without_effect,
};
use kraft_model::metadata::{ConfigChange, ConfigOp, Refusal, ResourceKind};
use proto_kafka::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, alter_configs_response, incremental_alter_configs_response,
};

use super::configs::{BROKER, LOGGERS, authorize, check_own, kind, warn_without_effect};
use super::repeats::repeated;
use super::wire::{check_topic_name, invalid, outcome};
use super::{Api, Call, Granted, Operation, Versions, loggers};
use crate::call::no_result;

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// A resource of either request: its type, its name, and each key with its operation and value.
struct Asked<'a> {
    id: (i8, &'a str),
    keys: Vec<(&'a str, i8, Option<&'a str>)>,
}

impl Api for IncrementalAlterConfigsRequest {
    const SERVED: Versions = 0..=1;
    const FOR_CONTROLLER: bool = true;

    async fn answer(self, call: &Call) -> IncrementalAlterConfigsResponse {
        let asked = self.resources.iter().map(|resource| {
            let keys = resource
                .configs
                .iter()
                .map(|it| (&*it.name, it.config_operation, it.value.as_deref()));
            Asked { id: (resource.resource_type, &resource.resource_name), keys: keys.collect() }
        });
        let outcomes = alter(call, asked.collect(), false, self.validate_only).await;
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
        let asked = self.resources.iter().map(|resource| {
            let keys = resource.configs.iter().map(|it| (&*it.name, SET, it.value.as_deref()));
            Asked { id: (resource.resource_type, &resource.resource_name), keys: keys.collect() }
        });
        let outcomes = alter(call, asked.collect(), true, self.validate_only).await;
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

/// The result of each resource.
async fn alter(
    call: &Call,
    resources: Vec<Asked<'_>>,
    replace: bool,
    validate_only: bool,
) -> Vec<Result<(), Refusal>> {
    let repeated = repeated(resources.iter().map(|asked| asked.id));
    let mut accepted = Vec::new();
    // For a resource that goes to the controller: its new values that have no effect.
    let mut submit = |asked: &Asked<'_>| {
        if repeated.contains(&asked.id) {
            return Err(invalid("Each resource must appear at most once."));
        }
        let ((resource_type, name), ops) = (asked.id, asked.operations()?);
        let granted = authorize(call, Operation::AlterConfigs, resource_type, name)?;
        if resource_type == LOGGERS && !replace {
            check_own(call, name)?;
            return loggers::alter(call, granted.with(ops), validate_only).map(|()| None);
        }
        let change = granted.with(ConfigChange {
            kind: kind(resource_type)?,
            resource: name.to_owned(),
            ops,
            replace,
        });
        check(call, &change)?;
        let unused = unused_values(call, &change);
        accepted.push(change);
        Ok(Some(unused))
    };
    let forms: Vec<Result<_, Refusal>> = resources.iter().map(&mut submit).collect();
    let mut answers = call.alter_configs(accepted, validate_only).await.map(Vec::into_iter);
    let mut outcome = |unused: Vec<(String, String)>| {
        let answer = answers.as_mut().map_err(|refusal| refusal.clone())?.next();
        let (kind, resource, result) = answer.ok_or_else(no_result)?;
        if result.is_ok() && !validate_only {
            warn_without_effect(kind, &resource, unused.iter().map(|(name, value)| (name, value)));
        }
        result
    };
    forms.into_iter().map(|form| form?.map_or(Ok(()), &mut outcome)).collect()
}

impl Asked<'_> {
    /// The controller checks names and values.
    fn operations(&self) -> Result<Vec<(String, ConfigOp)>, Refusal> {
        let mut seen = HashSet::new();
        let operation = |&(name, operation, value): &(&str, i8, Option<&str>)| {
            // The controller refuses to change a secret, but the request would be in its trace. Nobody can read the
            // value of an unknown key, which may be one.
            let is_hidden = is_secret(name) || (self.id.0 == BROKER && is_foreign(name));
            let value = value.map(|value| if is_hidden { HIDDEN } else { value });
            let value =
                || value.map(str::to_owned).ok_or_else(|| invalid(format!("{name} has no value")));
            let op = match operation {
                SET => ConfigOp::Set(value()?),
                DELETE => ConfigOp::Delete,
                APPEND => ConfigOp::Append(value()?),
                SUBTRACT => ConfigOp::Subtract(value()?),
                other => {
                    return Err(invalid(format!(
                        "there is no operation {other}; 0 to 3 are possible"
                    )));
                }
            };
            Ok((name.to_owned(), op))
        };
        match self.keys.iter().find(|(name, ..)| !seen.insert(*name)) {
            Some((name, ..)) => {
                Err(invalid(format!("Config {name} is in the request more than once.")))
            }
            None => self.keys.iter().map(operation).collect(),
        }
    }
}

fn check(call: &Call, change: &Granted<ConfigChange>) -> Result<(), Refusal> {
    let resource = change.resource.as_str();
    match change.kind {
        ResourceKind::Broker => check_broker(call, change),
        _ if resource.is_empty() => Err(invalid("the name must not be empty")),
        ResourceKind::Topic => check_topic_name(resource),
        ResourceKind::ClientMetrics => Ok(()),
        ResourceKind::Group => {
            let cluster = call.cluster();
            let stored =
                |key: &str| cluster.configs(change).image.config(change.kind, resource, key);
            let own = |key: &str| match change.ops.iter().find(|(name, _)| name == key) {
                Some((_, ConfigOp::Set(value))) => value.trim().parse().ok(),
                Some(_) => None,
                None => stored(key).filter(|_| !change.replace)?.parse().ok(),
            };
            check_group(own, |key| call.config().given_number(key))
        }
    }
}

fn check_broker(call: &Call, change: &Granted<ConfigChange>) -> Result<(), Refusal> {
    let (cluster, resource) = (call.cluster(), change.resource.as_str());
    if !resource.is_empty() {
        check_own(call, resource)?;
    }
    for (name, op) in &change.ops {
        if let ConfigOp::Set(value) | ConfigOp::Append(value) = op {
            check_unused_change(resource, name, value)?;
        }
    }
    let stored = |of, key: &str| cluster.configs(change).image.config(change.kind, of, key);
    let present = |key: &str| {
        let dynamic = stored(resource, key).or_else(|| stored("", key));
        dynamic.or_else(|| call.config().given_text(key))?.trim().parse().ok()
    };
    let mut numbers = change.ops.iter().filter_map(|(name, op)| match op {
        ConfigOp::Set(value) => Some((name, value.trim().parse().ok()?)),
        _ => None,
    });
    numbers.try_for_each(|(name, number)| check_broker_change(name, number, present))
}

/// The new values that have no effect.
fn unused_values(call: &Call, change: &Granted<ConfigChange>) -> Vec<(String, String)> {
    let cluster = call.cluster();
    let stored =
        |name: &str| cluster.configs(change).image.config(change.kind, &change.resource, name);
    let values = change.ops.iter().filter_map(|(name, op)| match op {
        ConfigOp::Set(value) if stored(name) != Some(value) => Some((name, value)),
        _ => None,
    });
    let unused = values.filter(|(name, value)| without_effect(change.kind, name, value).is_some());
    unused.map(|(name, value)| (name.clone(), value.clone())).collect()
}
