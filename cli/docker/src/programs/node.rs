//! Starts the node of a container, and starts it again after the faults of `--chaos`.

use std::fs;
use std::os::unix::process::ExitStatusExt;
use std::sync::Arc;

use kraft_local::cluster::Signal;
use kraft_shell::{Context, STDERR, STDOUT, Status};

use super::data::data_dir;
use super::kraft;
use crate::container::files::NODE_MARK;
use crate::container::process::exit_code;

/// Runs `kraft ARGUMENTS`, which becomes a node, until it fails.
///
/// Stopping a container ends its shell, too. So if this shell sees its node killed or stopped, that
/// was a fault of `--chaos`, and the container must go on.
pub(super) fn keep_running(mut context: Context, arguments: &[&str]) -> Status {
    let data_dir = data_dir(&context)?.display().to_string();
    context.set("KRAFT_LOG_DIRS", &data_dir);
    context.set("KRAFT_METADATA_LOG_DIR", &data_dir);
    // Kafka logs to its standard output, and tests wait for a line there.
    context.streams[STDERR] = Arc::clone(&context.streams[STDOUT]);
    fs::write(context.private_path(NODE_MARK), "")?;
    let _passive = context.rest()?;
    loop {
        let status = kraft::run(&context, arguments)?;
        let was_killed = status.signal() == Some(Signal::KILL.as_raw());
        if !status.success() && !was_killed {
            return Ok(exit_code(status));
        }
    }
}
