//! A client of any schema registry with Confluent's API.
//!
//! [`Registry`] has its requests, and [`SchemaFile`] reads a schema with the files that it imports.

mod api;
mod checks;
mod files;
mod http;
mod registration;

pub use api::{Compatibility, Entry, Reference};
pub use files::{SchemaFile, SchemaFiles, SubjectNames, Tree, shown, topic_subject};
pub use http::Registry;
pub use kraft_isolation::Schema;
pub use registration::Registration;
