//! Avro. Java's library is the specification for texts and compatibility.
//!
//! As plain JSON a union is its value, bytes are a string of the letters U+0000 to U+00FF, and logical types are as
//! people write them.

mod compatibility;
mod decode;
mod defaults;
mod encode;
mod generate;
mod logical;
mod parse;
mod print;
mod types;

pub(crate) use types::Avro;
