//! The life of a link: dialled or accepted, its peer's identity proved, up, and down.

use std::future::pending;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use kraft_base::faults::Faulty;
use kraft_model::metadata::LinkCondition;
use kraft_model::{DirectoryId, NodeId};
use kraft_platform::Connection;
use kraft_tls::Opening;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tracing::{debug, info, warn};

use super::arriving::{Arriving, Open, Transport};
use super::credentials::{Certificate, Credentials};
use super::dial::{self, Backoff};
use super::event::{Cause, LinkEvent, LinkId};
use super::guard::{Admission, Arrival, Guard};
use super::handshake::{self, HandshakeError, Judged, Purpose, Stream, Wire};
use super::hello::Hello;
use super::known::Endpoint;
use super::link;
use super::links::{Links, Shared};
use super::pass::Pass;
use super::proof::{self, Proof};
use super::trust::Trust;

/// A connection that has completed its handshake.
struct Opened<S> {
    wire: Wire<S>,
    hello: Hello,
    dialled: bool,
    is_proved: bool,
    condition: LinkCondition,
}

/// The number by which this node recognises its own link, from the dialling to the link's end.
struct Ticket {
    shared: Arc<Shared>,
    number: u64,
}

impl Ticket {
    fn draw(shared: &Arc<Shared>, peer: NodeId) -> Ticket {
        let number = (uuid::Uuid::new_v4().as_u128() as u64).max(1);
        shared.table().add_ticket(number, peer);
        Ticket { shared: shared.clone(), number }
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        self.shared.table().remove_ticket(self.number);
    }
}

/// Dials until the peer is forgotten: first at once, then after growing pauses.
pub(super) async fn keep_dialled(
    shared: Arc<Shared>,
    peer: NodeId,
    mut endpoint: watch::Receiver<Endpoint>,
) {
    let (shortest, longest) = shared.timing.retry;
    let mut backoff = Backoff::new(shortest, longest);
    let mut reported = None;
    loop {
        let target = endpoint.borrow_and_update().clone();
        let ticket = Ticket::draw(&shared, peer);
        let dialled = tokio::select! {
            dialled = dial(&shared, peer, &target, ticket.number) => dialled,
            _ = endpoint.changed() => {
                if endpoint.has_changed().is_err() { return; }
                continue;
            }
        };
        match dialled {
            Ok(opened) => {
                reported = None;
                let since = Instant::now();
                if !linked(&shared, opened).await {
                    return;
                }
                // A link that ends immediately will probably do so again.
                if since.elapsed() >= longest {
                    backoff.reset();
                }
            }
            // A repeated refusal is reported once.
            Err(error) if reported == Some(error.to_string()) => {}
            Err(error) => {
                failed(&shared, Some(peer), &error).await;
                reported = Some(error.to_string());
            }
        }
        drop(ticket);
        tokio::select! {
            () = sleep(backoff.next()) => {}
            changed = endpoint.changed() => {
                if changed.is_err() { return; }
                backoff.reset();
            }
        }
    }
}

/// How a connection to a peer is secured.
#[derive(Clone, Copy)]
enum Shown<'a> {
    Nothing,
    Credentials(&'a Credentials),
    Pass(&'a Pass),
}

async fn dial(
    shared: &Arc<Shared>,
    peer: NodeId,
    endpoint: &Endpoint,
    ticket: u64,
) -> Result<Opened<Faulty<Connection>>, HandshakeError> {
    let attempt = |shown| dial_with(shared, peer, endpoint, ticket, shown);
    if let Some(credentials) = shared.local.credentials.as_ref().filter(|it| !it.are_left_out(peer))
    {
        return attempt(Shown::Credentials(credentials)).await;
    }
    let is_to_controller = shared.table().known.controllers().get(&peer) == Some(endpoint);
    attempt(shared.pass(is_to_controller).map_or(Shown::Nothing, Shown::Pass)).await
}

async fn dial_with(
    shared: &Arc<Shared>,
    peer: NodeId,
    (host, port): &Endpoint,
    ticket: u64,
    shown: Shown<'_>,
) -> Result<Opened<Faulty<Connection>>, HandshakeError> {
    let connecting = async {
        shared.faults.reach(peer).await;
        dial::connect(host, *port).await
    };
    let stream = timeout(shared.timing.connect, connecting)
        .await
        .map_err(|_| HandshakeError::Slow)?
        .map_err(|source| HandshakeError::Dial { host: host.clone(), source })?;
    let address = stream.peer_addr()?.ip();
    let admit = |hello: &Hello| {
        (shared.admit)(hello)?;
        shared.table().admit(hello, true)
    };
    let greeting = async {
        let stream = match shown {
            Shown::Nothing => stream,
            Shown::Credentials(own) => own.dial(stream, shared.local.cluster, Some(peer)).await?,
            Shown::Pass(pass) => pass.encrypt(host, stream).await?,
        };
        let mut wire = Wire::dialled(shared.faults.to(peer, stream)).await?;
        if let Shown::Pass(pass) = shown {
            pass.log_in(&mut wire).await?;
        }
        let received = shared.table().received_from(peer);
        let purpose = Purpose::Link { ticket, received };
        handshake::greet(wire, &shared.local, shared.commit_point(), peer, purpose, admit).await
    };
    let greeted = timeout(shared.timing.handshake, greeting).await;
    let (wire, hello) = greeted.unwrap_or(Err(HandshakeError::Slow))?;
    let mut table = shared.table();
    table.known.seen(peer, address);
    table.reached(peer, ticket);
    drop(table);
    Ok(Opened { wire, hello, dialled: true, is_proved: true, condition: LinkCondition::None })
}

/// Answers an accepted connection, and runs until its link ends. Errors have been logged, except a
/// client's.
pub(super) async fn accepted(
    Links { shared, guard }: Links,
    arriving: Arriving,
    from: IpAddr,
) -> Result<(), HandshakeError> {
    let from = from.to_canonical();
    let is_known = shared.table().known.has_address(from);
    let mut place = shared.door.enter(from, is_known);
    let steps = place.steps.clone();
    let welcome = async {
        let server = guard.as_ref().and_then(|guard| guard.server.as_deref());
        let (stream, first, transport) = match arriving
            .open(shared.local.credentials.as_ref(), server, &steps)
            .await?
        {
            Open::Peer(stream, first, transport) => (stream, first, transport),
            Open::ForIssuer(opening) => {
                return steps.run(issue(&shared, opening, from), |_| false).await.map(|()| None);
            }
        };
        let (stream, caller) = shared.faults.from_unknown(stream);
        let wire = Wire::accepted(stream, first).await?;
        let opened = answer(&shared, guard.as_deref(), wire, transport, from).await?;
        Ok(opened.map(|opened| (opened, caller)))
    };
    let welcomed = tokio::select! {
        welcomed = timeout(shared.timing.handshake, welcome) => {
            welcomed.unwrap_or(Err(HandshakeError::Slow))
        }
        () = place.lost() => Err(HandshakeError::Crowded),
    };
    drop(place);
    match welcomed {
        Ok(Some((opened, caller))) => {
            caller.is(opened.hello.node);
            if opened.is_proved {
                let mut table = shared.table();
                table.known.seen(opened.hello.node, from);
                table.proved(&opened.hello);
            }
            linked(&shared, opened).await;
        }
        Ok(None) => {}
        Err(error) => {
            failed(&shared, None, &error).await;
            return Err(error);
        }
    }
    Ok(())
}

/// The handshake of an accepted connection after its preface. `None`: it was a probe.
async fn answer<S: Stream>(
    shared: &Arc<Shared>,
    guard: Option<&Guard>,
    mut wire: Wire<S>,
    transport: Transport,
    from: IpAddr,
) -> Result<Option<Opened<S>>, HandshakeError> {
    let (certificate, certificates) = match transport {
        Transport::Plain => (None, None),
        Transport::OfNodes(certificate) => (Some(certificate), None),
        Transport::OfListener(certificates) => (None, Some(certificates)),
    };
    let admitted = match guard.filter(|_| certificate.is_none()) {
        None => Some((wire.receive_hello().await?, Admission::OPEN)),
        Some(guard) => {
            let access = shared.table().access.clone();
            let is_alone = !shared.table().known.has_other_than(shared.local.node);
            let has_dialled = |hello: &Hello| shared.table().has_dialled(hello.ticket, hello.node);
            guard
                .admit(&mut wire, Arrival { from, certificates, access, is_alone }, has_dialled)
                .await?
        }
    };
    let Some((hello, Admission { is_authenticated, condition })) = admitted else {
        return Ok(None);
    };
    let judge = |hello| judge(shared, hello, certificate.as_ref(), is_authenticated);
    let welcomed =
        handshake::welcome(wire, hello, &shared.local, shared.commit_point(), judge).await?;
    Ok(welcomed.map(|(wire, hello, is_proved)| Opened {
        wire,
        hello,
        dialled: false,
        is_proved,
        condition,
    }))
}

/// Answers a request for a certificate. A controller that is no issuer closes the connection without a warning, because
/// nodes try all controllers.
async fn issue(shared: &Shared, opening: Opening, from: IpAddr) -> Result<(), HandshakeError> {
    let Some(issuer) = shared.issuer.get() else { return Ok(()) };
    Ok(issuer.answer(opening, from, |node| shared.table().known.contains(node)).await?)
}

/// Whether a node with this Hello may have a link, and has proved its identity.
async fn judge(
    shared: &Arc<Shared>,
    hello: Hello,
    certificate: Option<&Certificate>,
    is_authenticated: bool,
) -> Result<Judged, String> {
    (shared.admit)(&hello)?;
    if hello.probe {
        let has_dialled = shared.table().has_dialled(hello.ticket, hello.node);
        return Ok(Judged { is_proved: false, has_dialled });
    }
    let is_node = !hello.is_of_tool();
    if let Some(certificate) = certificate {
        certificate.check(shared.local.cluster, is_node.then_some(hello.node))?;
    }
    // As in Kafka, a login does not name the node, and is trusted with any id.
    let is_certified = is_node && (certificate.is_some() || is_authenticated);
    // Two processes with the same id can have the same certificate. Then the node at the endpoint counts.
    let is_alone = || shared.table().admit(&hello, false).is_ok();
    let proof = match is_certified && is_alone() {
        true => Proof::Shown,
        false => ask_for(shared, &hello).await,
    };
    let is_proved = match proof {
        Proof::Shown => true,
        Proof::Open => is_certified || (shared.table().has_reached(&hello) && is_alone()),
        Proof::Refuted(directory) => return Err(refuted(&hello, directory)),
    };
    shared.table().admit(&hello, is_proved)?;
    Ok(Judged { is_proved, has_dialled: false })
}

async fn ask_for(shared: &Arc<Shared>, hello: &Hello) -> Proof {
    if shared.faults.is_cut(hello.node) {
        return Proof::Open;
    }
    let endpoints = shared.table().endpoints(hello.node);
    proof::look(&shared.local, &endpoints, hello, shared.timing.probe).await
}

fn refuted(hello: &Hello, directory: DirectoryId) -> String {
    let Hello { node, directory: claimed, .. } = hello;
    format!(
        "node.id {node} is in use by a node with directory id {directory}, which has not dialled this \
         link; this one says that it has {claimed}"
    )
}

/// Runs a link from the handshake to its end. Returns whether more events are expected.
async fn linked<S: Stream>(shared: &Arc<Shared>, opened: Opened<S>) -> bool {
    let Opened { mut wire, hello, dialled, is_proved, condition } = opened;
    let trust = Trust::new(is_proved);
    wire.open(&trust);
    let (queue, queued) = link::queue(trust.clone());
    let pongs = queue.weak();
    let Some(link) = shared.table().enter(hello.clone(), dialled, condition, queue) else {
        return true;
    };
    let Hello { node: peer, incarnation, ref endpoint, .. } = hello;
    let (roles, endpoint) = (hello.roles(), endpoint.clone());
    if is_proved {
        info!(%peer, %incarnation, link = link.0, dialled, "link up");
    } else {
        debug!(%peer, %incarnation, link = link.0, "link up with an unknown node");
    }
    if !shared.report(LinkEvent::Up { peer, link, incarnation, roles, endpoint, is_proved }).await {
        return false;
    }
    let own = (shared.clone(), hello.clone(), trust.clone());
    let running = async move {
        let (shared, hello, trust) = &own;
        let receive = |message| async move {
            let is_proved = trust.is_proved() || trust.settled().await;
            shared.report(LinkEvent::Received { peer, link, is_proved, message }).await
        };
        tokio::select! {
            // This comes first, because received messages wait for a proof in progress.
            biased;
            cause = prove(shared, link, hello, trust) => cause,
            cause = link::run(wire, queued, pongs, shared.timing, receive) => cause,
        }
    };
    let cause = shared.pool.clone().share(running).await;
    ended(shared, link, &hello, trust.is_proved(), cause).await
}

/// Asks the named node whether it has dialled this link, until it confirms. Returns only if the
/// node denies it.
async fn prove(shared: &Arc<Shared>, link: LinkId, hello: &Hello, trust: &Trust) -> Cause {
    let mut known = shared.known.subscribe();
    let mut is_new = true;
    while !trust.is_proved() {
        let is_known = !shared.table().endpoints(hello.node).is_empty();
        if is_known && is_new {
            trust.asked();
        }
        match ask_for(shared, hello).await {
            Proof::Shown => {
                shared.table().proved(hello);
                shared.report(LinkEvent::Proved { peer: hello.node, link }).await;
                trust.answered(true);
            }
            Proof::Refuted(directory) => return Cause::Protocol(refuted(hello, directory)),
            Proof::Open => {
                trust.answered(false);
                is_new = tokio::select! {
                    // The sender lives as long as the links.
                    _ = known.changed() => true,
                    () = sleep(shared.timing.retry.1), if is_known => false,
                };
            }
        }
    }
    pending().await
}

async fn ended(
    shared: &Arc<Shared>,
    link: LinkId,
    hello: &Hello,
    is_proved: bool,
    cause: Cause,
) -> bool {
    let Hello { node: peer, incarnation, .. } = *hello;
    if is_proved {
        info!(%peer, %incarnation, link = link.0, %cause, "link down");
    } else {
        debug!(%peer, %incarnation, link = link.0, %cause, "link down");
    }
    let (endpoint, replaced) = {
        let mut table = shared.table();
        table.remove(link);
        (table.endpoint(hello, is_proved), table.is_replaced(peer, incarnation))
    };
    let lost = cause != Cause::Released || replaced;
    let listening = shared.report(LinkEvent::Down { peer, link, incarnation, cause }).await;
    if let Some(endpoint) = endpoint.filter(|_| lost) {
        Shared::probe(shared, peer, endpoint, incarnation, false);
    }
    listening
}

/// Logs a handshake that failed, and reports it if a node was refused.
async fn failed(shared: &Arc<Shared>, dialled: Option<NodeId>, error: &HandshakeError) {
    let (peer, reason) = match (error, dialled) {
        (HandshakeError::Refused { peer, reason }, _) => (*peer, reason),
        (HandshakeError::RefusedByPeer(reason), Some(peer)) => (peer, reason),
        _ if error.is_about_encryption() && shared.warned.now() => {
            return warn!(?dialled, error = %report(error), "no link was established");
        }
        _ => return debug!(?dialled, error = %report(error), "no link was established"),
    };
    warn!(%peer, %reason, "the handshake was refused");
    shared.report(LinkEvent::Refused { peer, reason: reason.clone() }).await;
}

/// The error and its causes.
pub(super) fn report(error: &HandshakeError) -> String {
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(error);
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}
