//! The client listener: the Kafka wire protocol, on brokers only.
//!
//! ```text
//!  Listener ──▶ connection::serve ──▶ ClientRequest ──▶ Api::answer ──▶ Call ──▶ Backend
//!     └── peer preface ──▶ the peer protocol, which shares the port
//! ```
//!
//! Start with `connection` (one client), [`Api`] (what an API is), [`TABLE`] (the supported APIs),
//! any file in `apis`, and [`Call`] (everything that an API can access: topics, partitions, the
//! controller), which asks the [`Authorizer`]. `budget` and `memory` limit the memory for clients.

mod access;
mod answer;
mod answers;
mod api;
mod apis;
mod backend;
pub(crate) mod batches;
mod budget;
mod call;
mod connection;
mod connection_limits;
mod connections;
pub mod effective;
mod encryption;
mod frame;
mod generate;
mod handler;
mod listener;
mod login;
mod memory;
mod messages;
mod moment;
mod pace;
mod re2;
mod recently_fenced;
mod request;
mod round_trip;
mod schema;
mod shapes;
mod topic_pattern;
mod turns;
mod waits;

pub use access::{Authorizer, Operation, Resource};
pub use answer::AnswerError;
pub use answers::SendError;
pub use api::Api;
pub use apis::{Row, TABLE, Visitor, decode};
pub use backend::{
    Backend, FetchItem, FetchRead, FetchSpec, Fetched, FetchedItem, ListOffset, ListedOffset,
    LogDirInfo, ProduceItem, ProduceOrder, Produced,
};
pub use budget::{Budget, Taken};
pub use call::{Call, Origin};
pub use connection::{ConnectionError, serve};
pub use connection_limits::ConnectionLimits;
pub use connections::Connections;
pub use encryption::{Encryption, OpeningError, PeerStream};
pub use frame::FrameError;
pub use generate::Values;
pub use listener::Listener;
pub use memory::{Memory, RequestMemory};
pub use recently_fenced::RecentlyFenced;
pub use request::{ClientRequest, RequestError, decode_request};
pub use schema::{Field, FieldKind, Schema, SchemaError};
pub use waits::Waits;
