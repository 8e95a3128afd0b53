//! The topic that `kraft copy --create` creates.

use kraft_client::{Client, ClientError, NewTopic, ResourceKind};

use super::Place;

/// A new topic gets these settings of the original, so that it takes and keeps the same records.
const INHERITED: [&str; 6] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
];

const MIN_ISR: &str = "min.insync.replicas";

/// A topic in the cluster of `client` that is as durable as the original, as far as its brokers allow. The original may be deleted next.
/// Where that cluster's defaults are safer, they stay.
pub async fn topic_like(
    original: Place<'_>,
    client: &Client,
    name: &str,
) -> Result<NewTopic, ClientError> {
    let configs = original.client.describe_configs(ResourceKind::Topic, original.topic).await?;
    let value_of = |key: &str| configs.iter().find(|entry| entry.name == key)?.value.clone();
    let mut topic = NewTopic {
        partitions: i32::try_from(original.partitions).ok(),
        configs: INHERITED
            .iter()
            .filter_map(|key| Some((key.to_string(), value_of(key)?)))
            .collect(),
        ..NewTopic::named(name)
    };
    let by_default = client.create_and_describe_topic(&topic, &[], true).await?;

    // A partition that moves has more replicas than its topic.
    let partitions = original.client.existing_topic(original.topic).await?.partitions;
    let replicas = partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or(1);
    let replicas = replicas.min(client.unfenced_brokers().await?.len()) as i16;
    if replicas > by_default.replication_factor.unwrap_or(1) {
        topic.replication_factor = Some(replicas);
    }

    let number = |value: Option<&String>| value.and_then(|it| it.parse().ok()).unwrap_or(1);
    let min_isr = replicas.min(number(value_of(MIN_ISR).as_ref()));
    if min_isr > number(by_default.configs.get(MIN_ISR)) {
        topic.configs.push((MIN_ISR.to_owned(), min_isr.to_string()));
    }
    Ok(topic)
}
