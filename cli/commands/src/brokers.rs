//! `kraft brokers`.

use kraft_admin::block_on;
use kraft_admin::placement::{Order, Survey, plans};
use kraft_admin::requests::brokers::{self, Broker, Brokers};
use kraft_admin::requests::preconditions::check_cluster_change;
use kraft_client::{Client, ListEdit};
use kraft_local::target::{Action, Effect, Target};
use kraft_output::{Failure, OutputArgs, list, or_dash, or_unknown, size, table};
use kraft_text::HostPort;

use super::balance::run_plan_after;
use super::configs::config_table;
use super::moving::MoveArgs;

/// List, describe, drain and remove brokers
///
/// JSON: list: {cluster_id, controller, brokers: [{id, host, port, rack, fenced, maintenance, drained,
/// suspected, replicas, size_bytes, free_bytes}]}; drain, maintenance: as 'kraft balance'; drain --end: {ids, done}; remove: {id, done}; describe: {id,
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
    /// It refuses if a partition would lose a replica or records. Ctrl-C cancels the running reassignments. The brokers get
    /// no new replicas until --end.
    Drain {
        /// The ids of the brokers to drain
        #[arg(required = true, value_delimiter = ',')]
        brokers: Vec<i32>,
        /// Let them get replicas again, from new topics and from 'kraft balance'
        #[arg(long)]
        end: bool,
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
    /// Until --end it leads only where no other replica can, also after restarts.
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
            BrokersCommand::Drain { ref brokers, end: false, moving } => {
                drain(args, &client, brokers, moving).await
            }
            BrokersCommand::Drain { ref brokers, end: true, moving } => {
                end_drain(args, &client, brokers, moving.dry_run).await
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
                maintenance(args, &client, broker, end, dry_run).await
            }
        }
    })
}

async fn drain(
    args: &BrokersArgs,
    client: &Client,
    brokers: &[i32],
    moving: MoveArgs,
) -> Result<(), Failure> {
    let survey = Survey::of(client).await?;
    let plan = plans::drain(&survey, brokers)?;
    let what = format!("drain broker {}", list(brokers));
    let change = survey.standings.change(&survey.system, Order::Drain, ListEdit::Append, brokers);
    run_plan_after(change, &args.target, client, &plan, &what, moving, args.output).await
}

async fn end_drain(
    args: &BrokersArgs,
    client: &Client,
    brokers: &[i32],
    dry_run: bool,
) -> Result<(), Failure> {
    let survey = Survey::of(client).await?;
    brokers.iter().try_for_each(|&id| survey.check_broker(id))?;
    let what = format!("open broker {} for replicas", list(brokers));
    check_cluster_change(client, &what, dry_run).await?;
    args.target.before_change(Effect::Changes, &what, dry_run)?;
    let change = survey.standings.change(&survey.system, Order::Drain, ListEdit::Subtract, brokers);
    if let Some(change) = change.filter(|_| !dry_run) {
        change.store(client).await?;
    }
    let done = if dry_run { "could be opened" } else { "opened" };
    args.output.answer(&serde_json::json!({"ids": brokers, "done": done}), |_| {
        format!("broker {}: {done} for replicas; 'kraft balance' moves some there", list(brokers))
    })
}

async fn maintenance(
    args: &BrokersArgs,
    client: &Client,
    broker: i32,
    end: bool,
    dry_run: bool,
) -> Result<(), Failure> {
    let mut survey = Survey::of(client).await?;
    let edit = if end { ListEdit::Subtract } else { ListEdit::Append };
    let change = survey.standings.change(&survey.system, Order::Maintenance, edit, &[broker]);
    let plan = if end {
        survey.standings.end_maintenance(broker);
        plans::end_of_maintenance(&survey, broker)?
    } else {
        survey.ask_for_eligible_leaders(client).await?;
        plans::maintenance(&survey, broker)?
    };
    let what = format!("change what broker {broker} leads");
    let moving = MoveArgs::of_leaders(dry_run);
    run_plan_after(change, &args.target, client, &plan, &what, moving, args.output).await
}

/// Such as `unfenced` or `unfenced, maintenance`.
fn state(broker: &Broker) -> String {
    let mut words = vec![if broker.fenced { "fenced" } else { "unfenced" }.to_owned()];
    words.extend(broker.maintenance.then(|| "maintenance".to_owned()));
    words.extend(broker.drained.then(|| "drained".to_owned()));
    words.extend(broker.suspected.map(|ailment| format!("suspected ({ailment})")));
    words.join(", ")
}

fn list_table(listed: &Brokers) -> String {
    let rows = listed.brokers.iter().map(|broker| {
        vec![
            broker.id.to_string(),
            HostPort::new(&broker.host, broker.port.try_into().unwrap_or_default()).to_string(),
            or_dash(broker.rack.as_ref()),
            state(broker),
            or_unknown(broker.replicas),
            or_unknown(broker.size_bytes.map(size)),
            or_unknown(broker.free_bytes.map(size)),
        ]
    });
    table(&["id", "address", "rack", "state", "replicas", "size", "free"], rows)
}
