//! Protobuf, by `protox` and `prost-reflect`. As JSON its fields have the names of the `.proto` file.

mod checks;
mod compatibility;
mod extensions;
mod generate;
mod options;
mod outline;
mod parse;
mod payload;
mod print;
mod serialized;

pub(crate) use parse::{Age, Protobuf};
