//! The options with which Kafka's tools find a cluster.

use std::path::PathBuf;
use std::time::Duration;

use kraft_admin::access::Access;
use kraft_client::{Client, ClientOptions};
use kraft_local::target::{Dir, Target, broker_address};
use kraft_output::Failure;

use super::properties::Properties;
use super::zookeeper::own_broker;

/// `default.api.timeout.ms` of Kafka's clients.
const TIMEOUT_MS: u64 = 60_000;

/// The options of all tools.
#[derive(Debug, clap::Args)]
pub(crate) struct Connect {
    /// Some brokers of the cluster [env: KRAFT_BOOTSTRAP_SERVER] [default: the cluster in --dir]
    #[arg(
        long,
        aliases = ["bootstrap", "broker-list"],
        global = true,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        value_parser = broker_address
    )]
    bootstrap_server: Vec<String>,
    /// A file with the properties of Kafka's clients, such as security.protocol=SSL
    #[arg(long, aliases = ["producer.config", "consumer.config", "admin.config"], global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
    #[command(flatten)]
    dir: Dir,
    #[arg(long, global = true, hide = true)]
    bootstrap_controller: Option<String>,
    #[arg(long, aliases = ["authorizer", "authorizer-properties"], global = true, hide = true)]
    zookeeper: Vec<String>,
}

/// With two options of kraft's, for the tools in which their names mean nothing else.
#[derive(Debug, clap::Args)]
pub(crate) struct Cluster {
    #[command(flatten)]
    connect: Connect,
    /// The cluster with this name in ~/.config/kraft/clusters.properties [env: KRAFT_CLUSTER]
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "bootstrap_server")]
    cluster: Option<String>,
    /// The time after which the command fails, in milliseconds [default: 60000]
    #[arg(long, alias = "timeout", global = true, value_name = "MS")]
    timeout_ms: Option<u64>,
}

impl Cluster {
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        let properties = self.connect.properties(&[])?;
        self.connect.options(&properties, self.cluster.clone(), self.timeout_ms).map(Client::new)
    }
}

impl Connect {
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        self.options(&self.properties(&[])?, None, None).map(Client::new)
    }

    /// Those of `--command-config`, overridden by `given`.
    pub(crate) fn properties(&self, given: &[String]) -> Result<Properties, Failure> {
        Properties::of(self.command_config.as_deref(), given)
    }

    /// A client waits until its time is over for a cluster that does not respond yet.
    pub(crate) fn options(
        &self,
        properties: &Properties,
        cluster: Option<String>,
        timeout_ms: Option<u64>,
    ) -> Result<ClientOptions, Failure> {
        let brokers = match self.zookeeper[..] {
            [] => self.bootstrap_server.clone(),
            _ => vec![own_broker()?],
        };
        if self.bootstrap_controller.is_some() {
            return Err(Failure::usage("--bootstrap-controller does not work")
                .because("kraft's controllers do not serve Kafka's protocol")
                .next("pass --bootstrap-server HOST:PORT; 'kraft quorum' works without brokers"));
        }
        let timeout_ms = timeout_ms.or(properties.number("default.api.timeout.ms")?);
        let timeout_ms = timeout_ms.unwrap_or(TIMEOUT_MS);
        let all = Vec::from_iter(properties.0.clone());
        let target = Target::of(brokers, cluster, self.dir.clone(), timeout_ms, all.clone());
        // Without any, a local cluster is reached with its own certificates.
        let has_security =
            self.command_config.is_some() || properties.get("security.protocol").is_some();
        let access = || Access::of(&all, "the properties of the client");
        let mut options = target.options(has_security.then(access).transpose()?)?;
        if let Some(id) = properties.get("client.id") {
            id.clone_into(&mut options.client_id);
        }
        if let Some(ms) = properties.number("request.timeout.ms")? {
            options.request_timeout = Duration::from_millis(ms);
        }
        Ok(options)
    }
}
