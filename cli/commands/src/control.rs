//! `kraft kill`, `pause`, `resume`, `restart`: faults and repairs of nodes.

use std::time::{Duration, Instant};

use kraft_local::cluster::{
    self, Cluster, Node, NodeOrder, NodeState, ProcessId, Signal, Stat, SupervisorState,
    note_fault, resume_all,
};
use kraft_local::target::Dir;
use kraft_output::{Failure, line};

use super::select::{Select, node};

const KILL_LIMIT: Duration = Duration::from_secs(5);
/// A pause that is not seen within this time has been ended by another command.
const PAUSE_LIMIT: Duration = Duration::from_secs(1);
/// The time for a clean stop, in which a broker's leaderships move to others.
const RESTART_LIMIT: Duration = Duration::from_secs(40);

/// Kill nodes (SIGKILL); the supervisor starts them again
///
/// kraft kill 4 5; kraft kill --leader orders/0; kraft kill --controller; kraft kill --coordinator
/// GROUP
#[derive(Debug, clap::Args)]
pub struct KillArgs {
    #[command(flatten)]
    select: Select,
    /// Do not restart them until 'kraft restart'
    #[arg(long)]
    stay_down: bool,
    #[command(flatten)]
    dir: Dir,
}

/// Pause the processes of nodes (SIGSTOP): they keep their connections and do not respond
#[derive(Debug, clap::Args)]
pub struct PauseArgs {
    #[command(flatten)]
    select: Select,
    #[command(flatten)]
    dir: Dir,
}

/// Resume paused nodes (SIGCONT)
#[derive(Debug, clap::Args)]
pub struct ResumeArgs {
    /// The ids of the nodes [default: all]
    #[arg(value_parser = node)]
    nodes: Vec<i32>,
    #[command(flatten)]
    dir: Dir,
}

/// Stop nodes cleanly and start them again, or start those that are down
#[derive(Debug, clap::Args)]
pub struct RestartArgs {
    #[command(flatten)]
    select: Select,
    #[command(flatten)]
    dir: Dir,
}

pub fn kill(args: &KillArgs) -> Result<(), Failure> {
    let ids = args.select.find(&args.dir)?;
    let mut killed = Vec::new();
    for &id in &ids {
        killed.push((id, Target::find(&args.dir, id)?.running()?));
    }
    if args.stay_down {
        let cluster = Cluster::load(&args.dir.dir)?;
        for &id in &ids {
            NodeOrder::StayDown.leave(&args.dir.dir, cluster.node(id)?)?;
        }
    }
    // All at once, as in a power failure.
    let sent =
        Vec::from_iter(killed.iter().map(|(id, process)| deliver(*id, *process, Signal::KILL)));
    for ((id, _), _) in killed.iter().zip(&sent).filter(|(_, sent)| sent.is_ok()) {
        note_fault(&args.dir.dir, *id, "kill");
    }
    for ((id, process), sent) in killed.into_iter().zip(sent) {
        sent?;
        wait_until_noted(&args.dir, id, process)?;
        line(&format!("node {id} (pid {}) is killed", process.pid))?;
    }
    Ok(())
}

fn deliver(id: i32, process: ProcessId, signal: Signal) -> Result<(), Failure> {
    if process.send(signal)? { Ok(()) } else { Err(not_running(id)) }
}

fn not_running(id: i32) -> Failure {
    Failure::new(format!("node {id} is not running"))
        .next("see 'kraft status'; 'kraft restart' starts a node that is down")
}

/// Waits until the process has ended and the supervisor knows it, so that the next command sees it.
fn wait_until_noted(dir: &Dir, id: i32, process: ProcessId) -> Result<(), Failure> {
    let deadline = Instant::now() + KILL_LIMIT;
    process.wait_until_gone(deadline);
    while Instant::now() < deadline {
        let state = SupervisorState::load(&dir.dir)?;
        let is_noted = state.node(id).is_none_or(|node| node.process != Some(process));
        if is_noted || state.running().is_none() {
            break;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    Ok(())
}

pub fn pause(args: &PauseArgs) -> Result<(), Failure> {
    for id in args.select.find(&args.dir)? {
        let process = Target::find(&args.dir, id)?.running()?;
        deliver(id, process, Signal::STOP)?;
        note_fault(&args.dir.dir, id, "pause");
        // So the next command sees the pause.
        process.wait_until(Instant::now() + PAUSE_LIMIT, |stat| stat != Some(Stat::Running));
        line(&format!("node {id} (pid {}) is paused", process.pid))?;
    }
    Ok(())
}

pub fn resume(args: &ResumeArgs) -> Result<(), Failure> {
    for &id in &args.nodes {
        let process = Target::find(&args.dir, id)?.running()?;
        let outcome = if cluster::resume(process)? { "is resumed" } else { "was not paused" };
        line(&format!("node {id} (pid {}) {outcome}", process.pid))?;
    }
    if !args.nodes.is_empty() {
        return Ok(());
    }
    let resumed = resume_all(&args.dir.dir)?;
    if resumed.is_empty() {
        return line("no node is paused");
    }
    resumed.iter().try_for_each(|(id, it)| line(&format!("node {id} (pid {}) is resumed", it.pid)))
}

pub fn restart(args: &RestartArgs) -> Result<(), Failure> {
    for id in args.select.find(&args.dir)? {
        let process = restart_node(&args.dir, id)?;
        line(&format!("node {id} runs again, pid {}", process.pid))?;
    }
    Ok(())
}

pub fn restart_node(dir: &Dir, id: i32) -> Result<ProcessId, Failure> {
    let target = Target::find(dir, id)?;
    if target.state.running().is_none() {
        return Err(Failure::new(format!("cannot restart node {id}"))
            .because("the cluster's supervisor is not running")
            .next("start the cluster with 'kraft up'"));
    }
    let before = target.process();
    // The supervisor may have started the node meanwhile, and then the port is its own.
    if before.is_none()
        && let Some(why) = cluster::taken_port(&target.node)
        && Target::find(dir, id)?.process().is_none()
    {
        return Err(Failure::new(format!("cannot restart node {id}"))
            .because(why)
            .next("stop that process, or move the cluster: 'kraft down', 'kraft up --port 0'"));
    }
    // Before the signal: the supervisor then restarts the node at once.
    NodeOrder::Start.leave(&dir.dir, &target.node)?;
    if let Some(process) = before {
        note_fault(&dir.dir, id, "restart");
        process.send_and_resume(Signal::TERM)?;
        if !process.wait_until_gone(Instant::now() + RESTART_LIMIT) {
            process.send(Signal::KILL)?;
        }
    }
    wait_for_another(dir, id, before)
}

fn wait_for_another(dir: &Dir, id: i32, before: Option<ProcessId>) -> Result<ProcessId, Failure> {
    let deadline = Instant::now() + KILL_LIMIT;
    while Instant::now() < deadline {
        let process = Target::find(dir, id)?.process();
        if let Some(process) = process.filter(|process| Some(*process) != before) {
            return Ok(process);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Err(Failure::new(format!("node {id} did not start again"))
        .next("see 'kraft status' and 'kraft logs'"))
}

struct Target {
    node: Node,
    state: SupervisorState,
}

impl Target {
    fn find(dir: &Dir, id: i32) -> Result<Target, Failure> {
        let node = Cluster::load(&dir.dir)?.node(id)?.clone();
        let target = Target { node, state: SupervisorState::load(&dir.dir)? };
        // This comes before any order for the supervisor, which would otherwise stay.
        target.process().map_or(Ok(()), ProcessId::check_permission)?;
        Ok(target)
    }

    fn process(&self) -> Option<ProcessId> {
        self.state.node(self.node.id).and_then(NodeState::running)
    }

    fn running(&self) -> Result<ProcessId, Failure> {
        self.process().ok_or_else(|| not_running(self.node.id))
    }
}
