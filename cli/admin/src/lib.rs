//! The work of commands against any cluster: each function asks brokers, controllers or a registry, and returns a result.
//!
//! [`requests`] describes and changes a cluster through its brokers, [`quorum`] through its controllers. [`access`]
//! has the credentials for both. [`placement`] plans and moves replicas, and [`health`] finds what is wrong.
//! [`registry`] asks a schema registry, by [`http`], the one HTTP client of all commands. [`declared`] compares a cluster with a file.

#![warn(unreachable_pub)]

pub mod access;
pub mod declared;
pub mod health;
pub mod hidden;
pub mod http;
pub mod ids;
pub mod pattern;
pub mod placement;
pub mod protection;
pub mod quorum;
pub mod registry;
pub mod requests;
pub mod signals;
pub mod system;
mod templates;
pub mod typos;
pub mod units;

use std::future::Future;

use futures_util::future::LocalBoxFuture;
use kraft_output::{Context, Failure};

/// Runs `work` on this thread.
pub fn block_on<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut result = None;
    run_to_end(Box::pin(async { result = Some(work.await) }))?;
    result.expect("the work has ended")
}

/// Not generic, so that the runtime is compiled once for all commands.
fn run_to_end(work: LocalBoxFuture<'_, ()>) -> Result<(), Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.doing(|| "cannot start the runtime".to_owned())?.block_on(work);
    Ok(())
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

/// As [`key_value`], for a configuration. A time or a size may have a unit: `retention.ms=1d`.
pub fn config_value(text: &str) -> Result<(String, String), String> {
    let (key, value) = key_value(text)?;
    // Kafka's tools write a list as `[compact,delete]`.
    let is_list = key.ends_with("cleanup.policy") || key.ends_with(".throttled.replicas");
    let items = value.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).filter(|_| is_list);
    let value = units::without_unit(&key, items.unwrap_or(&value));
    Ok((key, value))
}
