//! This module has the environment of a scenario's processes, and runs the shell commands of
//! `--reset`, `--check` and `--output-command` in it. They get the same variables as the application,
//! so they find its brokers and its files.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use kraft_formats::input::FileLimit;
use kraft_local::cluster::{Ephemeral, proxy_exceptions};
use kraft_local::target::{BOOTSTRAP_VARIABLES, REMOTE_VARIABLES};
use kraft_output::{Context, Failure, duration};

use super::process::{ProcessGroup, how_it_ends, last_lines};

const POLL: Duration = Duration::from_millis(2);

/// What all processes of one scenario have in common.
pub(super) struct Environment {
    /// The directory of the scenario's cluster, which also has the output of the processes.
    pub dir: PathBuf,
    variables: Vec<(&'static str, String)>,
    /// A shell command that runs for longer is a failure.
    time_limit: Duration,
}

/// A shell command that has been started. Dropping it kills it.
pub(super) struct ShellCommand {
    group: ProcessGroup,
    /// The option that has named the command, such as `--reset`.
    option: &'static str,
    // It prints into files, because nobody would empty a pipe in time.
    stdout_path: PathBuf,
    stderr_path: PathBuf,
    began: Instant,
    time_limit: Duration,
}

/// A shell command that has ended.
pub(super) struct Finished {
    option: &'static str,
    pub status: ExitStatus,
    pub stdout: String,
    pub stderr: String,
    pub took: Duration,
}

impl Environment {
    /// Creates the empty directory of `KRAFT_SCRATCH`.
    pub(super) fn create(
        Ephemeral { dir, cluster, .. }: &Ephemeral,
        time_limit: Duration,
    ) -> Result<Environment, Failure> {
        let scratch = dir.join("scratch");
        fs::create_dir(&scratch).doing(|| format!("cannot create '{}'", scratch.display()))?;
        let bootstrap = cluster.bootstrap().join(",");
        let mut variables = Vec::from(BOOTSTRAP_VARIABLES.map(|name| (name, bootstrap.clone())));
        variables.push(("KRAFT_DIR", dir.display().to_string()));
        variables.push(("KRAFT_SCRATCH", scratch.display().to_string()));
        variables.extend(cluster.registry_variables(dir));
        variables.extend(proxy_exceptions());
        Ok(Environment { dir: dir.clone(), variables, time_limit })
    }

    /// Returns a command that finds the scenario's cluster, and no other one.
    pub(super) fn command(&self, program: &OsStr) -> Command {
        let mut command = Command::new(program);
        for name in REMOTE_VARIABLES {
            command.env_remove(name);
        }
        command.envs(self.variables.iter().cloned());
        command
    }

    /// Starts the `script` of an `option`, such as `--reset`.
    pub(super) fn start(
        &self,
        option: &'static str,
        script: &str,
    ) -> Result<ShellCommand, Failure> {
        let failed = || format!("cannot run the command of {option}");
        let stem = option.trim_start_matches('-');
        let stdout_path = self.dir.join(format!("{stem}.out"));
        let stderr_path = self.dir.join(format!("{stem}.err"));
        let mut command = self.command("/bin/sh".as_ref());
        command
            .args(["-c", script])
            .stdin(Stdio::null())
            .stdout(File::create(&stdout_path).doing(failed)?)
            .stderr(File::create(&stderr_path).doing(failed)?);
        Ok(ShellCommand {
            group: ProcessGroup::spawn(&mut command).doing(failed)?,
            option,
            stdout_path,
            stderr_path,
            began: Instant::now(),
            time_limit: self.time_limit,
        })
    }

    /// Runs the `script` of an `option` to its end, whatever its exit code is.
    pub(super) async fn run(
        &self,
        option: &'static str,
        script: &str,
    ) -> Result<Finished, Failure> {
        let mut command = self.start(option, script)?;
        loop {
            match command.poll()? {
                Some(finished) => return Ok(finished),
                None => tokio::time::sleep(POLL).await,
            }
        }
    }
}

impl ShellCommand {
    /// Returns `None` while the command runs, and fails when its time is over.
    pub(super) fn poll(&mut self) -> Result<Option<Finished>, Failure> {
        let option = self.option;
        let took = self.began.elapsed();
        if let Some(status) = self.group.status() {
            let stdout = self.read(&self.stdout_path)?;
            let stderr = self.read(&self.stderr_path)?;
            return Ok(Some(Finished { option, status, stdout, stderr, took }));
        }
        if took > self.time_limit {
            let what = format!("the command of {option} has not ended after {}", duration(took));
            return Err(Failure::new(what)
                .next("it must end by itself. If it is only slow, raise --patience"));
        }
        Ok(None)
    }

    fn read(&self, path: &Path) -> Result<String, Failure> {
        let failed = || format!("cannot read the output of {}", self.option);
        let bytes = FileLimit::LISTS.read(path).doing(failed)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

impl Finished {
    /// Whether the shell has not found the program, or could not execute it.
    pub(super) fn could_not_start(&self) -> bool {
        matches!(self.status.code(), Some(126 | 127))
    }

    /// Returns the error for a command that should have succeeded.
    pub(super) fn failure(&self) -> Failure {
        let what = format!("the command of {} {}", self.option, how_it_ends(self.status));
        let errors = last_lines(&self.stderr);
        if errors.is_empty() {
            return Failure::new(what);
        }
        Failure::new(what).because(errors.join("\n        "))
    }
}
