//! A command in a process group of its own, which ends with this process, even after `kill -9`.
//!
//! A shell, the *keeper*, learns the group's number through a pipe, and kills the group when that pipe closes.
//! It learns it just after the command's start, so a `kill -9` between the two leaves the command running. A shell that
//! held the command back would drop variables such as `a.b`; in a group that exists before, `timeout` would leave it.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use kraft_formats::input::FileLimit;
use kraft_local::cluster::Signal;
use kraft_local::target::REMOTE_VARIABLES;
use kraft_output::{Context, Failure, duration};
use rustix::io::Errno;
use rustix::process::{Pid, kill_process_group, test_kill_process_group};

const KEEPER: &str = r#"read group && { read _; kill -s KILL -- "-$group"; }"#;
const POLL: Duration = Duration::from_millis(2);
/// The lines of a process's output that a finding shows, and their characters.
const LAST_LINES: usize = 8;
const LINE: usize = 240;

/// Dropping it kills all its processes.
pub(super) struct ProcessGroup {
    leader: Child,
    keeper: Child,
}

/// What all commands of a scenario have.
pub(super) struct Environment {
    pub dir: PathBuf,
    pub variables: Vec<(&'static str, String)>,
    /// For a shell command.
    pub limit: Duration,
}

/// A shell command that has been started.
pub(super) struct Shell {
    group: ProcessGroup,
    option: &'static str,
    files: [PathBuf; 2],
    began: Instant,
    limit: Duration,
}

/// What a shell command has printed.
pub(super) struct Printed {
    pub status: ExitStatus,
    pub output: String,
    pub errors: String,
    pub took: Duration,
}

impl ProcessGroup {
    pub(super) fn spawn(command: &mut Command) -> io::Result<ProcessGroup> {
        let mut keeper = Command::new("/bin/sh");
        keeper.args(["-c", KEEPER]).process_group(0);
        let mut keeper =
            keeper.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
        let leader = command.process_group(0).spawn().inspect_err(|_| drop(keeper.wait()))?;
        let group = ProcessGroup { leader, keeper };
        let number = format!("{}\n", group.leader.id());
        group.keeper.stdin.iter().try_for_each(|mut pipe| pipe.write_all(number.as_bytes()))?;
        Ok(group)
    }

    pub(super) fn signal(&mut self, signal: Signal) -> Result<(), Failure> {
        let sent = kill_process_group(Pid::from_child(&self.leader), signal);
        // It also fails if all have ended, on macOS with the same error.
        if sent != Err(Errno::PERM) || self.status().is_some() {
            return Ok(());
        }
        let what = format!("cannot send a signal to the application, pid {}", self.leader.id());
        Err(Failure::new(what)
            .because(Errno::PERM)
            .next("end it yourself, and run it as your own user"))
    }

    /// That of the first process, if it has ended.
    pub(super) fn status(&mut self) -> Option<ExitStatus> {
        self.leader.try_wait().ok()?
    }

    /// A script ends at SIGTERM, while the program that it has started takes its time.
    pub(super) fn is_gone(&mut self) -> bool {
        let group = Pid::from_child(&self.leader);
        self.status().is_some()
            && (test_kill_process_group(group).is_err() || has_only_zombies(group))
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // The trial has reported a refusal, if it needed the signal.
        drop(self.signal(Signal::KILL));
        // The group's number may soon be another one's.
        drop((self.keeper.kill(), self.keeper.wait()));
        drop(self.leader.kill().and_then(|()| self.leader.wait()));
    }
}

/// In a container, nobody may collect the orphans. False without `/proc`.
fn has_only_zombies(group: Pid) -> bool {
    let number = group.as_raw_nonzero().to_string();
    let is_living_member = |stat: String| {
        let fields =
            Vec::from_iter(stat.rsplit(')').next().unwrap_or_default().split_whitespace().take(3));
        matches!(fields[..], [state, _, of] if state != "Z" && of == number)
    };
    fs::read_dir("/proc").is_ok_and(|all| {
        !all.flatten()
            .filter_map(|it| fs::read_to_string(it.path().join("stat")).ok())
            .any(is_living_member)
    })
}

impl Environment {
    pub(super) fn command(&self, program: impl AsRef<std::ffi::OsStr>) -> Command {
        let mut command = Command::new(program);
        REMOTE_VARIABLES.iter().for_each(|name| _ = command.env_remove(name));
        command.envs(self.variables.iter().cloned());
        command
    }

    /// Starts the command of an option, such as `--reset`.
    pub(super) fn shell(&self, option: &'static str, script: &str) -> Result<Shell, Failure> {
        let failed = || format!("cannot run the command of {option}");
        let files =
            ["out", "err"].map(|ending| self.dir.join(format!("{}.{ending}", &option[2..])));
        let mut command = self.command("/bin/sh");
        command.args(["-c", script]).stdin(Stdio::null());
        command
            .stdout(File::create(&files[0]).doing(failed)?)
            .stderr(File::create(&files[1]).doing(failed)?);
        let group = ProcessGroup::spawn(&mut command).doing(failed)?;
        Ok(Shell { group, option, files, began: Instant::now(), limit: self.limit })
    }
}

impl Shell {
    /// `None` while it runs.
    pub(super) fn result(&mut self) -> Result<Option<Printed>, Failure> {
        let (option, took) = (self.option, self.began.elapsed());
        let Some(status) = self.group.status() else {
            let late = || {
                Failure::new(format!(
                    "the command of {option} has not ended after {}",
                    duration(took)
                ))
                .next("it must end by itself. If it is only slow, raise --patience")
            };
            return if took > self.limit { Err(late()) } else { Ok(None) };
        };
        let read = |path| {
            FileLimit::LISTS.read(path).doing(|| format!("cannot read the output of {option}"))
        };
        let [output, errors] = [read(&self.files[0])?, read(&self.files[1])?]
            .map(|it| String::from_utf8_lossy(&it).into_owned());
        Ok(Some(Printed { status, output, errors, took }))
    }

    pub(super) async fn wait(mut self) -> Result<Printed, Failure> {
        loop {
            match self.result()? {
                Some(printed) => return Ok(printed),
                None => tokio::time::sleep(POLL).await,
            }
        }
    }
}

impl Printed {
    pub(super) fn failure(&self, option: &str) -> Failure {
        let failure = Failure::new(format!("the command of {option} {}", ending(self.status)));
        match last_lines(&self.errors).join("\n        ") {
            nothing if nothing.is_empty() => failure,
            errors => failure.because(errors),
        }
    }
}

/// Completes "it ...".
pub(super) fn ending(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("exits with code {code}"),
        (_, signal) => format!("dies of signal {}", signal.unwrap_or_default()),
    }
}

pub(super) fn last_lines(text: &str) -> Vec<String> {
    // The frames of a Java exception would hide its message.
    let is_frame = |line: &str| line.starts_with("\tat ") || line.starts_with("\t... ");
    let mut lines = Vec::from_iter(text.lines().filter(|it| {
        !it.trim().is_empty() && !is_frame(it) && !it.starts_with("Picked up JAVA_TOOL")
    }));
    lines.dedup();
    lines[lines.len().saturating_sub(LAST_LINES)..]
        .iter()
        .map(|it| it.chars().take(LINE).collect())
        .collect()
}

pub(super) fn last_lines_of(file: &Path) -> Vec<String> {
    use io::{Read, Seek, SeekFrom};
    let mut end = Vec::new();
    let read = File::open(file).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(64 << 10)))?;
        file.read_to_end(&mut end)
    });
    read.map_or(Vec::new(), |_| last_lines(&String::from_utf8_lossy(&end)))
}
