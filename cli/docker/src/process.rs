//! A process of a container, and its output.

use std::io::{self, BufRead, BufReader, PipeReader};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitStatus};
use std::thread;

use hyper::body::Bytes;
use kraft_formats::moment::now_ms;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::sync::watch;

/// What a container or an `exec` has written.
///
/// Other threads change it. Borrowing it twice is a deadlock if one of them comes in between, so copy its [`Life`] out.
#[derive(Default)]
pub(crate) struct Output {
    pub lines: Vec<Line>,
    pub life: Life,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Life {
    pub is_running: bool,
    pub exit_code: i32,
    pub started_ms: Option<u64>,
    pub finished_ms: Option<u64>,
}

pub(crate) struct Line {
    /// 1 or 2.
    pub stream: u8,
    pub at_ms: u64,
    pub text: Bytes,
}

/// Starts a command, which runs until the last process has closed its output. If it `leads` a group of processes, these end with it.
pub(crate) fn spawn(
    mut command: Command,
    output: &watch::Sender<Output>,
    leads: bool,
) -> io::Result<Pid> {
    let (first, second) = (io::pipe()?, io::pipe()?);
    let started_ms = Some(now_ms());
    let mut child = command.stdout(first.1).stderr(second.1).spawn()?;
    output
        .send_modify(|it| it.life = Life { is_running: true, exit_code: 0, started_ms, ..it.life });
    let readers = [(1, first.0), (2, second.0)].map(|(stream, pipe)| {
        let output = output.clone();
        thread::spawn(move || collect(stream, pipe, &output))
    });
    let (pid, output) = (Pid::from_child(&child), output.clone());
    thread::spawn(move || {
        let status = child.wait();
        // After SIGTERM, a node takes its time.
        if leads && !status.as_ref().is_ok_and(|it| it.signal() == Some(Signal::TERM.as_raw())) {
            let _ = kill_process_group(pid, Signal::KILL);
        }
        readers.into_iter().for_each(|reader| drop(reader.join()));
        let (exit_code, finished_ms) = (status.map_or(1, exit_code), Some(now_ms()));
        output.send_modify(|it| {
            it.life = Life { is_running: false, exit_code, started_ms, finished_ms }
        });
    });
    Ok(pid)
}

fn collect(stream: u8, pipe: PipeReader, output: &watch::Sender<Output>) {
    let (mut pipe, mut text) = (BufReader::new(pipe), Vec::new());
    while let Ok(1..) = pipe.read_until(b'\n', &mut text) {
        output.send_modify(|it| {
            it.lines.push(Line { stream, at_ms: now_ms(), text: std::mem::take(&mut text).into() })
        });
    }
}

/// Waits for the end, and returns the exit code.
pub(crate) async fn ended(output: &watch::Sender<Output>) -> i32 {
    output.subscribe().wait_for(|it| !it.life.is_running).await.map_or(1, |it| it.life.exit_code)
}

/// After a signal it is 128 and the signal's number, as in a shell.
pub fn exit_code(status: ExitStatus) -> i32 {
    status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(1)
}
