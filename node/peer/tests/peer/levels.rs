//! Links after a raise of the format level (K8).

use kraft_model::metadata::FormatLevel;
use kraft_model::{ClusterId, NodeId};
use kraft_peer::{LocalPeer, Message};

use crate::support::{anybody, quick, start, start_as};

const NEXT: FormatLevel = FormatLevel(FormatLevel::NEWEST.0 + 1);

#[tokio::test]
async fn a_raise_ends_the_links_of_old_nodes_and_tells_them_why() {
    let (mut new, mut old) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    new.knows(&old);
    old.dial(&new);
    old.up().await;
    new.up().await;
    assert_eq!(new.links.newest_of(NodeId(2)), Some(FormatLevel::NEWEST));
    new.links.require(NEXT);
    old.down().await;
    let reason = old.refusal().await;
    let expected = format!("the release of node 2 supports levels up to {}", FormatLevel::NEWEST);
    assert!(reason.contains(&expected), "{reason}");
}

#[tokio::test]
async fn the_command_line_of_the_previous_release_still_gets_a_link() {
    let node = start(1, anybody(), quick()).await;
    node.links.require(NEXT);
    let mut tool = start_as(anybody(), quick(), |_| LocalPeer::tool(ClusterId(77), None)).await;
    tool.dial(&node);
    tool.up().await;
    tool.links.send(NodeId(1), Message::Ping).expect("queued");
}
