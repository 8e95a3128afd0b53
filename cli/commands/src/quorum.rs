//! `kraft quorum`: describes and changes the controller quorum, through a broker or a controller.

use std::time::{Duration, Instant};

use kraft_admin::access::Access;
use kraft_admin::block_on;
use kraft_admin::quorum::{Quorum, Replica};
use kraft_admin::requests::majority::await_majority_without;
use kraft_admin::requests::preconditions::check_cluster_permission;
use kraft_admin::requests::quorum::{QuorumAccess, Status, status};
use kraft_admin::requests::voters::{self, Extent, Voter, VoterAction, VotersChanged};
use kraft_formats::moment::now_ms;
use kraft_local::cluster::Cluster;
use kraft_local::target::{Action, Target, host_and_port};
use kraft_model::access::Operation;
use kraft_output::{Failure, OutputArgs, duration, list, or_dash, table, warn};

/// After a question that has taken longer, the command checks again that a majority runs.
const MAJORITY_AGE: Duration = Duration::from_millis(500);

/// Show the metadata quorum, and add or remove voters
///
/// JSON: status: {leader, leader_epoch, high_watermark, max_follower_lag, unknown_lag, voters, observers};
/// replicas: [{id, directory_id, log_end_offset, lag, last_fetch_ms, last_caught_up_ms, status,
/// endpoint}]; add-voter and remove-voter: {id, directory_id, voters: [id]}.
/// 'leader' is null while there is none; times are milliseconds since the Unix epoch, -1 unknown.
#[derive(Debug, clap::Args)]
pub struct QuorumArgs {
    #[command(subcommand)]
    command: QuorumCommand,
    /// Send the request to controllers instead of a broker, HOST:PORT[,HOST:PORT]...
    #[arg(
        long,
        global = true,
        value_name = "HOST:PORT",
        value_delimiter = ',',
        value_parser = host_and_port,
        conflicts_with_all = ["bootstrap_server", "cluster"]
    )]
    bootstrap_controller: Vec<String>,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: OutputArgs,
}

#[derive(Debug, clap::Subcommand)]
enum QuorumCommand {
    /// Show the leader, its epoch, the high watermark, the voters and the observers
    Status,
    /// Show the log end offset and the lag of every voter and observer
    Replicas,
    /// Make an observer of the quorum a voter
    ///
    /// Format it with 'kraft storage format --no-initial-controllers', with
    /// controller.quorum.bootstrap.servers in its configuration, and start it first.
    AddVoter(VoterArgs),
    /// Remove a voter, even if its node is permanently lost
    ///
    /// If the node runs, it continues as an observer. The leader can be removed too. It resigns
    /// when its removal is committed. The command changes nothing unless a majority of the remaining
    /// voters runs, and waits for that until --timeout-ms is over.
    RemoveVoter {
        #[command(flatten)]
        voter: VoterArgs,
        /// Remove it also if no majority of the remaining voters runs. The quorum then stops until one does
        #[arg(long)]
        force: bool,
    },
}

/// Which controller.
#[derive(Clone, Debug, clap::Args)]
struct VoterArgs {
    /// The controller's node.id
    id: i32,
    /// Its directory.id, if the quorum knows several [default: the present one]
    #[arg(long)]
    directory_id: Option<kraft_model::DirectoryId>,
    /// For add-voter: its address for other controllers, HOST:PORT [default: the one that it registered]
    #[arg(long, value_name = "HOST:PORT", value_parser = host_and_port)]
    endpoint: Option<String>,
    /// Only check whether it is possible, and show the voters after it
    #[arg(long)]
    dry_run: bool,
}

pub fn run(args: &QuorumArgs) -> Result<(), Failure> {
    let (controllers, default) = controllers_to_ask(args)?;
    let access = if controllers.is_empty() {
        QuorumAccess::Broker(args.target.client()?)
    } else {
        QuorumAccess::Controllers(controllers, args.target.access_or(default)?)
    };
    let change = |voter: &VoterArgs, action| {
        let changed = block_on(change_voters(args, &access, voter, action))?;
        args.output.answer(&changed, |changed| changed_line(changed, voter.dry_run))
    };
    match &args.command {
        QuorumCommand::Status => {
            let status = status(&describe(&access)?);
            args.output.answer(&status, status_table)
        }
        QuorumCommand::Replicas => {
            let replicas = describe(&access)?.replicas;
            args.output.answer(&replicas, |replicas| replica_table(replicas))
        }
        QuorumCommand::AddVoter(voter) => change(voter, VoterAction::Add),
        QuorumCommand::RemoveVoter { voter, .. } => change(voter, VoterAction::Remove),
    }
}

async fn change_voters(
    args: &QuorumArgs,
    access: &QuorumAccess,
    wanted: &VoterArgs,
    action: VoterAction,
) -> Result<VotersChanged, Failure> {
    let (voter, what, began) = (Voter::from(wanted), action.what(wanted.id), Instant::now());
    let left = || args.target.timeout().saturating_sub(began.elapsed());
    if action == VoterAction::Remove && voter.endpoint.is_some() {
        // Still true: the command does all that it would do without this option or key.
        warn("--endpoint has no effect, because it is only for add-voter");
    }
    if wanted.dry_run
        && let QuorumAccess::Broker(client) = access
    {
        check_cluster_permission(client, Operation::Alter, &what).await?;
    }
    let needs_majority = matches!(args.command, QuorumCommand::RemoveVoter { force: false, .. });
    if needs_majority {
        await_majority_without(access, voter.id, left()).await?;
    }
    let extent = if wanted.dry_run { Extent::DryRun } else { Extent::Find };
    let checked = voters::pursue(access, &voter, action, left(), extent).await?;
    // The time for the user's answer does not count.
    let (left, asked) = (left(), Instant::now());
    let change = if action == VoterAction::Add { Action::AddVoter } else { Action::RemoveVoter };
    args.target.before_change(change, &what, wanted.dry_run)?;
    if wanted.dry_run {
        return Ok(checked);
    }
    if needs_majority && asked.elapsed() > MAJORITY_AGE {
        await_majority_without(access, voter.id, left).await?;
    }
    voters::change(access, &voter, action, left).await
}

fn describe(access: &QuorumAccess) -> Result<Quorum, Failure> {
    let quorum = block_on(access.describe())?;
    if quorum.leader_end().is_none() {
        let what = match quorum.leader {
            Some(id) => {
                format!("node {id} is the last known leader, but does not confirm that it leads")
            }
            None => "no leader is known".to_owned(),
        };
        // Still true: the answer is what the nodes know, and shows that no leader confirms it.
        warn(format!(
            "{what}, so these voters may be outdated or uncommitted. Check that a majority of them runs"
        ));
    }
    Ok(quorum)
}

impl From<&VoterArgs> for Voter {
    fn from(args: &VoterArgs) -> Voter {
        let VoterArgs { id, directory_id, endpoint, .. } = args.clone();
        Voter { id, directory_id, endpoint }
    }
}

/// The controllers from the command line, or those of a local cluster without brokers, and how to reach
/// them without `--command-config`.
fn controllers_to_ask(args: &QuorumArgs) -> Result<(Vec<String>, Access), Failure> {
    if !args.bootstrap_controller.is_empty() || !args.target.named_brokers()?.is_empty() {
        return Ok((args.bootstrap_controller.clone(), Access::default()));
    }
    let cluster = Cluster::load_if_any(&args.target.dir.dir)?;
    let without_brokers = cluster.filter(|cluster| cluster.brokers().next().is_none());
    Ok(without_brokers.map(|cluster| (cluster.controllers(), cluster.access)).unwrap_or_default())
}

fn status_table(status: &Status) -> String {
    let mut lag = or_dash(status.max_follower_lag);
    if !status.unknown_lag.is_empty() {
        lag += &format!(", and unknown for voter {}", list(&status.unknown_lag));
    }
    let rows = [
        ("leader", or_dash(status.leader)),
        ("leader epoch", status.leader_epoch.to_string()),
        ("high watermark", status.high_watermark.to_string()),
        ("max follower lag", lag),
        ("voters", list(&status.voters)),
        ("observers", list(&status.observers)),
    ];
    rows.iter().map(|(name, value)| format!("{name:<18}{value}\n")).collect()
}

fn replica_table(replicas: &[Replica]) -> String {
    let rows = replicas.iter().map(|replica| {
        vec![
            replica.id.to_string(),
            replica.directory_id.clone(),
            replica.log_end_offset.to_string(),
            or_dash(replica.lag),
            ago(replica.last_fetch_ms),
            ago(replica.last_caught_up_ms),
            replica.status.to_owned(),
            or_dash(replica.endpoint.as_ref()),
        ]
    });
    let header =
        ["id", "directory", "log end", "lag", "last fetch", "last caught up", "status", "endpoint"];
    table(&header, rows)
}

/// `12 ms ago`, or a dash if the time is unknown.
fn ago(ms: i64) -> String {
    let passed =
        |ms: u64| format!("{} ago", duration(Duration::from_millis(now_ms().saturating_sub(ms))));
    or_dash(u64::try_from(ms).ok().map(passed))
}

fn changed_line(changed: &VotersChanged, is_dry_run: bool) -> String {
    let VotersChanged { id, directory_id, voters, action } = changed;
    let now = match action {
        VoterAction::Add if is_dry_run => "would become a voter",
        VoterAction::Remove if is_dry_run => "would not be a voter any more",
        VoterAction::Add => "is a voter now",
        VoterAction::Remove => "is not a voter any more",
    };
    format!("node {id} (directory {directory_id}) {now}; voters: {}", list(voters))
}
