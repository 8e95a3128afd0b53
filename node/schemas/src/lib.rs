//! Avro, Protobuf and JSON Schema as a schema registry and its clients need them. Everything here is a pure function.
//!
//! ```text
//! text + imports ── parse ──▶ Schema ─┬─ printed                 the text that a registry stores
//!                                     ├─ problems_reading        compatibility, by a Level
//!                                     └─ decode, encode, generate  payloads as plain JSON
//! ```
//!
//! [`wire`] finds the schema's id in a record. Schemas and payloads are input: `limits` bounds the work for each.
//! Nodes and commands do not rely on that, and call [`Schema`] only through `kraft-isolation`.

#![warn(unreachable_pub)]

mod avro;
mod compatibility;
mod import;
mod json;
mod json_schema;
mod leaves;
mod limits;
mod problem;
mod protobuf;
mod samples;
mod schema;
#[cfg(test)]
mod tests;
pub mod wire;

pub use compatibility::Level;
pub use import::Import;
use kraft_varint as varint;
pub use leaves::{Leaf, Replace, replace_leaves, replaced_leaves};
pub use limits::SCHEMA_BYTES;
pub use problem::Problem;
pub use schema::{Format, Schema};
