//! Storage, through the interface that the rest of the node uses.

#![allow(clippy::unwrap_used)]

mod bench;
mod cleaner;
mod corruption;
mod data;
mod directory;
mod headers;
mod metadata;
mod model;
mod reads;
mod recovery;
mod repair;
mod retention;
mod support;
mod threads;
mod timestamps;
mod transactions;
