//! The user's own engine, such as Docker or podman, which gets all that kraft does not stand in for.
//!
//! kraft is a proxy for it, so that one test can have a stand-in for Kafka and a real Postgres.
//! `discovery` finds its address. `ryuk` decides what kraft removes from it at the end.

mod discovery;
pub(crate) mod ryuk;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use hyper::StatusCode;
use hyper::client::conn::http1;
use hyper::upgrade::{self, OnUpgrade};
use hyper_util::rt::TokioIo;
use kraft_platform::connect_to;
use kraft_platform::stand_in::is_own_address;
use kraft_text::HostPort;
use serde_json::Value;
use tokio::net::UnixStream;
use tokio::time::timeout;

pub(crate) use self::discovery::variable;
use self::discovery::{Address, Candidate, USUAL_SOCKET};
use crate::http::{Answer, Body, Request, no_body, peek_json, received};
use crate::json::{elements, entries, text};
use crate::ports::{Dial, Stream, join, publish};
use crate::task::{Task, detach};

/// An engine that takes longer for a ping counts as absent.
const PING_LIMIT: Duration = Duration::from_secs(10);

pub(crate) struct RealEngine {
    address: Address,
    /// The host at which it publishes ports, unless that is this machine.
    remote_host: Option<String>,
    /// The ports of `localhost` that lead to the same ports of `remote_host`. They are needed because
    /// Testcontainers knows one host for all containers, and that of the stand-ins is `localhost`.
    forwarded_ports: RefCell<BTreeMap<u16, Vec<Task>>>,
}

impl RealEngine {
    /// Finds the first engine that answers. The error says why there is none.
    pub(crate) async fn find() -> Result<RealEngine, String> {
        let mut why = "neither DOCKER_HOST nor a context of Docker names one, and there is no /var/run/docker.sock".to_owned();
        for candidate in discovery::candidates() {
            let error = match timeout(PING_LIMIT, RealEngine::at(&candidate)).await {
                Ok(Ok(engine)) => return Ok(engine),
                Ok(Err(error)) => error,
                Err(elapsed) => elapsed.into(),
            };
            why = format!("the engine at {} cannot be used: {error}", candidate.url);
        }
        Err(why)
    }

    fn new(address: Address) -> RealEngine {
        RealEngine { address, remote_host: None, forwarded_ports: RefCell::default() }
    }

    /// A client of the engine at a socket, which may also be one of kraft's.
    pub(crate) fn at_socket(path: PathBuf) -> RealEngine {
        RealEngine::new(Address::Socket(path))
    }

    async fn at(candidate: &Candidate) -> io::Result<RealEngine> {
        let mut engine = RealEngine::new(Address::of(candidate)?);
        engine.call("GET", "/_ping", no_body()).await?;
        let host = engine.host_of_published_ports().await;
        engine.remote_host = host.filter(|host| !is_own_address(host));
        Ok(engine)
    }

    /// Finds the host as Testcontainers would without kraft. `None` means this machine.
    async fn host_of_published_ports(&self) -> Option<String> {
        if let Some(host) = variable("TESTCONTAINERS_HOST_OVERRIDE") {
            return Some(host);
        }
        if let Address::Tcp { host, .. } = &self.address {
            return Some(host.clone());
        }
        if !Path::new("/.dockerenv").exists() {
            return None;
        }
        // The tests run in a container that has its engine's socket. Its host name is its id, and
        // the engine's machine is the gateway of its network.
        let system = rustix::system::uname();
        let path = format!("/containers/{}/json", system.nodename().to_string_lossy());
        let own_container = self.call("GET", &path, no_body()).await.ok()?;
        let (_, network) = entries(&own_container["NetworkSettings"]["Networks"]).next()?;
        Some(text(&network["Gateway"]).to_owned())
    }

    /// The socket that containers mount to reach this engine. An engine in a virtual machine, such as
    /// Docker Desktop, has it at the usual place there.
    pub(crate) fn socket_for_containers(&self) -> String {
        if let Address::Socket(path) = &self.address
            && cfg!(target_os = "linux")
            && !path.ends_with("desktop/docker.sock")
        {
            return path.display().to_string();
        }
        USUAL_SOCKET.to_owned()
    }

    async fn connect(&self) -> io::Result<Stream> {
        match &self.address {
            Address::Socket(path) => Ok(Box::new(UnixStream::connect(path).await?)),
            Address::Tcp { host, port, tls } => {
                let plain = connect_to(&HostPort::new(host, *port).to_string()).await?;
                let Some(tls) = tls else { return Ok(Box::new(plain)) };
                let (secured, ..) = tls.secure(host, plain).await?;
                Ok(Box::new(secured))
            }
        }
    }

    /// Sends a request over a connection of its own.
    pub(crate) async fn send(&self, request: Request) -> Answer {
        let stream = self.connect().await.map_err(|error| cannot_ask(&error))?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|error| cannot_ask(&error))?;
        detach(Box::pin(async move {
            let _ = connection.with_upgrades().await;
        }));
        let response = sender.send_request(request).await.map_err(|error| cannot_ask(&error))?;
        Ok(response.map(received))
    }

    /// Passes a client's request on, and returns the engine's response.
    pub(crate) async fn forward(&self, mut request: Request) -> Answer {
        let client_upgrade = upgrade::on(&mut request);
        let mut response = self.send(request).await?;
        // For `exec` and `attach`, both connections stop being HTTP and carry a process's streams.
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            let engine_upgrade = upgrade::on(&mut response);
            detach(Box::pin(async move {
                if let Ok(client) = upgraded(client_upgrade).await {
                    join(client, Box::pin(upgraded(engine_upgrade))).await;
                }
            }));
        }
        Ok(response)
    }

    /// Sends a request of kraft's own, and returns the JSON of the response. A refusal is an error.
    pub(crate) async fn call(&self, method: &str, path: &str, body: Body) -> io::Result<Value> {
        let request = hyper::Request::builder()
            .method(method)
            .uri(path)
            .header("host", "localhost")
            .header("content-type", "application/json")
            .body(body)
            .map_err(io::Error::other)?;
        let mut response = Box::pin(self.forward(request)).await?;
        let body = peek_json(response.body_mut()).await;
        let status = response.status();
        if status.is_success() || status == StatusCode::NOT_MODIFIED {
            return Ok(body);
        }
        let kind =
            if status == StatusCode::NOT_FOUND { ErrorKind::NotFound } else { ErrorKind::Other };
        Err(io::Error::new(kind, body["message"].as_str().unwrap_or(status.as_str())))
    }

    /// Deletes what has this path in the API, unless the tests have done that.
    pub(crate) async fn remove(&self, path: &str) -> io::Result<()> {
        match self.call("DELETE", path, no_body()).await {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }

    /// Lets `localhost` have the published ports of a real container on another host. `inspected` is
    /// the answer to `docker inspect`, from which the client is about to learn these ports.
    pub(crate) fn forward_ports(&self, inspected: &Value) -> io::Result<()> {
        let Some(host) = &self.remote_host else { return Ok(()) };
        for (_, bindings) in entries(&inspected["NetworkSettings"]["Ports"]) {
            for binding in elements(bindings) {
                if let Ok(port) = text(&binding["HostPort"]).parse() {
                    self.forward_port(host, port)?;
                }
            }
        }
        Ok(())
    }

    fn forward_port(&self, host: &str, port: u16) -> io::Result<()> {
        let address = HostPort::new(host, port).to_string();
        let dial: Dial = Rc::new(move || Box::pin(connect_by_tcp(address.clone())));
        match publish(port, &dial) {
            Ok(tasks) => {
                self.forwarded_ports.borrow_mut().insert(port, tasks);
                Ok(())
            }
            // The port is forwarded already, or `host` is another name of this machine.
            Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(()),
            Err(error) => Err(error),
        }
    }
}

async fn connect_by_tcp(address: String) -> io::Result<Stream> {
    Ok(Box::new(connect_to(&address).await?))
}

/// Waits until HTTP has given up a connection, after the status 101.
pub(crate) async fn upgraded(upgrade: OnUpgrade) -> io::Result<Stream> {
    let connection = upgrade.await.map_err(io::Error::other)?;
    Ok(Box::new(TokioIo::new(connection)))
}

fn cannot_ask(error: &dyn Display) -> io::Error {
    io::Error::other(format!("kraft gets no answer from the engine: {error}"))
}
