//! JSON Schema, from draft 4 to 2020-12. The keywords of all drafts count, whatever `$schema` says.
//!
//! ```text
//!   text ── parse (syntax, address) ──▶ JsonSchema ─┬─ validate        does a value fit?
//!                                                   ├─ compatibility   does all that one allows fit another?
//!                                                   └─ generate        random values that fit
//! ```
//!
//! A schema stays a tree of JSON, in which only each `$ref` is replaced by the location of its target.
//! `keywords` reads that tree the same way for all drafts, and `patterns` runs its regular expressions.
//! Read these two and `validate` first, because the others build on them.
//!
//! `format`, `unevaluatedItems`, `unevaluatedProperties` and `$dynamicRef` are not validated.

mod address;
mod compatibility;
mod generate;
mod keywords;
mod parse;
mod patterns;
mod syntax;
mod validate;

pub(crate) use parse::JsonSchema;
