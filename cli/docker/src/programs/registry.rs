//! `schema-registry-start`: finds the brokers of a registry, and starts its relay to them.

use std::io;
use std::time::Duration;

use kraft_shell::{Context, Status};
use kraft_text::HostPort;

use super::kraft;
use super::zookeeper_clients::bootstrap_servers;
use super::zookeeper_notes::Leader;
use crate::container::needs::{Address, Needs};

const BROKERS: &str = "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS";
/// By this `kraft compose up` finds the warning in a container's log.
pub(crate) const CLOSED: &str = "this registry does not open its port";
const LOGINS: &str = "SCHEMA_REGISTRY_AUTHENTICATION_METHOD";

pub(super) fn run(mut context: Context, command: &[&str]) -> Status {
    // Without these logins everyone could use the registry, and its failure would end the project.
    if !matches!(context.variable(LOGINS).to_ascii_uppercase().trim(), "" | "NONE") {
        // Still true: its clients get an error. For `compose up --wait` this is a gap.
        context.print_to_log(&format!(
            "warning: {CLOSED}, because kraft does not support Jetty's \
             authentication: remove {LOGINS} to open it"
        ));
        return context.sleep(Duration::MAX);
    }
    name_brokers(&mut context)?;
    let addresses = Vec::from_iter(context.variable(BROKERS).split(',').filter_map(address));
    if !addresses.is_empty() {
        Needs { what: "a broker".to_owned(), addresses, count: 1 }.note(&context.container)?;
    }
    kraft::run_client(&context, command)
}

/// Names the brokers to a registry that has only ZooKeeper's address, or Bitnami's variable.
fn name_brokers(context: &mut Context) -> io::Result<()> {
    if !context.variable(BROKERS).is_empty() {
        return Ok(());
    }
    if let Some(brokers) = context.variables.remove("SCHEMA_REGISTRY_KAFKA_BROKERS") {
        context.set(BROKERS, &brokers);
    } else if let Some(address) =
        context.variables.remove("SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL")
        && let Some(leader) = Leader::at(context, &address)
    {
        context.set(BROKERS, &bootstrap_servers(context, &leader)?);
    }
    Ok(())
}

/// Reads `kafka:9092` or `PLAINTEXT://kafka:9092`.
fn address(text: &str) -> Option<Address> {
    let text = text.trim().rsplit("://").next().filter(|text| !text.is_empty())?;
    let (host, port) = HostPort::split(text);
    Some(Address { host: host.to_owned(), port: port.and_then(|port| port.parse().ok()) })
}
