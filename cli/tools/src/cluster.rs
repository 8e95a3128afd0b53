//! `kafka-cluster`.

use kraft_admin::block_on;
use kraft_client::Client;
use kraft_output::{Failure, line, visible};

use super::connect::Connect;
use super::fault::Fault;
use super::java::Width::Fixed;
use super::java::table;

/// Kafka's kafka-cluster, by kraft
#[derive(Debug, clap::Parser)]
#[command(name = "kafka-cluster")]
#[command(mut_arg("bootstrap_server", |option| option.short('b')))]
#[command(mut_arg("bootstrap_controller", |option| option.short('C')))]
#[command(mut_arg("command_config", |option| option.short('c').visible_alias("config")))]
pub(crate) struct Args {
    #[command(flatten)]
    connect: Connect,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Print the cluster's id
    ClusterId,
    /// Remove a broker from the metadata
    Unregister {
        /// The broker's id
        #[arg(long, short)]
        id: i32,
    },
    /// List the brokers
    ListEndpoints {
        /// Also list fenced brokers
        #[arg(long)]
        include_fenced_brokers: bool,
    },
}

impl Args {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let client = self.connect.client()?;
        block_on(async { line(&self.answer(&client).await?) })
    }

    async fn answer(&self, client: &Client) -> Result<String, Fault> {
        Ok(match self.command {
            Command::ClusterId => {
                format!("Cluster ID: {}", visible(&client.describe_cluster().await?.cluster_id))
            }
            Command::Unregister { id } => {
                client.unregister_broker(id).await?;
                format!("Broker {id} is no longer registered.")
            }
            Command::ListEndpoints { include_fenced_brokers } => {
                let mut brokers = client.describe_cluster().await?.brokers;
                brokers.retain(|it| include_fenced_brokers || !it.is_fenced);
                brokers.sort_by_key(|it| it.broker_id.0);
                let host = brokers.iter().map(|it| it.host.len()).max().unwrap_or(100);
                let rack = brokers.iter().filter_map(|it| Some(it.rack.as_ref()?.len())).max();
                let columns = [
                    ("ID", Fixed(10)),
                    ("HOST", Fixed(host)),
                    ("PORT", Fixed(10)),
                    ("RACK", Fixed(rack.unwrap_or(10))),
                    ("STATE", Fixed(10)),
                    ("ENDPOINT_TYPE", Fixed(15)),
                ];
                let rows = brokers.iter().map(|it| {
                    let (id, port) = (it.broker_id.0.to_string(), it.port.to_string());
                    let state = if it.is_fenced { "fenced" } else { "unfenced" };
                    let rack = it.rack.as_deref().unwrap_or("null");
                    [&*id, &*it.host, &*port, rack, state, "broker"].map(str::to_owned).into()
                });
                table(&columns, &rows.collect::<Vec<_>>())
            }
        })
    }
}
