//! Where a broker serves the schema registry, how it is secured, and what the work on a schema may cost.

use std::time::Duration;

use kraft_text::HostPort;

use super::endpoint;
use super::listeners::{EXPOSED, Listeners};
use super::reader::Reader;

const LISTENER: &str = "schema.registry.listener";
const HOSTS: &str = "schema.registry.allowed.hosts";
const SECURITY: &str = "schema.registry.security.listener.name";

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RegistryConfig {
    /// The host and the port.
    pub listener: Option<(String, u16)>,
    /// Standard input is a listening socket, which all brokers share. No key sets it: only `kraft up` and `kraft run` do.
    pub has_shared_socket: bool,
    /// The listener whose TLS and logins apply.
    pub secured_like: String,
    /// `schema.registry.allowed.hosts`
    pub allowed_hosts: Vec<String>,
    /// `schema.worker.max.cpu.ms`
    pub worker_time: Duration,
    /// `schema.worker.max.memory.bytes`
    pub worker_memory_bytes: u64,
}

impl RegistryConfig {
    /// Whether its own listener is meant for this machine, or is that of a local cluster.
    pub fn is_local(&self) -> bool {
        self.has_shared_socket
            || self.listener.as_ref().is_some_and(|(host, _)| endpoint::is_loopback(host))
    }
}

pub(super) fn read(reader: &mut Reader, listeners: &Listeners) -> RegistryConfig {
    let of_clients = listeners.bound.iter().map(|it| &it.listener);
    let mut of_clients = of_clients.filter(|it| !listeners.controllers.contains(it));
    let is_encrypted = |name: &String| listeners.tls.contains_key(name);
    let secured_like = match reader.text(SECURITY) {
        Some(name) => {
            let found = of_clients.find(|it| it.eq_ignore_ascii_case(&name));
            if found.is_none() {
                reader.conflict(SECURITY, format!("{name} is no listener for clients"));
            }
            found
        }
        None => of_clients.min_by_key(|it| (!listeners.sasl.contains_key(*it), !is_encrypted(it))),
    };
    let listener = reader.text(LISTENER).and_then(|text| {
        let Ok(HostPort { host, port }) = text.parse() else {
            reader.conflict(LISTENER, format!("expected {}", endpoint::ADDRESS_FORM));
            return None;
        };
        let is_safe = secured_like.is_none_or(is_encrypted) || endpoint::is_loopback(&host);
        if !is_safe && !reader.flag("allow.plaintext") {
            reader.conflict(LISTENER, EXPOSED);
        }
        Some((host, port))
    });
    let secured_like = secured_like.cloned().unwrap_or_default();
    let is_name = |name: &str| !name.contains([':', '/']) && (name == "*" || !name.contains('*'));
    let allowed_hosts = reader.parsed(HOSTS, "a host's name without a port, or *", |name| {
        is_name(name).then(|| name.to_owned())
    });
    RegistryConfig {
        listener,
        has_shared_socket: false,
        secured_like,
        allowed_hosts,
        worker_time: reader.millis("schema.worker.max.cpu.ms"),
        worker_memory_bytes: reader.count("schema.worker.max.memory.bytes") as u64,
    }
}
