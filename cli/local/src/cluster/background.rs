//! The supervisor as a process of its own.

use std::fs::OpenOptions;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use kraft_admin::report::{Context, Failure};

use super::layout::Cluster;
use super::readiness::{READY_LIMIT, wait_until_ready};
use super::spawn::{Options, last_lines};
use super::state::SupervisorState;

/// How often a supervisor is checked while its cluster starts.
const POLL: Duration = Duration::from_millis(50);
/// A node that was restarted so often will not start by itself.
const ATTEMPTS: u32 = 3;

/// How long a supervisor and its cluster run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Lifetime {
    /// Until `kraft down`.
    Unlimited,
    /// Until the process that has started it ends.
    Ephemeral {
        /// Leave the directory.
        keep: bool,
    },
}

/// A supervisor that this process has started.
#[derive(Debug)]
pub struct Background {
    supervisor: Child,
    dir: PathBuf,
}

impl Background {
    /// Starts this binary as the supervisor. It begins a new session, so that it survives the
    /// terminal.
    pub fn start(options: &Options, lifetime: Lifetime) -> Result<Background, Failure> {
        let failed = || "cannot start the supervisor".to_owned();
        let path = log(&options.dir);
        let log = OpenOptions::new().create(true).append(true).open(path).doing(failed)?;
        let errors = log.try_clone().doing(failed)?;
        let mut command = Command::new(&options.program);
        command.arg("supervise").arg("--dir").arg(&options.dir);
        if !options.restart {
            command.arg("--no-restart");
        }
        options.pass_settings(&mut command);
        if let Some(port) = options.page {
            command.arg("--ui-port").arg(port.to_string());
        }
        command.stdin(Stdio::null());
        if let Lifetime::Ephemeral { keep } = lifetime {
            command.arg("--ephemeral").stdin(Stdio::piped());
            command.args(keep.then_some("--keep"));
        }
        let supervisor = command.stdout(log).stderr(errors).spawn().doing(failed)?;
        Ok(Background { supervisor, dir: options.dir.clone() })
    }

    /// Waits until all nodes are ready, or until one of them has failed several times.
    pub async fn ready(&mut self, cluster: &Cluster) -> Result<(), Failure> {
        let ready = wait_until_ready(cluster, Instant::now() + READY_LIMIT);
        tokio::pin!(ready);
        loop {
            tokio::select! {
                ready = &mut ready => {
                    let why = "they run, but they have not all found each other yet";
                    return if ready { Ok(()) } else { Err(not_ready(why)) };
                }
                () = tokio::time::sleep(POLL) => {
                    let ended = self.supervisor.try_wait();
                    if let Some(status) = ended.doing(|| "cannot watch the supervisor".to_owned())? {
                        let last = last_lines(&log(&self.dir)).join("\n");
                        return Err(Failure::new(format!("the supervisor ended at once ({status})"))
                            .because(last));
                    }
                    let state = SupervisorState::load(&self.dir)?;
                    if state.nodes.iter().any(|node| node.restarts >= ATTEMPTS) {
                        return Err(not_ready(&state.exits().join("; ")));
                    }
                }
            }
        }
    }

    /// Whether a node has found its port in use.
    pub fn lacks_a_port(&self) -> bool {
        let in_use = io::Error::from_raw_os_error(rustix::io::Errno::ADDRINUSE.raw_os_error());
        let reason = in_use.to_string();
        let reason = reason.split(" (").next().unwrap_or_default();
        let state = SupervisorState::load(&self.dir).unwrap_or_default();
        let exits = state.nodes.iter().filter_map(|node| node.last_exit.as_ref());
        exits.flat_map(|exit| &exit.log).any(|line| line.contains(reason))
    }

    /// Closes the pipe to an ephemeral supervisor, and waits until it has ended the cluster.
    pub fn end(mut self) -> Result<(), Failure> {
        drop(self.supervisor.stdin.take());
        let ended = self.supervisor.wait().doing(|| "cannot wait for the supervisor".to_owned())?;
        if ended.success() {
            return Ok(());
        }
        Err(Failure::new(format!("the cluster in '{}' did not end in order", self.dir.display()))
            .because(last_lines(&log(&self.dir)).join("\n")))
    }
}

fn not_ready(why: &str) -> Failure {
    Failure::new("not all nodes of the cluster start").because(why)
}

fn log(dir: &Path) -> PathBuf {
    dir.join("supervisor.log")
}
