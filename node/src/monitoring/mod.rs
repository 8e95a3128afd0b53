//! What a node tells its operators: metrics, probes and warnings. No decision depends on it.

pub(crate) mod held_back;
pub(crate) mod hosts;
pub(crate) mod lag;
pub(crate) mod metrics;
mod partitions;
mod samples;
