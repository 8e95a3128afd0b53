//! What `kraft up` says of a cluster that is ready.

use std::path::{Path, PathBuf};
use std::time::Instant;

use kraft_local::cluster::{self, Cluster, SupervisorState, page_address};
use kraft_output::duration;
use serde::Serialize;

/// The answer to `--output json`.
#[derive(Serialize)]
pub(crate) struct Started {
    dir: PathBuf,
    cluster_id: String,
    page: Option<String>,
    schema_registry: Option<String>,
    pub bootstrap: Vec<String>,
    /// For clients in containers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    host_bootstrap: Vec<String>,
    /// For clients with passwords.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    login_bootstrap: Vec<String>,
    controllers: Vec<String>,
    nodes: Vec<StartedNode>,
}

#[derive(Serialize)]
struct StartedNode {
    id: i32,
    roles: Vec<&'static str>,
}

impl Started {
    pub(crate) fn of(dir: &Path, cluster: &Cluster) -> Started {
        let node = |node: &cluster::Node| StartedNode {
            id: node.id,
            roles: node.roles().split(',').collect(),
        };
        Started {
            dir: dir.to_owned(),
            cluster_id: cluster.cluster_id.clone(),
            page: SupervisorState::load_supervisor(dir).ok().and_then(|state| state.page()),
            schema_registry: cluster.registry_url(dir),
            bootstrap: cluster.bootstrap(),
            host_bootstrap: cluster.host_bootstrap(),
            login_bootstrap: cluster.login_bootstrap(),
            controllers: cluster.controllers(),
            nodes: cluster.nodes.iter().map(node).collect(),
        }
    }
}

pub(crate) fn ready_message(
    dir: &Path,
    cluster: &Cluster,
    began: Instant,
    page: Option<u16>,
) -> String {
    let (what, addresses) = match cluster.bootstrap() {
        brokers if brokers.is_empty() => ("controllers", cluster.controllers()),
        brokers => ("bootstrap server", brokers),
    };
    let page = page.map(|port| format!("\nsee it and break it: {}", page_address(port)));
    let in_containers = match cluster.host_bootstrap() {
        none if none.is_empty() => String::new(),
        hosts => format!("\nin containers: {what} {}", hosts.join(",")),
    };
    let registry =
        cluster.registry_url(dir).map(|it| format!("\nschema registry: {it}")).unwrap_or_default();
    let ready = duration(began.elapsed());
    let (page, files) = (page.unwrap_or_default(), cluster::how_to_connect(dir, cluster));
    format!(
        "ready after {ready}: {what} {}{in_containers}{files}{registry}{page}",
        addresses.join(",")
    )
}
