//! Avro, Protobuf and JSON Schema, as a schema registry and its clients need them. Everything here is
//! a pure function: it reads no file, and fetches no URL.
//!
//! ```text
//! text + imports ── parse ──▶ Schema ─┬─ printed, normalized       the text that a registry stores
//!                                     ├─ Level::problems           may it follow an earlier version?
//!                                     └─ decode, encode, generate  payloads as plain JSON
//! ```
//!
//! Read [`Schema`] first. It passes each call on to `avro`, `protobuf` or `json_schema`, and each of
//! these has a file for parsing, one for compatibility, and one for random values. [`Level`] decides
//! which schema must be able to read which. [`wire`] finds the id of a schema in a record. Every
//! failure is a [`Problem`], which says where in the schema or the value it is.
//!
//! The formats share `json`, a tree that keeps the order of members and the digits of numbers, and
//! `samples`, which makes random words and numbers. `leaves` says how payloads are edited for masking.
//!
//! Schemas and payloads come from users, so `limits` bounds the work for each. Nodes and commands do
//! not rely on that, and call [`Schema`] only through the worker processes of `kraft-isolation`.

#![warn(unreachable_pub)]

mod avro;
mod compatibility;
mod import;
mod json;
mod json_schema;
mod json_text;
mod leaves;
mod limits;
mod plain_json;
mod policy;
mod problem;
mod protobuf;
mod samples;
mod schema;
#[cfg(test)]
mod tests;
pub mod wire;

pub use compatibility::Level;
pub use import::{Import, Interface, Link, Need, collect_imports};
pub use leaves::{Change, Changes, Edited, Leaf, Role, Scalar};
pub use limits::SCHEMA_BYTES;
pub use plain_json::edit_json;
pub use policy::Policy;
pub use problem::Problem;
pub use schema::{Format, Schema};
