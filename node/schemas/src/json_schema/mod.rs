//! JSON Schema, from draft 4 to 2020-12. Each document follows the draft in its `$schema`. Without a
//! known one, the keywords of all drafts count.
//!
//! ```text
//!   text + imports ── link ──▶ Graph ─┬─ validator       the library `jsonschema`: does a value fit?
//!         (syntax, address)           ├─ compatibility   does all that one allows fit another?
//!                                     ├─ generate        random values that fit
//!                                     └─ bundle          one document without imports
//! ```
//!
//! Read `graph` first: each schema within a document is a node, and a `$ref` is an edge. `keywords`
//! reads a node the same way for all drafts. `conjunction` says what several nodes demand of one value.

mod address;
mod bundle;
mod compatibility;
mod conjunction;
mod dialects;
mod generate;
mod graph;
mod keywords;
mod link;
mod parse;
mod syntax;
mod validator;

pub(crate) use parse::JsonSchema;
