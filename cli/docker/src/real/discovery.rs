//! Finds the address of the real engine, where Docker's client and Testcontainers look for it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use kraft_config::{parse_properties, read_properties};
use kraft_platform::FileLimit;
use kraft_text::HostPort;
use serde_json::Value;

use crate::home::Home;
use crate::json::text;

pub(super) const USUAL_SOCKET: &str = "/var/run/docker.sock";
/// The sockets of rootless Docker, of Docker Desktop and of podman, each in the directory that a variable names.
const USER_SOCKETS: [(&str, &str); 4] = [
    ("XDG_RUNTIME_DIR", "docker.sock"),
    ("HOME", ".docker/run/docker.sock"),
    ("HOME", ".docker/desktop/docker.sock"),
    ("XDG_RUNTIME_DIR", "podman/podman.sock"),
];
const DEFAULT_PORT: u16 = 2375;

pub(super) enum Address {
    Socket(PathBuf),
    Tcp { host: String, port: u16, tls: Option<kraft_tls::Client> },
}

/// A place at which an engine may be.
pub(super) struct Candidate {
    /// It has the form of `DOCKER_HOST`.
    pub url: String,
    /// The directory of the certificates, if the engine needs TLS.
    certificates: Option<PathBuf>,
}

impl Address {
    pub(super) fn of(candidate: &Candidate) -> io::Result<Address> {
        match candidate.url.split_once("://") {
            Some(("unix", path)) => Ok(Address::Socket(path.into())),
            Some(("tcp" | "http" | "https", address)) => {
                let address =
                    HostPort::with_default_port(address.trim_end_matches('/'), DEFAULT_PORT);
                let HostPort { host, port } = address.map_err(io::Error::other)?;
                let tls = candidate.certificates.as_deref().map(tls_client).transpose()?;
                Ok(Address::Tcp { host, port, tls })
            }
            _ => Err(io::Error::other("kraft supports only unix:// and tcp://")),
        }
    }
}

/// A variable of this process. As for Docker's client, an empty one counts as not set.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The places to try, in order: only `DOCKER_HOST` if that is set, and otherwise those in the settings of Testcontainers
/// and of Docker, and the usual sockets. Any of these may name the engine of `kraft up --docker-api`, which is left out.
pub(super) fn candidates() -> Vec<Candidate> {
    let own_url = Home::of_docker_api().map(|home| home.docker_host()).unwrap_or_default();
    let properties = testcontainers_properties().unwrap_or_default();
    let setting = |name: &str, key: &str| variable(name).or_else(|| properties.get(key).cloned());
    let mut certificates = None;
    if setting("DOCKER_TLS_VERIFY", "docker.tls.verify").is_some_and(|verify| verify != "0") {
        let named = setting("DOCKER_CERT_PATH", "docker.cert.path");
        certificates = named.or_else(|| named_or_docker_dir("DOCKER_CONFIG")).map(PathBuf::from);
    }
    let at = |url: String| Candidate { url, certificates: certificates.clone() };
    if let Some(url) = variable("DOCKER_HOST").filter(|url| *url != own_url) {
        return vec![at(url)];
    }
    let mut candidates = Vec::new();
    for key in ["tc.host", "docker.host"] {
        candidates.extend(properties.get(key).cloned().map(at));
    }
    candidates.extend(current_context());
    let mut sockets = vec![USUAL_SOCKET.to_owned()];
    for (name, file) in USER_SOCKETS {
        sockets.extend(variable(name).map(|dir| format!("{dir}/{file}")));
    }
    sockets.push(format!("/run/user/{}/docker.sock", rustix::process::getuid().as_raw()));
    sockets.retain(|socket| Path::new(socket).exists());
    candidates.extend(sockets.iter().map(|socket| at(format!("unix://{socket}"))));
    candidates.retain(|candidate| candidate.url != own_url);
    candidates
}

/// The settings in `~/.testcontainers.properties`. Returns `None` if there is a file that cannot be read.
pub(super) fn testcontainers_properties() -> Option<BTreeMap<String, String>> {
    let file = std::env::home_dir().unwrap_or_default().join(".testcontainers.properties");
    match read_properties(&file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Some(BTreeMap::new()),
        text => Some(parse_properties(&text.ok()?).ok()?.into_iter().collect()),
    }
}

/// Docker's current context, by which programs such as Colima name their engine.
fn current_context() -> Option<Candidate> {
    let dir = PathBuf::from(named_or_docker_dir("DOCKER_CONFIG")?);
    let name = match variable("DOCKER_CONTEXT") {
        Some(name) => name,
        None => read_json(&dir.join("config.json"))?["currentContext"].as_str()?.to_owned(),
    };
    for folder in dir.join("contexts/meta").read_dir().ok()?.flatten() {
        if let Some(context) = read_json(&folder.path().join("meta.json"))
            && context["Name"] == name
        {
            let url = text(&context["Endpoints"]["docker"]["Host"]).to_owned();
            let certificates = dir.join("contexts/tls").join(folder.file_name()).join("docker");
            return Some(Candidate {
                url,
                certificates: certificates.exists().then_some(certificates),
            });
        }
    }
    None
}

/// The directory that a variable names, or else `~/.docker`.
fn named_or_docker_dir(name: &str) -> Option<String> {
    match variable(name) {
        Some(dir) => Some(dir),
        None => Some(variable("HOME")? + "/.docker"),
    }
}

fn read_json(file: &Path) -> Option<Value> {
    let json = FileLimit::SETTINGS.read_to_string(file).ok()?;
    serde_json::from_str(&json).ok()
}

/// A client with the certificates of Docker's own client. `kraft_tls` takes them as Kafka's keys.
fn tls_client(certificates: &Path) -> io::Result<kraft_tls::Client> {
    let dir = certificates.display();
    let read = |name| {
        FileLimit::SETTINGS
            .read_to_string(certificates.join(name))
            .map_err(|error| io::Error::other(format!("{dir}/{name}: {error}")))
    };
    let mut keys = BTreeMap::new();
    keys.insert("ssl.truststore.type", "PEM".to_owned());
    keys.insert("ssl.truststore.certificates", read("ca.pem")?);
    keys.insert("ssl.keystore.type", "PEM".to_owned());
    keys.insert("ssl.keystore.certificate.chain", read("cert.pem")?);
    keys.insert("ssl.keystore.key", read("key.pem")?);
    kraft_tls::Settings::read(&|key| keys.get(key).cloned())
        .and_then(kraft_tls::Client::new)
        .map_err(|error| io::Error::other(format!("the certificates in {dir}: {error}")))
}
