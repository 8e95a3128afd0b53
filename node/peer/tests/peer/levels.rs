//! Links between releases of different format levels.

use kraft_model::metadata::{FormatLevel, Request};
use kraft_model::{ClusterId, NodeId};
use kraft_peer::{LinkError, LinkEvent, LocalPeer, Message};

use crate::support::{Node, anybody, quick, start, start_as};

async fn new_and_old() -> (Node, Node) {
    let (mut new, mut old) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    old.links.announce(FormatLevel::GROUPS);
    new.knows(&old);
    old.dial(&new);
    old.up().await;
    new.up().await;
    (new, old)
}

#[tokio::test]
async fn a_peer_gets_only_messages_that_its_release_reads() {
    let (new, mut old) = new_and_old().await;
    assert_eq!(new.links.newest_of(NodeId(2)), Some(FormatLevel::GROUPS));
    assert_eq!(old.links.newest_of(NodeId(1)), Some(FormatLevel::NEWEST));
    let request = Request::UpdateFeatures { updates: Vec::new(), validate_only: false };
    let sent = new.links.send(NodeId(2), Message::Controller { id: 1, request });
    assert!(matches!(sent, Err(LinkError::OldPeer)), "{sent:?}");
    new.links.send(NodeId(2), Message::CleanPoints(Vec::new())).expect("queued");
    assert!(matches!(
        old.next().await,
        LinkEvent::Received { message: Message::CleanPoints(_), .. }
    ));
}

#[tokio::test]
async fn a_raise_ends_the_links_of_old_nodes_and_tells_them_why() {
    let (new, mut old) = new_and_old().await;
    new.links.require(FormatLevel::NEWEST);
    old.down().await;
    let reason = old.refusal().await;
    assert!(reason.contains("the release of node 2 supports levels up to 2"), "{reason}");
}

#[tokio::test]
async fn the_command_line_of_an_old_release_still_gets_a_link() {
    let node = start(1, anybody(), quick()).await;
    node.links.require(FormatLevel::NEWEST);
    let mut tool = start_as(anybody(), quick(), |_| LocalPeer::tool(ClusterId(77), None)).await;
    tool.links.announce(FormatLevel::GROUPS);
    tool.dial(&node);
    tool.up().await;
    tool.links.send(NodeId(1), Message::Ping).expect("queued");
}
