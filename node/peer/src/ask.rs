//! Asks the process at a node's endpoint to identify itself.

use kraft_model::{DirectoryId, Incarnation, NodeId};

use super::dial;
use super::handshake::{self, LocalPeer, Purpose, Wire};
use super::hello::Hello;
use super::known::Endpoint;

/// The result of a probe.
pub(super) enum Answer {
    /// The node with the expected id.
    Node {
        incarnation: Incarnation,
        directory: DirectoryId,
        /// It has dialled this node with the ticket.
        has_dialled: bool,
    },
    /// Every address of the endpoint refused the connection.
    Refused,
    /// No route, no address, or no response in time.
    Unreachable,
    /// Connected, but no Hello of this node was received.
    Broken,
}

/// Asks `peer` to identify itself, and whether it has dialled this node with `ticket` (0: no
/// ticket). There is no login: at a secured listener the ticket replaces it.
pub(super) async fn ask(
    local: &LocalPeer,
    peer: NodeId,
    (host, port): &Endpoint,
    ticket: u64,
) -> Answer {
    let stream = match dial::connect(host, *port).await {
        Ok(stream) => stream,
        Err(error) if dial::is_refusal(&error) => return Answer::Refused,
        Err(error) if dial::is_reset(&error) => return Answer::Broken,
        Err(_) => return Answer::Unreachable,
    };
    let Ok(stream) = local.encrypt(stream, Some(peer)).await else { return Answer::Broken };
    let Ok(wire) = Wire::dialled(stream).await else { return Answer::Broken };
    match handshake::greet(wire, local, None, peer, Purpose::Probe(ticket), |_| Ok(())).await {
        Ok((_, hello)) => {
            let has_dialled = ticket != 0 && hello.ticket == ticket;
            let Hello { incarnation, directory, .. } = hello;
            Answer::Node { incarnation, directory, has_dialled }
        }
        Err(_) => Answer::Broken,
    }
}
