//! Makes the nodes of containers a local cluster, so that topics, fixtures, the report and chaos work as for any other.
//!
//! Before it starts, a node says at a socket who it is ([`enlist`]). It gets the directory of its cluster's faults, and a
//! listener for kraft's own commands. The connection ends with its process.

use std::cell::RefCell;
use std::fs;
use std::io::{self, BufRead, Write};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::mpsc;

use kraft_config::NodeConfig;
use kraft_formats::moment::now_ms;
use kraft_local::cluster::{
    Cluster, LastExit, Node, NodeState, Ports, ProcessId, SupervisorLock, SupervisorState,
    faults_dir, note_fault,
};
use kraft_model::access::Principal;
use kraft_model::metadata::{Endpoint, SecurityProtocol};
use kraft_output::{Context, Failure};
use kraft_platform::stand_in::{StandIn, is_own_address};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::container::{Container, free_port, new_id};
use crate::node::settle_in;
use crate::ports::Task;

pub(crate) const SOCKET: &str = "nodes.sock";
const LISTENER: &str = "KRAFT_RUN";

/// A cluster whose first node is about to start.
pub struct NewCluster {
    /// For all commands that take the directory of a local cluster.
    pub dir: PathBuf,
    /// The brokers that a new topic needs: `default.replication.factor`.
    pub replicas: usize,
    /// Clients wait until this is dropped.
    pub gate: watch::Sender<()>,
    /// It is disconnected when the last container is removed.
    pub life: mpsc::Receiver<()>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Arrival {
    pub container: PathBuf,
    pub process: ProcessId,
    id: i32,
    cluster_id: String,
    is_broker: bool,
    replicas: usize,
    /// The hosts of its controllers.
    quorum: Vec<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Welcome {
    faults: PathBuf,
    /// Those of the listener: inside the container, and on this machine.
    ports: Option<(u16, u16)>,
}

/// The node's side, which does nothing outside of a stand-in. If an option of `kraft run` needs a connection, the node keeps it.
pub fn enlist(config: &mut NodeConfig) -> Result<Option<UnixStream>, Failure> {
    let Some(own @ StandIn(container)) = StandIn::of_this_process() else { return Ok(None) };
    settle_in(own, config).doing(|| "cannot use the container's directory".to_owned())?;
    if !container.with_file_name(SOCKET).exists() {
        return Ok(None);
    }
    let hosts = config
        .voters
        .iter()
        .map(|it| &it.host)
        .chain(config.bootstrap_servers.iter().map(|it| &it.0));
    let arrival = Arrival {
        container: container.clone(),
        process: ProcessId::of(std::process::id()),
        id: config.node_id.0,
        cluster_id: kraft_local::storage::read(&config.metadata_log_dir)?
            .map(|it| it.cluster_id)
            .unwrap_or_default(),
        is_broker: config.roles.broker,
        replicas: config.default_replication_factor.unsigned_abs().into(),
        quorum: hosts.filter(|it| !is_own_address(it)).cloned().collect(),
    };
    let exchange = || {
        let (mut engine, mut line) =
            (UnixStream::connect(container.with_file_name(SOCKET))?, String::new());
        writeln!(engine, "{}", serde_json::to_string(&arrival)?)?;
        io::BufReader::new(&engine).read_line(&mut line)?;
        io::Result::Ok((engine, serde_json::from_str::<Welcome>(&line)?))
    };
    let (engine, welcome) =
        exchange().doing(|| "cannot tell 'kraft run' of this node".to_owned())?;
    config.faults = Some(welcome.faults);
    welcome.ports.into_iter().for_each(|ports| add_listener(config, ports));
    Ok(Some(engine))
}

fn add_listener(config: &mut NodeConfig, (inner, outer): (u16, u16)) {
    let mut names = config.listeners.iter().map(|it| &it.listener);
    // Otherwise the test's own clients would get the permissions, too.
    let all_log_in = names
        .all(|name| config.sasl.contains_key(name) || config.controller_listeners.contains(name));
    if let Some(access) = config.access.as_mut().filter(|_| all_log_in) {
        access.super_users.push(Principal::user("ANONYMOUS"));
    }
    let at = |port| Endpoint {
        listener: LISTENER.to_owned(),
        host: "127.0.0.1".to_owned(),
        port,
        protocol: SecurityProtocol::Plaintext,
    };
    config.listeners.push(at(inner));
    config.advertised_listeners.push(at(outer));
}

/// The engine's side, which is the supervisor of these clusters.
pub(crate) struct Clusters {
    members: RefCell<Vec<Member>>,
    on_new: Box<dyn Fn(NewCluster)>,
}

struct Member {
    container: Rc<Container>,
    home: Rc<Home>,
    quorum: Vec<String>,
    node: Node,
    state: NodeState,
    ports: Option<(u16, u16)>,
    _listeners: Vec<Task>,
}

/// What the members of a cluster share.
struct Home {
    dir: PathBuf,
    cluster_id: String,
    gate: watch::Receiver<()>,
    _life: mpsc::Sender<()>,
    _lock: SupervisorLock,
}

impl Clusters {
    pub(crate) fn new(on_new: Box<dyn Fn(NewCluster)>) -> Clusters {
        Clusters { members: RefCell::default(), on_new }
    }

    pub(crate) fn welcome(
        &self,
        container: &Rc<Container>,
        arrival: &Arrival,
        free: &mut Ports,
    ) -> Result<Welcome, Failure> {
        let members = &mut *self.members.borrow_mut();
        let mut new = None;
        let at =
            members.iter().position(|it| it.container.id == container.id).unwrap_or(members.len());
        if at == members.len() {
            let home = match members.iter().find(|it| it.has_cluster_of(container, &arrival.quorum))
            {
                Some(other) => Rc::clone(&other.home),
                None => Rc::clone(
                    &new.insert(Home::create(
                        &container.dir.0.with_file_name(format!("cluster-{}", &new_id()[..12])),
                        arrival,
                    )?)
                    .0,
                ),
            };
            members.push(Member::new(container, home, arrival, free).doing(failed)?);
        }
        (members[at].state.process, members[at].state.started_ms) =
            (Some(arrival.process), Some(now_ms()));
        let Member { home, ports, .. } = &members[at];
        home.save(members)?;
        new.into_iter().for_each(|(_, cluster)| (self.on_new)(cluster));
        Ok(Welcome { faults: faults_dir(&home.dir), ports: *ports })
    }

    pub(crate) fn note_exit(&self, process: ProcessId) -> Result<(), Failure> {
        let members = &mut *self.members.borrow_mut();
        let Some(member) = members.iter_mut().find(|it| it.state.process == Some(process)) else {
            return Ok(());
        };
        member.state.process = None;
        member.state.last_exit =
            Some(LastExit { at_ms: now_ms(), code: None, signal: None, log: Vec::new() });
        Rc::clone(&member.home).save(members)
    }

    /// Tells the report what the test does to a container.
    pub(crate) fn note_fault(&self, container: &Container, what: &str) {
        let members = self.members.borrow();
        members
            .iter()
            .filter(|it| it.container.id == container.id)
            .for_each(|it| note_fault(&it.home.dir, it.node.id, what));
    }

    pub(crate) fn remove(&self, container: &Container) -> Result<(), Failure> {
        let members = &mut *self.members.borrow_mut();
        let at = members.iter().position(|it| it.container.id == container.id);
        at.map_or(Ok(()), |at| members.remove(at).home.save(members))
    }
}

fn failed() -> String {
    "cannot make a cluster of the containers".to_owned()
}

impl Member {
    fn new(
        container: &Rc<Container>,
        home: Rc<Home>,
        arrival: &Arrival,
        free: &mut Ports,
    ) -> io::Result<Member> {
        let ports =
            if arrival.is_broker { Some((free_port(free)?, free_port(free)?)) } else { None };
        let listeners = ports
            .map(|(inner, outer)| container.publish(outer, &container.dial(inner, false)))
            .transpose()?;
        let broker_port = ports.map(|it| it.1);
        let node = Node {
            id: arrival.id,
            directory_id: String::new(),
            controller_port: None,
            broker_port,
            host_port: None,
            login_port: None,
        };
        fs::create_dir_all(node.dir(&home.dir))?;
        if arrival.is_broker {
            container.gate.replace(home.gate.clone());
        }
        let (container, quorum, state) =
            (Rc::clone(container), arrival.quorum.clone(), NodeState::new(&node));
        Ok(Member {
            container,
            home,
            quorum,
            node,
            state,
            ports,
            _listeners: listeners.unwrap_or_default(),
        })
    }

    /// Whether the two are in one network, and have a controller in common. Most tests use the same cluster id for all.
    fn has_cluster_of(&self, other: &Container, quorum: &[String]) -> bool {
        let (own_names, other_names) =
            (self.container.names_for(other), other.names_for(&self.container));
        !own_names.is_empty()
            && own_names.is_disjoint(&other_names)
            && (quorum.iter().any(|host| own_names.contains(host) || self.quorum.contains(host))
                || self.quorum.iter().any(|host| other_names.contains(host)))
    }
}

impl Home {
    fn create(dir: &Path, first: &Arrival) -> Result<(Rc<Home>, NewCluster), Failure> {
        fs::create_dir(dir).doing(failed)?;
        let ((closer, gate), (_life, life)) = (watch::channel(()), mpsc::channel());
        let home = Home {
            dir: dir.to_owned(),
            cluster_id: first.cluster_id.clone(),
            gate,
            _life,
            _lock: SupervisorLock::take(dir)?,
        };
        Ok((
            Rc::new(home),
            NewCluster { dir: dir.to_owned(), replicas: first.replicas, gate: closer, life },
        ))
    }

    fn save(&self, all: &[Member]) -> Result<(), Failure> {
        let members = all.iter().filter(|it| it.home.dir == self.dir);
        let (nodes, states): (Vec<_>, _) =
            members.map(|it| (it.node.clone(), it.state.clone())).unzip();
        // In a container, the listeners for clients also serve the schema registry.
        let registry = nodes.iter().find_map(|it| it.broker_port);
        SupervisorState {
            supervisor: Some(ProcessId::of(std::process::id())),
            page: None,
            registry,
            nodes: states,
        }
        .save(&self.dir)?;
        Cluster::new(self.cluster_id.clone(), nodes).save(&self.dir)
    }
}
