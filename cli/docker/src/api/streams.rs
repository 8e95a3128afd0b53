//! Responses that last as long as a process: logs, `exec` and `wait`.

use std::io;
use std::pin::pin;
use std::process::Stdio;

use futures_util::stream::{once, unfold};
use futures_util::{Stream, StreamExt};
use hyper::body::Bytes;
use hyper::header::HeaderValue;
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio::net::unix::pipe;
use tokio::sync::watch;

use super::describe::time;
use crate::container::Container;
use crate::engine::Exec;
use crate::http::{Answer, Query, Request, Response, empty, response, streamed, value, whole};
use crate::ports::{Task, detach};
use crate::process::{Line, Output};
use crate::real::upgraded;

/// Which lines a client gets, and in which form.
#[derive(Clone, Copy)]
struct Reading {
    first: usize,
    /// The standard output, and the errors.
    streams: [bool; 2],
    follows: bool,
    has_times: bool,
    is_terminal: bool,
}

impl Reading {
    fn of(self, output: &watch::Sender<Output>) -> impl Stream<Item = Bytes> + Send + use<> {
        unfold((output.subscribe(), self.first), move |(mut output, next)| async move {
            let seen = output
                .wait_for(|it| it.lines.len() > next || !it.life.is_running || !self.follows)
                .await
                .ok()?;
            let frame = self.frame(seen.lines.get(next)?);
            drop(seen);
            Some((frame, (output, next + 1)))
        })
    }

    /// Without a terminal: the stream's number, three zeros, the length, the text.
    fn frame(self, line: &Line) -> Bytes {
        let time = if self.has_times { time(Some(line.at_ms)) + " " } else { String::new() };
        let text = [time.as_bytes(), &line.text].concat();
        match (self.is_terminal, self.streams[usize::from(line.stream) - 1]) {
            (true, _) => text.into(),
            (false, true) => {
                [&[line.stream, 0, 0, 0], &(text.len() as u32).to_be_bytes(), &text[..]]
                    .concat()
                    .into()
            }
            (false, false) => Bytes::new(),
        }
    }

    fn content_type(self) -> &'static str {
        if self.is_terminal {
            "application/vnd.docker.raw-stream"
        } else {
            "application/vnd.docker.multiplexed-stream"
        }
    }
}

pub(super) fn logs(container: &Container, query: &Query) -> Response {
    let since_ms = (query.get("since").parse().unwrap_or(0.0) * 1000.0) as u64;
    let first = {
        let lines = &container.output.borrow().lines;
        let tail = lines.len().saturating_sub(query.get("tail").parse().unwrap_or(usize::MAX));
        tail.max(lines.partition_point(|it| it.at_ms < since_ms))
    };
    let [output, errors, follows, has_times] =
        ["stdout", "stderr", "follow", "timestamps"].map(|it| query.is_set(it));
    let reading = Reading {
        first,
        streams: [output, errors],
        follows,
        has_times,
        is_terminal: container.request["Tty"] == true,
    };
    response(200, reading.content_type(), streamed(reading.of(&container.output)))
}

/// Clients start the container only when they have the head of this response.
pub(super) fn wait(container: &Container) -> Response {
    let mut output = container.output.subscribe();
    let code = async move {
        let ended =
            output.wait_for(|it| !it.life.is_running && it.life.finished_ms.is_some()).await;
        json!({ "StatusCode": ended.map_or(0, |it| it.life.exit_code) }).to_string().into()
    };
    response(200, "application/json", streamed(once(code)))
}

pub(super) async fn exec(exec: &Exec, mut request: Request) -> Answer {
    let is_detached = value(request.body_mut()).await["Detach"] == true;
    let [has_input, output, errors, is_terminal] =
        ["AttachStdin", "AttachStdout", "AttachStderr", "Tty"].map(|it| exec.request[it] == true);
    let reading = Reading {
        first: 0,
        streams: [output, errors],
        follows: true,
        has_times: false,
        is_terminal,
    };
    let (input, feed) = io::pipe()?;
    exec.container.pass_gate().await;
    exec.container.exec(
        &exec.request,
        if has_input { input.into() } else { Stdio::null() },
        &exec.output,
    )?;
    let frames = reading.of(&exec.output);
    if is_detached {
        return empty(200);
    } else if !request.headers().contains_key("upgrade") {
        return Ok(response(200, reading.content_type(), streamed(frames)));
    }
    let (client, mut feed) =
        (upgraded(hyper::upgrade::on(request)), pipe::Sender::from_owned_fd(feed.into())?);
    detach(Box::pin(async move {
        let Ok((mut from, mut to)) = client.await.map(tokio::io::split) else { return };
        let _input = Task::spawn(async move { drop(tokio::io::copy(&mut from, &mut feed).await) });
        let mut frames = pin!(frames);
        while let Some(frame) = frames.next().await
            && to.write_all(&frame).await.is_ok()
        {}
    }));
    let mut response = response(101, reading.content_type(), whole(""));
    response.headers_mut().insert("connection", HeaderValue::from_static("Upgrade"));
    response.headers_mut().insert("upgrade", HeaderValue::from_static("tcp"));
    Ok(response)
}
