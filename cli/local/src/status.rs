//! The nodes of a cluster on this machine.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use kraft_admin::health::Troubles;
use kraft_admin::quorum;
use kraft_admin::requests::topics;
use kraft_base::faults::Orders;
use kraft_client::{Client, ClientOptions};
use kraft_formats::moment::now_ms;
use kraft_output::Failure;
use serde::Serialize;

use crate::cluster::{
    Cluster, Diagnosis, LastExit, Node, NodeOrder, NodeState, ProcessId, Stat, SupervisorState,
    avoid_cuts, faults_dir, network,
};
use crate::verify::Report;

/// The longest time for one request: a status must come at once.
const QUESTION: Duration = Duration::from_millis(300);
/// A node that `kraft slow` has made slow gets this many of its delays more: one for each step of TLS and a login.
const DELAYS: u32 = 8;
/// A longer delay counts as this one.
const LONGEST_DELAY: Duration = Duration::from_millis(500);

#[derive(Debug, Serialize)]
pub struct ClusterStatus {
    pub cluster_id: String,
    pub bootstrap: Vec<String>,
    /// The address of the live page.
    pub page: Option<String>,
    pub schema_registry: Option<String>,
    pub supervisor_pid: Option<i32>,
    /// `None` if the last one has ended, no controller has responded yet, or nobody asked.
    pub active_controller: Option<i32>,
    pub partitions: Option<Partitions>,
    /// The faults that `kraft cut` and similar commands have ordered, a text for each.
    pub faults: Vec<String>,
    pub nodes: Vec<NodeStatus>,
    /// It is empty unless somebody has asked for it.
    pub causes: Diagnosis,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verify: Option<Report>,
    /// What could not be found out, each with its reason.
    #[serde(skip)]
    pub doubts: Vec<String>,
    #[serde(skip)]
    pub in_containers: bool,
    #[serde(skip)]
    orders: Orders,
}

#[derive(Debug, Serialize)]
pub struct Partitions {
    pub count: usize,
    /// The current problems, such as "3 partitions of 'orders' have no leader".
    pub waiting: Vec<String>,
    /// What stops clients of partitions that may be in sync, as in `kraft health`.
    pub stuck: Vec<String>,
}

#[derive(Debug, Serialize)]
pub struct NodeStatus {
    pub id: i32,
    pub roles: Vec<&'static str>,
    pub pid: Option<i32>,
    pub state: &'static str,
    /// The network fault that `kraft cut` or `slow` has ordered for it.
    pub network: Option<String>,
    pub uptime_ms: Option<u64>,
    pub listeners: Vec<String>,
    pub restarts: u32,
    pub last_exit: Option<LastExit>,
}

impl ClusterStatus {
    /// Reads the cluster's files and its processes.
    pub fn of(dir: &Path, cluster: &Cluster) -> Result<ClusterStatus, Failure> {
        Ok(ClusterStatus::from_state(dir, cluster, &SupervisorState::load(dir)?))
    }

    /// The status for a supervisor's state.
    pub fn from_state(dir: &Path, cluster: &Cluster, state: &SupervisorState) -> ClusterStatus {
        let supervisor = state.running();
        let mut doubts = Vec::new();
        let orders = Orders::load(&faults_dir(dir)).unwrap_or_else(|error| {
            doubts.push(format!("cannot tell which faults are ordered: {error}"));
            Orders::default()
        });
        let mut processes = state.nodes.iter().filter_map(|node| node.process);
        let hidden = processes.find(|process| process.stat() == Some(Stat::Unknown));
        let why = hidden.and_then(ProcessId::doubt);
        doubts.extend(why.map(|why| format!("cannot tell which nodes are paused: {why}")));
        let node = |node: &Node| {
            let mut status = node_status(cluster, node, state.node(node.id), supervisor.is_some());
            if status.pid.is_none() && NodeOrder::read(dir, node) == Some(NodeOrder::StayDown) {
                status.state = "held";
            }
            status.network = network(&orders, cluster, node.id);
            status
        };
        ClusterStatus {
            cluster_id: cluster.cluster_id.clone(),
            bootstrap: cluster.bootstrap(),
            page: state.page(),
            schema_registry: cluster.registry_url(dir),
            supervisor_pid: supervisor.map(|supervisor| supervisor.pid),
            active_controller: None,
            partitions: None,
            faults: orders.describe(),
            nodes: cluster.nodes.iter().map(node).collect(),
            causes: Diagnosis::default(),
            verify: None,
            doubts,
            in_containers: cluster.in_containers,
            orders,
        }
    }
}

impl ClusterStatus {
    /// Asks the running nodes for the active controller and the partitions. Both stay unknown unless a node
    /// responds at once, apart from its ordered delay.
    pub async fn ask(&mut self, cluster: &Cluster) {
        let delay = Duration::from_millis(self.orders.delays.values().copied().max().unwrap_or(0));
        let patience = QUESTION + DELAYS * delay.min(LONGEST_DELAY);
        let options = ClientOptions {
            connect_timeout: patience,
            request_timeout: patience,
            ..avoid_cuts(&self.orders, cluster, cluster.client_options())
        };
        let client = Client::new(options);
        // Without a quorum, the metadata never shows that these have ended.
        let down = self.nodes.iter().filter(|node| node.pid.is_none()).map(|node| node.id);
        let down = BTreeSet::from_iter(down);
        let partitions = tokio::time::timeout(2 * patience, Partitions::ask(&client, &down));
        let stuck = tokio::time::timeout(4 * patience, Troubles::glance(&client, patience));
        let controllers = cluster.controllers();
        let views = quorum::views(&controllers, &cluster.access, patience);
        let (views, partitions, stuck) = tokio::join!(views, partitions, stuck);
        let newest = views.values().max_by_key(|view| (view.epoch, view.leader));
        let leader = newest.and_then(|view| view.leader).map(|leader| leader.0);
        self.active_controller = leader.filter(|id| views.contains_key(id) || !down.contains(id));
        let stuck =
            stuck.ok().and_then(Result::ok).into_iter().flatten().map(|it| it.what).collect();
        self.partitions = partitions.ok().and_then(Result::ok).map(|it| Partitions { stuck, ..it });
    }
}

impl Partitions {
    async fn ask(client: &Client, down: &BTreeSet<i32>) -> Result<Partitions, Failure> {
        let waiting = topics::waiting(client, &[], false, down).await?;
        let topics = topics::list(client, true).await?;
        Ok(Partitions {
            count: topics.iter().map(|topic| topic.partitions).sum(),
            waiting: waiting.iter().map(ToString::to_string).collect(),
            stuck: Vec::new(),
        })
    }
}

fn node_status(
    cluster: &Cluster,
    node: &Node,
    state: Option<&NodeState>,
    supervised: bool,
) -> NodeStatus {
    let process = state.and_then(NodeState::running);
    let stat = process.and_then(|process| process.stat());
    let restarts_soon = supervised && state.is_some_and(|state| state.back_off_ms.is_some());
    NodeStatus {
        id: node.id,
        roles: node.roles().split(',').collect(),
        pid: process.map(|process| process.pid),
        state: match stat {
            Some(Stat::Running | Stat::Unknown) => "running",
            Some(Stat::Paused) => "paused",
            None if restarts_soon => "restarting",
            None => "down",
        },
        network: None,
        uptime_ms: process
            .and(state.and_then(|state| state.started_ms))
            .map(|started| now_ms().saturating_sub(started)),
        listeners: cluster.listeners(node).split(',').map(str::to_owned).collect(),
        restarts: state.map_or(0, |state| state.restarts),
        last_exit: state.and_then(|state| state.last_exit.clone()),
    }
}
