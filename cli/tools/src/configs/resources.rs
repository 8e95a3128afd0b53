//! `kafka-configs` for topics, brokers, loggers, groups and client metrics.

use std::collections::BTreeSet;

use kraft_client::{AlterOp, Client, ClientError, ConfigEntry, ResourceKind, Synonym};
use kraft_model::ErrorCode;
use kraft_model::collect::CollectByInsert;
use kraft_output::{line, visible};

use super::{Changes, Kind};
use crate::fault::{Fault, code, said};
use crate::java::{hash, sort_by_hash};
use crate::pattern::all_topics;

/// The kind of resource, and the source of the values that the resource has set itself. `None` for loggers.
fn resource(kind: Kind, name: &str) -> Result<Option<(ResourceKind, &'static str)>, Fault> {
    Ok(Some(match kind {
        Kind::Topics => (ResourceKind::Topic, "dynamic-topic"),
        Kind::Brokers if name.is_empty() => (ResourceKind::Broker, "dynamic-default"),
        Kind::Brokers => broker_id(name).map(|_| (ResourceKind::Broker, "dynamic-broker"))?,
        Kind::Groups => (ResourceKind::Group, "dynamic-group"),
        Kind::ClientMetrics => (ResourceKind::ClientMetrics, "dynamic-client-metrics"),
        _ => return broker_id(name).map(|_| None),
    }))
}

fn broker_id(name: &str) -> Result<i32, Fault> {
    name.parse().or_else(|_| said(format!("the name of a broker is its id, and not '{name}'")))
}

pub(super) async fn alter(
    client: &Client,
    kind: Kind,
    name: &str,
    changes: &Changes,
) -> Result<(), Fault> {
    let set = changes.set.iter().map(|(key, value)| AlterOp::Set(key.clone(), value.clone()));
    let all: Vec<_> = changes.delete.iter().cloned().map(AlterOp::Delete).chain(set).collect();
    Ok(match resource(kind, name)? {
        Some((kind, _)) => client.alter_configs(kind, name, &all, false).await,
        None => client.alter_loggers(broker_id(name)?, &all).await,
    }?)
}

/// `all`: also the values that the resource has not set itself.
pub(super) async fn describe(
    client: &Client,
    kind: Kind,
    name: Option<&str>,
    all: bool,
) -> Result<(), Fault> {
    name.map(|name| resource(kind, name)).transpose()?;
    let names = match name {
        None => names(client, kind, None).await?,
        Some(name) if all || names(client, kind, Some(name)).await?.iter().any(|it| it == name) => {
            vec![name.to_owned()]
        }
        Some(name) => {
            let (kind, name) = (kind.singular(), visible(name));
            return Ok(line(&format!(
                "The {kind} '{name}' doesn't exist and doesn't have dynamic config."
            ))?);
        }
    };
    for name in &names {
        let which = if all { "All" } else { "Dynamic" };
        line(&match name.as_str() {
            "" => format!("Default configs for {} in the cluster are:", kind.plural()),
            _ => format!("{which} configs for {} {} are:", kind.singular(), visible(name)),
        })?;
        let mut entries = match resource(kind, name)? {
            Some((kind, own)) => {
                let entries = client.describe_configs_with_synonyms(kind, name).await?;
                entries
                    .into_iter()
                    .filter(|(entry, _)| all || entry.source == own)
                    .collect::<Vec<_>>()
            }
            None => {
                let loggers = client.describe_loggers(broker_id(name)?).await?;
                loggers.into_iter().map(|entry| (entry, Vec::new())).collect()
            }
        };
        entries.sort_by(|one, other| one.0.name.cmp(&other.0.name));
        entries.iter().try_for_each(|(entry, synonyms)| line(&visible(&text(entry, synonyms))))?;
    }
    Ok(())
}

/// Those that exist.
async fn names(
    client: &Client,
    kind: Kind,
    expected: Option<&str>,
) -> Result<Vec<String>, ClientError> {
    Ok(match kind {
        Kind::Topics => {
            let mut names: Vec<_> = all_topics(client, expected).await?.into_keys().collect();
            sort_by_hash(&mut names, 16, |name| hash(name));
            names
        }
        Kind::ClientMetrics => client.config_resources(ResourceKind::ClientMetrics).await?,
        Kind::Groups => {
            let configured = match client.config_resources(ResourceKind::Group).await {
                Err(error) if code(&error) == Some(ErrorCode::ClusterAuthorizationFailed) => {
                    expected.map(str::to_owned).into_iter().collect()
                }
                result => result?,
            };
            let groups = client.groups().await?.into_iter().map(|listed| listed.group);
            groups.chain(configured).collect_by_insert::<BTreeSet<_>>().into_iter().collect()
        }
        _ => {
            let brokers = client.metadata(Some(&[])).await?.brokers;
            brokers.keys().map(i32::to_string).chain([String::new()]).collect()
        }
    })
}

fn text(entry: &ConfigEntry, synonyms: &[Synonym]) -> String {
    let synonym = |it: &Synonym| {
        let source = match it.source {
            "dynamic-default" => "DYNAMIC_DEFAULT_BROKER".to_owned(),
            "static" => "STATIC_BROKER".to_owned(),
            source => source.replace('-', "_").to_ascii_uppercase(),
        };
        format!("{source}_CONFIG:{}={}", it.name, it.value.as_deref().unwrap_or("null"))
    };
    let synonyms = synonyms.iter().map(synonym).collect::<Vec<_>>().join(", ");
    let value = entry.value.as_deref().unwrap_or("null");
    format!("  {}={value} sensitive={} synonyms={{{synonyms}}}", entry.name, entry.sensitive)
}
