//! The supervisor as a process of its own.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use kraft_admin::ids::random_id;
use kraft_output::{Context, Failure};
use rustix::stdio::{dup2_stderr, dup2_stdout};

use super::diagnosis::{Cause, diagnose, with_causes};
use super::layout::Cluster;
use super::readiness::{READY_LIMIT, wait_until_ready};
use super::spawn::{Options, last_lines, last_words};
use super::state::SupervisorState;

/// How often a supervisor is checked while its cluster starts.
const POLL: Duration = Duration::from_millis(50);
/// A node that was restarted so often will not start by itself.
const ATTEMPTS: u32 = 3;
/// How often a starting cluster is diagnosed. It is given up if it needs a person twice in a row.
const DIAGNOSIS_INTERVAL: Duration = Duration::from_secs(1);

/// A supervisor that this process has started.
#[derive(Debug)]
pub struct Background {
    supervisor: Child,
    dir: PathBuf,
}

impl Background {
    /// Starts this binary as the supervisor. It begins a new session, so that it survives the
    /// terminal.
    pub fn start(options: &Options) -> Result<Background, Failure> {
        let failed = || "cannot start the supervisor".to_owned();
        let log = open_log(&options.dir).doing(failed)?;
        let errors = log.try_clone().doing(failed)?;
        let mut command = Command::new(&options.program);
        command.arg("supervise").arg("--dir").arg(&options.dir);
        if !options.restart {
            command.arg("--no-restart");
        }
        command.arg("--schema-registry-port").arg(options.registry.to_string());
        if let Some(port) = options.page {
            command.arg("--ui-port").arg(port.to_string());
        }
        command.stdin(Stdio::null());
        let supervisor = command.stdout(log).stderr(errors).spawn().doing(failed)?;
        Ok(Background { supervisor, dir: options.dir.clone() })
    }

    /// Starts the supervisor of a temporary directory that does not exist yet, so that there is no moment at which
    /// nobody would delete it. It does so when this process ends, and runs no nodes before `begin`.
    pub fn temporary(program: &Path, keep: bool) -> Result<Background, Failure> {
        let failed = || "cannot start the supervisor".to_owned();
        let dir = temporary_place()?.join(format!("kraft-{}", random_id()));
        let mut command = Command::new(program);
        command.args(["supervise", "--ephemeral", "--early", "--dir"]).arg(&dir);
        command.args(keep.then_some("--keep"));
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        // From its first moment, a signal to this group of processes does not reach it.
        let supervisor = command.process_group(0).spawn().doing(failed)?;
        Ok(Background { supervisor, dir })
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// Says that the temporary directory has its cluster.
    pub(super) fn begin(&self) -> Result<(), Failure> {
        let told = self.lifeline().and_then(|pipe| File::from(pipe).write_all(b"\n"));
        told.doing(|| "the supervisor has ended before its cluster began".to_owned())
    }

    /// The temporary directory stays as long as some process has this descriptor.
    pub fn lifeline(&self) -> io::Result<OwnedFd> {
        let pipe = self.supervisor.stdin.as_ref().ok_or(io::ErrorKind::BrokenPipe)?;
        pipe.as_fd().try_clone_to_owned()
    }

    /// Waits until all nodes are ready, or until it is clear that they will not be.
    pub async fn ready(&mut self, cluster: &Cluster) -> Result<(), Failure> {
        let dir = self.dir.clone();
        let ready = wait_until_ready(cluster, Instant::now() + READY_LIMIT);
        let stuck = until_stuck(&dir, cluster);
        tokio::pin!(ready, stuck);
        loop {
            tokio::select! {
                is_ready = &mut ready => {
                    return if is_ready { Ok(()) } else { Err(too_late(&dir, cluster)) };
                }
                () = &mut stuck => return Err(with_causes(not_ready(), &dir, cluster)),
                () = tokio::time::sleep(POLL) => self.check(cluster)?,
            }
        }
    }

    /// Fails if the supervisor has ended, or a node has failed several times.
    fn check(&mut self, cluster: &Cluster) -> Result<(), Failure> {
        let ended = self.supervisor.try_wait();
        if let Some(status) = ended.doing(|| "cannot watch the supervisor".to_owned())? {
            let last = last_words(&log(&self.dir)).join("\n");
            let failure = Failure::new(format!("the supervisor ended at once ({status})"));
            return Err(with_causes(failure.because(last), &self.dir, cluster));
        }
        let state = SupervisorState::load_supervisor(&self.dir)?;
        // Until the supervisor has written it, the state is that of the last one.
        let is_current =
            state.supervisor.is_some_and(|it| u32::try_from(it.pid) == Ok(self.supervisor.id()));
        if is_current && state.nodes.iter().any(|node| node.restarts >= ATTEMPTS) {
            let diagnosis = diagnose(&self.dir, cluster)?;
            return Err(match diagnosis.causes.is_empty() {
                true => not_ready().because(diagnosis.past.join("; ")),
                false => diagnosis.explain(not_ready()),
            });
        }
        Ok(())
    }

    /// Whether it has ended by itself.
    pub fn has_ended(&mut self) -> bool {
        self.supervisor.try_wait().is_ok_and(|status| status.is_some())
    }

    /// Whether a node has found its port in use.
    pub(crate) fn lacks_a_port(&self, cluster: &Cluster) -> bool {
        let causes = diagnose(&self.dir, cluster).unwrap_or_default().causes;
        causes.iter().any(Cause::is_lack_of_port)
    }

    /// Closes the pipe to an ephemeral supervisor, and waits until it has ended the cluster.
    pub fn end(mut self) -> Result<(), Failure> {
        drop(self.supervisor.stdin.take());
        let ended = self.supervisor.wait().doing(|| "cannot wait for the supervisor".to_owned())?;
        if ended.success() {
            return Ok(());
        }
        let mut why = vec![format!("its supervisor ended with {ended}")];
        why.extend(last_lines(&log(&self.dir)));
        why.extend(
            (!self.dir.exists()).then(|| "the directory does not exist any more".to_owned()),
        );
        Err(Failure::new(format!("the cluster in '{}' did not end in order", self.dir.display()))
            .because(why.join("\n")))
    }
}

/// The supervisor's side of a temporary directory. Returns true when the directory has its cluster.
/// If standard input closes before that, it deletes what there is.
pub fn await_cluster(dir: &Path) -> Result<bool, Failure> {
    if io::stdin().read_exact(&mut [0]).is_err() {
        return match std::fs::remove_dir_all(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            removed => {
                removed.map(|()| false).doing(|| format!("cannot delete '{}'", dir.display()))
            }
        };
    }
    let logged = open_log(dir).and_then(|log| Ok(dup2_stdout(&log).and(dup2_stderr(&log))?));
    logged.map(|()| true).doing(|| "cannot open the supervisor's log".to_owned())
}

/// The path is absolute, because commands that get it may change their directory.
fn temporary_place() -> Result<PathBuf, Failure> {
    let named = std::env::temp_dir();
    if named.as_os_str().is_empty() {
        return Ok("/tmp".into());
    }
    std::path::absolute(&named).doing(|| format!("cannot use TMPDIR '{}'", named.display()))
}

fn open_log(dir: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).append(true).open(log(dir))
}

/// Returns when the cluster cannot become ready without a person.
pub async fn until_stuck(dir: &Path, cluster: &Cluster) {
    let mut was_stuck = false;
    loop {
        tokio::time::sleep(DIAGNOSIS_INTERVAL).await;
        let is_stuck = diagnose(dir, cluster).is_ok_and(|diagnosis| diagnosis.needs_a_person);
        if was_stuck && is_stuck {
            return;
        }
        was_stuck = is_stuck;
    }
}

fn not_ready() -> Failure {
    Failure::new("not all nodes of the cluster start")
}

fn too_late(dir: &Path, cluster: &Cluster) -> Failure {
    let why = format!("they are not ready after {} s", READY_LIMIT.as_secs());
    with_causes(not_ready().because(why), dir, cluster)
}

fn log(dir: &Path) -> PathBuf {
    dir.join("supervisor.log")
}
