//! `kraft node`: this process as one node. The only place where the command line meets the node's
//! entry point.

use std::path::PathBuf;

use kraft_config::{Sources, is_secret, variable_of_key};
use kraft_local::configuration::loaded;
use kraft_local::container;
use kraft_output::Failure;

use crate::{log, parent, ready};

/// Run one node in this process until it gets SIGTERM
#[derive(Clone, Debug, clap::Args)]
pub struct NodeArgs {
    /// The node's configuration: Kafka's server.properties, or TOML
    #[arg(
        long,
        value_name = "FILE",
        env = "KRAFT_CONFIG",
        required_unless_present = "from_environment"
    )]
    pub config: Option<PathBuf>,
    /// Start as Kafka's container images do: with variables such as KAFKA_NODE_ID, or as a single node
    #[arg(long)]
    pub from_environment: bool,
    /// Overrides one key of the configuration; can be given several times
    #[arg(long, value_name = "KEY=VALUE")]
    pub set: Vec<String>,
    /// The supervisor that started this node; the node ends with it
    #[arg(long, value_name = "PID", hide = true)]
    pub supervisor: Option<i32>,
    /// The directory with ordered faults; only for nodes of a local cluster
    #[arg(long, value_name = "DIR", hide = true, requires = "supervisor")]
    pub faults: Option<PathBuf>,
    /// Serve metrics, by default on any port, and write their address there; only for nodes of a local cluster
    #[arg(long, value_name = "FILE", hide = true, requires = "supervisor")]
    pub metrics_address: Option<PathBuf>,
    /// Serve the schema registry at the listening socket that is standard input; only for nodes of a local cluster
    #[arg(long, hide = true, requires = "supervisor")]
    pub registry_socket: bool,
    /// Make no fsync; only for nodes of an ephemeral cluster
    #[arg(long, hide = true, requires = "supervisor")]
    pub no_fsync: bool,
    /// The file behind standard error, which this process keeps small
    #[arg(long, value_name = "FILE", hide = true)]
    pub log: Option<PathBuf>,
}

pub fn run(args: &NodeArgs) -> Result<(), Failure> {
    if let Some(supervisor) = args.supervisor {
        parent::end_with(supervisor)?;
    }
    let in_container = args.from_environment;
    let mounted = || in_container.then(container::mounted_configuration).flatten();
    let named =
        args.config.clone().filter(|file| !(in_container && container::is_written_by_images(file)));
    let file = named.or_else(mounted);
    let sources = Sources { in_container, ..Sources::of_process(file, args.set.clone()) };
    let (mut config, warnings) = loaded(&sources)?;
    if in_container {
        let has_volume = !kraft_docker::is_disposable(&config.metadata_log_dir);
        container::format_new_directories(&config, has_volume)?;
    }
    if args.no_fsync || kraft_docker::is_disposable(&config.metadata_log_dir) {
        kraft_storage::fs::skip_syncs();
    }
    config.faults.clone_from(&args.faults);
    let _connection = kraft_docker::enlist(&mut config)?;
    config.registry.has_shared_socket = args.registry_socket;
    if let Some(file) = &args.metrics_address {
        config.metrics_listener.get_or_insert_with(|| "127.0.0.1:0".to_owned());
        config.metrics_address_file = Some(file.clone());
    }
    log::start(args.log.as_deref(), &config.loggers);
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    let keys = args.set.iter().filter_map(|setting| Some(setting.split_once('=')?.0.trim()));
    for key in keys.filter(|key| is_secret(key)) {
        let variable = variable_of_key(key);
        tracing::warn!(
            "--set {key}: every user of this machine can read the value; use the file or {variable}"
        );
    }
    let on_ready = Box::new(move || ready::announce(in_container));
    kraft_node::supervisor::run(config, on_ready).map_err(|failure| {
        let causes: Vec<_> = kraft_storage::causes(&failure).map(ToString::to_string).collect();
        tracing::error!(causes = causes.join(": "), "{failure}");
        let mut report = Failure::new(format!("the node stops: {failure}"));
        if !causes.is_empty() {
            report = report.because(causes.join(": "));
        }
        match kraft_storage::advice(&failure) {
            Some(advice) => report.next(advice),
            None => report,
        }
    })
}
