//! Runs the nodes of a cluster: starts them all at once, restarts those that end, stops them in order.

use std::fmt;
use std::net::TcpListener;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};

use kraft_base::faults::Orders;
use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure};
use rustix::io::Errno;
use rustix::process::{Pid, kill_process};
use tokio::signal::unix::{Signal as SignalStream, SignalKind, signal};

use super::files::SupervisorLock;
use super::layout::{Cluster, Node};
use super::process::{ProcessId, Signal};
use super::restart::{STABLE, back_off, is_due};
use super::spawn::{Options, faults_dir, last_lines, last_words, spawn};
use super::state::{LastExit, NodeOrder, NodeState, SupervisorState};
use super::state_file::StateWriter;

/// How often the directory is checked, and nodes that are down for an order or the end of their back-off.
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
    /// `supervisor.json` cannot be written: until it can, other commands cannot tell which nodes run.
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
    writer: StateWriter,
    lock: SupervisorLock,
}

enum End {
    InOrder,
    AtOnce,
}

struct Running {
    child: Child,
    since: Instant,
}

struct Signals {
    child: SignalStream,
    /// `cluster.json` has changed.
    nodes: SignalStream,
    interrupt: SignalStream,
    terminate: SignalStream,
}

/// Runs the cluster until SIGINT or SIGTERM; a second one kills what still runs. The nodes are killed at once when
/// `abandoned` completes, or when the cluster's directory is gone.
pub async fn supervise(
    cluster: &Cluster,
    options: &Options,
    abandoned: impl Future<Output = ()>,
    watcher: &mut dyn FnMut(&SupervisorState, Notice),
) -> Result<(), Failure> {
    let listen = |kind| signal(kind).doing(|| "cannot listen for signals".to_owned());
    let mut signals = Signals {
        child: listen(SignalKind::child())?,
        nodes: listen(SignalKind::window_change())?,
        interrupt: listen(SignalKind::interrupt())?,
        terminate: listen(SignalKind::terminate())?,
    };
    let mut state = SupervisorState::new(ProcessId::of(std::process::id()), cluster);
    let lock = SupervisorLock::take(&options.dir)?;
    let (registry, port) = super::registry::bind(cluster, options.registry)?;
    (state.page, state.registry) = (options.page, Some(port));
    state.flush_setting = super::spawn::inherited_setting("log.flush");
    // JSON has no form for other paths.
    state.program = options.program.to_str().map(Into::into);
    let mut writer = StateWriter::new(&options.dir);
    // Without this file no command could find the supervisor, or stop it.
    writer.save(&state)?;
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
        writer,
        lock,
    };
    let result = supervisor.run(&mut signals, abandoned).await;
    supervisor.is_stopping = true;
    let stopped = match result {
        Ok(End::AtOnce) => Ok(()),
        Ok(End::InOrder) | Err(_) => supervisor.stop_in_order(&mut signals).await,
    };
    result.and(stopped).and(supervisor.end())
}

impl Supervisor<'_> {
    async fn run(
        &mut self,
        signals: &mut Signals,
        abandoned: impl Future<Output = ()>,
    ) -> Result<End, Failure> {
        // Faults end with the cluster. There may be none.
        let _ = std::fs::remove_dir_all(faults_dir(&self.options.dir));
        for index in 0..self.cluster.nodes.len() {
            NodeOrder::clear(&self.options.dir, &self.cluster.nodes[index]);
            self.start(index)?;
        }
        self.save();
        tokio::pin!(abandoned);
        loop {
            let mut has_new_nodes = false;
            tokio::select! {
                _ = signals.child.recv() => {}
                _ = signals.nodes.recv() => has_new_nodes = true,
                _ = signals.interrupt.recv() => return Ok(End::InOrder),
                _ = signals.terminate.recv() => return Ok(End::InOrder),
                () = &mut abandoned => return Ok(End::AtOnce),
                () = tokio::time::sleep(TICK) => {}
            }
            // All that follows goes by paths, which may now lead into another cluster.
            if self.lock.is_lost() {
                return Ok(End::AtOnce);
            }
            if has_new_nodes {
                self.follow_file()?;
            }
            self.reap()?;
            self.restart_due()?;
            if !self.is_saved {
                self.save();
            }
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
            let log = Vec::from_iter(failure.to_string().lines().map(str::to_owned));
            let exit = LastExit { at_ms: now_ms(), code: None, signal: None, log };
            self.note_exit(index, exit, Duration::ZERO);
        }
    }

    fn start(&mut self, index: usize) -> Result<(), Failure> {
        let node = &self.cluster.nodes[index];
        let started_ms = Some(now_ms());
        let child = spawn(self.options, node, &self.registry)?;
        let process = ProcessId::of(child.id());
        let state = &mut self.state.nodes[index];
        state.process = Some(process);
        state.started_ms = started_ms;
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
        let log = self.cluster.nodes[index].log(&self.options.dir);
        let has_failed = status.code().is_some_and(|code| code != 0);
        let exit = LastExit {
            at_ms: now_ms(),
            code: status.code(),
            signal: status.signal(),
            log: if has_failed { last_words(&log) } else { last_lines(&log) },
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
    async fn stop_in_order(&mut self, signals: &mut Signals) -> Result<(), Failure> {
        if self.lock.is_lost() {
            return Ok(());
        }
        let all = Vec::from_iter(0..self.processes.len());
        // Brokers that are cut off could not move their leaderships.
        if Orders::end(&faults_dir(&self.options.dir)).is_ok() {
            self.signal(&all, Signal::WINCH)?;
        }
        (self.watcher)(&self.state, Notice::Stopping);
        let is_controller = |node: &Node| node.controller_port.is_some();
        let mut patient = true;
        for controllers in [false, true] {
            let mut group = all.clone();
            group.retain(|&index| is_controller(&self.cluster.nodes[index]) == controllers);
            let is_broker = |index: &usize| self.cluster.nodes[*index].broker_port.is_some();
            let limit = if group.iter().any(is_broker) { BROKER_STOP } else { CONTROLLER_STOP };
            self.signal(&group, if patient { Signal::TERM } else { Signal::KILL })?;
            // A paused process handles SIGTERM only once it is resumed.
            self.signal(&group, Signal::CONT)?;
            let deadline = Instant::now() + limit;
            while group.iter().any(|&index| self.processes[index].is_some()) {
                tokio::select! {
                    _ = signals.child.recv() => {}
                    _ = signals.interrupt.recv() => patient = false,
                    _ = signals.terminate.recv() => patient = false,
                    () = tokio::time::sleep(TICK) => patient &= Instant::now() < deadline,
                }
                if self.lock.is_lost() {
                    return Ok(());
                }
                if !patient {
                    self.signal(&group, Signal::KILL)?;
                }
                self.reap()?;
            }
        }
        Ok(())
    }

    /// Kills what still runs. A node that has lost its directory must not stop in order: it would write its checkpoints
    /// into the directory that is there now.
    fn end(&mut self) -> Result<(), Failure> {
        self.signal(&Vec::from_iter(0..self.processes.len()), Signal::KILL)?;
        for running in self.processes.iter_mut().flatten() {
            running.child.wait().doing(|| "cannot wait for a node".to_owned())?;
        }
        if self.lock.is_lost() {
            let dir = self.options.dir.display();
            return Err(Failure::new(format!("the nodes of the cluster in '{dir}' were killed"))
                .because("its directory, or supervisor.lock in it, was deleted, moved or replaced")
                .next("run 'kraft down' before you delete or move a cluster"));
        }
        self.reap()?;
        self.state.supervisor = None;
        self.writer.save(&self.state)
    }

    /// The pid of a child is not used again before the child is collected, so it needs no check.
    fn signal(&self, group: &[usize], signal: Signal) -> Result<(), Failure> {
        for &index in group {
            let Some(running) = &self.processes[index] else { continue };
            match kill_process(Pid::from_child(&running.child), signal) {
                // macOS says this of a child that has ended.
                Ok(()) | Err(Errno::SRCH) => {}
                Err(error) => {
                    let what =
                        format!("cannot send a signal to node {}", self.state.nodes[index].id);
                    return Err(Failure::new(what).because(error));
                }
            }
        }
        Ok(())
    }

    /// A failed write does not stop the cluster: on a full disk, nodes that write nothing can continue.
    fn save(&mut self) {
        let saved = self.writer.save(&self.state);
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
