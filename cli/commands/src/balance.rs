//! `kraft balance`.

use kraft_admin::block_on;
use kraft_admin::placement::{Plan, StandingChange, Survey, plans};
use kraft_admin::requests::preconditions::{check_controller, check_plan_permissions};
use kraft_client::Client;
use kraft_local::target::{Action, Effect, Target};
use kraft_output::{Failure, OutputArgs};

use super::moving::MoveArgs;

/// Even out replicas, bytes and leaders among the brokers, and spread replicas over racks
///
/// It shows its plan, carries it out, and returns when the replicas have moved. Ctrl-C cancels the running reassignments.
///
/// JSON: {version, partitions: [{topic, partition, replicas, from, size_bytes, reason}], brokers:
/// [{id, rack, before: {replicas, leaders, size_bytes}, after, received_bytes, sent_bytes}],
/// copied_bytes}. 'kraft partitions move --file' and kafka-reassign-partitions read it.
#[derive(Debug, clap::Args)]
pub struct BalanceArgs {
    /// Even out only the leaders, which copies nothing
    #[arg(long)]
    leaders: bool,
    /// Leave these brokers as they are, as it does with those in maintenance and drained ones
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
        let plan = plan(&Survey::of(&client).await?, &args.without)?;
        run_plan(&args.target, &client, &plan, "balance the cluster", args.moving, args.output)
            .await
    })
}

/// Checks, announces and runs a plan. A real run checks the permission too, because it sets throttles before it moves anything.
pub(crate) async fn run_plan(
    target: &Target,
    client: &Client,
    plan: &Plan,
    what: &str,
    moving: MoveArgs,
    output: OutputArgs,
) -> Result<(), Failure> {
    run_plan_after(None, target, client, plan, what, moving, output).await
}

/// As [`run_plan`]. `first` is stored between the checks and the plan. It changes the cluster even if the plan is empty.
pub(crate) async fn run_plan_after(
    first: Option<StandingChange>,
    target: &Target,
    client: &Client,
    plan: &Plan,
    what: &str,
    moving: MoveArgs,
    output: OutputArgs,
) -> Result<(), Failure> {
    let check = async {
        check_plan_permissions(client, plan, moving.is_throttled(), what).await?;
        check_controller(client, what).await?;
        let steps = plan.partitions.iter();
        let moves = steps
            .map(|step| Action::Reassign { from: Some(step.from.len()), to: step.replicas.len() });
        target.before_change(Effect::of(moves), what, moving.dry_run)
    };
    let changes_nothing = plan.partitions.is_empty() && first.is_none();
    let checked = if changes_nothing { Ok(()) } else { check.await };
    if moving.dry_run {
        // A dry run shows the plan also to a user who cannot carry it out.
        return checked.and(moving.run(client, plan, output).await);
    }
    checked?;
    if let Some(change) = first {
        change.store(client).await?;
    }
    moving.run(client, plan, output).await
}
