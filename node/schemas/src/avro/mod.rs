//! Avro. Java's library is the specification for printed texts and for compatibility, because
//! Confluent's registry uses it.
//!
//! ```text
//!   text ── java, parse ──▶ Avro (types) ─┬─ print, defaults   the text that a registry stores
//!                                         ├─ compatibility     can a reader read a writer's data?
//!                                         ├─ encode, decode    plain JSON ⇄ the binary encoding
//!                                         ├─ edit              other values in a payload
//!                                         └─ generate          random plain JSON
//! ```
//!
//! Read `types` first. Payloads are shown as *plain* JSON, and not in Avro's own JSON encoding: a
//! union is just its value, bytes are a string of the characters U+0000 to U+00FF, and logical types
//! are as people write them (`logical`, `decimal`).

mod compatibility;
mod decimal;
mod decode;
mod defaults;
mod edit;
mod encode;
mod generate;
mod java;
mod logical;
mod parse;
mod print;
mod types;

pub(crate) use types::Avro;
