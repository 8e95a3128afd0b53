//! The command line of `kraft compose`, which has the names of Docker's.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use kraft_local::target::Dir;
use kraft_output::OutputArgs;

/// Run the Kafka of a compose file, without Docker: kraft compose up -d
///
/// kraft stands in for the file's brokers, ZooKeepers, schema registries and the containers that create topics, and
/// serves its live page on the port of a Kafka UI. It lists the other services, and does not start them. Commands such as
/// 'kraft status', 'kraft kill' and 'kraft consume' then work on that cluster.
#[derive(Debug, clap::Args)]
pub struct ComposeArgs {
    /// A compose file; later ones override earlier ones [env: COMPOSE_FILE] [default: compose.yaml or
    /// docker-compose.yml here or above, with its override file]
    #[arg(long, short, value_name = "FILE")]
    pub(super) file: Vec<PathBuf>,
    /// The project's name [env: COMPOSE_PROJECT_NAME] [default: 'name' in the file, or that of its directory]
    #[arg(long, short, value_name = "NAME")]
    pub(super) project_name: Option<String>,
    /// Where relative paths begin [default: the directory of the first file]
    #[arg(long, value_name = "DIR")]
    pub(super) project_directory: Option<PathBuf>,
    /// Also start the services of this profile; can be given several times [env: COMPOSE_PROFILES]
    #[arg(long, value_name = "NAME")]
    pub(super) profile: Vec<String>,
    /// A file with variables, in place of .env; can be given several times
    #[arg(long, value_name = "FILE")]
    pub(super) env_file: Vec<PathBuf>,
    #[command(subcommand)]
    pub(super) action: Action,
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum Action {
    /// Start the services, wait until the servers are ready, and show their logs until Ctrl-C
    Up(Up),
    /// Remove the project's containers, with all records that are not in a named volume
    Down {
        /// Delete the named volumes, too
        #[arg(long, short)]
        volumes: bool,
        /// The seconds after which a container with a volume is killed
        #[arg(long, short, value_name = "SECONDS", default_value_t = 2)]
        timeout: u32,
        /// All containers of the project are removed anyway
        #[arg(long, hide = true)]
        remove_orphans: bool,
        /// Stand-ins have no images to remove
        #[arg(long, hide = true, value_parser = ["local", "all"])]
        rmi: Option<String>,
    },
    /// List the containers that run or have failed
    ///
    /// JSON: [{id, name, service, image, state, status, health, exit_code, ports: [TEXT]}].
    Ps {
        /// Only these services
        services: Vec<String>,
        /// List the others, too
        #[arg(long, short)]
        all: bool,
        /// Print only their ids
        #[arg(long, short)]
        quiet: bool,
        /// With json, print a line for each container as Docker's compose does: {ID, Name, Service,
        /// Image, State, Status, Health, ExitCode, Publishers: [{URL, TargetPort, PublishedPort,
        /// Protocol}]}
        #[arg(long, value_parser = ["table", "json"])]
        format: Option<String>,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Print the address at which a port of a service is published
    Port {
        /// The service
        service: String,
        /// The port in its container
        port: u16,
        /// The replica
        #[arg(long, value_name = "N", default_value = "1")]
        index: NonZeroUsize,
    },
    /// Show the output of the containers
    Logs(Logs),
    /// Run a command in a container: kraft compose exec kafka kafka-topics --list --bootstrap-server kafka:9092
    Exec(ExecArgs),
    /// Stop containers, which keep their records
    Stop(Stop),
    /// Start stopped containers
    Start {
        /// Only these services
        services: Vec<String>,
    },
    /// Stop containers, and start them again
    Restart(Stop),
    /// Print the services as kraft reads them, in JSON
    Config {
        /// It is the only one
        #[arg(long, hide = true, value_parser = ["json"])]
        format: Option<String>,
        /// Print only their names, one in each line
        #[arg(long)]
        services: bool,
    },
    /// Serve the project's containers ('up' starts this)
    #[command(hide = true)]
    Engine { cluster_dir: PathBuf },
}

/// The default of `--wait-timeout`. Files sleep for minutes to give a JVM its time.
pub(super) const WAIT_SECONDS: u64 = 300;

#[derive(Debug, clap::Args)]
pub(super) struct Up {
    /// Only these services, and those that they depend on
    pub services: Vec<String>,
    /// Return when the servers are ready ('kraft compose down' ends them)
    #[arg(long, short)]
    pub detach: bool,
    /// As --detach, and also wait for health checks and for the containers that create topics. Fails if one of them does
    #[arg(long)]
    pub wait: bool,
    /// The seconds after which the start fails
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    pub wait_timeout: u64,
    #[command(flatten)]
    pub waivers: kraft_output::Waivers,
    /// Do not start the services that the named ones depend on
    #[arg(long)]
    pub no_deps: bool,
    /// Replace the containers, even if their services have not changed
    #[arg(long)]
    pub force_recreate: bool,
    /// Keep the containers, even if their services have changed
    #[arg(long, conflicts_with = "force_recreate")]
    pub no_recreate: bool,
    /// Remove the containers of services that are not in the file any more
    #[arg(long)]
    pub remove_orphans: bool,
    /// Replace the containers, and delete the records that are in no named volume
    #[arg(long, short = 'V', conflicts_with = "no_recreate")]
    pub renew_anon_volumes: bool,
    /// Run this number of containers of a service; can be given several times
    #[arg(long, value_name = "SERVICE=N", value_parser = replicas)]
    pub scale: Vec<(String, u32)>,
    /// Stand-ins have no images to pull
    #[arg(long, hide = true, value_parser = ["always", "missing", "never", "policy"])]
    pub pull: Option<String>,
    /// Stand-ins are neither built nor pulled
    #[arg(long, hide = true, aliases = ["no-build", "quiet-pull", "no-color"], action = clap::ArgAction::Count)]
    build: u8,
    #[command(flatten)]
    pub dir: Dir,
}

fn replicas(text: &str) -> Result<(String, u32), &'static str> {
    let parsed = text.split_once('=').and_then(|(name, count)| Some((name, count.parse().ok()?)));
    let (service, count) = parsed.ok_or("expected a service and a number, such as kafka=3")?;
    Ok((service.to_owned(), count))
}

#[derive(Debug, clap::Args)]
pub(super) struct Logs {
    /// Only these services
    pub services: Vec<String>,
    /// Print new lines as they are written
    #[arg(long, short)]
    pub follow: bool,
    /// The number of last lines of each container
    #[arg(long, short = 'n', value_name = "N", default_value = "all", value_parser = number_or_all)]
    pub tail: String,
    /// Print the time of each line
    #[arg(long, short)]
    pub timestamps: bool,
    /// Do not print the name of the service before each line
    #[arg(long)]
    pub no_log_prefix: bool,
    /// There are no colours
    #[arg(long, hide = true)]
    no_color: bool,
}

fn number_or_all(text: &str) -> Result<String, &'static str> {
    if text == "all" || text.parse::<usize>().is_ok() {
        Ok(text.to_owned())
    } else {
        Err("expected a number, or all")
    }
}

#[derive(Debug, clap::Args)]
pub(super) struct ExecArgs {
    /// One more variable; can be given several times
    #[arg(long, short, value_name = "NAME=VALUE")]
    pub env: Vec<String>,
    /// The working directory in the container
    #[arg(long, short, value_name = "DIR")]
    pub workdir: Option<String>,
    /// The command always reads this input, and never has a terminal
    #[arg(long = "no-TTY", short = 'T', hide = true, short_aliases = ['i', 't'], aliases = ["no-tty", "interactive"], action = clap::ArgAction::Count)]
    no_tty: u8,
    /// The service
    pub service: String,
    /// The program and its arguments
    #[arg(trailing_var_arg = true, required = true)]
    pub command: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Stop {
    /// Only these services
    pub services: Vec<String>,
    /// The seconds after which a container is killed
    #[arg(long, short, value_name = "SECONDS", default_value_t = 10)]
    pub timeout: u32,
}
