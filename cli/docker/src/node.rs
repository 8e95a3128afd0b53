//! What a node and its container tell each other, by files in the container's directory.

use std::fs;
use std::io;

use kraft_config::NodeConfig;
use kraft_local::cluster::ProcessId;
use kraft_platform::stand_in::StandIn;

const PROCESS: &str = "node.json";
const PORTS: &str = "ports.json";

/// The node that has started last in this container.
pub(crate) fn process(container: &StandIn) -> Option<ProcessId> {
    serde_json::from_slice(&fs::read(container.0.join(PROCESS)).ok()?).ok()
}

/// `ports`: those that its node may advertise, each inside the container and on this machine.
pub(crate) fn offer_ports(container: &StandIn, ports: &[(u16, u16)]) -> io::Result<()> {
    fs::write(container.0.join(PORTS), serde_json::to_vec(ports)?)
}

/// The node's side.
///
/// A node that advertises none of its published ports would send its clients to nothing, or to another cluster at
/// `localhost:9092`. So it advertises them in place of the container's own.
pub(crate) fn settle_in(container: &StandIn, config: &mut NodeConfig) -> io::Result<()> {
    fs::write(container.0.join(PROCESS), serde_json::to_vec(&ProcessId::of(std::process::id()))?)?;
    let ports: Vec<(u16, u16)> = serde_json::from_slice(&fs::read(container.0.join(PORTS))?)?;
    let advertised = &mut config.advertised_listeners;
    if advertised.iter().any(|at| ports.iter().any(|it| it.1 == at.port)) {
        return Ok(());
    }
    for at in advertised.iter_mut().filter(|at| !config.controller_listeners.contains(&at.listener))
    {
        if let Some(&(_, outer)) = ports.iter().find(|it| it.0 == at.port) {
            (at.host, at.port) = ("localhost".to_owned(), outer);
        }
    }
    Ok(())
}
