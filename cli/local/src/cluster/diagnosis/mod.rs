//! Why a local cluster does not serve. Every command that has to say so calls [`diagnose`].
//!
//! ```text
//!   supervisor.json, orders ──┐
//!   node.log (`node_log`) ────┼──▶ diagnose ──▶ Cause (`cause`): evidence, a text, and advice
//!   free space, ports ────────┘
//! ```
//!
//! It sends no request, so it answers at once, and also when no node does.

mod cause;
mod node_log;

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use kraft_formats::moment::now_ms;
use kraft_output::{Failure, cluster_reminder, notice, visible};
use serde::Serialize;

pub use self::cause::Cause;
use self::cause::{FailureReport, FullDisk};
use self::node_log::{NodeLog, Stage};
use super::layout::{Cluster, Node};
use super::port_owner::TakenPort;
use super::ports::taken_port;
use super::process::Stat;
use super::restart::STABLE;
use super::state::{NodeOrder, NodeState, SupervisorState};
use crate::configuration::directories;

/// With less free space a node does not start, and its log may not say so.
const NO_ROOM: u64 = 2 << 20;
/// A node that has listened for so long without serving waits for other nodes.
const SETTLED: Duration = Duration::from_secs(1);
/// A further line of a reason or of advice begins below the first one.
const NEXT_LINE: &str = "\n        ";

/// In JSON it is the list of its causes.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub struct Diagnosis {
    /// What is wrong now. Those of the whole cluster come first, because they explain the others.
    pub causes: Vec<Cause>,
    /// What was wrong earlier, such as "node 1: killed by signal 9".
    #[serde(skip)]
    pub past: Vec<String>,
    /// No majority of the controllers has intact metadata, or a node has failed and stays down.
    #[serde(skip)]
    pub needs_a_person: bool,
}

/// # Errors
/// It is unknown which processes run.
pub fn diagnose(dir: &Path, cluster: &Cluster) -> Result<Diagnosis, Failure> {
    let state = SupervisorState::load(dir)?;
    let mut diagnosis = Diagnosis::default();
    let seen = Vec::from_iter(cluster.nodes.iter().map(|node| Seen::of(dir, node, &state)));
    let in_containers = cluster.in_containers;
    diagnosis.check_disks(dir, &seen, in_containers);
    if state.running().is_none() {
        // The engine of containers chooses other ports at its next start.
        for node in seen.iter().filter(|node| !in_containers && node.stat.is_none()) {
            diagnosis.causes.extend(node.taken_port(dir));
        }
        return Ok(diagnosis);
    }
    let missing = state.program.filter(|program| matches!(program.try_exists(), Ok(false)));
    diagnosis.causes.extend(missing.map(|program| Cause::NoProgram { program, in_containers }));
    for node in &seen {
        diagnosis.check_node(dir, node, in_containers);
    }
    diagnosis.needs_a_person |= diagnosis.lacks_intact_majority(cluster);
    // Nodes that wait are only a consequence of any other cause.
    if diagnosis.causes.iter().all(|cause| matches!(cause, Cause::NoProgram { .. })) {
        diagnosis.causes.extend(seen.iter().filter_map(Seen::waiting));
    }
    Ok(diagnosis)
}

/// Gives a failure the causes that the cluster has now.
pub fn with_causes(failure: Failure, dir: &Path, cluster: &Cluster) -> Failure {
    match diagnose(dir, cluster) {
        Ok(diagnosis) => diagnosis.explain(failure),
        Err(unknown) => with_reasons(failure, &[unknown.reason().to_owned()], unknown.advice()),
    }
}

/// Fails if another cluster listens in place of a node that is down, because it would answer for this one.
pub(crate) fn refuse_foreign_answers(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    let state = SupervisorState::load_supervisor(dir)?;
    if state.nodes.iter().all(|node| node.running().is_some()) {
        return Ok(());
    }
    let is_foreign = |cause: &Cause| matches!(cause, Cause::PortTaken { taken, .. } if taken.is_of_any_cluster());
    let foreign = diagnose(dir, cluster)?.only(is_foreign);
    if foreign.causes.is_empty() {
        return Ok(());
    }
    let what = format!("another cluster would answer for the one in '{}'", dir.display());
    Err(foreign.explain(Failure::new(what)))
}

/// Whether a node's present process has got so far that it does not end at once.
pub fn has_come_up(dir: &Path, node: &Node, state: &SupervisorState) -> bool {
    Seen::of(dir, node, state).has_come_up()
}

impl Diagnosis {
    /// What the log of a stand-in shows, which need not belong to a cluster directory.
    pub fn of_container(dir: &Path, log: &str) -> Diagnosis {
        let mut diagnosis = Diagnosis::default();
        if let reserve @ Some(_) = NodeLog::parse(log, 0, true).refusal_below
            && let Ok(space) = kraft_storage::fs::space(dir)
        {
            let disk =
                FullDisk { dir: dir.to_owned(), free: space.free, reserve, in_containers: true };
            diagnosis.causes.push(Cause::DiskFull(disk));
        }
        diagnosis
    }

    /// The causes come before the failure's own reason, and their advice replaces its advice.
    pub fn explain(&self, failure: Failure) -> Failure {
        let reasons = Vec::from_iter(self.causes.iter().map(Cause::what));
        let mut advice = Vec::new();
        for next in self.causes.iter().map(Cause::next) {
            if !advice.contains(&next) {
                advice.push(next);
            }
        }
        let advice = (!advice.is_empty()).then(|| advice.join(NEXT_LINE));
        with_reasons(failure, &reasons, advice.as_deref())
    }

    /// Keeps the causes for which `is_kept` holds.
    #[must_use]
    pub fn only(mut self, is_kept: impl Fn(&Cause) -> bool) -> Diagnosis {
        self.causes.retain(is_kept);
        self
    }

    pub fn text(&self) -> String {
        let text = String::from_iter(self.causes.iter().map(|cause| cause.lines("cause")));
        let reminder = self.causes.iter().find_map(|cause| cluster_reminder(&cause.next()));
        text + &reminder.map(|line| format!("  {line}\n")).unwrap_or_default()
    }

    /// The causes that nobody has wanted.
    pub fn warnings(&self) -> String {
        let unwanted = self.causes.iter().filter(|cause| !cause.is_fault_of_test());
        // Still true: the cluster is ready, and each of these causes gives its clients errors.
        unwanted.map(|cause| cause.lines("warning")).collect()
    }

    pub fn warn(&self) {
        self.warnings().lines().for_each(notice);
    }

    /// Q14: a controller with damaged metadata does not vote.
    fn lacks_intact_majority(&self, cluster: &Cluster) -> bool {
        let is_of_damaged_controller = |cause: &&Cause| {
            let Cause::DamagedMetadata { node, .. } = cause else { return false };
            cluster.node(*node).is_ok_and(|node| node.controller_port.is_some())
        };
        let damaged = self.causes.iter().filter(is_of_damaged_controller).count();
        damaged > 0 && 2 * damaged >= cluster.controllers().len()
    }

    /// Nodes on one file system share one cause.
    fn check_disks(&mut self, dir: &Path, nodes: &[Seen<'_>], in_containers: bool) {
        let mut devices = Vec::new();
        for Seen { node, log, .. } in nodes {
            let configured = directories(&node.config(dir)).map(|found| found.log_dirs);
            for log_dir in configured.unwrap_or_else(|_| vec![node.data(dir)]) {
                let space = kraft_storage::fs::space(&log_dir).ok().filter(|space| space.total > 0);
                let (Some(space), Ok(status)) = (space, log_dir.metadata()) else { continue };
                let reserve = log.refusal_below.filter(|reserve| space.free < *reserve);
                if (reserve.is_some() || space.free < NO_ROOM) && !devices.contains(&status.dev()) {
                    devices.push(status.dev());
                    let disk = FullDisk { dir: log_dir, free: space.free, reserve, in_containers };
                    self.causes.push(Cause::DiskFull(disk));
                }
            }
        }
        if devices.is_empty() {
            let refused = nodes.iter().filter(|node| node.log.refusal_below.is_some());
            self.past.extend(refused.map(|Seen { node, .. }| {
                format!("node {}: refused producers while its disk was full", node.id)
            }));
        }
    }

    fn check_node(&mut self, dir: &Path, seen: &Seen<'_>, in_containers: bool) {
        let Seen { node, state, .. } = seen;
        let last_exit = state.last_exit.as_ref().map(|exit| visible(&exit.describe()));
        let is_held = NodeOrder::read(dir, node) == Some(NodeOrder::StayDown);
        let is_restarted = state.back_off_ms.is_some() && !is_held;
        let report = seen.failure(in_containers);
        let lacks_a_port = report.as_ref().is_some_and(FailureReport::lacks_a_port);
        // The test of a port would take it from a node that starts at that moment.
        let may_test_ports = seen.stat.is_none() && !is_restarted || lacks_a_port;
        let taken = (may_test_ports && !in_containers).then(|| seen.taken_port(dir)).flatten();
        let node = node.id;
        let damaged = |evidence| Cause::DamagedMetadata {
            node,
            evidence,
            dir: dir.to_owned(),
            in_containers,
        };
        let cause = match (taken, report, seen.stat) {
            (Some(taken), ..) => Some(taken),
            (_, _, Some(Stat::Paused)) => Some(Cause::Paused { node }),
            (_, Some(report), stat) => {
                self.needs_a_person |= stat.is_none() && !is_restarted;
                Some(match report.is_of_damaged_metadata() {
                    true => damaged(report.reason),
                    false => Cause::Fails { node, report },
                })
            }
            (_, None, None) => {
                let exit = last_exit.clone();
                Some(Cause::Down { node, exit, is_held, is_restarted, in_containers })
            }
            (_, None, Some(_)) => seen.log.damage.clone().map(damaged),
        };
        if !matches!(cause, Some(Cause::Down { .. } | Cause::Fails { .. })) {
            self.past.extend(last_exit.map(|exit| format!("node {node}: {exit}")));
        }
        self.causes.extend(cause);
    }
}

fn with_reasons(failure: Failure, reasons: &[String], advice: Option<&str>) -> Failure {
    if reasons.is_empty() {
        return failure;
    }
    let mut lines = Vec::from_iter(reasons.iter().map(String::as_str));
    lines.extend(failure.cause());
    let why = lines.join(NEXT_LINE);
    match advice {
        Some(advice) => failure.because(why).next(advice),
        None => failure.because(why),
    }
}

/// What the files and the system say about one node.
struct Seen<'a> {
    node: &'a Node,
    state: NodeState,
    /// It is `None` if the node has no process.
    stat: Option<Stat>,
    /// The lines of its latest process.
    log: NodeLog,
}

impl<'a> Seen<'a> {
    fn of(dir: &Path, node: &'a Node, supervisor: &SupervisorState) -> Seen<'a> {
        let state = supervisor.node(node.id).cloned().unwrap_or_else(|| NodeState::new(node));
        let stat = state.process.and_then(|process| process.stat());
        let log = state.started_ms.map(|since_ms| NodeLog::read(dir, node, since_ms));
        Seen { node, state, stat, log: log.unwrap_or_default() }
    }

    fn has_lived(&self, time: Duration) -> bool {
        self.state.started_ms.is_some_and(|since_ms| elapsed(since_ms) >= time)
    }

    /// Its age decides if the log does not tell, as with `KRAFT_LOG=warn`.
    fn has_come_up(&self) -> bool {
        self.stat.is_some()
            && match self.log.stage {
                Stage::Serves => true,
                Stage::Listens { since_ms } => elapsed(since_ms) >= SETTLED,
                Stage::Unknown | Stage::Starts => self.has_lived(STABLE),
            }
    }

    /// Why its last process has failed, unless a later one has come up.
    fn failure(&self, in_containers: bool) -> Option<FailureReport> {
        let exit = self.state.last_exit.as_ref().filter(|_| !self.has_come_up())?;
        match (exit.code, exit.signal) {
            (Some(0), _) | (_, Some(_)) => None,
            // The engine of containers does not learn how a node has ended.
            (None, None) if in_containers => FailureReport::in_lines(&self.log.last_words),
            (_, None) => FailureReport::in_lines(&exit.log)
                .or_else(|| Some(FailureReport::without_advice(&exit.describe()))),
        }
    }

    fn taken_port(&self, dir: &Path) -> Option<Cause> {
        let is_foreign = |taken: &TakenPort| !taken.is_of_cluster(dir);
        let taken = taken_port(self.node.ports()).filter(is_foreign)?;
        Some(Cause::PortTaken { node: self.node.id, taken })
    }

    fn waiting(&self) -> Option<Cause> {
        let waits = matches!(self.log.stage, Stage::Starts | Stage::Listens { .. });
        let complaint = self.log.error.clone().or_else(|| self.log.warning.clone());
        (waits && self.has_lived(STABLE)).then_some(Cause::Waits { node: self.node.id, complaint })
    }
}

fn elapsed(since_ms: u64) -> Duration {
    Duration::from_millis(now_ms().saturating_sub(since_ms))
}
