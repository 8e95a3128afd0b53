//! A client of any schema registry with Confluent's API.
//!
//! [`Registry`] has its requests, [`SchemaFile`] reads a schema with the files that it imports, and [`Schemas`] decodes
//! records.

mod api;
mod files;
mod http;
mod schemas;

pub use api::{Entry, Reference};
pub use files::SchemaFile;
pub use http::Registry;
pub use kraft_formats::lines::Decoded;
pub use schemas::{DecodedBatch, Schemas, framed};
