//! The share partitions of a shard: a machine for each group that fetches from a partition which this broker leads.
//!
//! ```text
//!   ShareFetch ──▶ Tour ──▶ waits in each partition ──▶ read ──▶ machine acquires ──▶ Demand
//!   acknowledgement ──▶ machine ──▶ Errand ──▶ the group's coordinator ──▶ Answer ──▶ response
//! ```

mod batches;
mod calls;
mod command;
mod hosted;
mod serve;
mod step;

pub(crate) use command::{Answer, Courier, Errand, ShareCommand, Task};
pub(super) use hosted::Shares;
