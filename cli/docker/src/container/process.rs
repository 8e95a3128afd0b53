//! Starts a process of a container, and collects its output and its exit code.
//!
//! Three threads do that for each process: one for each stream, and one that waits for its end. They
//! write to a `watch` channel, so that any number of requests can follow the log.

use std::io::{self, BufRead, BufReader, PipeReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, ExitStatus};
use std::thread::{self, JoinHandle};

use hyper::body::Bytes;
use kraft_formats::moment::now_ms;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::sync::watch;

/// What a container or an `exec` has written, and whether it still runs.
///
/// Other threads change it. Borrowing it twice is a deadlock if one of them comes in between, so
/// copy its [`RunState`] out.
#[derive(Default)]
pub(crate) struct Output {
    /// The lines of both streams, also those from before a restart.
    pub lines: Vec<Line>,
    pub state: RunState,
    /// Whether its container is removed, so that nothing more will happen.
    pub is_removed: bool,
}

/// So many lines are shown from the log of a container that has failed.
const LAST_LINES: usize = 8;

impl Output {
    /// What it has written since its last start.
    pub(crate) fn text(&self) -> String {
        let lines = &self.lines[self.state.first_line..];
        lines.iter().map(|line| String::from_utf8_lossy(&line.text)).collect()
    }

    /// The end of the log. Each line is indented, and has a line break before it.
    pub(crate) fn last_lines(&self) -> String {
        let mut text = String::new();
        for line in &self.lines[self.lines.len().saturating_sub(LAST_LINES)..] {
            text += "\n  ";
            text += String::from_utf8_lossy(&line.text).trim_end();
        }
        text
    }

    /// Whether the run with this number is over, or will never begin.
    pub(crate) fn has_finished(&self, run: u32) -> bool {
        self.is_removed || self.state.runs - u32::from(self.state.is_running) >= run
    }
}

#[derive(Clone, Copy, Default)]
pub(crate) struct RunState {
    pub is_running: bool,
    pub exit_code: i32,
    /// How often it has started.
    pub runs: u32,
    /// The index of the first line since the last start.
    first_line: usize,
    /// The time of the last start, if there was one.
    pub started_ms: Option<u64>,
    /// The time of the last end. As in Docker, it stays after a restart.
    pub finished_ms: Option<u64>,
}

impl RunState {
    /// The number of the present run, or else of the next one.
    pub(crate) fn present_or_next_run(self) -> u32 {
        self.runs + u32::from(!self.is_running)
    }
}

pub(crate) struct Line {
    pub stream: OutputStream,
    pub at_ms: u64,
    /// The text includes its line break.
    pub text: Bytes,
}

/// The numbers are those in the frames of Docker's logs.
#[derive(Clone, Copy)]
pub(crate) enum OutputStream {
    Stdout = 1,
    Stderr = 2,
}

/// What a process is to its container.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Role {
    /// It leads the process group, and all other processes end with it.
    First,
    Exec,
}

/// Starts a command. It counts as running until the last of its children has closed its output.
pub(super) fn spawn(
    mut command: Command,
    output: &watch::Sender<Output>,
    role: Role,
) -> io::Result<Pid> {
    let (stdout_reader, stdout_writer) = io::pipe()?;
    let (stderr_reader, stderr_writer) = io::pipe()?;
    let started_ms = Some(now_ms());
    let child = command.stdout(stdout_writer).stderr(stderr_writer).spawn()?;
    output.send_modify(|output| {
        output.state = RunState {
            is_running: true,
            exit_code: 0,
            runs: output.state.runs + 1,
            first_line: output.lines.len(),
            started_ms,
            ..output.state
        };
    });
    let collectors = [
        collect_lines(OutputStream::Stdout, stdout_reader, output.clone()),
        collect_lines(OutputStream::Stderr, stderr_reader, output.clone()),
    ];
    let pid = Pid::from_child(&child);
    let output = output.clone();
    thread::spawn(move || {
        let exit_code = wait_for_child(child, role);
        for collector in collectors {
            let _ = collector.join();
        }
        let finished_ms = Some(now_ms());
        output.send_modify(|output| {
            output.state = RunState { is_running: false, exit_code, finished_ms, ..output.state };
        });
    });
    Ok(pid)
}

fn collect_lines(
    stream: OutputStream,
    pipe: PipeReader,
    output: watch::Sender<Output>,
) -> JoinHandle<()> {
    thread::spawn(move || {
        let mut pipe = BufReader::new(pipe);
        let mut text = Vec::new();
        while let Ok(1..) = pipe.read_until(b'\n', &mut text) {
            let text = std::mem::take(&mut text).into();
            // The time is taken under the lock, so that the lines of both streams are in its order.
            output.send_modify(|output| output.lines.push(Line { stream, at_ms: now_ms(), text }));
        }
    })
}

/// Returns the exit code of a process. If it was the first of its container, the others are killed.
fn wait_for_child(mut child: Child, role: Role) -> i32 {
    let pid = Pid::from_child(&child);
    let status = child.wait().ok();
    // SIGTERM ends the shell at once, but the node needs time for its orderly stop.
    let is_stopping = status.and_then(|status| status.signal()) == Some(Signal::TERM.as_raw());
    if role == Role::First && !is_stopping {
        let _ = kill_process_group(pid, Signal::KILL);
    }
    status.map_or(1, exit_code)
}

/// Waits until the process does not run, and returns its exit code.
pub(crate) async fn wait_for_exit(output: &watch::Sender<Output>) -> i32 {
    let mut changes = output.subscribe();
    match changes.wait_for(|output| !output.state.is_running).await {
        Ok(output) => output.state.exit_code,
        Err(_) => 1,
    }
}

/// The exit code as a shell reports it: after a signal, that is 128 and the signal's number.
pub fn exit_code(status: ExitStatus) -> i32 {
    match (status.code(), status.signal()) {
        (Some(code), _) => code,
        (None, Some(signal)) => 128 + signal,
        (None, None) => 1,
    }
}
