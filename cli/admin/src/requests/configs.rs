//! The configuration of topics, brokers and groups.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use kraft_client::{AlterOp, Client, ClientError, ConfigEntry, ResourceKind, within};
use kraft_model::collect::CollectByInsert;
use kraft_model::metadata::config::{
    TOPIC_KEYS, did_you_mean, is_foreign, nearest, node_keys, without_effect,
};
use serde::Serialize;

use crate::protection::{self, Effect};
use kraft_output::{Context, Failure, warn};

/// One key.
#[derive(Serialize)]
pub struct Config {
    #[serde(flatten)]
    pub entry: ConfigEntry,
    /// Why kraft stores the value and ignores it.
    pub without_effect: Option<&'static str>,
}

#[derive(Serialize)]
pub struct Configs {
    pub kind: &'static str,
    pub name: String,
    pub configs: Vec<Config>,
}

#[derive(Serialize)]
pub struct Altered {
    pub kind: &'static str,
    pub name: String,
    /// How many keys.
    pub changed: usize,
    /// The keys that kraft stores and ignores, each with the reason.
    #[serde(skip)]
    pub without_effect: Vec<(String, &'static str)>,
}

/// `defaults`: also the keys that have their default value.
pub async fn describe(
    client: &Client,
    kind: ResourceKind,
    name: &str,
    defaults: bool,
) -> Result<Configs, Failure> {
    let configs = configs_of(client, kind, name, defaults).await;
    let configs = configs.doing(|| failed("describe", kind, name))?;
    Ok(Configs { kind: kind_name(kind), name: name.to_owned(), configs })
}

/// `dry_run`: only checks whether the changes are valid.
pub async fn alter(
    client: &Client,
    kind: ResourceKind,
    name: &str,
    changes: &[AlterOp],
    dry_run: bool,
) -> Result<Altered, Failure> {
    refuse_typing_errors(kind, name, changes)?;
    let altered = client.alter_configs(kind, name, changes, dry_run).await;
    altered.doing(|| failed("alter", kind, name))?;
    let ignored = changes.iter().filter_map(|change| match change {
        AlterOp::Set(key, value) => Some((key.clone(), without_effect(kind, key, value)?)),
        AlterOp::Delete(_) => None,
    });
    let (name, changed) = (name.to_owned(), changes.len());
    Ok(Altered { kind: kind_name(kind), name, changed, without_effect: ignored.collect() })
}

/// Brokers store keys that they do not know, because a plugin may read them.
fn refuse_typing_errors(
    kind: ResourceKind,
    name: &str,
    changes: &[AlterOp],
) -> Result<(), Failure> {
    for change in changes {
        if let (ResourceKind::Broker, AlterOp::Set(key, _)) = (kind, change)
            && is_foreign(key)
            && let Some(meant) = nearest(key, node_keys().map(|key| key.name))
        {
            let why = format!("Unknown broker config name: {key}{}", did_you_mean(Some(meant)));
            return Err(Failure::new(failed("alter", kind, name))
                .because(why)
                .next("for a plugin's key use 'kraft kafka-configs --alter'"));
        }
    }
    Ok(())
}

/// The changes that `--set` and `--delete` ask for.
pub fn changes(set: &[(String, String)], delete: &[String]) -> Vec<AlterOp> {
    let set = set.iter().map(|(key, value)| AlterOp::Set(key.clone(), value.clone()));
    set.chain(delete.iter().cloned().map(AlterOp::Delete)).collect()
}

pub async fn configs_of(
    client: &Client,
    kind: ResourceKind,
    name: &str,
    defaults: bool,
) -> Result<Vec<Config>, ClientError> {
    let entries = client.describe_configs(kind, name).await?.into_iter();
    let entries = entries.filter(|entry| defaults || entry.source != "default");
    Ok(entries.map(|entry| Config::of(kind, entry)).collect())
}

impl Config {
    pub(crate) fn of(kind: ResourceKind, entry: ConfigEntry) -> Config {
        // A value in a node's file is in force.
        let dynamic = entry.value.as_deref().filter(|_| entry.source.starts_with("dynamic"));
        let without_effect = dynamic.and_then(|value| without_effect(kind, &entry.name, value));
        Config { entry, without_effect }
    }
}

/// Returns the settings of the first broker that responds. There are none without DescribeConfigs
/// on the cluster.
pub(crate) async fn of_any_broker(client: &Client) -> BTreeMap<String, String> {
    // Several are asked at once, so that one that hangs delays nothing.
    const ASKED_BROKERS: usize = 3;
    const PATIENCE: Duration = Duration::from_secs(5);
    let first_answer = async {
        let brokers = client.metadata(Some(&[])).await.ok()?.brokers.into_keys();
        let names = Vec::from_iter(brokers.take(ASKED_BROKERS).map(|id| id.to_string()));
        let calls = names.iter().map(|name| client.describe_configs(ResourceKind::Broker, name));
        let mut answers = FuturesUnordered::from_iter(calls);
        loop {
            match answers.next().await? {
                Ok(keys) => return Some(keys),
                Err(error) if error.is_withheld() => return None,
                Err(_) => {}
            }
        }
    };
    let keys = within(PATIENCE, first_answer).await.unwrap_or_default();
    keys.into_iter().filter_map(|key| Some((key.name, key.value?))).collect_by_insert()
}

/// Returns the effect of these changes. It asks for the present values only if they can spare a
/// question.
pub async fn effect(
    client: &Client,
    kind: ResourceKind,
    name: &str,
    changes: &[AlterOp],
) -> Effect {
    let mut present = Vec::new();
    if may_delete_records(changes) && !protection::allows(Effect::Destroys) {
        // The permission to alter may come without that to describe.
        present = client.describe_configs(kind, name).await.unwrap_or_default();
    }
    Effect::of(changes.iter().map(|change| change.action(&present)))
}

/// Whether brokers may delete records because of these changes, whatever the present values are.
pub(crate) fn may_delete_records(changes: &[AlterOp]) -> bool {
    changes.iter().any(|change| change.action(&[]).destroys())
}

/// Brokers reset a key that they do not know without a word.
pub fn warn_of_unknown_resets(kind: ResourceKind, keys: &[String]) {
    for key in keys {
        let meant = match kind {
            ResourceKind::Topic => nearest(key, TOPIC_KEYS.iter().map(|key| key.name)),
            ResourceKind::Broker if is_foreign(key) => {
                nearest(key, node_keys().map(|key| key.name))
            }
            _ => None,
        };
        if meant.is_some_and(|meant| meant != key) {
            // Still true: the broker has stored or refused the key as it is written.
            warn(format!("Kafka has no key '{key}'{}", did_you_mean(meant)));
        }
    }
}

fn kind_name(kind: ResourceKind) -> &'static str {
    match kind {
        ResourceKind::Topic => "topic",
        ResourceKind::Broker => "broker",
        ResourceKind::Group => "group",
        ResourceKind::ClientMetrics => "client-metrics",
    }
}

fn failed(what: &str, kind: ResourceKind, name: &str) -> String {
    format!("cannot {what} the configuration of {} '{name}'", kind_name(kind))
}
