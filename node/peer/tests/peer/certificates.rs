//! Nodes with certificates.

use bytes::BytesMut;
use kraft_config::{PeerTls, Roles};
use kraft_model::{ClusterId, NodeId};
use kraft_peer::{Credentials, LinkEvent, LocalPeer, identify};
use kraft_tls::issue::Authority;
use tempfile::TempDir;
use tokio::io::AsyncReadExt;

use crate::support::{Node, anybody, bind, local, quick, start, start_as};

/// The authority of a cluster, with the files of its nodes.
struct Nodes {
    authority: Authority,
    dir: TempDir,
}

impl Nodes {
    fn new() -> Nodes {
        let authority = Authority::new("nodes").expect("random numbers");
        Nodes { authority, dir: tempfile::tempdir().expect("a scratch directory") }
    }

    fn credentials(&self, name: &str, is_optional: bool) -> Option<Credentials> {
        let issued = self.authority.issue("node", &[name.to_owned()]).expect("a valid name");
        let [ca, certificate, key] =
            ["ca", "certificate", "key"].map(|file| self.dir.path().join(file));
        std::fs::write(&ca, &self.authority.certificate).expect("the directory is writable");
        std::fs::write(&certificate, issued.certificate).expect("the directory is writable");
        std::fs::write(&key, issued.key.expose()).expect("the directory is writable");
        let files = PeerTls { ca, certificate, key, is_optional };
        Some(Credentials::load(&files).expect("valid files"))
    }

    /// A node with a certificate for `certified`.
    async fn start(&self, node: i32, certified: i32) -> Node {
        self.start_with(node, self.credentials(&uri(certified), false)).await
    }

    async fn start_with(&self, node: i32, credentials: Option<Credentials>) -> Node {
        let hello = |endpoint| LocalPeer { credentials, ..local(node, 50, endpoint) };
        start_as(anybody(), quick(), hello).await
    }
}

fn uri(node: i32) -> String {
    format!("kraft://{}/node/{node}", ClusterId(77))
}

async fn is_proved(node: &mut Node) -> bool {
    match node.next().await {
        LinkEvent::Up { is_proved, .. } => is_proved,
        other => panic!("a link was due, not {other:?}"),
    }
}

#[tokio::test]
async fn a_certificate_proves_an_identity_whose_endpoint_is_unknown() {
    let nodes = Nodes::new();
    let (mut left, mut right) = (nodes.start(1, 1).await, nodes.start(2, 2).await);
    left.dial(&right);
    assert!(is_proved(&mut left).await && is_proved(&mut right).await);
}

/// A resumed session needs no signatures, which are most of the time of `kraft up --secure`.
#[tokio::test]
async fn a_link_resumes_the_session_in_which_its_peer_has_identified_itself() {
    let nodes = Nodes::new();
    let (mut left, right) = (nodes.start(1, 1).await, nodes.start(2, 2).await);
    let (listener, (host, port)) = bind().await;
    let size_of_client_hello = async || {
        let (mut stream, from) = listener.accept().await.expect("a connection");
        let mut first = BytesMut::with_capacity(4096);
        let size = stream.read_buf(&mut first).await.expect("the client begins");
        right.links.accept(stream, from.ip(), first.freeze());
        size
    };
    let asking = identify((&host, port), left.links.local().credentials.as_ref());
    let (hello, first) = tokio::join!(asking, size_of_client_hello());
    assert_eq!(hello.expect("an answer").node, NodeId(2));
    left.links.ensure(NodeId(2), (host, port));
    let second = size_of_client_hello().await;
    assert!(second > first + 300, "{second} bytes after {first} contain no ticket");
    assert!(is_proved(&mut left).await);
}

#[tokio::test]
async fn a_node_with_the_certificate_of_another_one_is_refused() {
    let nodes = Nodes::new();
    let (mut thief, mut right) = (nodes.start(1, 3).await, nodes.start(2, 2).await);
    thief.dial(&right);
    for node in [&mut thief, &mut right] {
        let reason = node.refusal().await;
        assert!(reason.contains("a certificate for node 1"), "{reason}");
    }
}

/// Messages on its link would count as those of node 1.
#[tokio::test]
async fn a_process_without_a_role_needs_the_certificate_of_its_id_too() {
    let nodes = Nodes::new();
    let right = nodes.start(2, 2).await;
    let credentials = nodes.credentials(&format!("kraft://{}/tool/ann", ClusterId(77)), false);
    let roles = Roles { controller: false, broker: false };
    let hello = |endpoint| LocalPeer { credentials, roles, ..local(1, 50, endpoint) };
    let mut thief = start_as(anybody(), quick(), hello).await;
    thief.dial(&right);
    let reason = thief.refusal().await;
    assert!(reason.contains("a certificate for node 1"), "{reason}");
}

/// Neither gets so far that it could send a Hello.
#[tokio::test]
async fn nodes_of_other_authorities_and_without_certificates_get_no_link() {
    let nodes = Nodes::new();
    let mut right = nodes.start(2, 2).await;
    let (stranger, naked) = (Nodes::new().start(1, 1).await, start(3, anybody(), quick()).await);
    stranger.dial(&right);
    naked.dial(&right);
    let fourth = nodes.start(4, 4).await;
    fourth.dial(&right);
    assert!(is_proved(&mut right).await, "the first link is that of the node with a certificate");
    assert!(right.events.try_recv().is_err(), "there is no other one");
}

/// A running cluster changes to certificates, node by node.
#[tokio::test]
async fn while_certificates_are_optional_others_are_accepted_in_both_directions() {
    let nodes = Nodes::new();
    let optional = nodes.credentials(&uri(1), true);
    let (mut new, mut old) =
        (nodes.start_with(1, optional).await, start(2, anybody(), quick()).await);
    new.dial(&old);
    new.up().await;
    old.up().await;
    let mut third = start(3, anybody(), quick()).await;
    third.dial(&new);
    third.up().await;
    new.up().await;
    let mut fourth = nodes.start(4, 4).await;
    new.dial(&fourth);
    assert!(is_proved(&mut fourth).await, "it encrypts with those that can");
}
