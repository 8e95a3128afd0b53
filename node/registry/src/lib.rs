//! The schema registry, with Confluent's REST API. Every broker serves it, and the leader of `_schemas/0` answers.
//!
//! ```text
//!   client ──▶ http ──▶ router ──(a link, unless this broker leads)──▶ leader ──▶ api: reads, verdicts
//!                         ▲                                              │
//!   Produce ──▶ validation┘                                              ▼
//!                                      _schemas ◀── codec ◀── kraft_model::schemas decides
//! ```
//!
//! All of it runs on one thread, except [`api`] and the judging of batches, which run in the blocking pool (`lanes`).
//! They parse no schema themselves, and wait for the workers of `kraft-isolation`. [`Broker`] is what the registry needs
//! of the rest of the node.

#![warn(unreachable_pub)]

pub mod api;
mod broker;
pub mod codec;
mod http;
mod identity;
mod lanes;
mod leader;
mod router;
mod validation;

pub use broker::Broker;
pub use http::{Gate, Hosts, routes, routes_for_hosts};
pub use router::Router;
pub use validation::Validator;
