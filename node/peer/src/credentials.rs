//! Certificates of nodes: `kraft://CLUSTER/node/ID` is among the names of each. They have an authority
//! of their own, because one for everything would make every client a node.

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use kraft_config::PeerTls;
use kraft_model::{ClusterId, NodeId};
use kraft_platform::Connection;
use kraft_tls::{
    Accepted, Client, Facts, Invalid, Opening, Server, Settings, StoreLocation, facts,
};

/// The protocol inside of TLS. It keeps nodes apart from clients that connect to the same listener.
pub const PROTOCOL: &[u8] = b"kraft-peer/1";

/// The protocol of a node that wants the listener's own TLS instead.
pub(super) const LOGIN_PROTOCOL: &[u8] = b"kraft-peer-login/1";

/// The certificate with which this node identifies itself, and the authority by which it checks others.
#[derive(Clone)]
pub struct Credentials(Arc<Both>);

struct Both {
    server: Server,
    client: Client,
    /// While a cluster changes to certificates, some nodes have none yet. These are the ones that have
    /// refused the last handshake. The next attempt does without.
    plain: Option<Mutex<BTreeSet<NodeId>>>,
}

/// A peer's certificate.
pub(crate) struct Certificate(Facts);

impl Credentials {
    /// # Errors
    /// If a file cannot be used.
    pub fn load(files: &PeerTls) -> Result<Credentials, Invalid> {
        let PeerTls { ca, certificate, key, is_optional } = files.clone();
        let [ca, certificate, key] = [ca, certificate, key].map(StoreLocation::File);
        let settings = Settings::mutual(ca, certificate, key, PROTOCOL);
        let (server, client) = (Server::new(settings.clone())?, Client::new(settings)?);
        let plain = is_optional.then(Mutex::default);
        Ok(Credentials(Arc::new(Both { server, client, plain })))
    }

    /// Reads the files again if they have changed.
    ///
    /// # Errors
    /// Why the new files are not used.
    pub fn reload(&self) -> Result<bool, String> {
        Ok(self.0.server.reload()? | self.0.client.reload()?)
    }

    /// Whether nodes without certificates are accepted, too.
    pub(crate) fn are_optional(&self) -> bool {
        self.0.plain.is_some()
    }

    pub fn certificate(&self) -> Option<Facts> {
        self.0.server.certificate()
    }

    /// Whether the attempt to reach `peer` that begins now does without them.
    pub(super) fn are_left_out(&self, peer: NodeId) -> bool {
        self.0.plain.as_ref().is_some_and(|plain| lock(plain).remove(&peer))
    }

    /// Encrypts a connection that this node has dialled to reach `peer`. If it is `None`, any
    /// node of the cluster may answer.
    pub(super) async fn dial(
        &self,
        stream: Connection,
        cluster: ClusterId,
        peer: Option<NodeId>,
    ) -> io::Result<Connection> {
        if peer.is_some_and(|peer| self.are_left_out(peer)) {
            return Ok(stream);
        }
        let name = session_name(stream.peer_addr()?);
        let secured = self.0.client.secure(&name, stream).await;
        if let (Err(_), Some(plain), Some(peer)) = (&secured, &self.0.plain, peer) {
            lock(plain).insert(peer);
        }
        let (stream, certificate) = identified(secured?)?;
        if peer.is_some() {
            certificate
                .check(cluster, peer)
                .map_err(|why| io::Error::new(ErrorKind::PermissionDenied, why))?;
        }
        Ok(stream)
    }

    pub(super) async fn accept(&self, opening: Opening) -> io::Result<(Connection, Certificate)> {
        identified(opening.accept(&self.0.server).await?)
    }
}

/// The certificate counts, not the host's name. By this one a session is found that can be resumed. It does not contain the
/// node's id, so that a link resumes the session in which a bootstrap server was asked for that id.
fn session_name(address: SocketAddr) -> String {
    let host = address.ip().to_string().replace(['.', ':'], "-");
    format!("kraft-{host}-{}", address.port())
}

fn lock(plain: &Mutex<BTreeSet<NodeId>>) -> MutexGuard<'_, BTreeSet<NodeId>> {
    plain.lock().unwrap_or_else(PoisonError::into_inner)
}

fn identified((stream, certificates): Accepted) -> io::Result<(Connection, Certificate)> {
    let first = certificates.first().ok_or(ErrorKind::PermissionDenied)?;
    Ok((stream, Certificate(facts(first).map_err(io::Error::other)?)))
}

impl Certificate {
    /// Whether it belongs to this node, or to a tool or node of the cluster if there is none.
    pub(crate) fn check(&self, cluster: ClusterId, node: Option<NodeId>) -> Result<(), String> {
        let is_it = |uri: &str| match node {
            Some(node) => uri == format!("kraft://{cluster}/node/{node}"),
            None => uri.starts_with(&format!("kraft://{cluster}/")),
        };
        if self.0.uris().any(is_it) {
            return Ok(());
        }
        let who = node.map_or_else(String::new, |node| format!("node {node} of "));
        let found = self.0.uris().next().unwrap_or("nobody");
        Err(format!(
            "a certificate for {who}cluster {cluster} is expected; this one is for {found}"
        ))
    }
}

impl PartialEq for Credentials {
    fn eq(&self, other: &Credentials) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for Credentials {}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Credentials")
    }
}
