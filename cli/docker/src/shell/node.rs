//! Keeps the node of a container running.

use std::os::unix::process::ExitStatusExt;

use kraft_local::cluster::Signal;

use super::context::{Context, Status};
use crate::process::exit_code;

/// Runs `kraft ARGUMENTS`, which becomes a node, until it fails.
///
/// Stopping a container ends its shell, too. So a node that is killed or stopped alone has met a fault of `--chaos`.
pub(super) fn serve(mut context: Context, arguments: &[&str]) -> Status {
    let data = context.container.0.join("data").display().to_string();
    context.set("KRAFT_LOG_DIRS", &data);
    context.set("KRAFT_METADATA_LOG_DIR", &data);
    // Kafka logs to its standard output.
    context.streams[2] = context.streams[1].clone();
    loop {
        let status = context.kraft(arguments)?;
        if !status.success() && status.signal() != Some(Signal::KILL.as_raw()) {
            return Ok(exit_code(status));
        }
    }
}
