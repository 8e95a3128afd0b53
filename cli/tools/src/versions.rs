//! `kafka-broker-api-versions`, which most health checks call.

use kraft_admin::block_on;
use kraft_client::ApiKey;
use kraft_output::{Context, Failure, line, visible};

use super::connect::Cluster;

/// Kafka's kafka-broker-api-versions, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-broker-api-versions")]
pub(crate) struct Args {
    #[command(flatten)]
    cluster: Cluster,
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.cluster.client()?;
        let failed = || "cannot list the versions of the brokers".to_owned();
        block_on(async {
            let brokers = client.metadata(Some(&[])).await.doing(failed)?.brokers;
            for broker in brokers.values() {
                let connection = client.broker(broker.id).await.doing(failed)?;
                let apis = connection.supported().map(|(key, min, max)| {
                    let name = ApiKey::try_from(key);
                    let name = name.map_or("UNKNOWN".to_owned(), |name| format!("{name:?}"));
                    let from = if min == max { String::new() } else { format!("{min} to ") };
                    format!("\t{name}({key}): {from}{max} [usable: {max}]")
                });
                let apis: Vec<_> = apis.collect();
                let rack = visible(broker.rack.as_deref().unwrap_or("null"));
                let (address, id) = (visible(&broker.address()), broker.id);
                line(&format!(
                    "{address} (id: {id} rack: {rack} isFenced: false) -> (\n{}\n)",
                    apis.join(",\n")
                ))?;
            }
            Ok(())
        })
    }
}
