//! Which process listens at a port of this machine, and of which cluster it is.

use std::ffi::OsStr;
use std::fmt;
use std::fs;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use kraft_platform::procfs;

use super::files::is_cluster;
use kraft_output::command;

/// A port at which kraft cannot listen.
#[derive(Debug)]
pub struct TakenPort {
    port: u16,
    obstacle: Obstacle,
}

#[derive(Debug)]
enum Obstacle {
    /// The system refuses the port for this reason.
    Refusal(String),
    /// Stopping the process would not help, because its supervisor starts it again.
    Cluster {
        dir: PathBuf,
        pid: u32,
    },
    Program {
        name: String,
        pid: u32,
    },
    /// The process is another user's, or there is no `/proc`.
    Unknown,
}

impl TakenPort {
    pub(super) fn examine(port: u16) -> TakenPort {
        let obstacle = match TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            Err(error) if error.kind() != ErrorKind::AddrInUse => {
                Obstacle::Refusal(error.to_string())
            }
            _ => owner(port).unwrap_or(Obstacle::Unknown),
        };
        TakenPort { port, obstacle }
    }

    pub(super) fn is_of_cluster(&self, own_dir: &Path) -> bool {
        matches!(&self.obstacle, Obstacle::Cluster { dir, .. }
            if own_dir.canonicalize().is_ok_and(|own_dir| own_dir == *dir))
    }

    pub(super) fn is_of_any_cluster(&self) -> bool {
        matches!(self.obstacle, Obstacle::Cluster { .. })
    }

    /// The beginning of the advice, which goes on with ", or".
    pub(super) fn remedy(&self) -> String {
        match &self.obstacle {
            Obstacle::Refusal(_) => "allow that port".to_owned(),
            Obstacle::Cluster { dir, .. } => {
                format!("stop that cluster ({})", command!("kraft down --dir {}", dir.display()))
            }
            Obstacle::Program { .. } | Obstacle::Unknown => "stop that process".to_owned(),
        }
    }
}

impl fmt::Display for TakenPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "port {} ", self.port)?;
        match &self.obstacle {
            Obstacle::Refusal(error) => write!(f, "cannot be used: {error}"),
            Obstacle::Cluster { dir, pid } => {
                write!(f, "is in use by the cluster in '{}' (pid {pid})", dir.display())
            }
            Obstacle::Program { name, pid } => write!(f, "is in use by '{name}' (pid {pid})"),
            Obstacle::Unknown => write!(f, "is in use by another process"),
        }
    }
}

/// A supervisor shares the registry's socket with its brokers, whose arguments name the directory.
fn owner(port: u16) -> Option<Obstacle> {
    let mut sockets = procfs::tcp_sockets().ok()?.into_iter();
    let socket = sockets.find(|socket| socket.listens && socket.local.port() == port)?;
    let mut program = None;
    for pid in procfs::pids().ok()? {
        if !procfs::socket_inodes(pid).contains(&socket.inode) {
            continue;
        }
        let process = PathBuf::from(format!("/proc/{pid}"));
        if let Some(dir) = cluster_of(&process) {
            return Some(Obstacle::Cluster { dir, pid });
        }
        let name = fs::read_to_string(process.join("comm")).ok();
        program = program.or(name.map(|name| Obstacle::Program { name: name.trim().into(), pid }));
    }
    program
}

/// The directory in the arguments of a node, of a supervisor, or of a compose project's engine.
fn cluster_of(process: &Path) -> Option<PathBuf> {
    let line = fs::read(process.join("cmdline")).ok()?;
    let words = Vec::from_iter(line.split(|byte| *byte == 0));
    let path = |word| Path::new(OsStr::from_bytes(word));
    let dir = match words.get(1..)? {
        [b"node", b"--config", file, ..] => path(file).parent()?.parent()?,
        [b"supervise", b"--dir", dir, ..] | [b"compose", b"-p", _, b"engine", dir, ..] => path(dir),
        _ => return None,
    };
    process.join("cwd").join(dir).canonicalize().ok().filter(|dir| is_cluster(dir))
}
