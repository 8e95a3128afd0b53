//! `kraft down`.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::output::line;
use kraft_admin::report::{Context, Failure};
use kraft_local::cluster::{Cluster, NodeState, ProcessId, Signal, SupervisorState, end};
use kraft_local::target::Dir;

/// The supervisor's own limits for brokers and controllers, and a little more.
const SUPERVISOR_LIMIT: Duration = Duration::from_secs(50);

/// Stop the cluster in --dir cleanly: brokers first, then controllers
#[derive(Debug, clap::Args)]
pub struct DownArgs {
    #[command(flatten)]
    dir: Dir,
    /// Kill the nodes at once
    #[arg(long)]
    force: bool,
    /// Then delete its directory, with all records
    #[arg(long)]
    delete: bool,
}

pub fn run(args: &DownArgs) -> Result<(), Failure> {
    Cluster::load(&args.dir.dir)?;
    let (dir, failed) = (&args.dir.dir, || format!("cannot delete '{}'", args.dir.dir.display()));
    if args.delete {
        let whole = dir.canonicalize().doing(failed)?;
        // After `kraft up --dir .` it may have a person's own files.
        if std::env::current_dir().is_ok_and(|here| here.starts_with(&whole)) {
            return Err(Failure::new(failed())
                .because("you are in it")
                .next("run this from outside, with --dir"));
        }
        stop(dir, args.force)?;
        if whole.exists() {
            std::fs::remove_dir_all(&whole).doing(failed)?;
        }
        return line(&format!("the cluster is down, and '{}' is deleted", whole.display()));
    }
    let has_run = stop(dir, args.force)?;
    if !dir.exists() {
        return line("the cluster is down, and its temporary directory is deleted");
    }
    line(if has_run { "the cluster is down" } else { "the cluster is not running" })
}

/// Returns whether something ran.
pub(crate) fn stop(dir: &Path, force: bool) -> Result<bool, Failure> {
    let mut state = SupervisorState::load(dir)?;
    let nodes: Vec<ProcessId> = state.nodes.iter().filter_map(NodeState::running).collect();
    let Some(supervisor) = state.running() else {
        if nodes.is_empty() {
            return Ok(false);
        }
        // The supervisor was killed: stop its nodes here.
        end(&nodes, force)?;
        state.supervisor = None;
        state.save(dir)?;
        return Ok(true);
    };
    supervisor.signal(Signal::TERM);
    if force {
        // On the second signal the supervisor kills the nodes.
        supervisor.wait_until_gone(Instant::now() + Duration::from_millis(100));
        supervisor.signal(Signal::TERM);
    }
    if !supervisor.wait_until_gone(Instant::now() + SUPERVISOR_LIMIT) {
        return Err(Failure::new("the cluster did not stop")
            .because(format!("its supervisor, pid {}, still runs", supervisor.pid))
            .next("see 'kraft status', or try 'kraft down --force'"));
    }
    // Nodes that the supervisor left running.
    let state = SupervisorState::load(dir)?;
    let left: Vec<ProcessId> = state.nodes.iter().filter_map(NodeState::running).collect();
    end(&left, force)?;
    Ok(true)
}
