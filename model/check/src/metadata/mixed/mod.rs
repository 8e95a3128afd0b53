//! Every form of every request, in metadata in which it has consequences.
//!
//! A search from a healthy cluster needs many steps until a partition has an ELR and a reassignment, and could not afford
//! hundreds of requests in each state on the way. These models begin with all such conditions side by side, in
//! different partitions. They take few steps, and try the requests as probes.

pub(super) mod brokers;
pub(super) mod cluster;
mod configs;
mod forms;
mod partitions;
pub(super) mod settings;
mod topics;

/// This topic has the cluster's policy.
const PLAIN: &str = "plain";
/// This topic needs three replicas in sync, and forbids unclean elections.
const STRICT: &str = "strict";
/// This topic allows unclean elections.
const LOOSE: &str = "loose";
