//! Nodes that consist only of links.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use kraft_config::Roles;
use kraft_model::{ClusterId, DirectoryId, Incarnation, NodeId};
use kraft_peer::{Admit, Cause, LinkEvent, Links, LocalPeer, Timing};
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;

pub const DEADLINE: Duration = Duration::from_secs(20);

/// A process with a listener, as its peers see it.
pub struct Node {
    pub links: Links,
    pub events: mpsc::Receiver<LinkEvent>,
    /// Identifies the process. Another value is a restarted process.
    pub answering: Arc<Mutex<Links>>,
    pub accepting: AbortHandle,
}

pub fn local(node: i32, incarnation: u128, endpoint: (String, u16)) -> LocalPeer {
    LocalPeer {
        cluster: ClusterId(77),
        node: NodeId(node),
        directory: DirectoryId(node as u128 + 1000),
        roles: Roles { controller: true, broker: true },
        incarnation: Incarnation(incarnation),
        endpoint,
        credentials: None,
        settings: None,
    }
}

pub fn anybody() -> Admit {
    Arc::new(|_| Ok(()))
}

pub fn quick() -> Timing {
    Timing {
        handshake: Duration::from_secs(1),
        probe: Duration::from_millis(300),
        ..Timing::default()
    }
}

pub async fn bind() -> (TcpListener, (String, u16)) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a loopback port");
    let port = listener.local_addr().expect("bound").port();
    (listener, ("127.0.0.1".to_owned(), port))
}

pub fn serve(listener: TcpListener, answering: Arc<Mutex<Links>>) -> AbortHandle {
    let accept = async move {
        while let Ok((mut stream, from)) = listener.accept().await {
            // As on the listener that both protocols share: the first bytes have already been read.
            let mut first = [0; 2];
            if stream.read_exact(&mut first).await.is_ok() {
                let first = Bytes::copy_from_slice(&first);
                answering.lock().expect("held").accept(stream, from.ip(), first);
            }
        }
    };
    tokio::spawn(accept).abort_handle()
}

pub async fn start(node: i32, admit: Admit, timing: Timing) -> Node {
    start_as(admit, timing, |endpoint| local(node, node as u128 + 50, endpoint)).await
}

pub async fn start_as(
    admit: Admit,
    timing: Timing,
    local: impl FnOnce((String, u16)) -> LocalPeer,
) -> Node {
    let (listener, endpoint) = bind().await;
    let (sender, events) = mpsc::channel(16);
    let links = Links::new(local(endpoint), admit, timing, sender);
    let answering = Arc::new(Mutex::new(links.clone()));
    let accepting = serve(listener, answering.clone());
    Node { links, events, answering, accepting }
}

impl Node {
    pub fn endpoint(&self) -> (String, u16) {
        self.links.local().endpoint.clone()
    }

    /// Sets the endpoint of the other node, as metadata does.
    pub fn knows(&self, other: &Node) {
        let known = (other.links.local().node, other.endpoint());
        self.links.know_brokers([known].into());
    }

    pub fn dial(&self, other: &Node) {
        self.links.ensure(other.links.local().node, other.endpoint());
    }

    /// The next event. Refusals by other nodes are reported here too.
    pub async fn next(&mut self) -> LinkEvent {
        let next = tokio::time::timeout(DEADLINE, self.events.recv());
        next.await.expect("an event before the deadline").expect("links that live")
    }

    pub async fn refusal(&mut self) -> String {
        match self.next().await {
            LinkEvent::Refused { reason, .. } => reason,
            other => panic!("a refusal was due, not {other:?}"),
        }
    }

    pub async fn up(&mut self) -> (kraft_peer::LinkId, Incarnation) {
        match self.next().await {
            LinkEvent::Up { link, incarnation, .. } => (link, incarnation),
            other => panic!("a link was due, not {other:?}"),
        }
    }

    pub async fn down(&mut self) -> Cause {
        match self.next().await {
            LinkEvent::Down { cause, .. } => cause,
            other => panic!("the end of a link was due, not {other:?}"),
        }
    }
}

/// Two nodes with a link that `left` has dialled.
pub async fn pair() -> (Node, Node) {
    let (mut left, mut right) =
        (start(1, anybody(), quick()).await, start(2, anybody(), quick()).await);
    right.knows(&left);
    left.dial(&right);
    left.up().await;
    right.up().await;
    (left, right)
}
