//! A kraft node as an OS process: actors, sockets and disks around the machines of `kraft-model`.
//! This crate makes no protocol decisions: it collects events, steps a machine, and runs its
//! effects.
//!
//! Start with `supervisor` (which part owns which), `actor` (the shells of the machines),
//! `coordinator` (the coordinators of internal topics, such as that of consumer groups), `peer`
//! (the protocol between nodes), `kafka` (the client listener), the crate `kraft-storage` (segments and recovery),
//! `trace` (recordings of the machines), `faults` (those that an application developer orders).

pub mod actor;
pub mod audit;
pub mod cluster_clock;
pub mod config;
pub mod coordinator;
pub mod date;
mod disk_space;
mod fair;
pub mod fair_queue;
pub mod faults;
pub mod held_back;
pub mod hosts;
pub mod issuing;
pub mod kafka;
pub mod lag;
pub mod limits;
pub mod loggers;
pub mod metrics;
pub mod peer;
pub mod quota;
pub mod rarely;
mod reload;
pub mod restore;
mod samples;
pub mod secure;
pub mod supervisor;
pub mod trace;

use kraft_storage::fs;
pub use kraft_storage::{self as storage, clock, descriptors};
