//! `kraft brokers`.

use kraft_admin::block_on;
use kraft_admin::placement::{Survey, plans};
use kraft_admin::requests::brokers::{self, Brokers};
use kraft_admin::requests::preconditions::check_cluster_change;
use kraft_local::target::{Action, Target};
use kraft_output::{Failure, OutputArgs, list, or_dash, or_unknown, size, table};
use kraft_text::HostPort;

use super::balance::run_plan;
use super::configs::config_table;
use super::moving::MoveArgs;

/// List, describe, drain and remove brokers
///
/// JSON: list: {cluster_id, controller, brokers: [{id, host, port, rack, fenced, replicas,
/// size_bytes, free_bytes}]}; drain, maintenance: as 'kraft balance'; remove: {id, done}; describe: {id,
/// configs: [{name, value, source, read_only, sensitive}]}. As in Kafka, 'controller' is a random
/// broker. 'kraft quorum status' shows the active controller.
#[derive(Debug, clap::Args)]
pub struct BrokersArgs {
    #[command(subcommand)]
    command: BrokersCommand,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum BrokersCommand {
    /// List the registered brokers
    #[command(visible_alias = "ls")]
    List,
    /// Show a broker's configuration
    Describe {
        /// The broker's id
        broker: i32,
        /// Include defaults
        #[arg(long)]
        all: bool,
    },
    /// Reassign all replicas away from these brokers, to decommission them. The brokers may be dead
    ///
    /// It refuses if a partition would lose a replica or records. Ctrl-C cancels the running reassignments.
    Drain {
        /// The ids of the brokers to drain
        #[arg(required = true, value_delimiter = ',')]
        brokers: Vec<i32>,
        #[command(flatten)]
        moving: MoveArgs,
    },
    /// Unregister a broker that is drained and has stopped
    Remove {
        /// The broker's id
        broker: i32,
        /// Only check whether it could be removed
        #[arg(long)]
        dry_run: bool,
    },
    /// Check that a broker can stop without harm, and move its leaderships to others
    ///
    /// It stays a follower, also after restarts, until --end or the next 'kraft balance'.
    Maintenance {
        /// The broker's id
        broker: i32,
        /// Let it lead again, by evening out the leaders of all brokers
        #[arg(long)]
        end: bool,
        /// Only show the plan
        #[arg(long)]
        dry_run: bool,
    },
}

pub fn run(args: &BrokersArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    block_on(async {
        match args.command {
            BrokersCommand::List => args.output.answer(&brokers::list(&client).await?, list_table),
            BrokersCommand::Describe { broker, all } => {
                let described = brokers::describe(&client, broker, all).await?;
                args.output.answer(&described, |described| config_table(&described.configs))
            }
            BrokersCommand::Drain { ref brokers, moving } => {
                let plan = plans::drain(&Survey::of(&client).await?, brokers)?;
                let what = format!("drain broker {}", list(brokers));
                run_plan(&args.target, &client, &plan, &what, moving, args.output).await
            }
            BrokersCommand::Remove { broker, dry_run } => {
                let what = format!("remove broker {broker}");
                check_cluster_change(&client, &what, dry_run).await?;
                brokers::check_removal(&client, broker).await?;
                args.target.before_change(Action::RemoveBroker, &what, dry_run)?;
                if !dry_run {
                    brokers::unregister(&client, broker).await?;
                }
                let done = if dry_run { "could be removed" } else { "removed" };
                args.output.answer(&serde_json::json!({"id": broker, "done": done}), |_| {
                    format!("broker {broker}: {done}")
                })
            }
            BrokersCommand::Maintenance { broker, end, dry_run } => {
                let plan = if end { plans::end_of_maintenance } else { plans::maintenance };
                let plan = plan(&Survey::of(&client).await?, broker)?;
                let moving = MoveArgs::of_leaders(dry_run);
                let what = format!("change what broker {broker} leads");
                run_plan(&args.target, &client, &plan, &what, moving, args.output).await
            }
        }
    })
}

fn list_table(listed: &Brokers) -> String {
    let rows = listed.brokers.iter().map(|broker| {
        vec![
            broker.id.to_string(),
            HostPort::new(&broker.host, broker.port.try_into().unwrap_or_default()).to_string(),
            or_dash(broker.rack.as_ref()),
            if broker.fenced { "fenced" } else { "unfenced" }.to_owned(),
            or_unknown(broker.replicas),
            or_unknown(broker.size_bytes.map(size)),
            or_unknown(broker.free_bytes.map(size)),
        ]
    });
    table(&["id", "address", "rack", "state", "replicas", "size", "free"], rows)
}
