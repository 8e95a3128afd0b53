//! Chooses the directory for a node's data: a named volume where the real image would use that, and otherwise the
//! container's own directory. The user's directories get nothing, because Kafka could not read what kraft leaves there.

use std::path::PathBuf;
use std::{fs, io};

use kraft_local::stored;
use kraft_shell::Context;
use kraft_text::HostPort;

use super::zookeeper_notes::CONTROLLER_ID;
use crate::container::files::{BIND_MOUNT_MARK, SPARE_DATA_DIR};
use crate::container::{new_id, short_id};

/// Where the images of Kafka, Redpanda and ZooKeeper keep their data by default.
const USUAL_DIRS: [&str; 11] = [
    "/var/lib/kafka/data",
    "/bitnami/kafka/data",
    "/kafka/data",
    "/tmp/kraft-combined-logs",
    "/tmp/kafka-logs",
    "/var/lib/redpanda/data",
    "/var/lib/zookeeper/data",
    "/bitnami/zookeeper/data",
    "/opt/zookeeper-3.4.13/data",
    "/zookeeper/data",
    "/data",
];
/// The place without any volume. Scripts that empty the usual directories leave it alone.
const HIDDEN_DATA_DIR: &str = "/.kraft-data";
/// This file names the history of a node's metadata. It is beside the data, and in the container's directory.
const HISTORY: &str = "kraft-history";
/// By this `kraft compose up` finds the warning in a container's log.
pub(crate) const WITHOUT_RECORDS: &str = "this broker starts without its records";

pub(super) fn data_dir(context: &Context) -> io::Result<PathBuf> {
    let place = place(context)?;
    context.container.create_dir(&place)?;
    let earlier = fs::read_to_string(place.join(HISTORY)).ok();
    // A script can write this file, and its text becomes a part of a path.
    if earlier.as_ref().is_some_and(|id| !id.chars().all(|digit| digit.is_ascii_hexdigit())) {
        let why = format!("the file {HISTORY} beside the data is damaged: use an empty volume");
        return Err(io::Error::other(why));
    }
    // Records mean nothing without their metadata, which a ZooKeeper without a volume has lost.
    let history = history_of_controller(context)
        .or(earlier.clone())
        .unwrap_or(short_id(&new_id()).to_owned());
    if earlier.as_ref() != Some(&history) {
        if earlier.is_some() {
            // Still true: the records stay in their volume. For `compose up --wait` this is a gap.
            context.print_error(&format!("warning: {WITHOUT_RECORDS}, because its ZooKeeper has lost its data: give that a volume, too"));
        }
        context.container.prepare_write(&place.join(HISTORY))?;
        if context.container.is_in_volume(&place) {
            stored::write(&place.join(HISTORY), history.as_bytes(), stored::PUBLIC)?;
            stored::keep_directory(&place)?;
        } else {
            fs::write(place.join(HISTORY), &history)?;
        }
    }
    fs::write(context.private_path(HISTORY), &history)?;
    Ok(place.join(format!("kraft-{history}")))
}

fn place(context: &Context) -> io::Result<PathBuf> {
    let container = &context.container;
    let mut dirs = Vec::new();
    for name in ["KAFKA_LOG_DIRS", "KAFKA_CFG_LOG_DIRS"] {
        dirs.extend(context.variable(name).split(',').map(str::trim).filter(|dir| !dir.is_empty()));
    }
    // The controller in a ZooKeeper has the variables of a broker.
    if dirs.is_empty() || context.variable("KAFKA_NODE_ID") == CONTROLLER_ID {
        dirs = USUAL_DIRS.to_vec();
    }
    if let Some(dir) = dirs.iter().find(|dir| container.is_in_volume(&context.path(dir))) {
        return Ok(context.path(dir));
    }
    let mounted = dirs.iter().find(|dir| container.bind_mount_of(&context.path(dir)).is_some());
    let spare = context.path(SPARE_DATA_DIR);
    let has_spare = container.is_in_volume(&spare);
    if let Some(dir) = mounted {
        let end =
            if has_spare { "'kraft compose down --volumes'" } else { "the container is removed" };
        // Still true: a project keeps the records as long as Docker would, and a test's container for the whole test.
        context.print_error(&format!(
            "warning: kraft does not write to the directory that is mounted at {dir}, and keeps the records elsewhere until {end}"
        ));
        if has_spare {
            container.prepare_write(&spare.join(BIND_MOUNT_MARK))?;
            stored::write(&spare.join(BIND_MOUNT_MARK), b"", stored::PUBLIC)?;
        }
    }
    Ok(if has_spare { spare } else { context.path(HIDDEN_DATA_DIR) })
}

/// The history of the stand-in for ZooKeeper that this broker has joined.
fn history_of_controller(context: &Context) -> Option<String> {
    let voter = context.variable("KAFKA_CONTROLLER_QUORUM_VOTERS").split_once('@');
    let (_, address) = voter.filter(|(id, _)| *id == CONTROLLER_ID)?;
    let (host, _) = HostPort::split(address);
    fs::read_to_string(context.container.host(host)?.dir().join(HISTORY)).ok()
}
