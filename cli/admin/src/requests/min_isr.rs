//! Warns of a `min.insync.replicas` that a topic's replicas cannot reach. Brokers accept any value.

use kraft_client::{AlterOp, Client, NewTopic};
use kraft_model::metadata::config::MIN_INSYNC_REPLICAS;
use kraft_output::{counted, notice, visible};

/// Returns a warning if `minimum` is a number above `replicas`. Brokers refuse a value that is no number.
pub(crate) fn doubt(topic: &str, minimum: &str, replicas: usize) -> Option<String> {
    let minimum: usize = minimum.trim().parse().ok()?;
    if minimum <= replicas {
        return None;
    }
    Some(format!(
        "topic '{}' has {}, so {MIN_INSYNC_REPLICAS}={minimum} counts as {replicas}; older versions of Kafka refuse all writes with acks=all instead",
        visible(topic),
        counted(replicas, "replica"),
    ))
}

fn warn(topic: &str, minimum: &str, replicas: usize) {
    if let Some(doubt) = doubt(topic, minimum, replicas) {
        notice(&format!("warning: {doubt}"));
    }
}

/// Compares the values that a new topic states itself. The brokers' defaults are not asked for.
pub fn warn_of_new(topic: &NewTopic) {
    let minimum = topic.configs.iter().rfind(|(key, _)| key == MIN_INSYNC_REPLICAS);
    let replicas = topic.replication_factor.and_then(|factor| usize::try_from(factor).ok());
    if let Some(((_, minimum), replicas)) = minimum.zip(replicas) {
        warn(&topic.name, minimum, replicas);
    }
}

/// Compares a new value with the topic's smallest partition. If the topic cannot be described, the change reports why.
pub async fn warn_of_change(client: &Client, topic: &str, changes: &[AlterOp]) {
    let minimum = changes.iter().find_map(|change| match change {
        AlterOp::Set(key, value) if key == MIN_INSYNC_REPLICAS => Some(value),
        _ => None,
    });
    if let Some(minimum) = minimum
        && let Ok(found) = client.existing_topic(topic).await
        && let Some(fewest) =
            found.partitions.iter().map(|partition| partition.replicas.len()).min()
    {
        warn(topic, minimum, fewest);
    }
}
