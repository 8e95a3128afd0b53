//! This module runs a command in a process group of its own, which ends with kraft, even after
//! `kill -9`. Signals go to the whole group, because an application is often a script with children.
//!
//! A shell, the *keeper*, learns the group's number through a pipe, and kills the group when that
//! pipe closes. It learns the number just after the command's start, so a `kill -9` between the two
//! leaves the command running. The alternatives are worse: a shell that held the command back would
//! drop variables such as `a.b`, and in a group that exists before, `timeout` would leave it.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

use kraft_local::cluster::Signal;
use kraft_output::Failure;
use rustix::io::Errno;
use rustix::process::{Pid, kill_process_group, test_kill_process_group};

const KEEPER: &str = r#"read group && { read _; kill -s KILL -- "-$group"; }"#;
/// A finding shows so many lines of a process's output, and so many characters of each.
const SHOWN_LINES: usize = 8;
const SHOWN_CHARACTERS: usize = 240;
/// These lines are looked for in so many bytes at the end of a log.
const TAIL_BYTES: u64 = 64 << 10;

/// A command with all its children. Dropping the group kills them.
pub(super) struct ProcessGroup {
    /// The command's own process, whose pid is the number of the group.
    leader: Child,
    keeper: Child,
}

impl ProcessGroup {
    pub(super) fn spawn(command: &mut Command) -> io::Result<ProcessGroup> {
        let mut keeper = Command::new("/bin/sh")
            .args(["-c", KEEPER])
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()?;
        let leader = match command.process_group(0).spawn() {
            Ok(leader) => leader,
            Err(error) => {
                // Waiting closes the pipe, at which the keeper ends.
                drop(keeper.wait());
                return Err(error);
            }
        };
        let mut group = ProcessGroup { leader, keeper };
        let number = format!("{}\n", group.leader.id());
        if let Some(pipe) = &mut group.keeper.stdin {
            pipe.write_all(number.as_bytes())?;
        }
        Ok(group)
    }

    /// Sends a signal to all its processes. Fails if they run as another user.
    pub(super) fn signal(&mut self, signal: Signal) -> Result<(), Failure> {
        let sent = kill_process_group(Pid::from_child(&self.leader), signal);
        // The call also fails if all have ended, on macOS with the same error.
        if sent != Err(Errno::PERM) || self.status().is_some() {
            return Ok(());
        }
        let what = format!("cannot send a signal to the application, pid {}", self.leader.id());
        Err(Failure::new(what)
            .because(Errno::PERM)
            .next("end it yourself, and run it as your own user"))
    }

    /// Returns the status of the leader, if it has ended.
    pub(super) fn status(&mut self) -> Option<ExitStatus> {
        self.leader.try_wait().ok()?
    }

    /// Returns the status of the leader, if its children have ended, too. A script ends at SIGTERM,
    /// while the program that it has started takes its time.
    pub(super) fn status_when_gone(&mut self) -> Option<ExitStatus> {
        let status = self.status()?;
        let group = Pid::from_child(&self.leader);
        let is_gone = test_kill_process_group(group).is_err() || has_only_zombies(group);
        is_gone.then_some(status)
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // The trial has reported a refusal, if it needed the signal.
        drop(self.signal(Signal::KILL));
        // The keeper must not kill the group later, when its number may be another one's.
        drop(self.keeper.kill());
        drop(self.keeper.wait());
        if self.leader.kill().is_ok() {
            drop(self.leader.wait());
        }
    }
}

/// In a container, nobody may collect the orphans, so their group never ends. Without `/proc` this
/// returns false.
fn has_only_zombies(group: Pid) -> bool {
    let Ok(processes) = fs::read_dir("/proc") else { return false };
    let number = group.as_raw_nonzero().to_string();
    for process in processes.flatten() {
        let Ok(stat) = fs::read_to_string(process.path().join("stat")) else { continue };
        // The name of the program comes first, in parentheses, and may contain spaces.
        let after_name = stat.rsplit(')').next().unwrap_or_default();
        let fields: Vec<&str> = after_name.split_whitespace().take(3).collect();
        if let [state, _parent, its_group] = fields[..]
            && its_group == number
            && state != "Z"
        {
            return false;
        }
    }
    true
}

/// Returns the end of a sentence about a process, such as "exits with code 1".
pub(super) fn how_it_ends(status: ExitStatus) -> String {
    match status.code() {
        Some(code) => format!("exits with code {code}"),
        None => format!("dies of signal {}", status.signal().unwrap_or_default()),
    }
}

/// Returns the last lines of a process's output that may say why it has failed.
pub(super) fn last_lines(text: &str) -> Vec<String> {
    let mut lines: Vec<&str> = text.lines().filter(|line| !is_noise(line)).collect();
    lines.dedup();
    let last = &lines[lines.len().saturating_sub(SHOWN_LINES)..];
    last.iter().map(|line| line.chars().take(SHOWN_CHARACTERS).collect()).collect()
}

/// The frames of a Java exception would hide its message, and kraft itself has set the options of
/// which a JVM tells.
fn is_noise(line: &str) -> bool {
    let is_frame = line.starts_with("\tat ") || line.starts_with("\t... ");
    line.trim().is_empty() || is_frame || line.starts_with("Picked up JAVA_TOOL")
}

/// Returns the [`last_lines`] of a log, or none if it cannot be read.
pub(super) fn last_lines_of(log: &Path) -> Vec<String> {
    match read_tail(log) {
        Ok(tail) => last_lines(&String::from_utf8_lossy(&tail)),
        Err(_) => Vec::new(),
    }
}

fn read_tail(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail)?;
    Ok(tail)
}
