//! Protobuf. `protox` compiles the text, and `prost-reflect` reads and writes messages.
//!
//! ```text
//!   text or descriptor ── parse ──▶ Protobuf ─┬─ print (options), serialized   what a registry stores and serves
//!                           │                 ├─ compatibility                 can a reader read a writer's data?
//!     outline, checks, extensions, built_in   ├─ payload, indexes              JSON ⇄ the bytes of a record
//!                                             └─ generate                      random messages
//! ```
//!
//! Read `parse` first. The libraries trust their input, so `outline`, `checks` and `extensions` refuse
//! what would make them panic or run for minutes. `built_in` has the imports that need no reference.
//!
//! A registry is no compiler, so `relax` and `disguise` bring a file past the linker's other rules, and
//! `identity` recognises it in another spelling. `payload` works through `decode` and `encode`.
//!
//! A schema is a whole file, so a record also names its message, by `indexes`. In JSON the fields have
//! the names of the `.proto` file, and not their camel case.

mod built_in;
mod checks;
mod compatibility;
mod declaration;
mod decode;
mod disguise;
mod edit;
mod encode;
mod extensions;
mod fields;
mod generate;
mod identity;
mod indexes;
mod layout;
mod options;
mod origin;
mod outline;
mod parse;
mod payload;
mod print;
mod relax;
mod respell;
mod scalars;
mod serialized;
mod slots;

pub(crate) use parse::{Age, Protobuf};
