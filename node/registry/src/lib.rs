//! The schema registry, with Confluent's REST API. Every broker serves it. Its state is the compacted
//! topic `_schemas`, so only the leader of that topic's one partition answers.
//!
//! ```text
//!   client ──▶ http ──▶ router ──(a link, unless this broker leads)──▶ leader ──▶ api: reads, verdicts
//!                         ▲                                              │
//!   Produce ──▶ validation┘                                              ▼
//!                                      _schemas ◀── codec ◀── kraft_model::schemas decides
//! ```
//!
//! 1. `http` reads a request, and checks that its client may make it.
//! 2. The [`Router`] takes it to the leader, and repeats it while there is none.
//! 3. `leader` replays what `_schemas` has gained, and asks [`api`] for a [`Plan`](api::Plan): a response,
//!    or a change. For a change `kraft_model::schemas` decides the id and the version. `leader` appends
//!    the records, in the JSON of [`codec`], and responds after their commit.
//!
//! Each context counts its own ids. A schema that the context has keeps its id under every subject, and
//! a new one gets the id after the highest that was ever given (R1). Only an import names its own id.
//!
//! The [`Validator`] checks produced records against their schemas, which it fetches through the router
//! as a client would. [`Broker`] is all that the registry needs of the rest of the node.
//!
//! All of it runs on one thread, except [`api`] and the judging of batches, which run in the blocking
//! pool (`lanes`). They parse no schema themselves, and wait for the workers of `kraft-isolation`. Rules
//! such as R6 are in docs/internals/rules.md.

#![warn(unreachable_pub)]

pub mod api;
mod batches;
mod broker;
pub mod codec;
mod confirmation;
mod guid;
mod http;
mod json;
mod lanes;
mod leader;
mod revision;
mod router;
mod validation;

pub use broker::Broker;
pub use http::{Gate, Hosts, routes};
pub use router::Router;
pub use validation::Validator;
