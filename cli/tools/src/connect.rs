//! The options with which Kafka's tools find a cluster.

use std::path::PathBuf;
use std::time::Duration;

use kraft_client::{Client, ClientOptions};
use kraft_local::target::{Choice, Dir, Target, broker_address};
use kraft_model::collect::CollectByInsert;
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
        visible_aliases = ["bootstrap", "broker-list"],
        global = true,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        value_parser = broker_address
    )]
    bootstrap_server: Vec<String>,
    /// A file with the properties of Kafka's clients, such as security.protocol=SSL
    #[arg(long, visible_aliases = ["producer.config", "consumer.config", "admin.config"], global = true, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Destroy, although the cluster's profile asks for a confirmation
    #[arg(long, global = true)]
    yes: bool,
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
    /// The cluster with this name in 'kraft clusters list' [env: KRAFT_CLUSTER]
    #[arg(long, global = true, value_name = "NAME", conflicts_with = "bootstrap_server")]
    cluster: Option<String>,
    /// The time after which the command fails, in milliseconds [default: 60000]
    #[arg(long, visible_alias = "timeout", global = true, value_name = "MS")]
    timeout_ms: Option<u64>,
}

impl Cluster {
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        self.connect.choose(&[], self.cluster.clone())?.options(self.timeout_ms).map(Client::new)
    }
}

/// The cluster of a tool.
pub(crate) struct Chosen {
    pub target: Target,
    /// These are the properties of the profile, of the file and of the options.
    pub properties: Properties,
    has_file: bool,
}

impl Connect {
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        self.choose(&[], None)?.options(None).map(Client::new)
    }

    /// The properties in `given` override those of `--command-config`.
    pub(crate) fn choose(
        &self,
        given: &[String],
        cluster: Option<String>,
    ) -> Result<Chosen, Failure> {
        let properties = Vec::from_iter(Properties::of(self.command_config.as_deref(), given)?.0);
        let brokers = match self.zookeeper[..] {
            [] => self.bootstrap_server.clone(),
            _ => vec![own_broker()?],
        };
        if self.bootstrap_controller.is_some() {
            return Err(crate::lacking(
                Failure::usage("--bootstrap-controller does not work")
                    .because("kraft's controllers do not serve Kafka's protocol")
                    .next(
                        "pass --bootstrap-server HOST:PORT; 'kraft quorum' works without brokers",
                    ),
            ));
        }
        let (dir, yes) = (self.dir.clone(), self.yes);
        let target =
            Target::of(Choice { brokers, cluster, dir, timeout_ms: None, properties, yes });
        let properties = Properties(target.properties()?.iter().cloned().collect_by_insert());
        Ok(Chosen { target, properties, has_file: self.command_config.is_some() })
    }
}

impl Chosen {
    /// A client waits until its time is over for a cluster that does not respond yet.
    pub(crate) fn options(&self, timeout_ms: Option<u64>) -> Result<ClientOptions, Failure> {
        let properties = &self.properties;
        let timeout_ms = timeout_ms.or(properties.number("default.api.timeout.ms")?);
        let target = self.target.clone().with_timeout(timeout_ms.unwrap_or(TIMEOUT_MS));
        let access = if self.has_file { Some(target.access()?) } else { target.own_access()? };
        let mut options = target.options(access)?;
        if let Some(id) = properties.get("client.id") {
            id.clone_into(&mut options.client_id);
        }
        if let Some(ms) = properties.number("request.timeout.ms")? {
            options.request_timeout = Duration::from_millis(ms);
        }
        Ok(options)
    }
}
