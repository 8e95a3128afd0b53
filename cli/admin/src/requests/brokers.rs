//! The registered brokers.

use kraft_client::{Client, ResourceKind};
use kraft_model::ErrorCode;
use kraft_model::metadata::Ailment;
use serde::Serialize;

use super::configs::{Config, configs_of};
use crate::placement::{Disks, Order, Standings, Survey, plans};
use crate::system::System;
use kraft_output::{Context, Failure};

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
    pub maintenance: bool,
    pub drained: bool,
    /// Why the controller suspects it.
    pub suspected: Option<&'static str>,
    /// These are unknown if the broker does not respond, or the client may not describe the cluster.
    pub replicas: Option<usize>,
    pub size_bytes: Option<u64>,
    pub free_bytes: Option<u64>,
}

#[derive(Serialize)]
pub struct BrokerDescription {
    pub id: i32,
    pub configs: Vec<Config>,
}

pub async fn list(client: &Client) -> Result<Brokers, Failure> {
    let failed = || "cannot list brokers".to_owned();
    let system = System::ask(client).await.doing(failed)?;
    let standings = Standings::ask(client, &system).await.doing(failed)?;
    let cluster = client.describe_cluster().await.doing(failed)?;
    let alive = cluster.brokers.iter().filter(|it| !it.is_fenced).map(|it| it.broker_id.0);
    let disks = Disks::glance(client, alive, None).await;
    disks.warn_of_silent();
    let brokers = cluster.brokers.into_iter().map(|broker| Broker {
        id: broker.broker_id.0,
        host: broker.host.to_string(),
        port: broker.port,
        rack: broker.rack.map(|rack| rack.to_string()),
        fenced: broker.is_fenced,
        maintenance: standings.has(Order::Maintenance, broker.broker_id.0),
        drained: standings.has(Order::Drain, broker.broker_id.0),
        suspected: standings.ailment_of(broker.broker_id.0).map(Ailment::name),
        replicas: disks
            .dirs
            .get(&broker.broker_id.0)
            .map(|dirs| dirs.iter().map(|it| it.logs.len()).sum()),
        size_bytes: disks.used(broker.broker_id.0),
        free_bytes: disks.free(broker.broker_id.0),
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

/// Refuses unless the broker is empty and has stopped.
pub async fn check_removal(client: &Client, id: i32) -> Result<(), Failure> {
    let survey = Survey::of(client).await?;
    survey.check_broker(id)?;
    plans::check_empty(&survey, id)?;
    if survey.is_alive(id) {
        return Err(Failure::new(format!("cannot remove broker {id}"))
            .because("it still runs")
            .next(format!(
                "stop its process first; in a local cluster, 'kraft remove {id}' does all steps"
            )));
    }
    Ok(())
}

/// Also succeeds if it is not registered, because a response may have been lost.
pub async fn unregister(client: &Client, id: i32) -> Result<(), Failure> {
    match client.unregister_broker(id).await {
        Err(error) if error.code() == Some(ErrorCode::BrokerIdNotRegistered.code()) => Ok(()),
        result => result.doing(|| format!("cannot unregister broker {id}")),
    }
}
