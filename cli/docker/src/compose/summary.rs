//! What `kraft compose up` and `ps` say of a project's containers.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kraft_local::cluster::SupervisorState;
use kraft_output::{Failure, quoted, warn};
use kraft_platform::stand_in::is_own_address;
use kraft_text::HostPort;
use serde::Serialize;

use super::client::{Client, service_of};
use super::plan::{Plan, Role};
use crate::overview::{NodeOverview, Overview};

/// A row of `kraft compose ps`.
#[derive(Serialize)]
pub struct ServiceRow {
    pub id: String,
    pub name: String,
    pub service: String,
    pub image: String,
    pub state: String,
    pub status: String,
    pub health: String,
    pub exit_code: i32,
    /// Each is like `127.0.0.1:9092->9092/tcp`.
    pub ports: Vec<String>,
}

impl ServiceRow {
    pub fn is_running(&self) -> bool {
        !matches!(&self.state[..], "created" | "exited")
    }

    /// The codes of SIGKILL and SIGTERM mean that it was stopped.
    pub fn has_failed(&self) -> bool {
        !matches!(self.exit_code, 0 | 137 | 143)
    }
}

pub async fn rows(client: &Client, services: &[String]) -> Result<Vec<ServiceRow>, Failure> {
    let mut rows = Vec::new();
    for container in client.containers(services).await? {
        let service = service_of(&container).to_owned();
        let Overview { id, name, image, state, mut status, health, exit_code, ports, node, .. } =
            container;
        status.extend(node.and_then(|node| node.fault).map(|fault| format!(", but {fault}")));
        let ports = ports
            .iter()
            .map(|port| format!("127.0.0.1:{}->{}/tcp", port.host_port, port.container_port));
        rows.push(ServiceRow {
            id,
            name,
            service,
            image,
            state,
            status,
            health,
            exit_code,
            ports: ports.collect(),
        });
    }
    Ok(rows)
}

/// The lines that say how to use a project that is ready. Other commands look for its cluster in `usual_dir`.
/// With `needs_broker`, a project without one is a failure.
pub async fn summary(
    client: &Client,
    plan: &Plan<'_>,
    usual_dir: &Path,
    needs_broker: bool,
) -> Result<Vec<String>, Failure> {
    let containers = client.containers(&[]).await?;
    let mut clusters: BTreeMap<&Path, Vec<String>> = BTreeMap::new();
    let mut notes = Vec::new();
    let mut may_get_broker = false;
    for step in &plan.steps {
        let Some(container) =
            containers.iter().find(|container| container.name == step.container_name)
        else {
            continue;
        };
        let name = step.service_name;
        if let Some(node) = &container.node {
            let has_host_network = step.service.network_mode.as_deref() == Some("host");
            clusters.entry(&node.cluster_dir).or_default().extend(addresses(
                container,
                node,
                has_host_network,
            ));
        } else if let (Role::Ui, [port, ..]) = (step.role, &container.ports[..]) {
            notes.push(format!(
                "{name}: kraft serves its own live page in place of {}: http://localhost:{}",
                container.image, port.host_port
            ));
        } else if step.role == Role::Job
            && container.state != "exited"
            && !container.is_serving
            && !container.is_idle
        {
            may_get_broker = true;
            notes.push(format!("{name} still runs: 'kraft compose ps' shows how it ends, and 'up --wait' waits for that"));
        }
    }
    if clusters.is_empty() && needs_broker && !may_get_broker {
        return Err(plan.without_kafka());
    }
    let mut lines = Vec::from_iter(answers_as(&containers));
    for (&dir, addresses) in &clusters {
        if clusters.len() > 1 {
            let is_in_it = |container: &&Overview| {
                container.node.as_ref().is_some_and(|node| node.cluster_dir == dir)
            };
            let services = Vec::from_iter(containers.iter().filter(is_in_it).map(service_of));
            lines.push(format!("\nthe cluster of {}:", services.join(", ")));
        }
        if !addresses.is_empty() {
            lines.push(format!("bootstrap server {}", addresses.join(",")));
        }
        let page = SupervisorState::load_supervisor(dir)?.page();
        lines.extend(page.map(|page| format!("see it and break it: {page}")));
        if dir != usual_dir {
            lines.push(format!(
                "kraft's other commands find this cluster only with --dir {}, not in '{}'",
                quoted(&dir.to_string_lossy()),
                usual_dir.display()
            ));
        }
    }
    Ok([lines, notes].concat())
}

/// The line that says which Kafka the brokers are, whatever their tags ask for.
fn answers_as(containers: &[Overview]) -> Option<String> {
    let (mut current, mut with_legacy) = (BTreeSet::new(), BTreeSet::new());
    for container in containers {
        let Some(node) = container.node.as_ref().filter(|node| !node.listeners.is_empty()) else {
            continue;
        };
        let images = if node.serves_legacy_clients { &mut with_legacy } else { &mut current };
        images.insert(container.image.as_str());
    }
    let mut parts = Vec::new();
    for (images, kafka) in [
        (current, "Kafka 4.3"),
        (with_legacy, "Kafka 4.3, and to older clients as Kafka 3.9 (legacy.clients.enable),"),
    ] {
        if !images.is_empty() {
            parts.push(format!("as {kafka} in place of {}", Vec::from_iter(images).join(", ")));
        }
    }
    (!parts.is_empty()).then(|| format!("kraft answers {}", parts.join("; and ")))
}

/// The addresses at which a client on this machine can use a broker. Without one, it warns.
fn addresses(container: &Overview, node: &NodeOverview, has_host_network: bool) -> Vec<String> {
    let (mut usable, mut others) = (Vec::new(), Vec::new());
    for listener in &node.listeners {
        let address =
            HostPort::new(&listener.advertised_host, listener.advertised_port).to_string();
        let is_published = container.ports.iter().any(|port| {
            (port.host_port, port.container_port)
                == (listener.advertised_port, listener.container_port)
        });
        if is_own_address(&listener.advertised_host) && (is_published || has_host_network) {
            usable.push(address);
        } else {
            others.push(format!("{}://{address}", listener.name));
        }
    }
    if usable.is_empty() && !others.is_empty() {
        // Still true: it advertises what the file says, as in Docker.
        warn(format!(
            "service '{}' advertises {}. A client on this machine needs a listener whose port is published, \
             and whose name leads to 127.0.0.1. 'kraft status' shows an address that works",
            service_of(container),
            others.join(",")
        ));
    }
    usable
}
