//! The protocol between kraft nodes: CBOR frames over TCP.
//!
//! ```text
//! Message ── wire ──▶ frame (header: cbor; records beside it) ──▶ link ══ TCP ══▶ LinkEvent
//!                  before it: a Pass for the listener's Guard, handshake, and proof of the peer's
//!                  identity; around it: dial, and gone (has the peer's process ended?)
//! ```
//!
//! Start with [`Message`], then [`Links`], the handle that the rest of the node uses. [`record`]
//! encodes metadata records for the log and for snapshots.

#![warn(unreachable_pub)]

mod arriving;
mod ask;
pub mod cbor;
mod connect;
mod credentials;
mod dial;
mod direct;
mod event;
mod frame;
mod gone;
mod guard;
mod handshake;
mod handshake_limits;
mod handshake_rate;
mod hello;
pub mod issuing;
mod known;
mod life;
mod link;
mod links;
mod login;
mod message;
mod names;
mod pass;
mod proof;
pub mod record;
mod renewal;
mod table;
mod time;
mod trust;
mod unsent;
mod verify;
mod wire;
pub mod witness;

pub use credentials::{Credentials, PROTOCOL};
pub use dial::connect;
pub use event::{Cause, LinkError, LinkEvent, LinkId, Timing};
pub use frame::{FrameError, PREFACE};
pub use guard::Guard;
pub use handshake::{HandshakeError, LocalPeer, Stream, identify};
pub use hello::Hello;
pub use known::Endpoint;
pub use links::{Admit, LinkHandler, Links};
pub use login::LoginMessage;
pub use message::{
    BrokerAnswer, BrokerQuestion, CleanPoint, FetchedPartition, MarkerOrder, Message,
    PartitionFetch, Repair, ReplicaFetch, ReplicaFetched, ShareQuestion, Supply,
};
pub use pass::{Pass, Passes};
pub use renewal::Renewal;
pub use time::{Clock, TimeRequest, TimeResponse};
pub use verify::verify;
pub use wire::{decode_frame, encode_message};
