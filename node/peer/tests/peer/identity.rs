//! Identity of peers: a node is identified by its endpoint, and unproved peers take no room from
//! nodes.

use std::time::Duration;

use kraft_base::limits::{HANDSHAKES, UNPROVED_FRAME, UNPROVED_LINKS};
use kraft_model::{DirectoryId, Incarnation, NodeId};
use kraft_peer::{Cause, LinkEvent, LocalPeer, Message, PREFACE, Timing};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::support::{Node, anybody, local, pair, quick, start, start_as};

impl Node {
    /// Whether the next link that comes up has a proved identity.
    async fn up_proved(&mut self) -> bool {
        match self.next().await {
            LinkEvent::Up { is_proved, .. } => is_proved,
            other => panic!("a link was due, not {other:?}"),
        }
    }

    async fn stop_listening(&self) {
        self.accepting.abort();
        let (host, port) = self.endpoint();
        while TcpStream::connect((host.as_str(), port)).await.is_ok() {
            tokio::task::yield_now().await;
        }
    }

    /// The process ends: its port refuses connections.
    async fn die(&self) {
        self.stop_listening().await;
        self.links.close();
    }
}

/// Another process that sends the same Hello as the node, whose contents anyone can request.
async fn impostor(of: &Node) -> Node {
    let hello = of.links.local().clone();
    start_as(anybody(), quick(), |_| hello).await
}

#[tokio::test]
async fn the_identity_of_a_known_node_that_dials_is_proved() {
    let (mut left, mut right) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    right.knows(&left);
    left.dial(&right);
    assert!(left.up_proved().await, "it was dialled");
    assert!(right.up_proved().await, "it was asked");
}

#[tokio::test]
async fn a_node_with_the_id_of_a_running_node_is_refused() {
    let (left, mut right) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    right.knows(&left);
    let mut impostor = impostor(&left).await;
    impostor.dial(&right);
    for node in [&mut impostor, &mut right] {
        let reason = node.refusal().await;
        assert!(reason.contains("node.id 1 is in use by a node with directory id"), "{reason}");
    }
}

#[tokio::test]
async fn a_node_with_the_id_of_a_dead_node_is_unproved_and_replaced_when_that_returns() {
    let (mut left, mut right) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    right.knows(&left);
    left.die().await;
    let mut thief = start_as(anybody(), quick(), |endpoint| LocalPeer {
        directory: DirectoryId(4),
        ..local(1, 99, endpoint)
    })
    .await;
    thief.dial(&right);
    assert!(!right.up_proved().await);
    thief.up().await;
    // The node returns, in this test at another endpoint, which the metadata contains.
    left = start(1, anybody(), quick()).await;
    right.knows(&left);
    left.dial(&right);
    let mut events = Vec::new();
    while !matches!(events.last(), Some(LinkEvent::Up { is_proved: true, .. })) {
        events.push(right.next().await);
    }
    let thief =
        |event: &LinkEvent| matches!(event, LinkEvent::Down { incarnation: Incarnation(99), .. });
    assert!(events.iter().any(thief), "{events:?}");
}

/// As behind a firewall that passes connections in one direction only.
#[tokio::test]
async fn a_node_that_cannot_be_dialled_any_more_proves_its_identity() {
    let (mut left, right) = pair().await;
    right.stop_listening().await;
    right.dial(&left);
    assert!(left.up_proved().await);
}

#[tokio::test]
async fn the_ticket_of_a_link_counts_after_the_other_endpoint_of_its_node_is_wanted() {
    let (mut left, right) = pair().await;
    let (closed, as_broker) = crate::support::bind().await;
    drop(closed);
    left.links.know_controllers([(NodeId(2), right.endpoint())].into());
    left.links.know_brokers([(NodeId(2), as_broker.clone())].into());
    left.links.ensure(NodeId(2), as_broker);
    right.stop_listening().await;
    right.dial(&left);
    assert!(left.up_proved().await);
}

/// The ticket of an earlier link counts only if nobody answers at the endpoint.
#[tokio::test]
async fn a_node_that_was_replaced_at_its_endpoint_is_refused() {
    let (left, mut right) = pair().await;
    let endpoint = right.endpoint();
    let successor = start_as(anybody(), quick(), |_| LocalPeer {
        directory: DirectoryId(4),
        ..local(2, 99, endpoint)
    })
    .await;
    *right.answering.lock().expect("held") = successor.links.clone();
    right.dial(&left);
    let reason = right.refusal().await;
    assert!(reason.contains("node.id 2 is in use by a node with directory id"), "{reason}");
}

#[tokio::test]
async fn the_identity_of_a_link_is_proved_as_soon_as_the_nodes_endpoint_is_known() {
    let (left, mut right) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    left.dial(&right);
    assert!(!right.up_proved().await);
    left.links.send(NodeId(2), Message::DescribeQuorum { id: 1 }).expect("queued");
    assert!(matches!(right.next().await, LinkEvent::Received { is_proved: false, .. }));
    right.knows(&left);
    assert!(matches!(right.next().await, LinkEvent::Proved { peer: NodeId(1), .. }));
    left.links.send(NodeId(2), Message::DescribeQuorum { id: 2 }).expect("queued");
    assert!(matches!(right.next().await, LinkEvent::Received { is_proved: true, .. }));
}

#[tokio::test]
async fn handshakes_that_never_end_do_not_block_others() {
    let patient = Timing { handshake: Duration::from_secs(3600), ..quick() };
    let mut node = start(2, anybody(), patient).await;
    let (host, port) = node.endpoint();
    let mut held = Vec::new();
    for _ in 0..HANDSHAKES + 100 {
        let mut stream = TcpStream::connect((host.as_str(), port)).await.expect("it listens");
        stream.write_all(&PREFACE).await.expect("it reads");
        held.push(stream);
    }
    let other = start(1, anybody(), quick()).await;
    other.dial(&node);
    node.up().await;
}

#[tokio::test]
async fn unproved_links_are_limited_and_the_oldest_is_closed() {
    let mut node = start(2, anybody(), quick()).await;
    let known = start(1, anybody(), quick()).await;
    node.knows(&known);
    known.dial(&node);
    assert!(node.up_proved().await);
    let mut strangers = Vec::new();
    for id in 0..=UNPROVED_LINKS as i32 {
        let stranger = start(1_000 + id, anybody(), quick()).await;
        stranger.dial(&node);
        strangers.push(stranger);
        node.up().await;
    }
    match node.next().await {
        LinkEvent::Down { peer, cause, .. } => {
            assert_eq!((peer, cause), (NodeId(1_000), Cause::Released));
        }
        other => panic!("the oldest unproved link should be closed, not {other:?}"),
    }
    node.links.send(NodeId(1), Message::Ping).expect("the known node has its link");
}

#[tokio::test]
async fn an_unproved_peer_may_send_only_small_frames() {
    let mut node = start(2, anybody(), quick()).await;
    let stranger = start(1, anybody(), quick()).await;
    stranger.dial(&node);
    node.up().await;
    let endpoints = Vec::from_iter((0..UNPROVED_FRAME / 64).map(|_| {
        kraft_storage::VoterEndpoint { name: "x".repeat(64), host: String::new(), port: 1 }
    }));
    let change = kraft_model::raft::VoterChange::Remove(Default::default());
    let large = Message::ChangeVoters { id: 1, change, endpoints };
    stranger.links.send(NodeId(2), large).expect("queued");
    let Cause::Protocol(reason) = node.down().await else { panic!("it violated the protocol") };
    assert!(reason.contains(&format!("the limit is {UNPROVED_FRAME}")), "{reason}");
}
