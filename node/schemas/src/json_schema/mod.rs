//! JSON Schema, from draft 4 to 2020-12. The keywords of all drafts count, whatever `$schema` says.
//!
//! `format`, `unevaluatedItems`, `unevaluatedProperties` and `$dynamicRef` are annotations here.

mod compatibility;
mod generate;
mod keywords;
mod parse;
mod validate;

pub(crate) use parse::JsonSchema;
