//! What the engine knows of one node, and the directory that the nodes of one cluster share.

use std::cell::{Cell, OnceCell};
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};

use kraft_local::cluster::{
    CONTAINERS_LOGIN, Cluster, Node, NodeOrder, NodeState, Ports, ProcessId, Stat, SupervisorLock,
    SupervisorState, create_empty_ledger, keep_out_of_git,
};
use kraft_local::stored;
use kraft_output::{Context, Failure};
use tokio::sync::watch;

use super::messages::{Arrival, OwnLogin};
use crate::container::{Caller, Container};
use crate::container::{new_id, short_id};
use crate::overview::Listener;
use crate::ports::{PortMapping, take_free_port};
use crate::task::Task;

/// A cluster whose first node is about to start.
pub struct NewCluster {
    /// Its directory, for all commands that take the directory of a local cluster.
    pub dir: PathBuf,
    /// How many brokers a new topic needs: `default.replication.factor`.
    pub replicas: usize,
    /// Clients wait until this is dropped.
    pub gate: watch::Sender<()>,
    /// Nothing is sent here. The channel is disconnected when the last container is removed.
    pub life: mpsc::Receiver<()>,
    most_brokers: Arc<AtomicUsize>,
}

impl NewCluster {
    /// The most brokers that it has had at once. Its files cannot tell, because a broker may come and go between two reads.
    pub fn most_brokers(&self) -> usize {
        self.most_brokers.load(Ordering::Acquire)
    }
}

/// The node of one container. It stays a member while it is stopped, until its container is removed.
pub(super) struct Member {
    pub container: Rc<Container>,
    pub cluster: Rc<ClusterDir>,
    controller_hosts: Vec<String>,
    pub node: Node,
    pub state: NodeState,
    /// The ports of the listener for kraft's own commands.
    pub listener: Option<PortMapping>,
    pub listeners: Vec<Listener>,
    pub serves_legacy_clients: bool,
    /// These tasks publish its ports for kraft's own commands, and copy its log.
    _tasks: Vec<Task>,
}

impl Member {
    pub(super) fn new(
        container: &Rc<Container>,
        cluster: Rc<ClusterDir>,
        arrival: &Arrival,
        free_ports: &mut Ports,
    ) -> io::Result<Member> {
        let mut listener = None;
        let mut tasks = Vec::new();
        if arrival.is_broker {
            let ports = PortMapping {
                container_port: take_free_port(free_ports)?,
                host_port: take_free_port(free_ports)?,
            };
            tasks = container.publish(ports, Caller::KraftRun)?;
            listener = Some(ports);
        }
        let mut controller_port = None;
        if let Some(container_port) = arrival.controller_port {
            let host_port = take_free_port(free_ports)?;
            tasks.extend(
                container.publish(PortMapping { container_port, host_port }, Caller::KraftRun)?,
            );
            controller_port = Some(host_port);
        }
        let node = Node {
            id: arrival.node_id,
            directory_id: String::new(),
            controller_port,
            broker_port: listener.map(|ports| ports.host_port),
            host_port: None,
            login_port: None,
        };
        fs::create_dir_all(node.dir(&cluster.path))?;
        fs::write(node.config(&cluster.path), storage_settings(arrival)?)?;
        let log = File::create(node.log(&cluster.path))?;
        tasks.push(Task::spawn(copy_log(Rc::clone(container), log)));
        if arrival.is_broker {
            container.gate.replace(cluster.gate.clone());
        }
        Ok(Member {
            container: Rc::clone(container),
            cluster,
            controller_hosts: arrival.controller_hosts.clone(),
            state: NodeState::new(&node),
            node,
            listener,
            listeners: arrival.listeners.clone(),
            serves_legacy_clients: arrival.serves_legacy_clients,
            _tasks: tasks,
        })
    }

    pub(super) fn fault(&self) -> Option<String> {
        let id = self.node.id;
        if !self.container.is_running() {
            None
        } else if NodeOrder::read(&self.cluster.path, &self.node) == Some(NodeOrder::StayDown) {
            Some(format!("its node is down until 'kraft restart {id}'"))
        } else if self.state.process?.stat() == Some(Stat::Paused) {
            Some(format!("its node is paused until 'kraft resume {id}'"))
        } else {
            None
        }
    }

    pub(super) fn is_in(&self, container: &Container) -> bool {
        self.container.id == container.id
    }

    /// Whether the node in `other`, with these controllers, belongs to the same cluster: the two are
    /// in one network, and have a controller in common. Cluster ids do not tell, because most tests
    /// use the same one for all their clusters.
    pub(super) fn is_peer_of(&self, other: &Container, other_controllers: &[String]) -> bool {
        let own_names = self.container.names_seen_by(other);
        let other_names = other.names_seen_by(&self.container);
        // Two containers with the same alias play the same part in different clusters.
        if own_names.is_empty() || !own_names.is_disjoint(&other_names) {
            return false;
        }
        let own_controllers = &self.controller_hosts;
        let controls_other = other_controllers.iter().any(|host| own_names.contains(host));
        let is_controlled_by_other = own_controllers.iter().any(|host| other_names.contains(host));
        let share_a_controller =
            other_controllers.iter().any(|host| own_controllers.contains(host));
        controls_other || is_controlled_by_other || share_a_controller
    }
}

/// The settings from which `kraft status --verify` and `kraft kill --power-failure` learn where and how a node stores
/// its data. The others are only there to make the file valid.
fn storage_settings(arrival: &Arrival) -> io::Result<String> {
    let id = arrival.node_id;
    let dir = arrival.data_dir.display().to_string().replace('\\', r"\\");
    // Commands on this machine would take what follows for another directory, or another key.
    if dir.contains(|letter: char| letter == ',' || letter.is_control()) {
        let why = format!("the directory {dir:?} has a comma or a line break");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, why));
    }
    let flush = if arrival.flushes_before_ack { "" } else { "log.flush=page-cache\n" };
    Ok(format!(
        "# The node does not read this file: it has the variables of its container.\n\
         node.id={id}\nlog.dirs={dir}\n{flush}process.roles=broker,controller\n\
         listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         controller.listener.names=CONTROLLER\ncontroller.quorum.voters={id}@127.0.0.1:0\n"
    ))
}

/// Writes a container's output to the file in which `kraft logs` looks for it.
async fn copy_log(container: Rc<Container>, mut file: File) {
    let mut changes = container.output.subscribe();
    let mut copied = 0;
    while let Ok(output) = changes.wait_for(|output| output.lines.len() > copied).await {
        if file.write_all(&output.lines[copied].text).is_err() {
            return;
        }
        copied += 1;
    }
}

/// The directory of a local cluster whose supervisor is the engine. Its last member drops it.
pub(super) struct ClusterDir {
    pub path: PathBuf,
    cluster_id: String,
    /// The port of its live page, once that is served.
    pub page: Cell<Option<u16>>,
    /// Set from the first broker on that asks all its clients for a login.
    pub login: OnceCell<OwnLogin>,
    /// The gate of all its brokers, which [`NewCluster::gate`] holds closed.
    gate: watch::Receiver<()>,
    /// The other end of [`NewCluster::life`].
    _life: mpsc::Sender<()>,
    /// The count behind [`NewCluster::most_brokers`].
    most_brokers: Arc<AtomicUsize>,
    /// This lock shows other commands that the cluster has a supervisor.
    pub lock: SupervisorLock,
}

impl ClusterDir {
    pub(super) fn create(
        path: &Path,
        first_node: &Arrival,
    ) -> Result<(ClusterDir, NewCluster), Failure> {
        fs::create_dir(path).doing(cannot_make_cluster)?;
        create_empty_ledger(path).doing(cannot_make_cluster)?;
        keep_out_of_git(path);
        let (gate_sender, gate_receiver) = watch::channel(());
        let (life_sender, life_receiver) = mpsc::channel();
        let dir = ClusterDir {
            path: path.to_owned(),
            cluster_id: first_node.cluster_id.clone(),
            page: Cell::new(None),
            login: OnceCell::new(),
            gate: gate_receiver,
            _life: life_sender,
            most_brokers: Arc::default(),
            lock: SupervisorLock::take(path)?,
        };
        let cluster = NewCluster {
            dir: path.to_owned(),
            replicas: first_node.default_replication_factor,
            gate: gate_sender,
            life: life_receiver,
            most_brokers: Arc::clone(&dir.most_brokers),
        };
        Ok((dir, cluster))
    }

    /// Makes up the login of kraft's commands, and leaves it in a file that only this user can read.
    pub(super) fn require_login(&self) -> io::Result<()> {
        if self.login.get().is_some() {
            return Ok(());
        }
        let OwnLogin { user, password } = self.login.get_or_init(|| OwnLogin {
            user: format!("kraft-{}", short_id(&new_id())),
            password: new_id(),
        });
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username={user}\nsasl.password={password}\n"
        );
        stored::write(&self.path.join(CONTAINERS_LOGIN), text.as_bytes(), stored::PRIVATE)
    }

    /// Writes the layout and the state of this cluster. `all_members` includes those of other clusters.
    pub(super) fn save(&self, all_members: &[Member]) -> Result<(), Failure> {
        // `git clean` may have deleted the directory. The containers go on without it.
        if self.lock.is_lost() {
            return Ok(());
        }
        let mut nodes = Vec::new();
        let mut states = Vec::new();
        for member in all_members {
            if member.cluster.path == self.path {
                nodes.push(member.node.clone());
                states.push(member.state.clone());
            }
        }
        nodes.sort_by_key(|node| node.id);
        let state = SupervisorState {
            supervisor: Some(ProcessId::of(std::process::id())),
            page: self.page.get(),
            // In a container, the listeners for clients also serve the schema registry.
            registry: nodes.iter().find_map(|node| node.broker_port),
            flush_setting: None,
            program: kraft_local::program::path().ok().filter(|path| path.to_str().is_some()),
            keeps_ledger: true,
            nodes: states,
        };
        state.save(&self.path)?;
        let cluster =
            Cluster { in_containers: true, ..Cluster::new(self.cluster_id.clone(), nodes) };
        self.most_brokers.fetch_max(cluster.brokers().count(), Ordering::Release);
        cluster.save(&self.path)
    }
}

pub(super) fn cannot_make_cluster() -> String {
    "cannot make a cluster of the containers".to_owned()
}
