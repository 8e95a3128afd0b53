//! Binds the listeners, and separates those of controllers and brokers.

use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use kraft_base::secure::sasl::Logins;
use kraft_config::{ListenerTls, NodeConfig};
use kraft_model::metadata::Endpoint;
use kraft_peer::{Links, PREFACE, PROTOCOL, connect};
use kraft_platform::Socket;
use kraft_protocol::{Backend, ConnectionLimits, Connections, Encryption, Listener, PeerStream};
use kraft_tls::Server;
use tokio::time::timeout;
use tracing::warn;

use super::NodeError;

/// A bound listener and its address.
pub(super) struct Bound {
    pub endpoint: Endpoint,
    pub socket: Socket,
}

/// The listeners that accept only kraft nodes.
pub(super) fn of_controller(config: &NodeConfig) -> impl Iterator<Item = &Endpoint> {
    config.listeners.iter().filter(|at| config.controller_listeners.contains(&at.listener))
}

/// The listeners for clients and brokers.
pub(super) fn of_broker(config: &NodeConfig) -> impl Iterator<Item = &Endpoint> {
    config.listeners.iter().filter(|at| !config.controller_listeners.contains(&at.listener))
}

/// Binds a listener. The error contains a hint for the most common causes.
pub(super) fn bind(endpoint: &Endpoint) -> Result<Bound, NodeError> {
    let host = if endpoint.host.is_empty() { "0.0.0.0" } else { &endpoint.host };
    let fault = |source: std::io::Error| NodeError::Bind {
        listener: endpoint.listener.clone(),
        host: host.to_owned(),
        port: endpoint.port,
        hint: hint(&source),
        source,
    };
    let socket = Socket::bind(host, endpoint.port).map_err(fault)?;
    let port = socket.local_addr().map_err(fault)?.port();
    Ok(Bound { endpoint: Endpoint { port, ..endpoint.clone() }, socket })
}

/// Binds the port of the HTTP service with this name.
pub(super) fn bind_http(name: &str, host: &str, port: u16) -> Result<Socket, NodeError> {
    let host = if host.is_empty() { "0.0.0.0" } else { host };
    let fault = |source| NodeError::Bind {
        listener: name.to_owned(),
        host: host.to_owned(),
        port,
        source,
        hint: "",
    };
    let socket = Socket::bind(host, port).map_err(fault)?;
    let port = socket.local_addr().map_err(fault)?.port();
    tracing::info!(listener = %name, %host, port, "listens for HTTP");
    Ok(socket)
}

fn hint(failure: &std::io::Error) -> &'static str {
    match failure.kind() {
        std::io::ErrorKind::AddrInUse => {
            ": another process listens there; stop it, or change `listeners`"
        }
        std::io::ErrorKind::PermissionDenied => ": ports below 1024 need privileges",
        std::io::ErrorKind::AddrNotAvailable => ": the address is not one of this machine",
        _ => "",
    }
}

/// The advertised listeners. If the configured port is 0, the system has chosen one.
pub(super) fn advertised(config: &NodeConfig, bound: &[Bound]) -> Vec<Endpoint> {
    let actual = |at: &Endpoint| bound.iter().find(|b| b.endpoint.listener == at.listener);
    let fill = |at: &Endpoint| match actual(at) {
        Some(bound) if at.port == 0 => Endpoint { port: bound.endpoint.port, ..at.clone() },
        _ => at.clone(),
    };
    config.advertised_listeners.iter().map(fill).collect()
}

/// How connections to a listener are encrypted. Its threads share the certificates.
pub(super) fn encryption(config: &NodeConfig, listener: &str) -> Result<Encryption, NodeError> {
    let fault = |source| NodeError::Tls { place: format!("listener {listener}"), source };
    let (server, principals) = match config.tls.get(listener).cloned() {
        Some(ListenerTls { settings, principals }) => {
            (Some(Server::new(settings).map_err(fault)?), principals)
        }
        None => Default::default(),
    };
    Ok(Encryption {
        peer_preface: PREFACE,
        peer_protocol: PROTOCOL,
        server: server.map(Arc::new),
        principals,
        // A guard knows the rule, too, and which probes are exempt.
        allow_plain_peers: config.allow_plaintext || config.peer_listeners.contains_key(listener),
        warned: Arc::default(),
    })
}

/// Serves a bound listener on this thread until the task is dropped. Without a backend it accepts
/// only peers.
pub(super) async fn serve(
    bound: Bound,
    (encryption, logins): (Encryption, Option<Logins>),
    backend: Option<Rc<dyn Backend>>,
    links: Links,
    connections: Connections,
    limits: ConnectionLimits,
) {
    let listener = Listener {
        name: bound.endpoint.listener.clone(),
        encryption,
        logins,
        faults: links.faults().clone(),
        backend,
        on_peer: move |stream, from: SocketAddr| match stream {
            PeerStream::Plain(stream) => {
                links.accept(stream, from.ip(), Bytes::from_static(&PREFACE));
            }
            PeerStream::Encrypted(opening) => links.accept_encrypted(opening, from.ip()),
        },
        connections,
        limits,
    };
    if let Err(error) = listener.run_with(bound.socket, kraft_rare_apis::handlers()).await {
        tracing::error!(listener = %bound.endpoint.listener, %error, "the listener has ended");
    }
}

/// Dials an advertised listener as a client would: an unreachable address is the most common reason
/// why clients hang.
pub(super) async fn check_advertised(endpoint: Endpoint) {
    let dialling = connect(&endpoint.host, endpoint.port);
    let problem = match timeout(Duration::from_secs(3), dialling).await {
        Ok(Ok(_)) => return,
        Ok(Err(error)) => error.to_string(),
        Err(_) => "no response in 3 s".to_owned(),
    };
    warn!(
        listener = %endpoint.listener, host = %endpoint.host, port = endpoint.port,
        "the advertised listener cannot be dialled from this machine ({problem}): \
         clients will be sent there; check advertised.listeners"
    );
}
