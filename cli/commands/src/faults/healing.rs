//! `kraft heal`, with which the test kits also end a test.

use std::path::Path;
use std::time::Duration;

use kraft_admin::block_on;
use kraft_local::cluster::{self, Cluster};
use kraft_local::target::Dir;
use kraft_local::verify::{ClusterRef, verify};
use kraft_output::{Failure, line};
use kraft_storage::Depth;

use crate::junit::Body;
use crate::report::{self, VerdictArgs, Verified};
use crate::{logs, status, wait, whole};
use kraft_local::chaos::{self, Schedule};

/// The time for partitions to recover when all nodes run, as in `kraft wait`.
const RECOVERY: Duration = Duration::from_secs(30);

/// End all faults of 'kraft cut', 'slow', 'answer' and 'hold', and resume paused nodes
///
/// A test can end with 'kraft heal --chaos --verify --strict', as those of the kits do. If that fails, it prints the nodes' last
/// log lines.
#[derive(Debug, clap::Args)]
pub struct HealArgs {
    /// First end the chaos of 'kraft up --chaos' or 'kraft run --chaos', and afterwards wait for all nodes
    #[arg(long)]
    chaos: bool,
    /// Also start the nodes killed with --stay-down, and wait until all replicas are in sync
    #[arg(long)]
    all: bool,
    /// Also start the nodes killed with --stay-down, and check that no acknowledged record is lost. The exit code is 3 if one
    /// is, and 1 if that cannot be checked
    #[arg(long)]
    verify: bool,
    #[command(flatten)]
    verdict: VerdictArgs,
    #[command(flatten)]
    dir: Dir,
}

pub fn heal(args: &HealArgs) -> Result<(), Failure> {
    let (dir, cluster) = (&args.dir.dir, args.dir.running()?);
    if args.chaos {
        chaos::end_in(dir)?;
    }
    if args.chaos || args.all || args.verify {
        block_on(whole::restore(dir, &cluster))?;
    }
    for (id, process) in cluster::heal(dir, &cluster)? {
        line(&format!("node {id} (pid {}) is resumed", process.pid))?;
    }
    let Recovery { outcome, verify_case } = block_on(async { Ok(recover(args, &cluster).await) })?;
    match outcome.and(judge(&args.verdict, dir, verify_case)) {
        Ok(()) => line("there are no ordered faults any more"),
        Err(failure) => {
            // The failure matters more than one in its explanation.
            drop(status::print_chaos(dir).and(logs::print_ends(dir, &cluster)));
            Err(failure)
        }
    }
}

struct Recovery {
    outcome: Result<(), Failure>,
    verify_case: Option<Body>,
}

async fn recover(args: &HealArgs, cluster: &Cluster) -> Recovery {
    let in_sync = if args.all { settle(args, cluster).await } else { Ok(()) };
    if !args.verify {
        return Recovery { outcome: in_sync, verify_case: None };
    }
    let checked = verify(ClusterRef { dir: &args.dir.dir, cluster }, Depth::Headers).await;
    // A reader that has gone must not end the checks.
    let verified = Verified::judge(checked, &args.verdict, |text| drop(line(text)));
    // A loss can leave a partition without a leader. It is then the more important failure.
    let mut outcome = verified.outcome.and(in_sync);
    if outcome.is_ok() && !args.all && !args.verdict.allows_loss() {
        outcome = settle(args, cluster).await;
    }
    Recovery { outcome, verify_case: Some(verified.junit_case) }
}

/// Waits for leaders, and with `--all` for all replicas.
async fn settle(args: &HealArgs, cluster: &Cluster) -> Result<(), Failure> {
    if cluster.brokers().next().is_none() {
        return Ok(());
    }
    wait::settle(&args.dir.client()?, Some(&args.dir.dir), &[], !args.all, RECOVERY).await
}

fn judge(verdict: &VerdictArgs, dir: &Path, verify_case: Option<Body>) -> Result<(), Failure> {
    if !verdict.is_given() {
        return Ok(());
    }
    let found = verdict.report(dir, false)?;
    let printed = line(report::text(&found).trim_end());
    // This ends one test of many, which need not have a client.
    verdict.conclude(&found, Schedule::load(dir).as_ref(), Vec::new(), verify_case).and(printed)
}
