//! `kraft run --docker-api`: Testcontainers finds this engine by `DOCKER_HOST`. Containers of Kafka, Redpanda, ZooKeeper and
//! the schema registry become processes of kraft, the *stand-ins*. All others go to the user's real engine.
//!
//! ```text
//!   the tests ──▶ api ──▶ engine ──▶ container ──▶ shell ──▶ kraft node, kraft kafka-topics, ...
//!                  │                     ▲                      │
//!                  ▼                     │                      ▼
//!                 real ──▶ Docker ──▶ relay                  clusters: topics, report, chaos
//! ```
//!
//! A stand-in needs no namespaces and no root. Its processes get their files, ports and names from
//! `kraft_platform::stand_in`, so they run with the configuration that the test has written.

#![warn(unreachable_pub)]

mod api;
mod clusters;
mod container;
mod context;
mod engine;
mod files;
mod health;
mod http;
mod image;
mod networks;
mod node;
mod ports;
mod process;
mod real;
mod relay;
mod ryuk;
mod shell;

use std::ffi::OsString;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::process::Command;
use std::rc::Rc;

use hyper::body::Incoming;
use kraft_config::variable_of_key;
use kraft_local::cluster::Background;
use kraft_output::{Context, Failure, notice};
use tokio::net::UnixListener;
use tokio::net::unix::SocketAddr;

pub use self::clusters::{NewCluster, enlist};
pub use self::process::exit_code;
pub use self::relay::run as run_relay;
pub use self::shell::run as run_shell;

use self::clusters::Clusters;
use self::container::Program;
use self::engine::Engine;
use self::ports::detach;
use self::real::{RealEngine, variable};
use self::ryuk::Ryuk;

const SOCKET: &str = "docker.sock";

pub struct Options<'a> {
    /// This program.
    pub program: &'a Path,
    /// The command of the tests, with its arguments.
    pub command: &'a [OsString],
    /// Keys of every node's configuration, which replace those of its container.
    pub settings: &'a [(String, String)],
    /// Images that go to the real engine, although kraft could stand in for them.
    pub real_images: &'a [String],
    /// Gets each cluster. It must not block.
    pub on_cluster: Option<Box<dyn Fn(NewCluster)>>,
}

/// Dropping it deletes the data. If this process is killed, the stand-ins end, and a supervisor deletes it.
pub struct DockerApi(Rc<Engine>);

impl DockerApi {
    /// Serves the API until the [`tokio::task::LocalSet`] of this task ends.
    pub async fn start(options: Options<'_>) -> Result<DockerApi, Failure> {
        let supervisor = Background::temporary(options.program, false)?;
        let dir = supervisor.dir();
        let failed = || format!("cannot serve Docker's API in '{}'", dir.display());
        // Whoever reaches the socket also reaches the real engine.
        DirBuilder::new().mode(0o700).create(dir).doing(failed)?;
        let variables = options
            .settings
            .iter()
            .map(|(key, value)| (variable_of_key(key), value.clone()))
            .collect();
        let program = Program {
            path: options.program.to_owned(),
            lifeline: supervisor.lifeline().doing(failed)?,
            variables,
        };
        let api = DockerApi(Rc::new(Engine {
            dir: dir.to_owned(),
            program: Rc::new(program),
            real: RealEngine::find().await,
            real_images: options.real_images.to_vec(),
            clusters: options.on_cluster.map(Clusters::new),
            networks: Default::default(),
            containers: Default::default(),
            execs: Default::default(),
            free_ports: Default::default(),
            has_stood_in: Default::default(),
            ryuk: Ryuk::of_user(options.command),
            leftovers: Default::default(),
        }));
        api.listen().doing(failed).map(|()| api)
    }

    fn listen(&self) -> std::io::Result<()> {
        let DockerApi(engine) = self;
        detach(Box::pin(serve_clients(
            UnixListener::bind(engine.dir.join(SOCKET))?,
            Rc::clone(engine),
        )));
        if engine.clusters.is_some() {
            detach(Box::pin(serve_nodes(
                UnixListener::bind(engine.dir.join(clusters::SOCKET))?,
                Rc::clone(engine),
            )));
        }
        Ok(())
    }

    /// Lets the command's Testcontainers use this engine, without containers of their own for checks and for cleaning up.
    pub fn offer_to(&self, command: &mut Command) {
        const MOUNTED: &str = "TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE";
        command.env("DOCKER_HOST", format!("unix://{}", self.0.dir.join(SOCKET).display())).envs([
            (ryuk::DISABLED, "true"),
            ("TESTCONTAINERS_CHECKS_DISABLE", "true"),
            ("TESTCONTAINERS_HOST_OVERRIDE", "localhost"),
            ("TESTCONTAINERS_CONNECTION_MODE", "docker_host"),
        ]);
        for name in ["DOCKER_CONTEXT", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH", "TC_HOST"] {
            command.env_remove(name);
        }
        if let (Ok(real), None) = (&self.0.real, variable(MOUNTED)) {
            command.env(MOUNTED, real.socket_for_containers());
        }
    }

    /// Whether the command has created a stand-in.
    pub fn has_stood_in(&self) -> bool {
        self.0.has_stood_in.get()
    }

    /// Removes all stand-ins, and what Testcontainers has left in the real engine.
    pub async fn remove_containers(&self) {
        self.0.end().await;
    }
}

impl Drop for DockerApi {
    fn drop(&mut self) {
        // The supervisor tries again.
        let _ = std::fs::remove_dir_all(&self.0.dir);
    }
}

/// Whether this process runs in a stand-in, whose data need not outlast the machine.
pub fn is_stand_in() -> bool {
    kraft_platform::stand_in::StandIn::of_this_process().is_some()
}

async fn serve_clients(listener: UnixListener, engine: Rc<Engine>) {
    let answer = async move |request: hyper::Request<Incoming>, _: &SocketAddr| {
        // In a task of its own, so that a container is not left half stopped if the client goes away.
        let ((sender, response), engine) = (tokio::sync::oneshot::channel(), Rc::clone(&engine));
        detach(Box::pin(async move {
            drop(sender.send(api::answer(&engine, request.map(http::received)).await))
        }));
        response.await.unwrap_or_else(|_| http::refusal(500, "kraft run is ending"))
    };
    kraft_base::http::serve("Docker's API", None, async || listener.accept().await, answer).await;
}

async fn serve_nodes(listener: UnixListener, engine: Rc<Engine>) {
    while let Ok((node, _)) = listener.accept().await {
        let engine = Rc::clone(&engine);
        detach(Box::pin(async move {
            engine.attend(node).await.unwrap_or_else(|failure| notice(&failure.to_string()))
        }));
    }
}
