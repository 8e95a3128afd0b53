//! What a node tells its operators: metrics, probes and warnings. No decision depends on it.

pub mod held_back;
pub mod hosts;
pub mod lag;
pub mod metrics;
mod partitions;
mod samples;
