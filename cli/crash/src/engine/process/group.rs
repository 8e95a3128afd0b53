//! This module runs a command in a process group of its own, which ends with kraft, even after
//! `kill -9`. Signals go to the whole group, because an application is often a script with children.
//!
//! A shell, the *keeper*, learns the group's number through a pipe, and kills the group when that
//! pipe closes. It learns the number just after the command's start. If kraft is killed between the two,
//! only the `sweeper` finds the application. The alternatives are worse: a shell that held the command back would
//! drop variables such as `a.b`, and in a group that exists before, `timeout` would leave it.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, ExitStatus, Stdio};

use kraft_local::cluster::Signal;
use kraft_output::Failure;
use rustix::io::Errno;
use rustix::process::{Pid, kill_process_group, test_kill_process_group};

use super::table;

const KEEPER: &str = r#"read group && { read _; kill -s KILL -- "-$group"; }"#;

/// A command with all its children. Dropping the group kills them.
pub(in crate::engine) struct ProcessGroup {
    /// The command's own process, whose pid is the number of the group.
    leader: Child,
    keeper: Child,
}

impl ProcessGroup {
    pub(in crate::engine) fn spawn(command: &mut Command) -> io::Result<ProcessGroup> {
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

    pub(super) fn number(&self) -> u32 {
        self.leader.id()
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
    pub(in crate::engine) fn status(&mut self) -> Option<ExitStatus> {
        self.leader.try_wait().ok()?
    }

    /// Returns the status of the leader, if its children have ended, too. A script ends at SIGTERM,
    /// while the program that it has started takes its time.
    pub(super) fn status_when_gone(&mut self) -> Option<ExitStatus> {
        let status = self.status()?;
        let group = Pid::from_child(&self.leader);
        // In a container, nobody may collect the orphans, so their group never ends.
        let has_only_zombies = || {
            table::read().is_ok_and(|all| all.iter().all(|process| process.group != self.number()))
        };
        let is_gone = test_kill_process_group(group).is_err() || has_only_zombies();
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
