//! The controller (K1 to K8): the [coordinator](crate::coordinator) over the metadata log.
//!
//! Most operations are pure functions: they read the latest image and return a
//! [`ControllerResult`](scope::ControllerResult). Each kind has a file: `registration` (B1),
//! `heartbeat` (B2 to B4), `peers` (dead processes), `topics` with `placement` (P1), `configs`,
//! `partitions` (P3, P5 to P8), `users`, `quotas`, `acls` (A41), `features` with `releases` (K7, K8).
//! `operations` is the list of them. The `balancer` acts without a request.

mod acls;
mod active;
mod balancer;
#[cfg(feature = "check")]
mod checked;
mod configs;
mod defaults;
mod features;
mod fencing;
mod heartbeat;
mod links;
mod mirrors;
mod operations;
mod partitions;
mod peers;
mod permissions;
mod placement;
mod proof;
mod quotas;
mod registration;
mod releases;
mod reports;
mod scope;
mod service;
mod stale_elrs;
mod suspects;
mod suspicion;
mod topics;
mod traced;
mod users;

pub use defaults::ControllerDefaults;
pub use registration::replace_process;
pub use reports::ReportedEnd;
pub use service::{Controller, MetadataService};
pub use topics::check_topic_name;
pub use traced::Start;
