//! The causes, each with its evidence, its text and its advice.

use std::io;
use std::path::PathBuf;

use kraft_output::{command, size, visible};
use rustix::io::Errno;
use serde::ser::{Serialize, SerializeStruct, Serializer};

use crate::cluster::port_owner::TakenPort;

/// In JSON it is `{kind, node, what, next}`.
#[derive(Debug)]
pub enum Cause {
    DiskFull(FullDisk),
    /// The file from which nodes are started is gone. Those that run go on.
    NoProgram {
        program: PathBuf,
        in_containers: bool,
    },
    PortTaken {
        node: i32,
        taken: TakenPort,
    },
    /// The evidence is what the node has logged.
    DamagedMetadata {
        node: i32,
        evidence: String,
        /// The cluster's directory.
        dir: PathBuf,
        in_containers: bool,
    },
    /// It has ended by itself, and no later process has come up.
    Fails {
        node: i32,
        report: FailureReport,
    },
    /// It was killed or stopped, as `exit` says.
    Down {
        node: i32,
        exit: Option<String>,
        is_held: bool,
        is_restarted: bool,
        in_containers: bool,
    },
    Paused {
        node: i32,
    },
    /// It runs, and has not served yet. The complaint is its last error, or else its last warning.
    Waits {
        node: i32,
        complaint: Option<String>,
    },
}

#[derive(Debug)]
pub struct FullDisk {
    pub dir: PathBuf,
    pub free: u64,
    /// `log.min.free.bytes`, if a broker has logged that it refuses producers.
    pub(crate) reserve: Option<u64>,
    pub in_containers: bool,
}

/// What a node has printed as it ended.
#[derive(Debug)]
pub struct FailureReport {
    pub reason: String,
    pub advice: Option<String>,
}

impl Cause {
    pub fn kind(&self) -> &'static str {
        match self {
            Cause::DiskFull(_) => "disk-full",
            Cause::NoProgram { .. } => "program-missing",
            Cause::PortTaken { .. } => "port-taken",
            Cause::DamagedMetadata { .. } => "metadata-damaged",
            Cause::Fails { .. } => "node-fails",
            Cause::Down { .. } => "node-down",
            Cause::Paused { .. } => "node-paused",
            Cause::Waits { .. } => "node-waits",
        }
    }

    /// A cause without a node concerns them all.
    pub fn node(&self) -> Option<i32> {
        match self {
            Cause::DiskFull(_) | Cause::NoProgram { .. } => None,
            Cause::PortTaken { node, .. }
            | Cause::DamagedMetadata { node, .. }
            | Cause::Fails { node, .. }
            | Cause::Down { node, .. }
            | Cause::Paused { node }
            | Cause::Waits { node, .. } => Some(*node),
        }
    }

    /// Whether it is what a test does to a node on purpose.
    pub fn is_fault_of_test(&self) -> bool {
        matches!(self, Cause::Down { .. } | Cause::Paused { .. })
    }

    /// The port may be free again by now.
    pub(crate) fn is_lack_of_port(&self) -> bool {
        match self {
            Cause::Fails { report, .. } => report.lacks_a_port(),
            other => matches!(other, Cause::PortTaken { .. }),
        }
    }

    pub(super) fn lines(&self, title: &str) -> String {
        format!("{title}: {}\n  next: {}\n", self.what(), self.next())
    }

    pub fn what(&self) -> String {
        let text = match self {
            Cause::DiskFull(FullDisk { dir, free, reserve, .. }) => {
                let disk = format!("the disk of '{}' has {} free", dir.display(), size(*free));
                match reserve {
                    Some(reserve) => format!(
                        "brokers refuse producers: {disk}, and log.min.free.bytes is {}",
                        size(*reserve)
                    ),
                    None => format!("nodes cannot write: {disk}"),
                }
            }
            Cause::NoProgram { program, .. } => format!(
                "no node can start again: the cluster's program '{}' no longer exists",
                program.display()
            ),
            Cause::PortTaken { node, taken } => format!("node {node} cannot listen: {taken}"),
            Cause::DamagedMetadata { node, evidence, .. } => {
                format!("node {node} has damaged metadata: {evidence}")
            }
            Cause::Fails { node, report } => format!("node {node} has failed: {}", report.reason),
            Cause::Down { node, exit, is_held, is_restarted, .. } => {
                let state = match (is_held, is_restarted) {
                    (true, _) => "it stays down (--stay-down)",
                    (false, true) => "it is about to start again",
                    (false, false) => "it is down",
                };
                format!("node {node}: {}; {state}", exit.as_deref().unwrap_or("not started"))
            }
            Cause::Paused { node } => format!("node {node} is paused"),
            Cause::Waits { node, complaint } => {
                let logged = complaint.as_ref().map(|line| format!("; it has logged: {line}"));
                format!("node {node} runs, but is not ready{}", logged.unwrap_or_default())
            }
        };
        visible(&Vec::from_iter(text.lines().map(str::trim)).join(" "))
    }

    pub fn next(&self) -> String {
        let text = match self {
            Cause::DiskFull(FullDisk { in_containers: true, .. }) => {
                "free some space on that disk".to_owned()
            }
            Cause::DiskFull(_) => {
                "free some space on that disk, or put the cluster on another one \
                                   (--dir, or TMPDIR for 'kraft run' and the kits)"
                    .to_owned()
            }
            Cause::NoProgram { in_containers, .. } => format!(
                "run 'kraft down', then 'kraft {}' with the present program; the data stays",
                if *in_containers { "compose up" } else { "up" }
            ),
            Cause::PortTaken { taken, .. } => format!(
                "{}, or move this cluster while it is down: '--port 0' replaces the ports that \
                 are in use",
                taken.remedy()
            ),
            Cause::DamagedMetadata { dir, in_containers, .. } => {
                // Without its directory, the command could delete another cluster.
                let delete = match in_containers {
                    true => "kraft compose down --volumes".to_owned(),
                    false => command!("kraft down --delete --dir {}", dir.display()).into(),
                };
                format!(
                    "if you do not need the cluster's data, begin again ({delete}); otherwise see \
                     'The metadata is damaged' in docs/recovery.md"
                )
            }
            Cause::Fails { report: FailureReport { advice: Some(advice), .. }, .. } => {
                advice.clone()
            }
            Cause::Fails { node, .. } | Cause::Waits { node, .. } => {
                format!("read its log with 'kraft logs {node}'")
            }
            Cause::Down { is_restarted: true, .. } => "wait for it with 'kraft wait'".to_owned(),
            Cause::Down { is_held: false, in_containers: true, .. } => {
                "see 'kraft compose ps --all'; 'kraft compose start' starts a container that is \
                 stopped"
                    .to_owned()
            }
            Cause::Down { node, .. } => format!("start it with 'kraft restart {node}'"),
            Cause::Paused { node } => format!("resume it with 'kraft resume {node}'"),
        };
        visible(&text)
    }
}

impl Serialize for Cause {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut cause = serializer.serialize_struct("Cause", 4)?;
        cause.serialize_field("kind", self.kind())?;
        cause.serialize_field("node", &self.node())?;
        cause.serialize_field("what", &self.what())?;
        cause.serialize_field("next", &self.next())?;
        cause.end()
    }
}

impl FailureReport {
    /// Reads the last `error:` of these lines, with its `why:` and `next:`.
    pub(super) fn in_lines(lines: &[String]) -> Option<FailureReport> {
        let first = lines.iter().rposition(|line| line.starts_with("error: "))?;
        let field = |name: &str| {
            lines[first..].iter().find_map(|line| Some(line.trim().strip_prefix(name)?.trim()))
        };
        let what = field("error:")?.trim_start_matches("the node stops: ");
        let reason = field("why:").map_or_else(|| what.to_owned(), |why| format!("{what}: {why}"));
        Some(FailureReport { reason, advice: field("next:").map(str::to_owned) })
    }

    pub(super) fn without_advice(reason: &str) -> FailureReport {
        FailureReport { reason: reason.to_owned(), advice: None }
    }

    pub(super) fn lacks_a_port(&self) -> bool {
        self.reason.contains(&io::Error::from(Errno::ADDRINUSE).to_string())
    }

    pub(super) fn is_of_damaged_metadata(&self) -> bool {
        let names = |texts: &[&str]| texts.iter().any(|text| self.reason.contains(text));
        names(&["the metadata log in ", "meta.properties"])
            && names(&[" is damaged", " has lost the metadata", " no complete snapshot"])
    }
}
