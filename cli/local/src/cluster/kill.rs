//! Kills nodes, and lets their disks lose what a power failure or a dead disk would.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_config::{FlushPolicy, NodeConfig};
use kraft_output::Failure;
use kraft_storage::{StorageError, explain, lose_all_logs, lose_unsynced_records, pretend_reboot};

use super::faults::note_fault;
use super::layout::Cluster;
use super::process::{ProcessId, Signal};
use super::state::{NodeOrder, NodeState, SupervisorState};
use crate::configuration::configuration;

const LIMIT: Duration = Duration::from_secs(5);

/// What else happens to the machine of a killed node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Accident {
    PowerFailure,
    LostDisk,
}

#[derive(Clone, Copy, Debug)]
pub struct Killed {
    pub id: i32,
    pub process: ProcessId,
    /// The records that a power failure has taken from the segments.
    pub lost_bytes: u64,
    /// The replicas that were on a lost disk.
    pub lost_logs: usize,
    /// It is a broker that acknowledges only synced records, so its journal has those that count.
    pub has_journal: bool,
}

/// Kills the nodes at once, and waits until the supervisor knows it. Nothing happens unless all of them run.
pub fn kill(
    dir: &Path,
    ids: &BTreeSet<i32>,
    accident: Option<Accident>,
    stay_down: bool,
) -> Result<Vec<Killed>, Failure> {
    let (cluster, state) = (Cluster::load(dir)?, SupervisorState::load(dir)?);
    let (mut killed, mut configs) = (Vec::new(), Vec::new());
    for &id in ids {
        let node = cluster.node(id)?;
        let process = state.node(id).and_then(NodeState::running).ok_or_else(|| not_running(id))?;
        process.check_permission()?;
        if accident == Some(Accident::LostDisk) && node.broker_port.is_none() {
            return Err(Failure::usage(format!("node {id} has no logs of topics to lose"))
                .because("it is only a controller, and --lose-disk leaves the metadata")
                .next("name a broker"));
        }
        if accident.is_some() {
            configs.push(configuration(&node.config(dir), state.flush_setting.as_slice())?);
        }
        killed.push(Killed { id, process, lost_bytes: 0, lost_logs: 0, has_journal: false });
    }
    let nodes = Vec::from_iter(cluster.nodes.iter().filter(|node| ids.contains(&node.id)));
    // No new process may open the files while they are changed.
    if stay_down || accident.is_some() {
        nodes.iter().try_for_each(|node| NodeOrder::StayDown.leave(dir, node))?;
    }
    let mut result = end_processes(dir, &killed);
    if let Some(accident) = accident {
        for (node, config) in killed.iter_mut().zip(&configs) {
            result = result.and_then(|()| node.suffer(accident, config));
        }
        if !stay_down {
            nodes.iter().for_each(|node| NodeOrder::clear(dir, node));
        }
    }
    result.map(|()| killed)
}

pub fn not_running(id: i32) -> Failure {
    Failure::new(format!("node {id} is not running"))
        .next("see 'kraft status'; 'kraft restart' starts a node that is down")
}

fn end_processes(dir: &Path, nodes: &[Killed]) -> Result<(), Failure> {
    let sent = Vec::from_iter(nodes.iter().map(|node| node.process.send(Signal::KILL)));
    for (node, _) in nodes.iter().zip(&sent).filter(|(_, sent)| matches!(sent, Ok(true))) {
        note_fault(dir, node.id, "kill");
    }
    for (node, sent) in nodes.iter().zip(sent) {
        if !sent? {
            return Err(not_running(node.id));
        }
        node.wait_until_noted(dir)?;
    }
    Ok(())
}

impl Killed {
    /// Waits until the process has ended and the supervisor knows it, so that the next command sees it.
    fn wait_until_noted(&self, dir: &Path) -> Result<(), Failure> {
        let deadline = Instant::now() + LIMIT;
        self.process.wait_until_gone(deadline);
        while Instant::now() < deadline {
            let state = SupervisorState::load(dir)?;
            let is_noted =
                state.node(self.id).is_none_or(|node| node.process != Some(self.process));
            if is_noted || state.running().is_none() {
                break;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(())
    }

    fn suffer(&mut self, accident: Accident, config: &NodeConfig) -> Result<(), Failure> {
        let id = self.id;
        let failure =
            || Failure::new(format!("node {id} is killed, but its logs cannot be changed"));
        if self.process.is_alive() {
            return Err(failure().because("its process has not ended yet").next("try again"));
        }
        self.has_journal = config.roles.broker && config.flush == FlushPolicy::BeforeAck;
        let unchanged = |error: StorageError| failure().because(explain(&error));
        for dir in config.directories() {
            pretend_reboot(&dir).map_err(unchanged)?;
        }
        for dir in &config.log_dirs {
            match accident {
                Accident::PowerFailure => {
                    let Some(lost_bytes) = lose_unsynced_records(dir).map_err(unchanged)? else {
                        return Err(failure()
                            .because("it has not noted which records it has synced: its disk was full, or it is of an earlier release")
                            .next("try again when it has restarted"));
                    };
                    self.lost_bytes += lost_bytes;
                }
                Accident::LostDisk => self.lost_logs += lose_all_logs(dir).map_err(unchanged)?,
            }
        }
        Ok(())
    }
}
