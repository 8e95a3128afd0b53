//! Finds the address of the real engine, where Docker's client and Testcontainers look for it.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use kraft_platform::FileLimit;
use serde_json::Value;

use crate::json::text;

pub(super) const USUAL_SOCKET: &str = "/var/run/docker.sock";
/// The sockets of rootless Docker and of Docker Desktop, each in the directory that a variable names.
const USER_SOCKETS: [(&str, &str); 3] = [
    ("XDG_RUNTIME_DIR", "docker.sock"),
    ("HOME", ".docker/run/docker.sock"),
    ("HOME", ".docker/desktop/docker.sock"),
];
const DEFAULT_PORT: &str = "2375";

pub(super) enum Address {
    Socket(PathBuf),
    Tcp { host: String, port: String, tls: Option<kraft_tls::Client> },
}

impl Address {
    /// Reads a value of `DOCKER_HOST`.
    pub(super) fn parse(url: &str) -> io::Result<Address> {
        match url.split_once("://") {
            Some(("unix", path)) => Ok(Address::Socket(path.into())),
            Some(("tcp" | "http" | "https", address)) => {
                let with_port = address.trim_end_matches('/').rsplit_once(':');
                let (host, port) = with_port.unwrap_or((address, DEFAULT_PORT));
                let has_tls = variable("DOCKER_TLS_VERIFY").is_some_and(|verify| verify != "0");
                let tls = if has_tls { Some(tls_client()?) } else { None };
                Ok(Address::Tcp { host: host.to_owned(), port: port.to_owned(), tls })
            }
            _ => Err(io::Error::other("kraft supports only unix:// and tcp://")),
        }
    }
}

/// A variable of this process. As for Docker's client, an empty one counts as not set.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// The addresses to try, in order: only `DOCKER_HOST` if that is set, and otherwise the socket of
/// Docker's current context and those at the usual places.
pub(super) fn candidate_urls() -> Vec<String> {
    if let Some(url) = variable("DOCKER_HOST") {
        return vec![url];
    }
    let mut sockets = vec![USUAL_SOCKET.to_owned()];
    for (name, file) in USER_SOCKETS {
        if let Some(dir) = variable(name) {
            sockets.push(format!("{dir}/{file}"));
        }
    }
    let mut urls = Vec::new();
    // Tests do not go to a remote engine unless `DOCKER_HOST` names it.
    if let Some(url) = url_of_current_context()
        && url.starts_with("unix://")
    {
        urls.push(url);
    }
    for socket in sockets {
        if Path::new(&socket).exists() {
            urls.push(format!("unix://{socket}"));
        }
    }
    urls
}

/// The address in Docker's current context, by which programs such as Colima name their engine.
fn url_of_current_context() -> Option<String> {
    let dir = PathBuf::from(named_or_docker_dir("DOCKER_CONFIG")?);
    let name = match variable("DOCKER_CONTEXT") {
        Some(name) => name,
        None => read_json(&dir.join("config.json"))?["currentContext"].as_str()?.to_owned(),
    };
    for folder in dir.join("contexts/meta").read_dir().ok()?.flatten() {
        if let Some(context) = read_json(&folder.path().join("meta.json"))
            && context["Name"] == name
        {
            return Some(text(&context["Endpoints"]["docker"]["Host"]).to_owned());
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
fn tls_client() -> io::Result<kraft_tls::Client> {
    let dir = named_or_docker_dir("DOCKER_CERT_PATH").unwrap_or_default();
    let read = |name| {
        FileLimit::SETTINGS
            .read_to_string(Path::new(&dir).join(name))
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
