//! The requests of `kraft compose` to the engine of its project.

use std::io::{self, Read, Write};

use futures_util::future::try_join_all;
use http_body_util::BodyExt;
use kraft_output::{Context, Failure, line, stdout_failed};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use super::request::SERVICE_LABEL;
use crate::container::process::OutputStream;
use crate::container::spec::{ExecSpec, Words};
use crate::home::Home;
use crate::http::{Response, no_body, whole};
use crate::json::text;
use crate::overview::Overview;
use crate::real::{RealEngine, upgraded};
use crate::task::Task;

/// A frame of output begins with its stream, three zeros, and its length.
const FRAME_HEAD: usize = 8;

/// It must be used in a [`tokio::task::LocalSet`].
pub struct Client {
    pub(super) home: Home,
    engine: RealEngine,
}

#[derive(Clone, Copy)]
pub struct LogOptions<'a> {
    pub follows: bool,
    pub has_timestamps: bool,
    pub has_prefix: bool,
    /// A number of lines, or `all`.
    pub tail: &'a str,
}

/// A command for a running container.
pub struct Exec<'a> {
    pub command: &'a [String],
    /// Each is `NAME=value`.
    pub variables: &'a [String],
    pub working_dir: Option<&'a str>,
    pub reads_input: bool,
}

pub(super) fn service_of(container: &Overview) -> &str {
    container.labels.get(SERVICE_LABEL).map_or("", String::as_str)
}

fn cannot_ask() -> String {
    "cannot ask the project's engine".to_owned()
}

impl Client {
    pub fn of(home: &Home) -> Client {
        Client { home: home.clone(), engine: RealEngine::at_socket(home.socket()) }
    }

    pub(super) async fn call(&self, method: &str, path: &str, body: &Value) -> io::Result<Value> {
        self.engine.call(method, path, whole(body.to_string())).await
    }

    /// The containers of these services, or of all, in the order of their creation.
    pub(super) async fn containers(&self, services: &[String]) -> Result<Vec<Overview>, Failure> {
        let listed = self.call("GET", "/kraft/containers", &Value::Null).await.doing(cannot_ask)?;
        let mut containers: Vec<Overview> = serde_json::from_value(listed).map_err(|error| {
            Failure::new(cannot_ask())
                .because(error)
                .next("if another version of kraft has started it, run 'kraft compose down'")
        })?;
        let known = Vec::from_iter(containers.iter().map(service_of));
        if let Some(unknown) = services.iter().find(|service| !known.contains(&service.as_str())) {
            return Err(Failure::new(format!("kraft has no container of a service '{unknown}'"))
                .next(format!("it has started {}", known.join(", "))));
        }
        containers.retain(|container| {
            services.is_empty() || services.iter().any(|name| name == service_of(container))
        });
        Ok(containers)
    }

    /// Whether something like `git clean` has deleted the directory by which other commands find a cluster.
    pub async fn has_lost_cluster_dir(&self) -> Result<bool, Failure> {
        let containers = self.containers(&[]).await?;
        Ok(containers.iter().flat_map(|container| &container.node).any(|node| node.has_lost_dir))
    }

    /// Stops each container before those that it depends on. SIGKILL follows SIGTERM after `seconds`.
    pub async fn stop(&self, services: &[String], seconds: u32) -> Result<(), Failure> {
        for container in self.containers(services).await?.iter().rev() {
            let path = format!("/containers/{}/stop?t={seconds}", container.id);
            self.call("POST", &path, &Value::Null).await.doing(cannot_ask)?;
        }
        Ok(())
    }

    /// The names of the services that have containers: these, or all.
    pub async fn services(&self, services: &[String]) -> Result<Vec<String>, Failure> {
        Ok(self
            .containers(services)
            .await?
            .iter()
            .map(|container| service_of(container).to_owned())
            .collect())
    }

    async fn stream(&self, request: hyper::http::request::Builder) -> Result<Response, Failure> {
        let request = request.body(no_body()).map_err(io::Error::other).doing(cannot_ask)?;
        self.engine.send(request).await.doing(cannot_ask)
    }

    pub async fn print_logs(
        &self,
        services: &[String],
        options: LogOptions<'_>,
    ) -> Result<(), Failure> {
        let containers = self.containers(services).await?;
        let width =
            containers.iter().map(|container| service_of(container).len()).max().unwrap_or(0);
        let logs = containers.iter().map(|container| self.print_log(container, width, options));
        if options.follows {
            return try_join_all(logs).await.map(drop);
        }
        for log in logs {
            log.await?;
        }
        Ok(())
    }

    async fn print_log(
        &self,
        container: &Overview,
        width: usize,
        options: LogOptions<'_>,
    ) -> Result<(), Failure> {
        let LogOptions { follows, has_timestamps, has_prefix, tail } = options;
        let prefix =
            if has_prefix { format!("{:width$} | ", service_of(container)) } else { String::new() };
        let path = format!(
            "/containers/{}/logs?stdout=1&stderr=1&follow={follows}&timestamps={has_timestamps}&tail={tail}",
            container.id
        );
        let mut body = self.stream(hyper::Request::get(path)).await?.into_body();
        let mut received = Vec::new();
        while let Some(Ok(part)) = body.frame().await {
            received.extend(part.into_data().unwrap_or_default());
            while let Ok((_, text)) = read_frame(&mut &received[..]).await {
                received.drain(..FRAME_HEAD + text.len());
                line(&format!(
                    "{prefix}{}",
                    String::from_utf8_lossy(&text).trim_end_matches('\n')
                ))?;
            }
        }
        Ok(())
    }

    /// Runs a command in the first container of a service, with the streams of this process. Returns its exit code.
    pub async fn exec(&self, service: &str, exec: &Exec<'_>) -> Result<u8, Failure> {
        let containers = self.containers(&[service.to_owned()]).await?;
        self.exec_in(&containers[0], exec).await
    }

    pub(super) async fn exec_in(
        &self,
        container: &Overview,
        exec: &Exec<'_>,
    ) -> Result<u8, Failure> {
        let failed = || format!("cannot run a command in service '{}'", service_of(container));
        let request = json!(ExecSpec {
            cmd: Words(exec.command.to_vec()),
            env: exec.variables.to_vec(),
            working_dir: exec.working_dir.unwrap_or_default().to_owned(),
            attach_stdin: exec.reads_input,
            attach_stdout: true,
            attach_stderr: true,
            tty: false,
        });
        let created =
            self.call("POST", &format!("/containers/{}/exec", container.id), &request).await;
        let path = format!("/exec/{}", text(&created.doing(failed)?["Id"]));
        let start = hyper::Request::post(format!("{path}/start")).header("upgrade", "tcp");
        let response = self.stream(start).await?;
        let connection = upgraded(hyper::upgrade::on(response)).await.doing(failed)?;
        let (mut output, mut input) = tokio::io::split(connection);
        let _copying_input = exec.reads_input.then(|| {
            Task::spawn(async move {
                let mut parts = standard_input();
                while let Some(part) = parts.recv().await
                    && input.write_all(&part).await.is_ok()
                {}
                let _ = input.shutdown().await;
            })
        });
        while let Ok((stream, text)) = read_frame(&mut output).await {
            let written = match stream == OutputStream::Stderr as u8 {
                true => io::stderr().write_all(&text),
                false => io::stdout().write_all(&text),
            };
            written.map_err(stdout_failed)?;
        }
        let ended = self.call("GET", &format!("{path}/json"), &Value::Null).await.doing(failed)?;
        Ok(ended["ExitCode"].as_u64().map_or(1, |code| code as u8))
    }
}

/// Returns the number of the stream, and the text.
async fn read_frame(frames: &mut (impl AsyncRead + Unpin)) -> io::Result<(u8, Vec<u8>)> {
    let [stream, ..] = frames.read_u32().await?.to_be_bytes();
    let mut text = vec![0; frames.read_u32().await? as usize];
    frames.read_exact(&mut text).await?;
    Ok((stream, text))
}

/// A thread of its own reads it, because such a read cannot be cancelled.
fn standard_input() -> mpsc::Receiver<Vec<u8>> {
    let (sender, parts) = mpsc::channel(1);
    std::thread::spawn(move || {
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(length @ 1..) = io::stdin().read(&mut buffer)
            && sender.blocking_send(buffer[..length].to_vec()).is_ok()
        {}
    });
    parts
}
