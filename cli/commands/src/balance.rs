//! `kraft balance`.

use kraft_admin::block_on;
use kraft_admin::placement::{Survey, plans};
use kraft_local::target::Target;
use kraft_output::{Failure, OutputArgs};

use super::moving::MoveArgs;

/// Even out replicas, bytes and leaders among the brokers, and spread replicas over racks
///
/// It shows its plan, carries it out, and returns when the replicas have moved. Ctrl-C cancels the
/// moves that are running.
///
/// JSON: {version, partitions: [{topic, partition, replicas, from, size_bytes, reason}], brokers:
/// [{id, rack, before: {replicas, leaders, size_bytes}, after, received_bytes, sent_bytes}],
/// copied_bytes}. 'kraft partitions move --file' and kafka-reassign-partitions read it.
#[derive(Debug, clap::Args)]
pub struct BalanceArgs {
    /// Even out only the leaders, which copies nothing
    #[arg(long)]
    leaders: bool,
    /// Leave these brokers as they are, such as one that was drained
    #[arg(long, value_name = "BROKERS", value_delimiter = ',')]
    without: Vec<i32>,
    #[command(flatten)]
    moving: MoveArgs,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

pub fn run(args: &BalanceArgs) -> Result<(), Failure> {
    let client = args.target.client()?;
    let plan = if args.leaders { plans::leaders } else { plans::balance };
    block_on(async {
        args.moving
            .run(&client, &plan(&Survey::of(&client).await?, &args.without)?, args.output)
            .await
    })
}
