//! Is the other end of a link really the node that its Hello names?
//!
//! ```text
//!   a dialler ── Hello: node 2, ticket 77 ──▶ this node ── did you dial me with 77? ──▶ node 2's endpoint
//! ```
//!
//! Without certificates a node is identified by its endpoint in the configuration or the metadata.
//! A link that this node has dialled needs no proof. For an accepted link this node dials the
//! endpoint of the named node and asks: an attacker can send any Hello, but cannot respond at
//! another node's endpoint.
//!
//! If nobody answers there, because a firewall lets only the other node dial, the ticket of the last link from here
//! counts: the node has received it at its endpoint, and its Hello repeats it. After a restart of either node there is
//! no such ticket.

use std::time::Duration;

use kraft_model::DirectoryId;

use super::ask::{Answer, ask};
use super::handshake::LocalPeer;
use super::hello::Hello;
use super::known::Endpoint;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Proof {
    /// The node has dialled this link.
    Shown,
    /// It has not: this is the directory id of the node at the endpoint.
    Refuted(DirectoryId),
    /// The named node has no known endpoint, or did not respond.
    Open,
}

/// Asks at the endpoints of `hello.node`, for at most `patience` in total.
pub(super) async fn look(
    local: &LocalPeer,
    endpoints: &[Endpoint],
    hello: &Hello,
    patience: Duration,
) -> Proof {
    let asked = async {
        for endpoint in endpoints {
            match ask(local, hello.node, endpoint, hello.ticket).await {
                Answer::Node { incarnation, directory, has_dialled } => {
                    let is_it = has_dialled && incarnation == hello.incarnation;
                    return if is_it { Proof::Shown } else { Proof::Refuted(directory) };
                }
                Answer::Refused | Answer::Unreachable | Answer::Broken => {}
            }
        }
        Proof::Open
    };
    tokio::time::timeout(patience, asked).await.unwrap_or(Proof::Open)
}
