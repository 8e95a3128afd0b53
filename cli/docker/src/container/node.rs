//! What a container and its node tell each other, by two files in the container's directory.
//!
//! The container tells the node its published ports. The node tells the container its process,
//! which the shell has started and the engine therefore does not know.

use std::{fs, io};

use kraft_config::NodeConfig;
use kraft_local::cluster::ProcessId;
use kraft_platform::stand_in::StandIn;

use crate::ports::PortMapping;

const PROCESS_FILE: &str = "node.json";
const PORTS_FILE: &str = "ports.json";

/// The process of the node that has started last in this container.
pub(super) fn last_process(container: &StandIn) -> Option<ProcessId> {
    let json = fs::read(container.dir().join(PROCESS_FILE)).ok()?;
    serde_json::from_slice(&json).ok()
}

/// Names the published ports that the node may advertise in place of those in its settings.
pub(super) fn offer_ports(container: &StandIn, ports: &[PortMapping]) -> io::Result<()> {
    fs::write(container.dir().join(PORTS_FILE), serde_json::to_vec(ports)?)
}

/// Notes this process as the container's node.
pub(crate) fn note_process(container: &StandIn) -> io::Result<()> {
    let process = ProcessId::of(std::process::id());
    fs::write(container.dir().join(PROCESS_FILE), serde_json::to_vec(&process)?)
}

/// Lets the node advertise the offered ports, unless its settings already name one of them.
///
/// A node that advertises none of its published ports would send its clients to nothing, or to
/// another cluster at `localhost:9092`.
pub(crate) fn advertise_offered_ports(
    container: &StandIn,
    config: &mut NodeConfig,
) -> io::Result<()> {
    let json = fs::read(container.dir().join(PORTS_FILE))?;
    let offered: Vec<PortMapping> = serde_json::from_slice(&json)?;
    for endpoint in &config.advertised_listeners {
        if offered.iter().any(|mapping| mapping.host_port == endpoint.port) {
            return Ok(());
        }
    }
    for endpoint in &mut config.advertised_listeners {
        if config.controller_listeners.contains(&endpoint.listener) {
            continue;
        }
        if let Some(mapping) =
            offered.iter().find(|mapping| mapping.container_port == endpoint.port)
        {
            endpoint.host = "localhost".to_owned();
            endpoint.port = mapping.host_port;
        }
    }
    Ok(())
}
