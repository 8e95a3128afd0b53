//! The events of links, and their timeouts.

use std::time::Duration;

use kraft_base::limits::HANDSHAKE_TIME;
use kraft_config::Roles;
use kraft_model::{Incarnation, NodeId};

use super::frame::FrameError;
use super::known::Endpoint;
use super::message::Message;

/// Identifies a link within this process.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct LinkId(pub u64);

/// An event of a link: `Up`, any number of `Received`, `Down`. A link that replaces another may be
/// up before the other's `Down` is reported.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LinkEvent {
    /// `endpoint` is the one in the peer's Hello.
    Up {
        peer: NodeId,
        link: LinkId,
        incarnation: Incarnation,
        roles: Roles,
        endpoint: Endpoint,
        /// The peer's identity is proved. If not, [`LinkEvent::Proved`] may follow.
        is_proved: bool,
    },
    /// The peer's identity has been proved while the link was up.
    Proved { peer: NodeId, link: LinkId },
    /// This does not show whether the process has ended. [`LinkEvent::Gone`] may follow.
    Down { peer: NodeId, link: LinkId, incarnation: Incarnation, cause: Cause },
    Received {
        peer: NodeId,
        link: LinkId,
        /// Whether the peer's identity was proved when the message was received.
        is_proved: bool,
        message: Message,
    },
    /// The process has ended: it has no link, and its endpoint refused twice or was answered by
    /// another incarnation. Reported once for a link that broke, and again after each
    /// `Links::probe`.
    Gone { peer: NodeId, incarnation: Incarnation },
    /// One side refused the handshake.
    Refused { peer: NodeId, reason: String },
}

/// Why a link ended.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    #[error("the other side closed the link")]
    Closed,
    #[error("the connection failed: {0}")]
    Io(String),
    #[error("the other side violated the protocol: {0}")]
    Protocol(String),
    #[error("nothing was received for too long")]
    Silent,
    /// This side no longer needs the link, or has a newer one with the same peer.
    #[error("this side closed the link")]
    Released,
}

/// Why a message was not queued. No part of it was sent.
#[derive(Debug, thiserror::Error)]
pub enum LinkError {
    #[error("there is no link")]
    Down,
    #[error("the link's queue is full")]
    Full,
    #[error(transparent)]
    Frame(#[from] FrameError),
}

/// The timeouts and intervals of links.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// From the connection to the end of the handshake.
    pub handshake: Duration,
    /// The first and the longest pause between two attempts to dial.
    pub retry: (Duration, Duration),
    /// One attempt to establish a connection.
    pub connect: Duration,
    /// One probe of a peer whose process may have ended.
    pub probe: Duration,
    /// The interval of pings on an idle link.
    pub ping: Duration,
    /// A link that receives nothing for this time, which is several pings, is closed.
    pub silence: Duration,
}

impl Default for Timing {
    fn default() -> Timing {
        Timing {
            handshake: HANDSHAKE_TIME,
            retry: (Duration::from_millis(20), Duration::from_secs(1)),
            connect: Duration::from_secs(2),
            probe: Duration::from_secs(1),
            ping: Duration::from_secs(2),
            silence: Duration::from_secs(8),
        }
    }
}
