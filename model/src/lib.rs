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
//! Where to read on:
//!
//! * [`Machine`]: what all of them have in common.
//! * [`raft`]: the controller quorum. Its border is [`raft::Event`] and [`raft::Effect`].
//! * [`coordinator`]: what the controller has in common with every coordinator over a replicated log.
//! * [`group`]: the coordinator of consumer groups.
//! * [`transaction`]: the coordinator of transactions.
//! * [`metadata`]: records, the image that they fold into, and the controller's decisions.
//! * [`broker`]: the life of a broker as the broker sees it: register, heartbeat, shut down.
//! * [`access`]: which operations a client may perform on which resources.
//! * [`quota`]: how much of a broker a client may use.
//! * [`replica`]: one partition on one broker: leader, follower, ISR, high watermark, producers.
//! * [`cleaner`]: which records compaction removes from a log.
//! * [`trace`]: recordings of what a node's machines did, and how they are replayed.
//! * [`invariant`]: what must always hold, as named functions. Checker, simulation and node
//!   call them.
//! * [`shell`]: the parts of the node that order the work of a machine.
//!
//! Rules are cited by name (`Q7`, `P3`, `L2` ...); docs/rules.md defines them.

pub mod access;
pub mod broker;
pub mod cleaner;
pub mod coordinator;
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
pub mod quota;
pub mod raft;
pub mod replica;
pub mod rules;
pub mod secret;
pub mod shared_map;
pub mod shell;
pub mod trace;
pub mod transaction;

pub use error::ErrorCode;
pub use ids::*;
pub use machine::Machine;
#[cfg(feature = "inject")]
pub use rules::inject;
pub use rules::{Bug, Rules, Shipped};
pub use secret::Secret;
