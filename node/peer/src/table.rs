//! The open links and their peers. The lock is held only for look-ups and small changes.

use std::collections::{BTreeMap, BTreeSet};

use kraft_base::limits::UNPROVED_LINKS;
use kraft_base::quorum_view::ControllerSettings;
use kraft_model::metadata::{FormatLevel, Image, LinkCondition, PeerAccess};
use kraft_model::raft::CommitPoint;
use kraft_model::{Incarnation, NodeId};
use tokio::sync::watch;

use super::event::LinkId;
use super::hello::Hello;
use super::known::{Endpoint, Known};
use super::link::Queue;

#[derive(Default)]
pub(super) struct Table {
    /// The peers that this node dials, and their endpoints.
    wanted: BTreeMap<NodeId, watch::Sender<Endpoint>>,
    pub known: Known,
    links: BTreeMap<LinkId, Up>,
    /// The tickets of links that this node is dialling or has dialled, and with whom.
    tickets: BTreeMap<u64, NodeId>,
    /// The last ticket with which this node has reached each peer at its endpoint.
    sent: BTreeMap<NodeId, u64>,
    /// The last ticket of each node that has dialled this one and proved its identity.
    received: BTreeMap<NodeId, u64>,
    /// The incarnation that was last found to have ended, so that it is reported once.
    gone: BTreeMap<NodeId, Incarnation>,
    probed: BTreeSet<(NodeId, Incarnation)>,
    /// The level that nodes must support.
    required: Option<FormatLevel>,
    pub access: PeerAccess,
    /// This node's own.
    pub commit_point: Option<CommitPoint>,
    next: u64,
    closed: bool,
}

/// A link that is up. Dropping it closes the link, because it has the only strong reference to the
/// queue.
struct Up {
    hello: Hello,
    dialled: bool,
    condition: LinkCondition,
    queue: Queue,
}

impl Up {
    fn is_proved(&self) -> bool {
        self.queue.trust.is_proved()
    }
}

/// An operator's tool has none. It replays nothing, so it may be of any release.
fn has_role(hello: &Hello) -> bool {
    hello.controller || hello.broker
}

fn lacks(hello: &Hello, level: FormatLevel) -> bool {
    has_role(hello) && hello.newest() < level
}

impl Table {
    /// Returns a receiver if the peer is new and has to be dialled, or `None` if it already is. If
    /// its endpoint has changed, its link is dialled again. A node with both roles has two endpoints, and
    /// a link to either serves both.
    pub(crate) fn want(
        &mut self,
        peer: NodeId,
        endpoint: Endpoint,
    ) -> Option<watch::Receiver<Endpoint>> {
        if self.closed {
            return None;
        }
        if let Some(wanted) = self.wanted.get(&peer) {
            let is_still_there = self.known.endpoints(peer).any(|known| *known == *wanted.borrow());
            let moved = wanted.send_if_modified(|current| {
                let moved = *current != endpoint;
                *current = endpoint;
                moved
            });
            if moved && !is_still_there {
                self.sent.remove(&peer);
                self.links.retain(|_, up| up.hello.node != peer || !up.dialled);
            }
            return None;
        }
        let (sender, receiver) = watch::channel(endpoint);
        self.wanted.insert(peer, sender);
        Some(receiver)
    }

    pub(crate) fn dial_now(&self, peer: NodeId) {
        if let Some(wanted) = self.wanted.get(&peer) {
            wanted.send_modify(|_| {});
        }
    }

    pub(crate) fn forget(&mut self, peer: NodeId) {
        self.wanted.remove(&peer);
        self.sent.remove(&peer);
        self.links.retain(|_, up| up.hello.node != peer || !up.dialled);
    }

    pub(crate) fn close(&mut self) {
        self.closed = true;
        self.wanted.clear();
        self.links.clear();
    }

    pub(crate) fn require(&mut self, level: FormatLevel) {
        self.required = self.required.max(Some(level));
        self.links.retain(|_, up| !lacks(&up.hello, level));
    }

    /// A50: closes the links that the new metadata does not allow any more.
    pub(crate) fn follow(&mut self, image: &Image, is_whole: bool) {
        self.access.follow(image, is_whole);
        self.links.retain(|_, up| self.access.allows(&up.condition));
    }

    pub(crate) fn newest_of(&self, peer: NodeId) -> Option<FormatLevel> {
        let hellos = self.links.values().map(|up| &up.hello);
        hellos.filter(|hello| hello.node == peer && has_role(hello)).map(Hello::newest).min()
    }

    pub(crate) fn settings_of(&self, controller: NodeId) -> Option<ControllerSettings> {
        let mut hellos = self.links.values().map(|up| &up.hello);
        hellos.find(|hello| hello.node == controller && hello.controller)?.settings.clone()
    }

    pub(crate) fn commit_point_on(&self, link: LinkId) -> Option<CommitPoint> {
        self.links.get(&link)?.hello.commit_point
    }

    pub(crate) fn add_ticket(&mut self, ticket: u64, peer: NodeId) {
        self.tickets.insert(ticket, peer);
    }

    pub(crate) fn remove_ticket(&mut self, ticket: u64) {
        self.tickets.remove(&ticket);
    }

    /// Whether this node is dialling or has dialled a link with this ticket to `peer`. Another node that has
    /// received the ticket cannot use it there.
    pub(crate) fn has_dialled(&self, ticket: u64, peer: NodeId) -> bool {
        self.tickets.get(&ticket) == Some(&peer)
    }

    /// This node has dialled the peer's endpoint, and the peer has received this ticket.
    pub(crate) fn reached(&mut self, peer: NodeId, ticket: u64) {
        if self.wanted.contains_key(&peer) {
            self.sent.insert(peer, ticket);
        }
    }

    /// The sender of this Hello has proved its identity.
    pub(crate) fn proved(&mut self, hello: &Hello) {
        self.received.insert(hello.node, hello.ticket);
    }

    pub(crate) fn received_from(&self, node: NodeId) -> u64 {
        self.received.get(&node).copied().unwrap_or_default()
    }

    /// Whether this node has dialled the sender of this Hello before, at the endpoint of the node that it names.
    pub(crate) fn has_reached(&self, hello: &Hello) -> bool {
        self.sent.get(&hello.node) == Some(&hello.received)
    }

    /// The endpoints at which to ask whether a link comes from `node`.
    pub(crate) fn endpoints(&self, node: NodeId) -> Vec<Endpoint> {
        let mut endpoints: Vec<Endpoint> = self.known.endpoints(node).cloned().collect();
        let dialled = self.wanted.get(&node).map(|wanted| wanted.borrow().clone());
        endpoints.extend(dialled.filter(|dialled| !endpoints.contains(dialled)));
        endpoints
    }

    /// Whether a node with this Hello may have a link in addition to the existing ones. A node with
    /// a proved identity replaces another one with the same id.
    pub(crate) fn admit(&self, hello: &Hello, is_proved: bool) -> Result<(), String> {
        let Hello { node, directory, incarnation, .. } = hello;
        if let Some(level) = self.required.filter(|&level| lacks(hello, level)) {
            return Err(format!(
                "the cluster is at format level {level}, and the release of node {node} supports levels up \
                 to {}: start the release to which the cluster was upgraded",
                hello.newest()
            ));
        }
        let is_taken = |up: &&Up| {
            let is_other = up.hello.directory != *directory;
            up.hello.node == *node
                && (is_other || up.is_proved() && up.hello.incarnation != *incarnation)
        };
        match self.links.values().find(is_taken) {
            Some(up) if !is_proved => Err(format!(
                "node.id {node} is in use by a node with directory id {}; this one has {directory}",
                up.hello.directory
            )),
            _ => Ok(()),
        }
    }

    /// Adds a link that is up. It replaces links of earlier incarnations, and an older one in the
    /// same direction. `None` if no link is wanted.
    pub(crate) fn enter(
        &mut self,
        hello: Hello,
        dialled: bool,
        condition: LinkCondition,
        queue: Queue,
    ) -> Option<LinkId> {
        if self.closed || (dialled && !self.wanted.contains_key(&hello.node)) {
            return None;
        }
        // The level may have risen during the handshake.
        if self.required.is_some_and(|level| lacks(&hello, level))
            || !self.access.allows(&condition)
        {
            return None;
        }
        if !queue.trust.is_proved() && !self.make_room(&hello) {
            return None;
        }
        self.links.retain(|_, up| {
            up.hello.node != hello.node
                || (up.hello.incarnation == hello.incarnation && up.dialled != dialled)
        });
        if self.gone.get(&hello.node) == Some(&hello.incarnation) {
            self.gone.remove(&hello.node);
        }
        self.next += 1;
        let id = LinkId(self.next);
        self.links.insert(id, Up { hello, dialled, condition, queue });
        Some(id)
    }

    /// Whether there is room for an unproved link. It never replaces a proved one. If there are too
    /// many, it replaces the oldest unproved one.
    fn make_room(&mut self, hello: &Hello) -> bool {
        let mut proved = self.links.values().filter(|up| up.is_proved() && !up.dialled);
        if proved.any(|up| up.hello.node == hello.node) {
            return false;
        }
        let strangers = || self.links.iter().filter(|(_, up)| !up.is_proved()).map(|(id, _)| *id);
        if strangers().count() >= UNPROVED_LINKS
            && let Some(oldest) = strangers().next()
        {
            self.links.remove(&oldest);
        }
        true
    }

    pub(crate) fn remove(&mut self, link: LinkId) {
        self.links.remove(&link);
    }

    /// Closes a link and returns its peer.
    pub(crate) fn reject(&mut self, link: LinkId) -> Option<NodeId> {
        self.links.remove(&link).map(|up| up.hello.node)
    }

    pub(crate) fn queue(&self, link: LinkId) -> Option<Queue> {
        self.links.get(&link).map(|up| up.queue.clone())
    }

    /// The queue to a peer. If there are two links, the proved one is preferred, then the one that
    /// this node has `dialled`, or has not.
    pub(crate) fn queue_to(&self, peer: NodeId, dialled: bool) -> Option<Queue> {
        let links = self.links.values().filter(|up| up.hello.node == peer);
        let best = links.max_by_key(|up| (up.is_proved(), up.dialled == dialled));
        best.map(|up| up.queue.clone())
    }

    /// Where to probe a peer whose link was lost: the endpoint that is dialled, otherwise the
    /// endpoint in its Hello, but only if its identity was proved.
    pub(crate) fn endpoint(&self, hello: &Hello, is_proved: bool) -> Option<Endpoint> {
        let wanted = self.wanted.get(&hello.node).map(|wanted| wanted.borrow().clone());
        let known = || self.known.endpoints(hello.node).next().cloned();
        wanted.or_else(|| if is_proved { Some(hello.endpoint.clone()) } else { known() })
    }

    /// Whether to probe this incarnation: it has no link, and there is no probe in progress. One
    /// that was already reported is probed again only if `anew`, for a new controller, which does
    /// not know about earlier reports.
    pub(crate) fn begin_probe(
        &mut self,
        peer: NodeId,
        incarnation: Incarnation,
        anew: bool,
    ) -> bool {
        !self.closed
            && !self.is_up(peer, incarnation)
            && (anew || self.gone.get(&peer) != Some(&incarnation))
            && self.probed.insert((peer, incarnation))
    }

    /// Whether to report that the incarnation has ended: not if there is a link again.
    pub(crate) fn end_probe(&mut self, peer: NodeId, incarnation: Incarnation, gone: bool) -> bool {
        self.probed.remove(&(peer, incarnation));
        let is_gone = gone && !self.closed && !self.is_up(peer, incarnation);
        if is_gone {
            self.gone.insert(peer, incarnation);
        }
        is_gone
    }

    /// Whether another incarnation of the peer has replaced this one.
    pub(crate) fn is_replaced(&self, peer: NodeId, incarnation: Incarnation) -> bool {
        let mut hellos = self.links.values().map(|up| &up.hello);
        hellos.any(|hello| hello.node == peer && hello.incarnation != incarnation)
    }

    fn is_up(&self, peer: NodeId, incarnation: Incarnation) -> bool {
        let mut hellos = self.links.values().map(|up| &up.hello);
        hellos.any(|hello| hello.node == peer && hello.incarnation == incarnation)
    }
}
