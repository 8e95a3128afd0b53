//! The responses that last as long as a process: those for logs, `exec` and `wait`.
//!
//! Each follows the [`Output`] of its process, and sends the lines in Docker's frames.

use std::io;
use std::pin::pin;
use std::process::Stdio;

use futures_util::stream::{once, unfold};
use futures_util::{Stream, StreamExt};
use hyper::body::Bytes;
use hyper::header::HeaderValue;
use hyper::upgrade::OnUpgrade;
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio::net::unix::pipe;
use tokio::sync::watch;

use super::describe::time;
use crate::container::Container;
use crate::container::process::{Line, Output, OutputStream};
use crate::engine::Exec;
use crate::http::{
    Answer, Query, Request, Response, empty, no_body, peek_json, response, streamed,
};
use crate::real::upgraded;
use crate::task::{Task, detach};

/// Which lines a client gets, and in which form.
#[derive(Clone, Copy)]
struct LogOptions {
    has_stdout: bool,
    has_stderr: bool,
    /// Whether the response waits for more lines while the process runs.
    follows: bool,
    has_timestamps: bool,
    /// A terminal gets the plain text of both streams, without frames.
    is_terminal: bool,
}

impl LogOptions {
    fn frame(self, line: &Line) -> Bytes {
        let mut text = Vec::new();
        if self.has_timestamps {
            text.extend(time(line.at_ms).as_bytes());
            text.push(b' ');
        }
        text.extend_from_slice(&line.text);
        if self.is_terminal {
            return text.into();
        }
        let is_wanted = match line.stream {
            OutputStream::Stdout => self.has_stdout,
            OutputStream::Stderr => self.has_stderr,
        };
        if !is_wanted {
            return Bytes::new();
        }
        // A frame has the number of the stream, three zeros, the length and the text.
        let mut frame = vec![line.stream as u8, 0, 0, 0];
        frame.extend((text.len() as u32).to_be_bytes());
        frame.extend(text);
        frame.into()
    }

    fn content_type(self) -> &'static str {
        if self.is_terminal {
            "application/vnd.docker.raw-stream"
        } else {
            "application/vnd.docker.multiplexed-stream"
        }
    }
}

/// One client's position in the output of a process.
struct LogReader {
    output: watch::Receiver<Output>,
    next_line: usize,
    options: LogOptions,
}

impl LogReader {
    /// Returns `None` at the end of the response.
    async fn next_frame(&mut self) -> Option<Bytes> {
        let LogReader { next_line, options, .. } = *self;
        let need_not_wait = |output: &Output| {
            output.lines.len() > next_line || !output.state.is_running || !options.follows
        };
        let output = self.output.wait_for(need_not_wait).await.ok()?;
        let line = output.lines.get(next_line)?;
        self.next_line += 1;
        Some(options.frame(line))
    }

    fn into_frames(self) -> impl Stream<Item = Bytes> + Send {
        unfold(self, |mut reader| async move {
            let frame = reader.next_frame().await?;
            Some((frame, reader))
        })
    }
}

/// `GET /containers/ID/logs`
pub(super) fn logs(container: &Container, query: &Query) -> Response {
    let options = LogOptions {
        has_stdout: query.is_set("stdout"),
        has_stderr: query.is_set("stderr"),
        follows: query.is_set("follow"),
        has_timestamps: query.is_set("timestamps"),
        is_terminal: container.request["Tty"] == true,
    };
    let next_line = first_wanted_line(&container.output.borrow().lines, query);
    let reader = LogReader { output: container.output.subscribe(), next_line, options };
    response(200, options.content_type(), streamed(reader.into_frames()))
}

/// The index of the first line that both `since`, a time in seconds, and `tail` include.
fn first_wanted_line(lines: &[Line], query: &Query) -> usize {
    let since_ms = (query.get("since").parse().unwrap_or(0.0) * 1000.0) as u64;
    let first_since = lines.partition_point(|line| line.at_ms < since_ms);
    let tail = query.get("tail").parse().unwrap_or(usize::MAX);
    first_since.max(lines.len().saturating_sub(tail))
}

/// `POST /containers/ID/wait`. The head of the response is sent at once and its body at the
/// container's end, because clients start the container only when they have the head.
pub(super) fn wait(container: &Container) -> Response {
    let mut changes = container.output.subscribe();
    let body = async move {
        let has_ended =
            |output: &Output| !output.state.is_running && output.state.finished_ms.is_some();
        let exit_code = match changes.wait_for(has_ended).await {
            Ok(output) => output.state.exit_code,
            // The container was removed without having run.
            Err(_) => 0,
        };
        json!({ "StatusCode": exit_code }).to_string().into()
    };
    response(200, "application/json", streamed(once(body)))
}

/// `POST /exec/ID/start` runs the command. Its output is the body of the response, unless the client
/// asks for an upgrade of the connection, which then also carries the input.
pub(super) async fn start_exec(exec: &Exec, mut request: Request) -> Answer {
    let is_detached = peek_json(request.body_mut()).await["Detach"] == true;
    let options = LogOptions {
        has_stdout: exec.request["AttachStdout"] == true,
        has_stderr: exec.request["AttachStderr"] == true,
        follows: true,
        has_timestamps: false,
        is_terminal: exec.request["Tty"] == true,
    };
    let (input_reader, input_writer) = io::pipe()?;
    exec.container.wait_at_gate().await;
    let has_input = exec.request["AttachStdin"] == true;
    let input = if has_input { input_reader.into() } else { Stdio::null() };
    exec.container.exec(&exec.request, input, &exec.output)?;
    if is_detached {
        return empty(200);
    }
    let reader = LogReader { output: exec.output.subscribe(), next_line: 0, options };
    if !request.headers().contains_key("upgrade") {
        return Ok(response(200, options.content_type(), streamed(reader.into_frames())));
    }
    let input_writer = pipe::Sender::from_owned_fd(input_writer.into())?;
    detach(Box::pin(attach(hyper::upgrade::on(request), input_writer, reader)));
    let mut response = response(101, options.content_type(), no_body());
    response.headers_mut().insert("connection", HeaderValue::from_static("Upgrade"));
    response.headers_mut().insert("upgrade", HeaderValue::from_static("tcp"));
    Ok(response)
}

/// Joins a client's upgraded connection to the input and the output of a command, until that ends.
async fn attach(client: OnUpgrade, mut input: pipe::Sender, output: LogReader) {
    let Ok(client) = upgraded(client).await else { return };
    let (mut from_client, mut to_client) = tokio::io::split(client);
    let _copying_input = Task::spawn(async move {
        let _ = tokio::io::copy(&mut from_client, &mut input).await;
    });
    let mut frames = pin!(output.into_frames());
    while let Some(frame) = frames.next().await {
        if to_client.write_all(&frame).await.is_err() {
            break;
        }
    }
}
