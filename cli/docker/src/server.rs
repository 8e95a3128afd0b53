//! Serves the engine at its sockets, and leads the command of the tests there.
//!
//! There are two sockets in a temporary directory: one for Docker's clients, and one at which the
//! nodes of containers report. The stand-ins have their directories beside them.

use std::ffi::OsString;
use std::fs::{self, DirBuilder};
use std::io;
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
use tokio::sync::oneshot;

use crate::clusters::{self, Clusters, NewCluster};
use crate::container::Launcher;
use crate::engine::Engine;
use crate::real::ryuk::{self, Ryuk};
use crate::real::{RealEngine, variable};
use crate::task::detach;
use crate::{api, http};

const SOCKET: &str = "docker.sock";
/// Testcontainers mounts the socket that this variable names into containers that need an engine.
const SOCKET_TO_MOUNT: &str = "TESTCONTAINERS_DOCKER_SOCKET_OVERRIDE";

/// The options of `kraft run` that concern containers.
pub struct Options<'a> {
    /// The path of this program.
    pub program: &'a Path,
    /// The command of the tests, with its arguments.
    pub command: &'a [OsString],
    /// Keys and values for every node's configuration. They replace those of its container.
    pub settings: &'a [(String, String)],
    /// Images that go to the real engine, although kraft could stand in for them.
    pub real_images: &'a [String],
    /// This is called with each cluster that the tests start. It must not block. `kraft run`
    /// gives one only if it must fill the clusters, observe them or break them.
    pub on_cluster: Option<Box<dyn Fn(NewCluster)>>,
}

/// A running engine.
///
/// Dropping it deletes the data. If this process is killed, the stand-ins end by themselves, and a
/// supervisor deletes the data.
pub struct DockerApi {
    engine: Rc<Engine>,
}

impl DockerApi {
    /// Serves the API until the [`tokio::task::LocalSet`] of this task ends.
    pub async fn start(options: Options<'_>) -> Result<DockerApi, Failure> {
        let supervisor = Background::temporary(options.program, false)?;
        let dir = supervisor.dir();
        let failed = || format!("cannot serve Docker's API in '{}'", dir.display());
        // Whoever reaches the socket also reaches the real engine, so only its owner may.
        DirBuilder::new().mode(0o700).create(dir).doing(failed)?;
        let mut variables = Vec::new();
        for (key, value) in options.settings {
            variables.push((variable_of_key(key), value.clone()));
        }
        let launcher = Launcher {
            program: options.program.to_owned(),
            lifeline: supervisor.lifeline().doing(failed)?,
            variables,
        };
        let engine = Engine::new(
            dir.to_owned(),
            launcher,
            RealEngine::find().await,
            options.real_images.to_vec(),
            options.on_cluster.map(Clusters::new),
            Ryuk::of_user(options.command),
        );
        let api = DockerApi { engine: Rc::new(engine) };
        api.listen().doing(failed)?;
        Ok(api)
    }

    fn listen(&self) -> io::Result<()> {
        let clients = UnixListener::bind(self.engine.dir.join(SOCKET))?;
        detach(Box::pin(serve_clients(clients, Rc::clone(&self.engine))));
        // A node reports only if this socket exists.
        if self.engine.clusters.is_some() {
            let nodes = UnixListener::bind(self.engine.dir.join(clusters::SOCKET))?;
            detach(Box::pin(serve_nodes(nodes, Rc::clone(&self.engine))));
        }
        Ok(())
    }

    /// Sets the variables by which the command's Testcontainers uses this engine. They also switch
    /// off its own containers for checks and for cleaning up, which would need a real engine.
    pub fn offer_to(&self, command: &mut Command) {
        let socket = self.engine.dir.join(SOCKET);
        command.env("DOCKER_HOST", format!("unix://{}", socket.display()));
        command.envs([
            (ryuk::DISABLED, "true"),
            ("TESTCONTAINERS_CHECKS_DISABLE", "true"),
            ("TESTCONTAINERS_HOST_OVERRIDE", "localhost"),
            ("TESTCONTAINERS_CONNECTION_MODE", "docker_host"),
        ]);
        // These would lead clients past this engine.
        for name in ["DOCKER_CONTEXT", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH", "TC_HOST"] {
            command.env_remove(name);
        }
        if let Ok(real) = &self.engine.real
            && variable(SOCKET_TO_MOUNT).is_none()
        {
            command.env(SOCKET_TO_MOUNT, real.socket_for_containers());
        }
    }

    /// Whether the command has created a stand-in.
    pub fn has_stood_in(&self) -> bool {
        self.engine.has_stood_in()
    }

    /// Removes all stand-ins, and what Testcontainers has left in the real engine.
    pub async fn remove_containers(&self) {
        self.engine.remove_all().await;
    }
}

impl Drop for DockerApi {
    fn drop(&mut self) {
        // If this fails, the supervisor tries again.
        let _ = fs::remove_dir_all(&self.engine.dir);
    }
}

async fn serve_clients(listener: UnixListener, engine: Rc<Engine>) {
    let answer = async move |request: hyper::Request<Incoming>, _: &SocketAddr| {
        let engine = Rc::clone(&engine);
        let (sender, response) = oneshot::channel();
        // Each request has a task of its own, so that a container is not left half stopped if the
        // client goes away.
        detach(Box::pin(async move {
            let response = api::answer(&engine, request.map(http::received)).await;
            let _ = sender.send(response);
        }));
        response.await.unwrap_or_else(|_| http::refusal(500, "kraft run is ending"))
    };
    kraft_base::http::serve("Docker's API", None, async || listener.accept().await, answer).await;
}

async fn serve_nodes(listener: UnixListener, engine: Rc<Engine>) {
    while let Ok((node, _)) = listener.accept().await {
        let engine = Rc::clone(&engine);
        detach(Box::pin(async move {
            if let Err(failure) = engine.serve_node(node).await {
                notice(&failure.to_string());
            }
        }));
    }
}
