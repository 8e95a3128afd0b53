//! All links of this node: dials them, accepts them, and probes their peers when they break.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures_util::future::BoxFuture;
use kraft_base::faults::Faults;
use kraft_base::quorum_view::ControllerSettings;
use kraft_base::rarely::Rarely;
use kraft_model::metadata::{FormatLevel, Image};
use kraft_model::raft::CommitPoint;
use kraft_model::{Incarnation, NodeId};
use kraft_platform::WorkerPool;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};
use tracing::{debug, warn};

use super::event::{LinkError, LinkEvent, LinkId, Timing};
use super::gone::{self, Verdict};
use super::guard::Guard;
use super::handshake::LocalPeer;
use super::handshake_limits::HandshakeLimits;
use super::hello::Hello;
use super::known::Endpoint;
use super::message::Message;
use super::pass::{Pass, Passes};
use super::table::Table;
use crate::issuing::Issuer;

/// Handles the events of links, each in the task of its link.
pub trait LinkHandler: Send + Sync + 'static {
    /// A link does not read further before the future ends, which slows its peer down. False means
    /// that no more events are expected, and the link ends.
    fn handle<'a>(&'a self, links: &'a Links, event: LinkEvent) -> BoxFuture<'a, bool>;
}

/// All events go through one channel. If its receiver is slow, the peers are slowed down.
impl LinkHandler for mpsc::Sender<LinkEvent> {
    fn handle<'a>(&'a self, _: &'a Links, event: LinkEvent) -> BoxFuture<'a, bool> {
        Box::pin(async move { self.send(event).await.is_ok() })
    }
}

/// Which nodes may have a link. The reason for a refusal is logged on both sides.
pub type Admit = Arc<dyn Fn(&Hello) -> Result<(), String> + Send + Sync>;

/// This node's links. Clones share the links and may be used on any thread. A link belongs to the
/// thread that has accepted or dialled it, and shares small work with the others that dial ([`WorkerPool`]).
#[derive(Clone)]
pub struct Links {
    pub(super) shared: Arc<Shared>,
    /// Of the listener whose connections this handle accepts.
    pub(super) guard: Option<Arc<Guard>>,
}

pub(super) struct Shared {
    pub local: LocalPeer,
    pub admit: Admit,
    pub timing: Timing,
    pub faults: Faults,
    handler: Box<dyn LinkHandler>,
    /// The threads that dial, used in turn.
    dialling: Vec<Handle>,
    next_dialling: AtomicUsize,
    pub pool: WorkerPool,
    table: Mutex<Table>,
    pub door: HandshakeLimits,
    /// Limits warnings that strangers can cause.
    pub warned: Rarely,
    /// Changes when there are new endpoints.
    pub known: watch::Sender<()>,
    /// Set if this node issues certificates.
    pub issuer: OnceLock<Arc<Issuer>>,
    passes: OnceLock<Passes>,
}

impl Links {
    /// Links that are dialled on this thread. Bind the listener first, because peers use
    /// `local.endpoint` to dial back.
    ///
    /// # Panics
    /// If called outside of a tokio runtime.
    pub fn new(local: LocalPeer, admit: Admit, timing: Timing, handler: impl LinkHandler) -> Links {
        Links::dialled_on(Vec::new(), local, admit, timing, Faults::default(), handler)
    }

    /// Links that are dialled on each of these threads in turn, or on this one if there are none.
    ///
    /// # Panics
    /// If there are no threads and it is called outside of a tokio runtime.
    pub fn dialled_on(
        mut dialling: Vec<Handle>,
        local: LocalPeer,
        admit: Admit,
        timing: Timing,
        faults: Faults,
        handler: impl LinkHandler,
    ) -> Links {
        if dialling.is_empty() {
            dialling.push(Handle::current());
        }
        let shared = Shared {
            local,
            admit,
            timing,
            faults,
            handler: Box::new(handler),
            pool: WorkerPool::of(&dialling),
            dialling,
            next_dialling: AtomicUsize::new(0),
            table: Mutex::default(),
            door: HandshakeLimits::new(),
            warned: Rarely::default(),
            known: watch::Sender::new(()),
            issuer: OnceLock::new(),
            passes: OnceLock::new(),
        };
        Links { shared: Arc::new(shared), guard: None }
    }

    pub fn local(&self) -> &LocalPeer {
        &self.shared.local
    }

    /// The faults of this node, for its other connections.
    pub fn faults(&self) -> &Faults {
        &self.shared.faults
    }

    /// Sets the endpoints of the cluster's controllers, from the configuration, the log or a
    /// controller. They are used to prove the identity of controllers' links.
    pub fn know_controllers(&self, controllers: BTreeMap<NodeId, Endpoint>) {
        if self.shared.table().known.set_controllers(controllers) {
            self.shared.known.send_replace(());
        }
    }

    /// The other controllers, as [`Links::know_controllers`] has set them.
    pub fn controllers(&self) -> BTreeMap<NodeId, Endpoint> {
        self.shared.table().known.controllers().clone()
    }

    /// From now on the listeners for nodes pass requests for certificates to `issuer`. The first one stays.
    pub fn serve_issuer(&self, issuer: Arc<Issuer>) {
        self.shared.issuer.get_or_init(|| issuer);
    }

    /// Q15: sets the commit point that this node announces to its next peers.
    pub fn announce_commit_point(&self, point: Option<CommitPoint>) {
        self.shared.table().commit_point = point;
    }

    /// The commit point that the peer had when this link was opened.
    pub fn commit_point_on(&self, link: LinkId) -> Option<CommitPoint> {
        self.shared.table().commit_point_on(link)
    }

    /// K8: closes the links of nodes whose releases lack this level, and refuses them from now on.
    pub fn require(&self, level: FormatLevel) {
        self.shared.table().require(level);
    }

    /// Sets what this node shows at secured listeners, before the first link.
    pub fn log_in_with(&self, passes: Passes) {
        self.shared.passes.get_or_init(|| passes);
    }

    /// The same links for a secured listener: the connections that the result accepts must pass `guard`.
    #[must_use]
    pub fn behind(&self, guard: Guard) -> Links {
        Links { shared: self.shared.clone(), guard: Some(Arc::new(guard)) }
    }

    /// A50: guards decide by this image from now on, also about the open links. `is_whole`: the log has no later records.
    pub fn follow(&self, image: &Image, is_whole: bool) {
        self.shared.table().follow(image, is_whole);
    }

    /// The highest format level of a controller or broker to which there is a link.
    pub fn newest_of(&self, peer: NodeId) -> Option<FormatLevel> {
        self.shared.table().newest_of(peer)
    }

    /// What a controller to which there is a link has told of its file.
    pub fn settings_of(&self, controller: NodeId) -> Option<ControllerSettings> {
        self.shared.table().settings_of(controller)
    }

    /// Sets the endpoints of the registered brokers.
    pub fn know_brokers(&self, brokers: BTreeMap<NodeId, Endpoint>) {
        if self.shared.table().known.set_brokers(brokers) {
            self.shared.known.send_replace(());
        }
    }

    /// Ends the pause before the next attempt to dial `peer`, which grows while that node is down.
    pub fn dial_now(&self, peer: NodeId) {
        self.shared.table().dial_now(peer);
    }

    /// Stops dialling `peer`, and closes the link that was dialled.
    pub fn forget(&self, peer: NodeId) {
        self.shared.table().forget(peer);
    }

    /// Queues a message on a link to `peer`, without waiting.
    ///
    /// # Errors
    /// [`LinkError`]: there is no link, its queue is full, or the message is too large or too new for
    /// the peer.
    pub fn send(&self, peer: NodeId, message: Message) -> Result<(), LinkError> {
        let queue = self.shared.table().queue_to(peer, true).ok_or(LinkError::Down)?;
        queue.push(message)
    }

    /// As [`Links::send`], but both nodes choose the same of their two links. TCP's acknowledgements then travel with the
    /// messages of the other side, instead of in packets of their own.
    ///
    /// # Errors
    /// As for [`Links::send`].
    pub fn converse(&self, peer: NodeId, message: Message) -> Result<(), LinkError> {
        let queue = self.shared.table().queue_to(peer, self.shared.local.node < peer);
        queue.ok_or(LinkError::Down)?.push(message)
    }

    /// As [`Links::send`], but on the link that [`Links::converse`] does not choose, if there are two. So the message does not wait
    /// behind records.
    ///
    /// # Errors
    /// As for [`Links::send`].
    pub fn send_aside(&self, peer: NodeId, message: Message) -> Result<(), LinkError> {
        let queue = self.shared.table().queue_to(peer, self.shared.local.node > peer);
        queue.ok_or(LinkError::Down)?.push(message)
    }

    /// Queues a message on the link on which another one was received, without waiting.
    ///
    /// # Errors
    /// As for [`Links::send`].
    pub fn reply(&self, link: LinkId, message: Message) -> Result<(), LinkError> {
        let queue = self.shared.table().queue(link).ok_or(LinkError::Down)?;
        queue.push(message)
    }

    /// Queues a response for which its requester waits as long as the link is up. If it cannot
    /// be queued, the link is closed, so that the request is sent again.
    ///
    /// # Errors
    /// As for [`Links::send`].
    pub fn respond(&self, link: LinkId, message: Message) -> Result<(), LinkError> {
        let sent = self.reply(link, message);
        if matches!(sent, Err(LinkError::Full)) {
            self.reject(link, "it takes no more responses");
        }
        sent
    }

    /// Closes a link whose peer has sent something invalid. The peer may dial again.
    pub fn reject(&self, link: LinkId, why: &str) {
        if let Some(peer) = self.shared.table().reject(link) {
            warn!(%peer, link = link.0, "the link is closed: {why}");
        }
    }

    /// Dials the endpoint of `peer` to find out whether this incarnation has ended. If so,
    /// [`LinkEvent::Gone`] follows. Does nothing while there is a link. Links that break are probed
    /// without this.
    pub fn probe(&self, peer: NodeId, endpoint: Endpoint, incarnation: Incarnation) {
        Shared::probe(&self.shared, peer, endpoint, incarnation, true);
    }

    /// Closes all links and accepts no more. Queued messages are still written before a link's
    /// [`LinkEvent::Down`].
    pub fn close(&self) {
        self.shared.table().close();
    }
}

impl Shared {
    /// The thread that dials next.
    pub(crate) fn dialling_thread(&self) -> &Handle {
        let turn = self.next_dialling.fetch_add(1, Ordering::Relaxed);
        &self.dialling[turn % self.dialling.len()]
    }

    pub(crate) fn commit_point(&self) -> Option<CommitPoint> {
        self.table().commit_point
    }

    pub(crate) fn pass(&self, is_to_controller: bool) -> Option<&Pass> {
        let Passes { to_controllers, to_brokers } = self.passes.get()?;
        if is_to_controller { to_controllers.as_ref() } else { to_brokers.as_ref() }
    }

    pub(crate) fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn probe(
        shared: &Arc<Shared>,
        peer: NodeId,
        endpoint: Endpoint,
        incarnation: Incarnation,
        anew: bool,
    ) {
        if !shared.table().begin_probe(peer, incarnation, anew) {
            return;
        }
        let this = shared.clone();
        tokio::spawn(async move {
            let (patience, ticket) = (this.timing.probe, this.table().received_from(peer));
            let verdict = match this.faults.is_cut(peer) {
                true => Verdict::Silent,
                false => {
                    gone::look(&this.local, peer, &endpoint, incarnation, ticket, patience).await
                }
            };
            debug!(%peer, %incarnation, ?verdict, "dialled back");
            let is_gone = this.table().end_probe(peer, incarnation, verdict == Verdict::Gone);
            if is_gone {
                this.report(LinkEvent::Gone { peer, incarnation }).await;
            }
        });
    }

    /// Whether more events are expected.
    pub(crate) async fn report(self: &Arc<Shared>, event: LinkEvent) -> bool {
        let links = Links { shared: self.clone(), guard: None };
        self.handler.handle(&links, event).await
    }
}
