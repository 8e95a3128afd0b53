//! Hosts with the files of `peer.tls.*`, and nodes on them.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kraft_config::PeerTls;
use kraft_model::{ClusterId, NodeId};
use kraft_peer::issuing::{Granted, Issuer, IssuingError, NodeName, Refusal, Signer, Token};
use kraft_peer::{Credentials, LocalPeer, Timing};
use kraft_storage::{format, read_meta};
use kraft_tls::Key;
use kraft_tls::issue::Authority;
use tempfile::TempDir;

use crate::support::{DEADLINE, Node, anybody, local, start_as};

pub const CLUSTER: ClusterId = ClusterId(77);

pub fn name(node: i32) -> NodeName {
    NodeName { cluster: CLUSTER, node: NodeId(node) }
}

pub fn key() -> Key {
    Key::generate().expect("random numbers")
}

pub fn authority() -> Authority {
    Authority::new("nodes").expect("random numbers")
}

pub fn days_ago(days: u64) -> SystemTime {
    SystemTime::now() - Duration::from_secs(days * 24 * 60 * 60)
}

#[track_caller]
pub fn refusal(result: Result<Granted, IssuingError>) -> Refusal {
    match result {
        Err(IssuingError::Refused { refusal, .. }) => refusal,
        other => panic!("a refusal was due, not {other:?}"),
    }
}

pub struct Host {
    id: i32,
    pub files: PeerTls,
    pub dir: TempDir,
}

impl Host {
    /// A formatted host with the authority's key, and a certificate that was issued at `issued`.
    pub fn new(authority: &Authority, id: i32, issued: SystemTime) -> Host {
        let dir = tempfile::tempdir().expect("a scratch directory");
        format(dir.path(), CLUSTER, NodeId(id)).expect("it is empty");
        let [ca, certificate, key] =
            ["ca.pem", "node.pem", "node.key"].map(|it| dir.path().join(it));
        let host = Host { id, files: PeerTls { ca, certificate, key, is_optional: false }, dir };
        fs::write(&host.files.ca, &authority.certificate).expect("it is writable");
        fs::write(host.files.issuer_key(), authority.key().expose()).expect("it is writable");
        host.set_mode_of_issuer_key(0o600);
        let key = self::key();
        let certificate = host.signer().certify(name(id), &key.public(), issued);
        host.store(&certificate.expect("a valid key"), key.to_pem().expose());
        host
    }

    pub fn set_mode_of_issuer_key(&self, mode: u32) {
        let mode = std::os::unix::fs::PermissionsExt::from_mode(mode);
        fs::set_permissions(self.files.issuer_key(), mode).expect("it is there");
    }

    pub fn store(&self, certificate: &str, key: &[u8]) {
        fs::write(&self.files.certificate, certificate).expect("it is writable");
        fs::write(&self.files.key, key).expect("it is writable");
    }

    fn signer(&self) -> Signer {
        Signer::open(&self.files).expect("valid files").expect("the authority's key")
    }

    pub fn issuer(&self) -> Arc<Issuer> {
        Arc::new(Issuer::new(self.signer(), &self.files, self.dir.path()).expect("valid files"))
    }

    /// A token of this host for `node`, with the address of `at`.
    pub fn token(&self, node: i32, at: &Node, made: SystemTime) -> Token {
        let meta = read_meta(self.dir.path()).expect("it is formatted");
        self.signer().token(NodeId(node), &meta, at.endpoint(), made)
    }

    /// A node that is no issuer.
    pub async fn start(&self, handshake: Duration) -> Node {
        let credentials = Some(Credentials::load(&self.files).expect("valid files"));
        let hello = |endpoint| LocalPeer { credentials, ..local(self.id, 50, endpoint) };
        start_as(anybody(), Timing { handshake, ..Timing::default() }, hello).await
    }

    /// An issuer whose handshakes do not time out before a test does.
    pub async fn start_issuer(&self) -> Node {
        let node = self.start(2 * DEADLINE).await;
        node.links.serve_issuer(self.issuer());
        node
    }
}

/// The first controller of a new cluster.
pub async fn first() -> (Host, Node) {
    let host = Host::new(&authority(), 1, SystemTime::now());
    let node = host.start_issuer().await;
    (host, node)
}
