//! `supervisor.json`: the running processes, written by the supervisor at every change; and the orders that
//! other commands leave for it in a node's directory.

use std::path::{Path, PathBuf};

use kraft_formats::moment::now_ms;
use kraft_output::{Context, Failure};
use serde::{Deserialize, Serialize};

use super::files::STATE;
use super::layout::{Cluster, Node};
use super::process::ProcessId;

const ORDER: &str = "order";
/// The controllers notice within this time that a process has ended.
const NOTICED_MS: u64 = 300;

/// The processes of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SupervisorState {
    /// `None` after an orderly end.
    pub supervisor: Option<ProcessId>,
    /// The port of the live page.
    #[serde(default)]
    pub page: Option<u16>,
    /// The port of the schema registry.
    #[serde(default)]
    pub registry: Option<u16>,
    /// `log.flush=VALUE`, if this run has another value than the nodes' files may have. It decides what a power failure loses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flush_setting: Option<String>,
    /// The file from which it starts the nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<PathBuf>,
    /// Its brokers note their acknowledgements for `--verify`. Those of 0.1.1 do not.
    #[serde(default)]
    pub keeps_ledger: bool,
    pub nodes: Vec<NodeState>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NodeState {
    pub id: i32,
    pub process: Option<ProcessId>,
    /// Milliseconds since the Unix epoch. No line that the process has logged is older.
    pub started_ms: Option<u64>,
    /// How often it was restarted.
    pub restarts: u32,
    /// Milliseconds from `last_exit` to the next start; `None`: it is not restarted.
    pub(crate) back_off_ms: Option<u64>,
    pub last_exit: Option<LastExit>,
}

/// How a node's last process ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LastExit {
    /// Milliseconds since the Unix epoch.
    pub at_ms: u64,
    pub code: Option<i32>,
    pub signal: Option<i32>,
    /// The last lines of its log.
    pub log: Vec<String>,
}

impl LastExit {
    /// `killed by signal 9`, `exit code 1: error: <what it reported last>`.
    pub fn describe(&self) -> String {
        let how = match (self.signal, self.code) {
            (Some(signal), _) => format!("killed by signal {signal}"),
            (None, Some(code)) => format!("exit code {code}"),
            // The engine of containers does not learn how a node has ended.
            (None, None) if self.log.is_empty() => "ended".to_owned(),
            (None, None) => "not started".to_owned(),
        };
        match self.reason() {
            // A clean exit or a signal needs no explanation.
            Some(line) if self.signal.is_none() && self.code != Some(0) => format!("{how}: {line}"),
            _ => how,
        }
    }

    fn reason(&self) -> Option<&String> {
        // A report begins with the line that says what failed.
        self.log.iter().rfind(|line| line.starts_with("error: ")).or(self.log.last())
    }
}

impl SupervisorState {
    pub fn new(supervisor: ProcessId, cluster: &Cluster) -> SupervisorState {
        SupervisorState {
            supervisor: Some(supervisor),
            page: None,
            registry: None,
            flush_setting: None,
            program: None,
            keeps_ledger: true,
            nodes: cluster.nodes.iter().map(NodeState::new).collect(),
        }
    }

    /// A reader sees the old file or the new one. It is not synced, because no process outlives a power failure.
    pub fn save(&self, dir: &Path) -> Result<(), Failure> {
        let path = dir.join(STATE);
        let new = path.with_extension(format!("{}.new", std::process::id()));
        let replace = || {
            std::fs::write(&new, serde_json::to_string_pretty(self)? + "\n")?;
            std::fs::rename(&new, &path)
        };
        // There may be nothing to remove.
        let replaced = replace().inspect_err(|_| drop(std::fs::remove_file(&new)));
        replaced.doing(|| format!("cannot write {}", path.display()))
    }

    /// The same with at most one line of each log, for a full disk.
    pub(super) fn shortened(&self) -> SupervisorState {
        let mut short = self.clone();
        for exit in short.nodes.iter_mut().filter_map(|node| node.last_exit.as_mut()) {
            exit.log = Vec::from_iter(exit.reason().cloned());
        }
        short
    }

    /// The supervisor, if it runs.
    pub fn running(&self) -> Option<ProcessId> {
        self.supervisor.filter(|supervisor| supervisor.is_alive())
    }

    /// The address of the live page, if it is served.
    pub fn page(&self) -> Option<String> {
        self.running().and(self.page).map(page_address)
    }

    /// Whether a node ended so recently that the controllers may not know it. Until then a cluster
    /// looks as it did before.
    pub fn has_just_lost_a_node(&self) -> bool {
        let last = self.nodes.iter().filter_map(|node| Some(node.last_exit.as_ref()?.at_ms)).max();
        last.is_some_and(|at_ms| now_ms() < at_ms + NOTICED_MS)
    }

    pub fn node(&self, id: i32) -> Option<&NodeState> {
        self.nodes.iter().find(|node| node.id == id)
    }
}

impl NodeState {
    pub fn new(node: &Node) -> NodeState {
        NodeState {
            id: node.id,
            process: None,
            started_ms: None,
            restarts: 0,
            back_off_ms: None,
            last_exit: None,
        }
    }

    /// Its process, if it runs.
    pub fn running(&self) -> Option<ProcessId> {
        self.process.filter(|process| process.is_alive())
    }
}

/// An order of another command to the supervisor about a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodeOrder {
    /// Leave it down.
    StayDown,
    /// Start it at once.
    Start,
}

impl NodeOrder {
    fn text(self) -> &'static str {
        match self {
            NodeOrder::StayDown => "stay-down",
            NodeOrder::Start => "start",
        }
    }

    pub fn leave(self, dir: &Path, node: &Node) -> Result<(), Failure> {
        let path = node.dir(dir).join(ORDER);
        std::fs::write(&path, self.text()).doing(|| format!("cannot write {}", path.display()))
    }

    pub fn read(dir: &Path, node: &Node) -> Option<NodeOrder> {
        let text = std::fs::read_to_string(node.dir(dir).join(ORDER)).ok()?;
        [NodeOrder::StayDown, NodeOrder::Start]
            .into_iter()
            .find(|order| order.text() == text.trim())
    }

    pub fn clear(dir: &Path, node: &Node) {
        // If the file remains, the order is read again, which has no effect.
        let _ = std::fs::remove_file(node.dir(dir).join(ORDER));
    }
}

pub fn page_address(port: u16) -> String {
    format!("http://127.0.0.1:{port}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exit_says_why_in_one_line() {
        let exit = |code, signal| LastExit {
            at_ms: 0,
            code,
            signal,
            log: ["starting", "error: no space left", "  next: make room"]
                .map(str::to_owned)
                .into(),
        };
        assert_eq!(exit(None, Some(9)).describe(), "killed by signal 9");
        assert_eq!(exit(Some(1), None).describe(), "exit code 1: error: no space left");
        assert_eq!(exit(Some(0), None).describe(), "exit code 0");
    }
}
