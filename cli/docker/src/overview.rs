//! `GET /kraft/containers`: what `kraft compose` needs to know of the stand-ins, beyond what Docker would tell.

use std::collections::BTreeSet;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::json::Labels;
use crate::ports::PortMapping;

#[derive(Serialize, Deserialize)]
pub(crate) struct Overview {
    pub id: String,
    pub name: String,
    pub image: String,
    pub labels: Labels,
    /// Docker's word, such as `running` or `exited`.
    pub state: String,
    /// Docker's text, such as `Up 5 seconds (healthy)`.
    pub status: String,
    pub health: String,
    /// The output of the last health check.
    pub health_output: String,
    pub exit_code: i32,
    pub restarts: u32,
    pub ports: Vec<PortMapping>,
    /// Whether a broker, a ZooKeeper or a registry in it has said that it is ready.
    pub is_serving: bool,
    /// The lines of its log in which kraft's shell says that it does not do what the image would.
    pub warnings: BTreeSet<String>,
    /// Whether its script has done its work, and only sleeps or serves from now on.
    pub is_idle: bool,
    /// Whether it also sleeps for ever, and runs nothing in the background.
    pub is_asleep: bool,
    /// Whether its script has started a node.
    pub has_node: bool,
    /// The topics whose creation by its script has failed at least once.
    pub failed_topics: BTreeSet<String>,
    /// The first thing that its script has needed since its start, and that kraft lacks.
    pub lack: Option<String>,
    /// How often the script has needed that.
    pub times_lacked: usize,
    /// Why its server cannot become ready while the containers stay as they are.
    pub unmet_need: Option<String>,
    pub last_lines: String,
    pub node: Option<NodeOverview>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct NodeOverview {
    pub cluster_dir: PathBuf,
    pub has_lost_dir: bool,
    /// What `kraft kill --stay-down` or `kraft pause` has done to it, and what ends that.
    pub fault: Option<String>,
    /// A broker's listeners for clients.
    pub listeners: Vec<Listener>,
    /// `legacy.clients.enable`
    pub serves_legacy_clients: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Listener {
    pub name: String,
    pub container_port: u16,
    pub advertised_host: String,
    pub advertised_port: u16,
}
