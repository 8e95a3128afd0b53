//! The commands, one file for each family. `target` has their common arguments for the cluster.

pub mod acls;
pub mod bench;
pub mod brokers;
pub mod check;
pub mod completion;
pub mod configs;
pub mod consume;
pub mod control;
mod decision;
mod display;
pub mod down;
pub mod faults;
pub mod features;
mod first_voters;
pub mod groups;
pub mod log_dump;
pub mod logs;
mod named_clusters;
mod new_cluster;
pub mod produce;
pub mod quorum;
pub mod quotas;
pub mod roll;
pub mod run;
mod select;
pub mod sim;
pub mod status;
pub mod storage;
mod target;
pub mod topics;
pub mod trace;
pub mod transactions;
pub mod ui;
pub mod up;
pub mod users;
pub mod wait;
mod whole;

use std::future::Future;

pub use self::target::{Dir, REMOTE_VARIABLES, Target, broker_address, host_and_port};
use crate::report::{Context, Failure};

/// Runs `work` on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.doing(|| "cannot start the runtime".to_owned())?.block_on(work)
}

/// `key=value` of an argument.
pub fn key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.trim().is_empty() => {
            Ok((key.trim().to_owned(), value.to_owned()))
        }
        _ => Err(format!("'{text}' is not KEY=VALUE")),
    }
}
