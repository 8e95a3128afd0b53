//! The protocol machines of kraft: every rule of the cluster as a pure transition function.
//!
//! ```text
//! event ──▶ step ──▶ effects ──▶ a shell does the I/O ──▶ completion comes back as an event
//! ```
//!
//! A machine has no clock, no randomness, no sockets, no files and no threads; it asks for all of
//! them through its effects. Three shells drive the same machines: the node, also in simulations, the exhaustive
//! checker (crate `kraft-check`), and the replay of recorded traces.
//!
//! Begin with [`Machine`], the contract of all machines, and with [`broker`], the smallest one. [`invariant`] has the
//! conditions that the checkers, the simulation and the node test. ARCHITECTURE.md lists all modules.
//!
//! Rules are cited by name (`Q7`, `P3`, `L2` ...); docs/internals/rules.md defines them.

// Some items are exported only for the checker.
#![cfg_attr(feature = "check", warn(unreachable_pub))]

pub mod access;
pub mod balance;
pub mod broker;
pub mod cleaner;
mod codec;
pub mod collect;
pub mod coordinator;
mod digest;
pub mod epochs;
pub mod error;
pub mod group;
pub mod ids;
pub mod inline;
pub mod invariant;
pub mod limits;
pub mod log;
pub mod machine;
pub mod metadata;
pub mod mirror;
pub mod monitor;
mod producer;
pub mod proof;
pub mod quota;
pub mod raft;
pub mod repair;
pub mod replica;
pub mod rules;
pub mod schemas;
pub mod secret;
pub mod share;
pub mod shared_map;
pub mod shell;
pub mod time;
pub mod trace;
mod traced;
pub mod transaction;
pub mod variants;

pub use error::ErrorCode;
pub use ids::*;
pub use machine::Machine;
#[cfg(feature = "inject")]
pub use rules::inject;
pub use rules::{Bug, Rules, Shipped};
pub use secret::Secret;
