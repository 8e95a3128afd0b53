//! The handshake: both sides identify themselves before anything else is read.
//!
//! ```text
//! dialler ── PREFACE, Hello ──▶ acceptor    is this a node of my cluster that may connect?
//!         ◀── Hello | Refusal ──            is this the node that I dialled?
//!         ── Ready | Refusal ──▶            the link is up (after a probe: the connection closes)
//! ```
//!
//! Before it answers, the acceptor asks the node that the Hello names whether it has dialled (see
//! `proof`). At a listener with SASL a login comes between the preface and the Hello (see `login`).

use std::io::Cursor;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use kraft_base::limits::HANDSHAKE_TIME;
use kraft_base::quorum_view::ControllerSettings;
use kraft_config::Roles;
use kraft_model::metadata::FormatLevel;
use kraft_model::raft::CommitPoint;
use kraft_model::{ClusterId, DirectoryId, Incarnation, NodeId};
use kraft_platform::Connection;
use serde::Serialize;
use tokio::io::{
    AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, Chain, ReadHalf, WriteHalf, split,
};
use tokio_util::codec::{FramedRead, FramedWrite};

use super::credentials::Credentials;
use super::frame::{FrameCodec, FrameError, FrameKind, Incoming, Outgoing, PREFACE};
use super::hello::{FIRST_TOOL, Hello, byte};
use super::known::Endpoint;
use super::trust::Trust;
use super::{dial, wire};

/// The maximum length of a reason, which the other side logs.
const REASON_CHARS: usize = 1024;

/// How this node identifies itself to its peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocalPeer {
    pub cluster: ClusterId,
    pub node: NodeId,
    /// The directory id of the metadata log.
    pub directory: DirectoryId,
    pub roles: Roles,
    pub incarnation: Incarnation,
    /// Where other nodes reach this one: host, port.
    pub endpoint: Endpoint,
    /// With certificates all connections between nodes are encrypted.
    pub credentials: Option<Credentials>,
    /// Only a controller has them.
    pub settings: Option<ControllerSettings>,
}

/// Why a node dials another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Purpose {
    /// A link with this ticket. `received` is that of the other node's last link.
    Link { ticket: u64, received: u64 },
    /// To ask who listens there, and whether it has dialled the link with this ticket.
    Probe(u64),
}

/// The decision about a received Hello.
pub(super) struct Judged {
    /// The node has confirmed that it has dialled this connection.
    pub is_proved: bool,
    /// The ticket in the probe is this node's own.
    pub has_dialled: bool,
}

/// Why a handshake failed.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    #[error("the connection failed")]
    Io(#[from] std::io::Error),
    #[error("no address of {host} could be reached")]
    Dial {
        host: String,
        #[source]
        source: std::io::Error,
    },
    #[error("the other side does not use kraft's peer protocol")]
    Preface,
    #[error("the other side does not encrypt; it needs peer.tls.* as this node has it")]
    Unencrypted,
    #[error("the other side encrypts; this node needs peer.tls.*, too")]
    Encrypted,
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("the connection closed before the handshake was done")]
    Closed,
    #[error("the handshake took too long")]
    Slow,
    #[error("closed for a newer connection: there are too many handshakes")]
    Crowded,
    /// Before any Hello was answered.
    #[error("{0}")]
    Login(String),
    /// This side has refused.
    #[error("refused: {reason}")]
    Refused { peer: NodeId, reason: String },
    /// The other side has refused.
    #[error("the other side refused: {0}")]
    RefusedByPeer(String),
}

impl HandshakeError {
    /// Whether certificates, logins or their absence are the reason, which does not pass by itself.
    pub(super) fn is_about_encryption(&self) -> bool {
        use std::io::ErrorKind::{InvalidData, PermissionDenied};
        match self {
            HandshakeError::Encrypted | HandshakeError::Unencrypted | HandshakeError::Login(_) => {
                true
            }
            HandshakeError::Io(error) => matches!(error.kind(), InvalidData | PermissionDenied),
            _ => false,
        }
    }
}

/// The transport of a link: TCP, or something that encrypts it.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> Stream for S {}

/// A connection that is split into frames. Starts with the bytes that were already read.
pub(super) struct Wire<S> {
    pub reader: FramedRead<Chain<Cursor<Bytes>, ReadHalf<S>>, FrameCodec>,
    pub writer: FramedWrite<WriteHalf<S>, FrameCodec>,
}

impl<S: Stream> Wire<S> {
    /// Starts a connection that this node has dialled.
    pub(crate) async fn dialled(stream: S) -> std::io::Result<Wire<S>> {
        let (reader, mut writer) = split(stream);
        writer.write_all(&PREFACE).await?;
        Ok(Wire::new(Cursor::new(Bytes::new()).chain(reader), writer))
    }

    /// Starts an accepted connection. `first` contains the bytes that were already read.
    pub(crate) async fn accepted(stream: S, first: Bytes) -> Result<Wire<S>, HandshakeError> {
        let (reader, writer) = split(stream);
        let mut reader = Cursor::new(first).chain(reader);
        let mut preface = [0; PREFACE.len()];
        reader.read_exact(&mut preface).await?;
        if preface != PREFACE {
            return Err(HandshakeError::Preface);
        }
        Ok(Wire::new(reader, writer))
    }

    fn new(reader: Chain<Cursor<Bytes>, ReadHalf<S>>, writer: WriteHalf<S>) -> Wire<S> {
        Wire {
            reader: FramedRead::new(reader, FrameCodec::handshake()),
            writer: FramedWrite::new(writer, FrameCodec::handshake()),
        }
    }

    /// Allows larger frames, as far as the peer is trusted.
    pub(crate) fn open(&mut self, trust: &Trust) {
        *self.reader.decoder_mut() = FrameCodec::link(trust.clone());
    }

    pub(crate) async fn send<T: Serialize>(
        &mut self,
        kind: FrameKind,
        body: &T,
    ) -> Result<(), HandshakeError> {
        self.writer.send(Outgoing::new(kind, body, Vec::new())?).await.map_err(Into::into)
    }

    /// Sends the reason to the other side, which logs it, and returns it as an error.
    async fn refuse<T>(&mut self, peer: NodeId, reason: String) -> Result<T, HandshakeError> {
        self.close(&reason).await;
        Err(HandshakeError::Refused { peer, reason })
    }

    /// Sends the reason why the connection is closed.
    pub(crate) async fn close(&mut self, reason: &str) {
        // The connection is closed in any case.
        let _ = self.send(FrameKind::Refusal, &reason).await;
        let _ = self.writer.get_mut().shutdown().await;
    }

    pub(crate) async fn next(&mut self) -> Result<Incoming, HandshakeError> {
        Ok(self.reader.next().await.ok_or(HandshakeError::Closed)??)
    }

    /// The next frame, if it is of this kind.
    pub(crate) async fn receive(&mut self, kind: FrameKind) -> Result<Incoming, HandshakeError> {
        let frame = self.next().await?;
        match frame.kind {
            found if found == kind => Ok(frame),
            FrameKind::Refusal => {
                let reason: String = wire::plain(&frame)?;
                Err(HandshakeError::RefusedByPeer(reason.chars().take(REASON_CHARS).collect()))
            }
            other => Err(FrameError::Unexpected(other).into()),
        }
    }

    pub(crate) async fn receive_hello(&mut self) -> Result<Hello, HandshakeError> {
        Ok(wire::plain(&self.receive(FrameKind::Hello).await?)?)
    }
}

impl LocalPeer {
    /// The Hello of an operator's tool, which has no role. Its id is a random one among the
    /// highest, which no node uses.
    pub fn tool(cluster: ClusterId, credentials: Option<Credentials>) -> LocalPeer {
        let random = uuid::Uuid::new_v4().as_u128();
        LocalPeer {
            cluster,
            node: NodeId(FIRST_TOOL + (random & 0xffff) as i32),
            directory: DirectoryId::ZERO,
            roles: Roles { controller: false, broker: false },
            incarnation: Incarnation(random),
            endpoint: (String::new(), 0),
            credentials,
            settings: None,
        }
    }

    /// Encrypts a connection that was dialled to reach `peer`, if this node has certificates. `None`:
    /// whatever node listens there.
    pub(super) async fn encrypt(
        &self,
        stream: Connection,
        peer: Option<NodeId>,
    ) -> std::io::Result<Connection> {
        match &self.credentials {
            Some(credentials) => credentials.dial(stream, self.cluster, peer).await,
            None => Ok(stream),
        }
    }

    fn hello(&self, commit_point: Option<CommitPoint>, purpose: Purpose) -> Hello {
        let (probe, ticket, received) = match purpose {
            Purpose::Link { ticket, received } => (false, ticket, received),
            Purpose::Probe(ticket) => (true, ticket, 0),
        };
        Hello {
            cluster: self.cluster,
            node: self.node,
            directory: self.directory,
            controller: self.roles.controller,
            broker: self.roles.broker,
            incarnation: self.incarnation,
            versions: (byte(FormatLevel::OLDEST), byte(FormatLevel::NEWEST)),
            endpoint: self.endpoint.clone(),
            probe,
            ticket,
            received,
            commit_point,
            settings: self.settings.clone(),
        }
    }

    /// The checks that every node applies, whatever its policy. The reason names the difference.
    fn check(&self, hello: &Hello) -> Result<(), String> {
        // An operator's tool may ask any node to identify itself. It gets no link.
        let is_question = hello.probe && hello.cluster == ClusterId::ZERO;
        if hello.cluster != self.cluster && !is_question {
            return Err(format!(
                "node {} is of cluster {}, node {} of cluster {}",
                hello.node, hello.cluster, self.node, self.cluster
            ));
        }
        if hello.node == self.node && hello.incarnation != self.incarnation {
            return Err(format!(
                "node.id {} is in use by two processes: one with directory id {}, one with {}",
                self.node, self.directory, hello.directory
            ));
        }
        if hello.node == self.node {
            return Err(format!("node {} has reached itself", self.node));
        }
        let (oldest, newest) = hello.versions;
        // K7
        if oldest > byte(FormatLevel::NEWEST) || newest < byte(FormatLevel::OLDEST) {
            return Err(format!(
                "the release of node {} runs at format levels {oldest} to {newest}, and that of node {} at {} to {}: \
                 stop all nodes, and start them with the newer release",
                hello.node,
                self.node,
                FormatLevel::OLDEST,
                FormatLevel::NEWEST
            ));
        }
        Ok(())
    }
}

/// Sends the Hello on a connection that was dialled to reach `peer`, and checks the response.
pub(super) async fn greet<S: Stream>(
    mut wire: Wire<S>,
    local: &LocalPeer,
    commit_point: Option<CommitPoint>,
    peer: NodeId,
    purpose: Purpose,
    admit: impl FnOnce(&Hello) -> Result<(), String>,
) -> Result<(Wire<S>, Hello), HandshakeError> {
    wire.send(FrameKind::Hello, &local.hello(commit_point, purpose)).await?;
    let hello = wire.receive_hello().await?;
    let checked = local.check(&hello).and_then(|()| match hello.node == peer {
        true => Ok(()),
        false => Err(format!("node {peer} was dialled, node {} answered", hello.node)),
    });
    // A probe only asks who listens there, not whether a link would be accepted.
    let is_probe = matches!(purpose, Purpose::Probe(_));
    let checked = if is_probe { checked } else { checked.and_then(|()| admit(&hello)) };
    if let Err(reason) = checked {
        return wire.refuse(hello.node, reason).await;
    }
    if !is_probe {
        wire.send(FrameKind::Ready, &()).await?;
    }
    Ok((wire, hello))
}

/// The Hello of the node that listens at `endpoint`, whatever its cluster.
///
/// # Errors
/// If no kraft node answers there.
pub async fn identify(
    endpoint: (&str, u16),
    credentials: Option<&Credentials>,
) -> Result<Hello, HandshakeError> {
    let ask = async {
        let tool = LocalPeer::tool(ClusterId::ZERO, credentials.cloned());
        let stream = tool.encrypt(dial::connect(endpoint.0, endpoint.1).await?, None).await?;
        who_listens(Wire::dialled(stream).await?).await
    };
    tokio::time::timeout(HANDSHAKE_TIME, ask).await.map_err(|_| HandshakeError::Closed)?
}

/// The Hello of the node that was dialled.
pub(super) async fn who_listens<S: Stream>(mut wire: Wire<S>) -> Result<Hello, HandshakeError> {
    let tool = LocalPeer::tool(ClusterId::ZERO, None);
    wire.send(FrameKind::Hello, &tool.hello(None, Purpose::Probe(0))).await?;
    wire.receive_hello().await
}

/// Answers the Hello of an accepted connection. `None`: it was a probe and has been answered. Otherwise also returns
/// whether the connection is known to come from the named node.
pub(super) async fn welcome<S: Stream, J: Future<Output = Result<Judged, String>>>(
    mut wire: Wire<S>,
    hello: Hello,
    local: &LocalPeer,
    commit_point: Option<CommitPoint>,
    judge: impl FnOnce(Hello) -> J,
) -> Result<Option<(Wire<S>, Hello, bool)>, HandshakeError> {
    let judged = match local.check(&hello) {
        Ok(()) => judge(hello.clone()).await,
        Err(reason) => Err(reason),
    };
    let judged = match judged {
        Ok(judged) => judged,
        Err(reason) => return wire.refuse(hello.node, reason).await,
    };
    let ticket = if judged.has_dialled { hello.ticket } else { 0 };
    let answer = Purpose::Link { ticket, received: 0 };
    // A secured listener answers probes without a login.
    let commit_point = commit_point.filter(|_| !hello.probe);
    wire.send(FrameKind::Hello, &local.hello(commit_point, answer)).await?;
    if hello.probe {
        return Ok(None);
    }
    let () = wire::plain(&wire.receive(FrameKind::Ready).await?)?;
    Ok(Some((wire, hello, judged.is_proved)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_without_a_running_level_gets_no_link() {
        let [me, other] = [(); 2].map(|()| LocalPeer::tool(ClusterId(1), None));
        let hello = Hello { node: NodeId(2), ..other.hello(None, Purpose::Probe(0)) };
        let check = |versions| me.check(&Hello { versions, ..hello.clone() });
        assert_eq!((check(hello.versions), check((1, 10))), (Ok(()), Ok(())));
        for versions in [(1, 1), (1, 9), (u8::MAX, u8::MAX)] {
            assert!(
                check(versions).is_err_and(|why| why.contains("stop all nodes")),
                "{versions:?}"
            );
        }
    }
}
