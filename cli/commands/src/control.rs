//! `kraft kill`, `pause`, `resume`, `restart`: faults and repairs of nodes.

use std::time::{Duration, Instant};

use kraft_local::cluster::{
    self, Accident, Cause, Cluster, Node, NodeOrder, NodeState, ProcessId, Signal, Stat,
    SupervisorState, diagnose, has_come_up, not_running, note_fault, resume_all,
};
use kraft_local::target::{Consent, Dir, Effect};
use kraft_output::{Failure, counted, line, size};

use super::select::{Select, node};

/// The time in which the supervisor starts a node that it is ordered to start.
const START_LIMIT: Duration = Duration::from_secs(5);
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
    /// Their machines lose power: the segments lose all records that no sync has covered. By default the brokers then take the
    /// acknowledged ones from their journals. With log.flush=page-cache they are gone, except in topics with flush.messages or flush.ms
    #[arg(long)]
    power_failure: bool,
    /// Their disks die: the logs of all topics are gone. The metadata stays
    #[arg(long, conflicts_with = "power_failure")]
    lose_disk: bool,
    #[command(flatten)]
    dir: Dir,
    #[command(flatten)]
    consent: Consent,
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
///
/// It fails with the reason if a node cannot start, or ends at once.
#[derive(Debug, clap::Args)]
pub struct RestartArgs {
    #[command(flatten)]
    select: Select,
    #[command(flatten)]
    dir: Dir,
}

pub fn kill(args: &KillArgs) -> Result<(), Failure> {
    let ids = args.select.find(&args.dir)?;
    let lost_disk = args.lose_disk.then_some(Accident::LostDisk);
    let accident = lost_disk.or(args.power_failure.then_some(Accident::PowerFailure));
    args.dir.before_change(
        Effect::destroys_if(accident.is_some()),
        "kill the nodes",
        args.consent,
    )?;
    for killed in cluster::kill(&args.dir.dir, &ids, accident, args.stay_down)? {
        let loss = match accident {
            None => String::new(),
            Some(Accident::PowerFailure) if killed.has_journal => format!(
                ", and its segments have lost {}; its journal has the acknowledged records",
                size(killed.lost_bytes)
            ),
            Some(Accident::PowerFailure) => {
                format!(
                    ", and has lost {} of records that were not synced",
                    size(killed.lost_bytes)
                )
            }
            Some(Accident::LostDisk) => {
                format!(", and has lost its disk with {}", counted(killed.lost_logs, "replica"))
            }
        };
        line(&format!("node {} (pid {}) is killed{loss}", killed.id, killed.process.pid))?;
    }
    Ok(())
}

/// Fails unless all these nodes run.
fn processes(
    dir: &Dir,
    ids: impl IntoIterator<Item = i32>,
) -> Result<Vec<(i32, ProcessId)>, Failure> {
    ids.into_iter().map(|id| Ok((id, Target::find(dir, id)?.running()?))).collect()
}

pub fn pause(args: &PauseArgs) -> Result<(), Failure> {
    args.dir.before_fault()?;
    for (id, process) in processes(&args.dir, args.select.find(&args.dir)?)? {
        if !process.send(Signal::STOP)? {
            return Err(not_running(id));
        }
        note_fault(&args.dir.dir, id, "pause");
        // So the next command sees the pause.
        process.wait_until(Instant::now() + PAUSE_LIMIT, |stat| stat != Some(Stat::Running));
        line(&format!("node {id} (pid {}) is paused", process.pid))?;
    }
    Ok(())
}

pub fn resume(args: &ResumeArgs) -> Result<(), Failure> {
    for (id, process) in processes(&args.dir, args.nodes.iter().copied())? {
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

pub(crate) fn restart_node(dir: &Dir, id: i32) -> Result<ProcessId, Failure> {
    let target = Target::find(dir, id)?;
    if target.state.running().is_none() {
        return Err(Failure::new(format!("cannot restart node {id}"))
            .because("the cluster's supervisor is not running")
            .next("start the cluster with 'kraft up'"));
    }
    let before = target.process();
    let cluster = Cluster::load(&dir.dir)?;
    let concerns_it = |cause: &Cause| cause.node().is_none_or(|node| node == id);
    let obstacles = diagnose(&dir.dir, &cluster)?.only(|cause| {
        concerns_it(cause) && matches!(cause, Cause::NoProgram { .. } | Cause::PortTaken { .. })
    });
    // If the supervisor has started the node meanwhile, the port is its own.
    if !obstacles.causes.is_empty() && Target::find(dir, id)?.process() == before {
        return Err(obstacles.explain(Failure::new(format!("cannot restart node {id}"))));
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
    let process = wait_for_another(dir, id, before, target.restarts())?;
    let diagnosis = diagnose(&dir.dir, &cluster)?.only(concerns_it);
    let Some(process) = process else {
        let failure = Failure::new(format!("node {id} did not start again"));
        return Err(diagnosis.explain(failure.next("see 'kraft status' and 'kraft logs'")));
    };
    diagnosis.warn();
    Ok(process)
}

/// Returns a later process once it has come up, and `None` if it fails, or if none is started.
fn wait_for_another(
    dir: &Dir,
    id: i32,
    before: Option<ProcessId>,
    restarts_before: u32,
) -> Result<Option<ProcessId>, Failure> {
    let mut deadline = Instant::now() + START_LIMIT;
    while Instant::now() < deadline {
        let target = Target::find(dir, id)?;
        if target.has_failed_since(restarts_before) {
            break;
        }
        if let Some(process) = target.process().filter(|process| Some(*process) != before) {
            if has_come_up(&dir.dir, &target.node, &target.state) {
                return Ok(Some(process));
            }
            deadline = Instant::now() + START_LIMIT;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(None)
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

    fn restarts(&self) -> u32 {
        self.state.node(self.node.id).map_or(0, |node| node.restarts)
    }

    /// Whether a process that began after so many restarts has ended with an error.
    fn has_failed_since(&self, restarts: u32) -> bool {
        let Some(node) = self.state.node(self.node.id) else { return false };
        let has_ended = node.restarts > restarts + u32::from(node.process.is_some());
        has_ended
            && node.last_exit.as_ref().and_then(|exit| exit.code).is_some_and(|code| code != 0)
    }

    fn running(&self) -> Result<ProcessId, Failure> {
        self.process().ok_or_else(|| not_running(self.node.id))
    }
}
