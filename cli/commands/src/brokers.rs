//! `kraft brokers`.

use kraft_admin::block_on;
use kraft_admin::output::{OutputArgs, or_dash, table};
use kraft_admin::report::Failure;
use kraft_admin::requests::brokers::{self, Brokers};
use kraft_local::target::Target;

use super::configs::config_table;

/// List and describe brokers
///
/// JSON: list: {cluster_id, controller, brokers: [{id, host, port, rack, fenced}]}; describe: {id,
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
    List,
    /// Show a broker's configuration
    Describe {
        broker: i32,
        /// Include defaults
        #[arg(long)]
        all: bool,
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
        }
    })
}

fn list_table(listed: &Brokers) -> String {
    let rows = listed.brokers.iter().map(|broker| {
        vec![
            broker.id.to_string(),
            format!("{}:{}", broker.host, broker.port),
            or_dash(broker.rack.as_ref()),
            if broker.fenced { "fenced" } else { "unfenced" }.to_owned(),
        ]
    });
    table(&["id", "address", "rack", "state"], rows)
}
