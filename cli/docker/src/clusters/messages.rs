//! The two messages between a node and the engine. Each is one line of JSON.
//!
//! Both sides are the same program, so the messages need no version.

use std::path::PathBuf;

use kraft_local::cluster::ProcessId;
use serde::{Deserialize, Serialize};

use crate::overview::Listener;
use crate::ports::PortMapping;

/// The socket at which nodes report. It is beside the directories of the containers.
pub(crate) const SOCKET: &str = "nodes.sock";

/// A node says who it is, before it starts.
#[derive(Serialize, Deserialize)]
pub(crate) struct Arrival {
    pub container_dir: PathBuf,
    pub process: ProcessId,
    pub node_id: i32,
    pub cluster_id: String,
    pub is_broker: bool,
    /// Each of its listeners for clients asks for a login or a certificate.
    pub asks_all_clients: bool,
    /// The container's port of a controller.
    pub controller_port: Option<u16>,
    pub listeners: Vec<Listener>,
    pub data_dir: PathBuf,
    pub flushes_before_ack: bool,
    pub serves_legacy_clients: bool,
    pub default_replication_factor: usize,
    /// The hosts of its controllers, without those that mean its own container.
    pub controller_hosts: Vec<String>,
}

/// The engine answers with what the node must add to its configuration, or with `null` if nobody needs its cluster.
#[derive(Serialize, Deserialize)]
pub(crate) struct Welcome {
    /// The directory through which its cluster gets faults and taps.
    pub faults_dir: PathBuf,
    /// The ports of the listener for kraft's own commands. Only a broker gets one.
    pub listener: Option<PortMapping>,
    /// The only login at that listener, if it needs one.
    pub login: Option<OwnLogin>,
}

/// The user of kraft's own commands in a cluster whose clients must all log in. Its name is random, too, so no other user has it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct OwnLogin {
    pub user: String,
    pub password: String,
}
