//! The registered brokers.

use kraft_client::{Client, ResourceKind};
use serde::Serialize;

use super::configs::{Config, configs_of};
use crate::report::{Context, Failure};

#[derive(Serialize)]
pub struct Brokers {
    pub cluster_id: String,
    pub controller: Option<i32>,
    pub brokers: Vec<Broker>,
}

#[derive(Serialize)]
pub struct Broker {
    pub id: i32,
    pub host: String,
    pub port: i32,
    pub rack: Option<String>,
    pub fenced: bool,
}

#[derive(Serialize)]
pub struct BrokerDescription {
    pub id: i32,
    pub configs: Vec<Config>,
}

pub async fn list(client: &Client) -> Result<Brokers, Failure> {
    let cluster = client.describe_cluster().await.doing(|| "cannot list brokers".to_owned())?;
    let brokers = cluster.brokers.into_iter().map(|broker| Broker {
        id: broker.broker_id.0,
        host: broker.host.to_string(),
        port: broker.port,
        rack: broker.rack.map(|rack| rack.to_string()),
        fenced: broker.is_fenced,
    });
    let mut brokers: Vec<_> = brokers.collect();
    brokers.sort_by_key(|broker| broker.id);
    Ok(Brokers {
        cluster_id: cluster.cluster_id.to_string(),
        controller: Some(cluster.controller_id.0).filter(|id| *id >= 0),
        brokers,
    })
}

/// `defaults`: also the keys that have their default value.
pub async fn describe(
    client: &Client,
    id: i32,
    defaults: bool,
) -> Result<BrokerDescription, Failure> {
    let configs = configs_of(client, ResourceKind::Broker, &id.to_string(), defaults).await;
    let configs = configs.doing(|| format!("cannot describe broker {id}"))?;
    Ok(BrokerDescription { id, configs })
}
