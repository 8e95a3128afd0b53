//! The client listener: the Kafka wire protocol, on brokers only.
//!
//! ```text
//!  Listener ──▶ connection::serve ──▶ ClientRequest ──▶ Api::answer ──▶ Call ──▶ Backend
//!     └── peer preface ──▶ the peer protocol, which shares the port
//! ```
//!
//! Start with `connection` (one client), [`Api`] (what an API is), [`TABLE`] (the supported APIs),
//! any file in `apis`, and [`Call`] (everything that an API can access: topics, partitions, the
//! controller), which asks the [`Authorizer`].

#![warn(unreachable_pub)]

mod access;
mod answer;
mod answers;
mod api;
mod apis;
mod backend;
mod batches;
mod call;
mod connection;
mod connection_limits;
mod connections;
mod encryption;
mod fetch_session;
mod frame;
mod generate;
mod handler;
mod listener;
mod login;
mod pace;
pub mod quota;
mod re2;
mod recently_fenced;
mod request;
mod request_metrics;
mod round_trip;
mod schema;
mod shapes;
mod socket;
mod topic_pattern;

pub use access::{Authorizer, Operation, Resource};
pub use answer::AnswerError;
pub use answers::SendError;
pub use api::Api;
pub use apis::{Row, TABLE, Visitor, decode};
pub use backend::Backend;
pub use call::{Call, Origin};
pub use connection::{ConnectionError, serve};
pub use connection_limits::ConnectionLimits;
pub use connections::Connections;
pub use encryption::{Encryption, OpeningError, PeerStream};
pub use frame::FrameError;
pub use generate::Values;
pub use handler::Handlers;
pub use listener::Listener;
pub use recently_fenced::RecentlyFenced;
pub use request::{ClientRequest, RequestError, decode_request};
pub use request_metrics::RequestMetrics;
pub use schema::{Field, FieldKind, Schema, SchemaError};
