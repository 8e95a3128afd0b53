//! Warns of a `min.insync.replicas` that a topic's replicas cannot reach, and of settings that
//! the system ignores. Brokers accept both.

use std::time::Duration;

use kraft_client::{AlterOp, Client, CreatedTopic, NewTopic, within};
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_output::warn;

use super::configs;
use crate::system::System;

const PATIENCE: Duration = Duration::from_secs(5);

/// The `min.insync.replicas` of topics without their own, if the brokers tell it.
async fn broker_default(client: &Client) -> Option<String> {
    configs::of_any_broker(client).await.remove(MIN_INSYNC_REPLICAS)
}

pub async fn warn_of_new(client: &Client, wanted: &NewTopic, created: &CreatedTopic) {
    warn_of_few_replicas(client, wanted, created).await;
    warn_of_ignored(client, &wanted.name, wanted.configs.iter().map(|(key, _)| key)).await;
}

/// Compares the values that the brokers report for a new topic, which include their defaults.
/// Where they report none, those that the topic states count.
pub(crate) async fn warn_of_few_replicas(
    client: &Client,
    wanted: &NewTopic,
    created: &CreatedTopic,
) {
    let stated = wanted.configs.iter().rfind(|(key, _)| key == MIN_INSYNC_REPLICAS);
    let minimum = stated.map(|(_, value)| value).or(created.configs.get(MIN_INSYNC_REPLICAS));
    let factor = created.replication_factor.or(wanted.replication_factor);
    if let Some(minimum) = minimum
        && let Some(replicas) = factor.and_then(|factor| usize::try_from(factor).ok())
    {
        warn_of_minimum(client, &wanted.name, minimum, replicas).await;
    }
}

/// Compares a new value with the topic's smallest partition. If the topic cannot be described,
/// the change reports why.
pub async fn warn_of_change(client: &Client, topic: &str, changes: &[AlterOp]) {
    let (mut minimum, mut set) = (None, Vec::new());
    for change in changes {
        match change {
            AlterOp::Set(key, value) => {
                set.push(key);
                if key == MIN_INSYNC_REPLICAS {
                    minimum = Some(value.clone());
                }
            }
            AlterOp::Delete(key) if key == MIN_INSYNC_REPLICAS => {
                minimum = broker_default(client).await;
            }
            AlterOp::Delete(_) => {}
        }
    }
    if let Some(minimum) = minimum
        && let Ok(found) = client.existing_topic(topic).await
        && let Some(fewest) =
            found.partitions.iter().map(|partition| partition.replicas.len()).min()
    {
        warn_of_minimum(client, topic, &minimum, fewest).await;
    }
    warn_of_ignored(client, topic, set.into_iter()).await;
}

/// A warning is no reason to fail, so a system that does not respond counts as unknown.
async fn system(client: &Client) -> System {
    within(PATIENCE, System::ask(client)).await.unwrap_or_default()
}

async fn warn_of_minimum(client: &Client, topic: &str, minimum: &str, replicas: usize) {
    // The usual topic has enough replicas, and then the cluster is asked nothing.
    if System::default().min_isr_warning(topic, minimum, replicas).is_some()
        && let Some(warning) = system(client).await.min_isr_warning(topic, minimum, replicas)
    {
        // Still true: the topic is as the user has asked, and `kraft health` fails for it.
        warn(warning);
    }
}

async fn warn_of_ignored(client: &Client, topic: &str, keys: impl Iterator<Item = &String>) {
    for key in keys.filter(|key| System::may_ignore_topic_setting(key)) {
        let system = system(client).await;
        if system.ignores_topic_setting(key) {
            // Still true: that system decides this by itself, for every client.
            warn(format!("{system} accepts {key} for topic '{topic}', and ignores it"));
        }
    }
}
