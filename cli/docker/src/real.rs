//! The user's own engine, such as Docker or podman, which gets all that kraft does not stand in for.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use hyper::StatusCode;
use hyper::client::conn::http1;
use hyper::upgrade::{self, OnUpgrade};
use hyper_util::rt::TokioIo;
use kraft_platform::stand_in::is_own_address;
use kraft_platform::{FileLimit, connect_to};
use serde_json::Value;
use tokio::net::UnixStream;

use crate::context;
use crate::http::{Answer, Body, Request, entries, received, text, value, whole};
use crate::ports::{Dial, Stream, Task, detach, join, publish};

/// An engine that takes longer for a ping counts as absent.
const PING_LIMIT: Duration = Duration::from_secs(10);

pub(crate) struct RealEngine {
    address: Address,
    /// Where it publishes ports, unless that is `localhost`.
    host: Option<String>,
    /// Testcontainers knows one host for all containers. So these ports of `localhost` lead to those of `host`.
    forwarded: RefCell<BTreeMap<u16, Vec<Task>>>,
}

enum Address {
    Socket(PathBuf),
    Tcp { host: String, port: String, tls: Option<kraft_tls::Client> },
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|it| !it.is_empty())
}

impl RealEngine {
    /// That of `DOCKER_HOST`, that of Docker's context, or one at the places where Testcontainers looks. The error says why there is none.
    pub(crate) async fn find() -> Result<RealEngine, String> {
        let in_dir = |name, file| variable(name).map(|dir| format!("{dir}/{file}"));
        let usual = [
            Some("/var/run/docker.sock".to_owned()),
            in_dir("XDG_RUNTIME_DIR", "docker.sock"),
            in_dir("HOME", ".docker/run/docker.sock"),
            in_dir("HOME", ".docker/desktop/docker.sock"),
        ];
        let usual = usual
            .into_iter()
            .flatten()
            .filter(|it| Path::new(it).exists())
            .map(|it| format!("unix://{it}"));
        let usual = context::current_socket(variable).into_iter().chain(usual);
        let mut why = "DOCKER_HOST is not set, and there is no /var/run/docker.sock".to_owned();
        for url in variable("DOCKER_HOST").map_or_else(|| usual.collect(), |url| vec![url]) {
            match tokio::time::timeout(PING_LIMIT, RealEngine::at(&url))
                .await
                .map_err(io::Error::from)
                .flatten()
            {
                Ok(engine) => return Ok(engine),
                Err(error) => why = format!("the engine at {url} cannot be used: {error}"),
            }
        }
        Err(why)
    }

    async fn at(url: &str) -> io::Result<RealEngine> {
        let address = match url.split_once("://") {
            Some(("unix", path)) => Address::Socket(path.into()),
            Some(("tcp" | "http" | "https", address)) => {
                let (host, port) =
                    address.trim_end_matches('/').rsplit_once(':').unwrap_or((address, "2375"));
                let tls = variable("DOCKER_TLS_VERIFY")
                    .filter(|it| it != "0")
                    .map(|_| tls_client())
                    .transpose()?;
                Address::Tcp { host: host.to_owned(), port: port.to_owned(), tls }
            }
            _ => return Err(io::Error::other("kraft supports only unix:// and tcp://")),
        };
        let mut engine = RealEngine { address, host: None, forwarded: RefCell::default() };
        engine.call("GET", "/_ping", whole("")).await?;
        let host = match (variable("TESTCONTAINERS_HOST_OVERRIDE"), &engine.address) {
            (Some(host), _) => host,
            (None, Address::Tcp { host, .. }) => host.clone(),
            // The tests run in a container that has its engine's socket.
            (None, Address::Socket(_)) if Path::new("/.dockerenv").exists() => {
                let own = format!(
                    "/containers/{}/json",
                    rustix::system::uname().nodename().to_string_lossy()
                );
                let own = engine.call("GET", &own, whole("")).await.unwrap_or_default();
                entries(&own["NetworkSettings"]["Networks"])
                    .next()
                    .map_or("", |it| text(&it.1["Gateway"]))
                    .to_owned()
            }
            (None, Address::Socket(_)) => String::new(),
        };
        engine.host = Some(host).filter(|it| !is_own_address(it));
        Ok(engine)
    }

    /// The socket that containers mount to reach it. An engine in a virtual machine has it at the usual place there.
    pub(crate) fn socket_for_containers(&self) -> String {
        match &self.address {
            Address::Socket(path)
                if cfg!(target_os = "linux") && !path.ends_with("desktop/docker.sock") =>
            {
                path.display().to_string()
            }
            _ => "/var/run/docker.sock".to_owned(),
        }
    }

    async fn connect(&self) -> io::Result<Stream> {
        Ok(match &self.address {
            Address::Socket(path) => Box::new(UnixStream::connect(path).await?),
            Address::Tcp { host, port, tls } => {
                match (connect_to(&format!("{host}:{port}")).await?, tls) {
                    (plain, Some(tls)) => Box::new(tls.secure(host, plain).await?.0),
                    (plain, None) => Box::new(plain),
                }
            }
        })
    }

    /// Passes a request on, with the streams of `exec` and `attach`.
    pub(crate) async fn forward(&self, mut request: Request) -> Answer {
        let failed = |error: &dyn std::fmt::Display| {
            io::Error::other(format!("kraft cannot ask the real engine: {error}"))
        };
        let stream = self.connect().await.map_err(|it| failed(&it))?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(|it| failed(&it))?;
        detach(Box::pin(async move { drop(connection.with_upgrades().await) }));
        let client = upgrade::on(&mut request);
        let mut response = sender.send_request(request).await.map_err(|it| failed(&it))?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            let engine = upgrade::on(&mut response);
            detach(Box::pin(async move {
                if let Ok(client) = upgraded(client).await {
                    join(client, Box::pin(upgraded(engine))).await;
                }
            }));
        }
        Ok(response.map(received))
    }

    /// A request of kraft's own. A refusal is an error.
    pub(crate) async fn call(&self, method: &str, path: &str, body: Body) -> io::Result<Value> {
        let request =
            hyper::Request::builder().method(method).uri(path).header("host", "localhost");
        let request = request
            .header("content-type", "application/json")
            .body(body)
            .map_err(io::Error::other)?;
        let mut response = Box::pin(self.forward(request)).await?;
        let body = value(response.body_mut()).await;
        match response.status() {
            status if status.is_success() => Ok(body),
            status => {
                let is_missing = status == StatusCode::NOT_FOUND;
                let kind = if is_missing { io::ErrorKind::NotFound } else { io::ErrorKind::Other };
                Err(io::Error::new(kind, format!("{status}: {}", text(&body["message"]))))
            }
        }
    }

    /// Lets `localhost` have the ports in the description of a real container.
    pub(crate) fn forward_ports(&self, inspected: &Value) -> io::Result<()> {
        let Some(host) = &self.host else { return Ok(()) };
        let bindings = entries(&inspected["NetworkSettings"]["Ports"])
            .filter_map(|it| it.1.as_array())
            .flatten();
        for port in bindings.filter_map(|it| text(&it["HostPort"]).parse().ok()) {
            let address = format!("{host}:{port}");
            let dial: Dial = Rc::new(move || {
                let address = address.clone();
                Box::pin(async move { Ok(Box::new(connect_to(&address).await?) as Stream) })
            });
            match publish(port, &dial) {
                Ok(tasks) => _ = self.forwarded.borrow_mut().insert(port, tasks),
                // It is forwarded already, or `host` is another name of this machine.
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

pub(crate) async fn upgraded(upgrade: OnUpgrade) -> io::Result<Stream> {
    Ok(Box::new(TokioIo::new(upgrade.await.map_err(io::Error::other)?)))
}

fn tls_client() -> io::Result<kraft_tls::Client> {
    let dir = variable("DOCKER_CERT_PATH")
        .or(variable("HOME").map(|home| home + "/.docker"))
        .unwrap_or_default();
    let read = |name| {
        FileLimit::SETTINGS
            .read_to_string(Path::new(&dir).join(name))
            .map_err(|error| io::Error::other(format!("{dir}/{name}: {error}")))
    };
    let keys = BTreeMap::from([
        ("ssl.truststore.type", "PEM".to_owned()),
        ("ssl.truststore.certificates", read("ca.pem")?),
        ("ssl.keystore.type", "PEM".to_owned()),
        ("ssl.keystore.certificate.chain", read("cert.pem")?),
        ("ssl.keystore.key", read("key.pem")?),
    ]);
    let client =
        kraft_tls::Settings::read(&|key| keys.get(key).cloned()).and_then(kraft_tls::Client::new);
    client.map_err(|error| io::Error::other(format!("the certificates in {dir}: {error}")))
}
