//! Adds nodes to a running cluster, and removes them. After a failure halfway, `kraft remove` does the rest.

use std::path::Path;
use std::time::{Duration, Instant};

use kraft_admin::ids::random_id;
use kraft_admin::placement::{Survey, plans};
use kraft_admin::quorum;
use kraft_admin::requests::brokers;
use kraft_admin::requests::quorum::QuorumAccess;
use kraft_admin::requests::voters::{self, Voter, VoterAction};
use kraft_base::faults::Orders;
use kraft_client::{Client, ClientOptions};
use kraft_output::{Context, Failure};

use super::create::lock_directory;
use super::diagnosis::with_causes;
use super::faults::electable;
use super::layout::{Cluster, Node};
use super::node_files::{inherited, make_node, name_controllers};
use super::ports::{self, Ports};
use super::process::{self, Signal};
use super::readiness::READY_LIMIT;
use super::secure;
use super::spawn::faults_dir;
use super::state::{NodeOrder, NodeState, SupervisorState};

const POLL: Duration = Duration::from_millis(10);
/// A process that runs responds within this time.
const PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub struct NewNode {
    pub is_broker: bool,
    pub is_controller: bool,
    pub settings: Vec<(String, String)>,
}

pub async fn add_node(dir: &Path, new: &NewNode) -> Result<(Cluster, Node), Failure> {
    let dir = &std::fs::canonicalize(dir).doing(|| format!("cannot use '{}'", dir.display()))?;
    let _lock = lock_directory(dir)?;
    SupervisorState::check_permission(dir)?;
    let before = Cluster::load(dir)?;
    let (mut cluster, node) = (before.clone(), next_node(dir, &before, new)?);
    let failed = || Failure::new(format!("cannot add node {}", node.id));
    check_majority(dir, &before, None, &failed).await?;
    if new.is_controller && before.controllers().len() >= kraft_model::limits::MAX_VOTERS {
        return Err(failed()
            .because("the quorum has as many voters as it can")
            .next("remove a controller first"));
    }
    cluster.nodes.push(node.clone());
    make_files(dir, &cluster, &node, new).inspect_err(|_| drop(delete_files(dir, &node)))?;
    let joined = async {
        publish(dir, &cluster).await?;
        await_listed(dir, &cluster, &node).await?;
        if new.is_controller {
            await_observed(&before, &node).await;
            change_voter(&cluster, &node, VoterAction::Add).await?;
        }
        name_controllers(dir, &cluster)
    };
    joined.await.map_err(|it| {
        it.next(format!(
            "see 'kraft logs {id}'; 'kraft remove {id}' takes it out again",
            id = node.id
        ))
    })?;
    Ok((cluster, node))
}

/// Whether the other nodes are a cluster without this one. Its replicas are not checked.
pub async fn check_removal(dir: &Path, cluster: &Cluster, id: i32) -> Result<(), Failure> {
    let (node, failed) = (cluster.node(id)?, || Failure::new(format!("cannot remove node {id}")));
    SupervisorState::check_permission(dir)?;
    for (role, port, all) in [
        ("controller", node.controller_port, cluster.controllers()),
        ("broker", node.broker_port, cluster.bootstrap()),
    ] {
        if port.is_some() && all.len() == 1 {
            return Err(failed()
                .because(format!("it is the last {role}"))
                .next(format!("run 'kraft add {role}' first")));
        }
    }
    check_majority(dir, cluster, Some(id), &failed).await
}

pub async fn remove_node(dir: &Path, id: i32) -> Result<Cluster, Failure> {
    let _lock = lock_directory(dir)?;
    let before = Cluster::load(dir)?;
    check_removal(dir, &before, id).await?;
    let (node, mut cluster) = (before.node(id)?, before.clone());
    cluster.nodes.retain(|it| it.id != id);
    let replicas = quorum::ask(&before.controllers(), &before.access).await?.replicas;
    if replicas.iter().any(|it| it.id == id && it.status != "observer") {
        change_voter(&before, node, VoterAction::Remove).await?;
    }
    std::fs::create_dir_all(node.dir(dir)).doing(|| format!("cannot stop node {id}"))?;
    NodeOrder::StayDown.leave(dir, node)?;
    process::end(
        SupervisorState::load(dir)?.node(id).and_then(NodeState::running).as_slice(),
        false,
    )?;
    if node.broker_port.is_some() {
        let client = Client::new(cluster.client_options());
        // A new topic may have got a replica on it until it stopped.
        if let Err(failure) = plans::check_empty(&Survey::of(&client).await?, id) {
            return NodeOrder::Start.leave(dir, node).and(Err(failure));
        }
        brokers::unregister(&client, id).await?;
    }
    publish(dir, &cluster).await?;
    name_controllers(dir, &cluster)?;
    delete_files(dir, node).map(|()| cluster)
}

async fn check_majority(
    dir: &Path,
    cluster: &Cluster,
    without: Option<i32>,
    failed: &dyn Fn() -> Failure,
) -> Result<(), Failure> {
    let views = quorum::views(&cluster.controllers(), &cluster.access, PATIENCE).await;
    let newest = views
        .values()
        .filter(|it| !it.voters.is_empty())
        .max_by_key(|it| (it.epoch, it.high_watermark));
    let voters = Vec::from_iter(newest.iter().flat_map(|it| &it.voters).map(|it| it.id.0));
    let orders = Orders::load(&faults_dir(dir)).map_err(|error| failed().because(error))?;
    for left_out in [None, without] {
        let (running, down): (Vec<i32>, Vec<i32>) = voters
            .iter()
            .filter(|&&id| Some(id) != left_out)
            .partition(|id| views.contains_key(id));
        if running.len() <= down.len() {
            return Err(failed()
                .because(format!(
                    "only {} of {} voters would run, which is no majority",
                    running.len(),
                    running.len() + down.len()
                ))
                .next("start the controllers that are down: see 'kraft status'"));
        }
        if electable(&orders, &running, running.len() + down.len()).is_empty() {
            return Err(failed()
                .because("no voter would reach a majority, because links between them are cut")
                .next("end the cuts with 'kraft heal'"));
        }
    }
    Ok(())
}

fn next_node(dir: &Path, cluster: &Cluster, new: &NewNode) -> Result<Node, Failure> {
    let mut ports = Ports::apart_from(cluster.nodes.iter().flat_map(Node::ports));
    let mut port = |is_wanted: bool, kind: fn(&Node) -> Option<u16>| {
        let last = cluster.nodes.iter().filter_map(kind).max().unwrap_or(ports::DEFAULT_BROKER - 1);
        ports.take(last.saturating_add(1), usize::from(is_wanted), false).map(|mut it| it.pop())
    };
    let mut node = Node {
        id: cluster.nodes.iter().map(|it| it.id + 1).max().unwrap_or(1),
        directory_id: random_id(),
        broker_port: port(new.is_broker, |it| it.broker_port)?,
        controller_port: port(new.is_controller, |it| it.controller_port)?,
        host_port: port(new.is_broker && cluster.host.is_some(), |it| it.host_port)?,
        login_port: port(new.is_broker && cluster.secure, |it| it.login_port)?,
    };
    // The user may have made nodes by hand.
    while node.dir(dir).exists() || secure::files_of(dir, node.id).iter().any(|it| it.exists()) {
        node.id += 1;
    }
    Ok(node)
}

fn make_files(dir: &Path, cluster: &Cluster, node: &Node, new: &NewNode) -> Result<(), Failure> {
    if cluster.secure {
        secure::certify(
            dir,
            &cluster.cluster_id,
            node.id,
            &secure::names_of_machine(cluster.host.as_deref()),
        )?;
    }
    make_node(
        dir,
        cluster,
        node,
        &[inherited(dir, cluster, node)?, new.settings.clone()].concat(),
        &[],
    )
}

fn delete_files(dir: &Path, node: &Node) -> Result<(), Failure> {
    // Only a secure cluster has these.
    secure::files_of(dir, node.id).iter().for_each(|file| drop(std::fs::remove_file(file)));
    std::fs::remove_dir_all(node.dir(dir))
        .doing(|| format!("cannot delete {}", node.dir(dir).display()))
}

/// Saves the nodes, and waits until the supervisor has the same.
async fn publish(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    cluster.save(dir)?;
    let began = Instant::now();
    while began.elapsed() < 4 * PATIENCE {
        let state = SupervisorState::load(dir)?;
        if state.nodes.iter().map(|it| it.id).eq(cluster.nodes.iter().map(|it| it.id)) {
            return Ok(());
        }
        // One that was between two restarts has started again.
        let removed = state.nodes.iter().filter(|it| cluster.node(it.id).is_err());
        process::end(&Vec::from_iter(removed.filter_map(NodeState::running)), true)?;
        if !state.running().map_or(Ok(false), |supervisor| supervisor.send(Signal::WINCH))? {
            break;
        }
        tokio::time::sleep(POLL).await;
    }
    Err(Failure::new("the cluster's supervisor does not follow the change")
        .because("it has ended or hangs; 'kraft down' and 'kraft up' replace it"))
}

/// Until a new broker serves clients, and the other brokers that respond know that.
async fn await_listed(dir: &Path, cluster: &Cluster, node: &Node) -> Result<(), Failure> {
    for (broker, address) in Vec::from_iter(cluster.brokers().zip(cluster.bootstrap()))
        .into_iter()
        .rev()
        .filter(|_| node.broker_port.is_some())
    {
        let options = cluster.access.options(vec![address]);
        let client = Client::new(ClientOptions {
            connect_timeout: PATIENCE,
            request_timeout: PATIENCE,
            ..options
        });
        let began = Instant::now();
        loop {
            let is_listed =
                client.refresh(Some(&[])).await.ok().map(|it| it.brokers.contains_key(&node.id));
            if is_listed == Some(true)
                || (broker != node && (is_listed.is_none() || began.elapsed() > PATIENCE))
            {
                break;
            }
            let state = SupervisorState::load(dir)?;
            let has_ended = state.node(node.id).is_some_and(|state| state.last_exit.is_some());
            if has_ended || began.elapsed() > READY_LIMIT {
                let failure = Failure::new(format!("node {} does not join", node.id));
                let why = match has_ended {
                    true => "it has ended".to_owned(),
                    false => format!("it is not ready after {} s", READY_LIMIT.as_secs()),
                };
                return Err(with_causes(failure.because(why), dir, cluster));
            }
            tokio::time::sleep(POLL).await;
        }
    }
    Ok(())
}

/// Until then the active controller may take the node for an earlier one with its id.
async fn await_observed(cluster: &Cluster, node: &Node) {
    let began = Instant::now();
    while began.elapsed() < 4 * PATIENCE {
        let known = quorum::ask(&cluster.controllers(), &cluster.access).await.unwrap_or_default();
        if known.replicas.iter().any(|it| it.directory_id == node.directory_id) {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
}

async fn change_voter(cluster: &Cluster, node: &Node, action: VoterAction) -> Result<(), Failure> {
    let access = QuorumAccess::Controllers(cluster.controllers(), cluster.access.clone());
    let endpoint = node.controller_port.map(|port| format!("127.0.0.1:{port}"));
    // An old node may have got a new disk.
    let directory_id = node.directory_id.parse().ok().filter(|_| action == VoterAction::Add);
    voters::change(&access, &Voter { id: node.id, directory_id, endpoint }, action, READY_LIMIT)
        .await
        .map(drop)
}
