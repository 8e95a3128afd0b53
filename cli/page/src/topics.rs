//! Topics in detail.

use kraft_admin::requests::configs::{Config, configs_of};
use kraft_client::{Client, ResourceKind};
use kraft_model::ErrorCode;
use kraft_output::{Context, Failure};
use serde::Serialize;

#[derive(Serialize)]
pub(crate) struct Topic {
    name: String,
    partitions: Vec<Partition>,
    /// None without the permission.
    configs: Vec<Config>,
}

#[derive(Serialize)]
struct Partition {
    partition: i32,
    leader: Option<i32>,
    replicas: Vec<i32>,
    isr: Vec<i32>,
    /// The offset of the first record in the log, and the one that the next record will get.
    first: Option<i64>,
    end: Option<i64>,
    /// Of the leader's log.
    bytes: Option<i64>,
}

pub(crate) async fn topic(client: &Client, name: &str) -> Result<Topic, Failure> {
    let failed = || format!("cannot describe topic '{name}'");
    let topic = client.existing_topic(name).await.doing(failed)?;
    let led = topic.partitions.iter().filter(|partition| partition.leader.is_some());
    let led: Vec<i32> = led.map(|partition| partition.index).collect();
    let first = client.earliest_offsets(name, &led).await.doing(failed)?;
    let end = client.latest_offsets(name, &led).await.doing(failed)?;
    // Other clusters may not permit it.
    let sizes = client.partition_sizes(&topic).await.unwrap_or_default();
    let configs = match configs_of(client, ResourceKind::Topic, name, true).await {
        Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed.code()) => {
            Vec::new()
        }
        configs => configs.doing(failed)?,
    };
    let partitions = topic.partitions.into_iter().map(|it| Partition {
        partition: it.index,
        first: first.get(&it.index).copied(),
        end: end.get(&it.index).copied(),
        bytes: sizes.get(&it.index).copied(),
        leader: it.leader,
        replicas: it.replicas,
        isr: it.isr,
    });
    Ok(Topic { partitions: partitions.collect(), name: topic.name, configs })
}
