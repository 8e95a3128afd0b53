//! `kraft down`.

use std::time::{Duration, Instant};

use kraft_admin::output::line;
use kraft_admin::report::Failure;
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
}

pub fn run(args: &DownArgs) -> Result<(), Failure> {
    Cluster::load(&args.dir.dir)?;
    let mut state = SupervisorState::load(&args.dir.dir)?;
    let nodes: Vec<ProcessId> = state.nodes.iter().filter_map(NodeState::running).collect();
    let Some(supervisor) = state.running() else {
        if nodes.is_empty() {
            return line("the cluster is not running");
        }
        // The supervisor was killed: stop its nodes here.
        end(&nodes, args.force)?;
        state.supervisor = None;
        state.save(&args.dir.dir)?;
        return line("the cluster is down");
    };
    supervisor.signal(Signal::TERM);
    if args.force {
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
    let state = SupervisorState::load(&args.dir.dir)?;
    let left: Vec<ProcessId> = state.nodes.iter().filter_map(NodeState::running).collect();
    end(&left, args.force)?;
    line("the cluster is down")
}
