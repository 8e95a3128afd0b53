//! Runs the nodes of a cluster: starts them all at once, restarts those that end, stops them in order.

use std::fmt;
use std::fs::{File, OpenOptions};
use std::net::TcpListener;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

use kraft_admin::moment::now_ms;
use kraft_admin::report::{Context, Failure};
use kraft_base::faults::Orders;
use rustix::fs::{FlockOperation, flock};
use tokio::signal::unix::{Signal as SignalStream, SignalKind, signal};

use super::files::LOCK;
use super::layout::{Cluster, Node};
use super::process::{ProcessId, Signal};
use super::restart::{STABLE, back_off, is_due};
use super::spawn::{Options, faults_dir, last_lines, spawn};
use super::state::{LastExit, NodeOrder, NodeState, SupervisorState};

/// How often nodes that are down are checked for an order or the end of their back-off.
const TICK: Duration = Duration::from_millis(50);
/// Time for an orderly stop before SIGKILL. A broker moves its leaders away first.
const BROKER_STOP: Duration = Duration::from_secs(30);
const CONTROLLER_STOP: Duration = Duration::from_secs(10);

/// An event, for the display.
#[derive(Debug)]
pub enum Notice {
    Started {
        id: i32,
        pid: i32,
    },
    Ended {
        id: i32,
        how: String,
    },
    Stopping,
    /// `supervisor.json` cannot be written: other commands do not see the present processes.
    Unsaved {
        why: String,
    },
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Started { id, pid } => write!(f, "node {id} started, pid {pid}"),
            Notice::Ended { id, how } => write!(f, "node {id} ended: {how}"),
            Notice::Unsaved { why } => write!(f, "cannot save supervisor.json: {why}"),
            Notice::Stopping => write!(f, "stopping: brokers first, then controllers"),
        }
    }
}

struct Supervisor<'a> {
    options: &'a Options,
    cluster: Cluster,
    state: SupervisorState,
    /// Beside `state.nodes`, in the same order.
    processes: Vec<Option<Running>>,
    /// Exits in a row, each soon after the start.
    quick_exits: Vec<u32>,
    is_saved: bool,
    is_stopping: bool,
    watcher: &'a mut dyn FnMut(&SupervisorState, Notice),
    /// All brokers accept from it.
    registry: TcpListener,
    _lock: File,
}

struct Running {
    child: Child,
    since: Instant,
}

struct Signals {
    child: SignalStream,
    /// `cluster.json` has changed. Releases that cannot follow it ignore this signal.
    nodes: SignalStream,
    interrupt: SignalStream,
    terminate: SignalStream,
}

/// Runs the cluster until SIGINT or SIGTERM; a second one kills what still runs.
pub async fn supervise(
    cluster: &Cluster,
    options: &Options,
    watcher: &mut dyn FnMut(&SupervisorState, Notice),
) -> Result<(), Failure> {
    let listen = |kind| signal(kind).doing(|| "cannot listen for signals".to_owned());
    let mut signals = Signals {
        child: listen(SignalKind::child())?,
        nodes: listen(SignalKind::window_change())?,
        interrupt: listen(SignalKind::interrupt())?,
        terminate: listen(SignalKind::terminate())?,
    };
    let lock = lock(&options.dir)?;
    let mut state = SupervisorState::new(ProcessId::of(std::process::id()), cluster);
    let (registry, port) = super::registry::bind(cluster, options.registry)?;
    (state.page, state.registry) = (options.page, Some(port));
    let count = cluster.nodes.len();
    let mut supervisor = Supervisor {
        options,
        cluster: cluster.clone(),
        state,
        processes: (0..count).map(|_| None).collect(),
        quick_exits: vec![0; count],
        is_saved: true,
        is_stopping: false,
        watcher,
        registry,
        _lock: lock,
    };
    let result = supervisor.run(&mut signals).await;
    let stopped = supervisor.stop_all(&mut signals).await;
    result.and(stopped)
}

/// One supervisor per directory. The kernel releases the lock when its process ends.
pub fn lock(dir: &Path) -> Result<File, Failure> {
    let path = dir.join(LOCK);
    let file = OpenOptions::new().create(true).truncate(false).write(true).open(&path);
    let file = file.doing(|| format!("cannot open {}", path.display()))?;
    flock(&file, FlockOperation::NonBlockingLockExclusive).map_err(|_| {
        Failure::new(format!("the cluster in '{}' is running already", dir.display()))
            .next("see it with 'kraft status', end it with 'kraft down'")
    })?;
    Ok(file)
}

impl Supervisor<'_> {
    async fn run(&mut self, signals: &mut Signals) -> Result<(), Failure> {
        // Faults end with the cluster. There may be none.
        let _ = std::fs::remove_dir_all(faults_dir(&self.options.dir));
        for index in 0..self.cluster.nodes.len() {
            NodeOrder::clear(&self.options.dir, &self.cluster.nodes[index]);
            self.start(index)?;
        }
        self.save();
        loop {
            let any_down = self.processes.iter().any(Option::is_none);
            tokio::select! {
                _ = signals.child.recv() => {}
                _ = signals.nodes.recv() => self.follow_file()?,
                _ = signals.interrupt.recv() => return Ok(()),
                _ = signals.terminate.recv() => return Ok(()),
                () = tokio::time::sleep(TICK), if any_down => {}
            }
            self.reap()?;
            self.restart_due()?;
        }
    }

    /// Starts the nodes that were added, and forgets those that were stopped and removed.
    fn follow_file(&mut self) -> Result<(), Failure> {
        self.reap()?;
        let wanted = self.cluster.latest(&self.options.dir).nodes;
        for index in (0..self.processes.len()).rev() {
            if self.processes[index].is_none() && !wanted.contains(&self.cluster.nodes[index]) {
                self.cluster.nodes.remove(index);
                self.state.nodes.remove(index);
                self.processes.remove(index);
                self.quick_exits.remove(index);
            }
        }
        for node in wanted {
            if self.state.node(node.id).is_none() {
                self.state.nodes.push(NodeState::new(&node));
                self.cluster.nodes.push(node);
                self.processes.push(None);
                self.quick_exits.push(0);
                self.try_start(self.processes.len() - 1);
            }
        }
        self.save();
        Ok(())
    }

    /// The binary may be replaced at this moment, or the disk is full. Other nodes need not stop for it.
    fn try_start(&mut self, index: usize) {
        if let Err(failure) = self.start(index) {
            let log = vec![failure.to_string()];
            let exit = LastExit { at_ms: now_ms(), code: None, signal: None, log };
            self.note_exit(index, exit, Duration::ZERO);
        }
    }

    fn start(&mut self, index: usize) -> Result<(), Failure> {
        let node = &self.cluster.nodes[index];
        let child = spawn(self.options, node, &self.registry)?;
        let process = ProcessId::of(child.id());
        let state = &mut self.state.nodes[index];
        state.process = Some(process);
        state.started_ms = Some(now_ms());
        state.back_off_ms = None;
        self.processes[index] = Some(Running { child, since: Instant::now() });
        (self.watcher)(&self.state, Notice::Started { id: node.id, pid: process.pid });
        Ok(())
    }

    /// Handles every process that has ended.
    fn reap(&mut self) -> Result<(), Failure> {
        let mut changed = false;
        for index in 0..self.processes.len() {
            let Some(running) = &mut self.processes[index] else { continue };
            let ended = running.child.try_wait().doing(|| "cannot wait for a node".to_owned())?;
            let Some(status) = ended else { continue };
            let lived = running.since.elapsed();
            self.processes[index] = None;
            self.ended(index, status, lived);
            changed = true;
        }
        if changed {
            self.save();
        }
        Ok(())
    }

    fn ended(&mut self, index: usize, status: ExitStatus, lived: Duration) {
        let exit = LastExit {
            at_ms: now_ms(),
            code: status.code(),
            signal: status.signal(),
            log: last_lines(&self.cluster.nodes[index].log(&self.options.dir)),
        };
        self.note_exit(index, exit, lived);
    }

    fn note_exit(&mut self, index: usize, exit: LastExit, lived: Duration) {
        let node = &self.cluster.nodes[index];
        let exits = &mut self.quick_exits[index];
        *exits = if lived < STABLE { *exits + 1 } else { 0 };
        let how = exit.describe();
        let state = &mut self.state.nodes[index];
        state.process = None;
        state.last_exit = Some(exit);
        let restarts = self.options.restart && !self.is_stopping;
        state.back_off_ms = restarts.then(|| back_off(*exits).as_millis().try_into().unwrap_or(0));
        (self.watcher)(&self.state, Notice::Ended { id: node.id, how });
    }

    /// Starts nodes that are down: at once if the user ordered it, else after their back-off.
    fn restart_due(&mut self) -> Result<(), Failure> {
        for index in 0..self.processes.len() {
            if self.processes[index].is_some() {
                continue;
            }
            let node = &self.cluster.nodes[index];
            let order = NodeOrder::read(&self.options.dir, node);
            let state = &self.state.nodes[index];
            let ended_ms = state.last_exit.as_ref().map_or(0, |exit| exit.at_ms);
            let due_ms = state.back_off_ms.map(|wait| ended_ms + wait);
            if is_due(order, due_ms, now_ms()) {
                NodeOrder::clear(&self.options.dir, node);
                self.state.nodes[index].restarts += 1;
                self.try_start(index);
                self.save();
            }
        }
        Ok(())
    }

    /// Brokers first: their leaders move while the quorum still runs.
    async fn stop_all(&mut self, signals: &mut Signals) -> Result<(), Failure> {
        self.is_stopping = true;
        // Brokers that are cut off could not move their leaderships.
        if Orders::end(&faults_dir(&self.options.dir)).is_ok() {
            let processes = self.state.nodes.iter().filter_map(|node| node.process);
            processes.for_each(|process| _ = process.signal(Signal::WINCH));
        }
        (self.watcher)(&self.state, Notice::Stopping);
        let is_controller = |node: &Node| node.controller_port.is_some();
        let mut patient = true;
        for controllers in [false, true] {
            let group: Vec<usize> = (0..self.processes.len())
                .filter(|&index| is_controller(&self.cluster.nodes[index]) == controllers)
                .collect();
            let is_broker = |index: &usize| self.cluster.nodes[*index].broker_port.is_some();
            let limit = if group.iter().any(is_broker) { BROKER_STOP } else { CONTROLLER_STOP };
            self.signal(&group, if patient { Signal::TERM } else { Signal::KILL });
            let mut deadline = Instant::now() + limit;
            while group.iter().any(|&index| self.processes[index].is_some()) {
                tokio::select! {
                    _ = signals.child.recv() => {}
                    _ = signals.interrupt.recv() => patient = false,
                    _ = signals.terminate.recv() => patient = false,
                    () = tokio::time::sleep_until(deadline.into()) => patient = false,
                }
                if !patient {
                    self.signal(&group, Signal::KILL);
                    deadline = Instant::now() + limit;
                }
                self.reap()?;
            }
        }
        self.state.supervisor = None;
        self.state.save(&self.options.dir)
    }

    fn signal(&self, group: &[usize], signal: Signal) {
        for &index in group {
            if let Some(process) = self.state.nodes[index].process {
                process.signal(signal);
                // A paused process handles SIGTERM only once it is resumed.
                process.signal(Signal::CONT);
            }
        }
    }

    /// A failed write does not stop the cluster: on a full disk, nodes that write nothing can continue.
    fn save(&mut self) {
        let saved = self.state.save(&self.options.dir);
        if let Err(failure) = &saved
            && self.is_saved
        {
            (self.watcher)(&self.state, Notice::Unsaved { why: failure.to_string() });
        }
        self.is_saved = saved.is_ok();
    }
}

#[cfg(test)]
mod tests;
