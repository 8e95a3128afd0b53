//! What all parts of a node share. It knows no role, no protocol and no configuration file.
//!
//! [`limits`] has every limit with its reason, and the tools that enforce them. [`partitions`], [`coordinators`] and
//! [`quorum_view`] have the types in which the clients' protocol and the roles talk to each other.

#![warn(unreachable_pub)]

pub mod audit;
pub mod cluster_clock;
pub mod controller_requests;
pub mod coordinators;
pub mod disk_jobs;
pub mod failed_logins;
pub mod faults;
pub mod http;
pub mod ledger;
pub mod limits;
pub mod loggers;
pub mod mailbox;
pub mod milestone;
pub mod partitions;
pub mod quorum_view;
pub mod rarely;
pub mod registry;
pub mod reload;
pub mod schemas_topic;
pub mod secure;
pub mod shares;
pub mod tap;
pub mod timers;
pub mod trace;
