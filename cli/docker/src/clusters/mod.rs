//! Presents the nodes of containers as local clusters.
//!
//! Topics, fixtures, the report and chaos need the directory of a local cluster, and a listener that
//! kraft's own commands can use. The tests decide which nodes there are, so the engine learns of
//! them one by one, and writes the files that the supervisor of a local cluster would write.
//!
//! ```text
//!   node                        engine                        kraft run
//!   enlist ── Arrival ────────▶ Clusters::welcome ── NewCluster ──▶ creates topics, opens the gate
//!          ◀───────── Welcome ──
//!   ends ─── connection ends ─▶ Clusters::note_exit
//! ```
//!
//! `messages` has the two messages, `node` the node's side, and `member` the engine's knowledge of one
//! node and of its cluster. A node joins none unless an option, a UI or `kraft compose` needs that.

mod member;
mod messages;
mod node;

use std::cell::RefCell;
use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use kraft_formats::moment::now_ms;
use kraft_local::cluster::{
    LastExit, NodeOrder, Ports, ProcessId, faults_dir, note_fault, remove_abandoned,
};
use kraft_output::{Context, Failure, notice};

pub use self::member::NewCluster;
use self::member::{ClusterDir, Member, cannot_make_cluster};
use self::messages::Welcome;
pub(crate) use self::messages::{Arrival, SOCKET};
pub use self::node::enlist;
use crate::container::{Container, new_id, short_id};
use crate::overview::NodeOverview;

/// How often a node that is held down looks for the order to start.
const ORDER_POLL: Duration = Duration::from_millis(20);

/// What the command that runs the engine wants of the clusters.
pub struct ClusterOptions {
    /// This is called with each cluster that the tests start. It must not block, and it deletes the cluster's directory in
    /// the end. There is one only if the command must fill the clusters, observe them or break them.
    pub on_cluster: Option<Box<dyn Fn(NewCluster)>>,
    /// The place for the first cluster's directory, at which other commands look for it. Each cluster then has its page.
    pub dir: Option<PathBuf>,
    /// Starts the live page of the cluster in a directory, and returns its port.
    pub serve_page: fn(&Path) -> Result<u16, Failure>,
}

/// The nodes of all clusters that the tests have started.
pub(crate) struct Clusters {
    members: RefCell<Vec<Member>>,
    options: ClusterOptions,
}

impl Clusters {
    pub(crate) fn new(options: ClusterOptions) -> Clusters {
        Clusters { members: RefCell::default(), options }
    }

    pub(crate) fn are_wanted(&self) -> bool {
        self.options.on_cluster.is_some() || self.options.dir.is_some()
    }

    fn with_member<T>(&self, container: &Container, read: impl Fn(&Member) -> T) -> Option<T> {
        self.members.borrow().iter().find(|member| member.is_in(container)).map(read)
    }

    pub(crate) fn node_in(&self, container: &Container) -> Option<NodeOverview> {
        self.with_member(container, |member| NodeOverview {
            cluster_dir: member.cluster.path.clone(),
            has_lost_dir: member.cluster.lock.is_lost(),
            fault: member.fault(),
            listeners: member.listeners.clone(),
            serves_legacy_clients: member.serves_legacy_clients,
        })
    }

    /// A container starts its node again at once. After `kraft kill --stay-down`, that node waits here for its answer.
    pub(crate) async fn wait_while_held(&self, container: &Container) {
        let order = |member: &Member| NodeOrder::read(&member.cluster.path, &member.node);
        while self.with_member(container, order).flatten() == Some(NodeOrder::StayDown) {
            tokio::time::sleep(ORDER_POLL).await;
        }
        self.end_hold(container);
    }

    pub(crate) fn end_hold(&self, container: &Container) {
        self.with_member(container, |member| NodeOrder::clear(&member.cluster.path, &member.node));
    }

    /// The port of the page that takes a UI's place: that of a cluster which its settings name, or else of one in its network.
    pub(crate) fn page_for(&self, ui: &Container) -> Option<u16> {
        let members = self.members.borrow();
        let nearest = members.iter().max_by_key(|member| {
            let names = member.container.names_seen_by(ui);
            (names.iter().any(|name| ui.spec.names_address_at(name)), !names.is_empty())
        });
        self.page_of(&nearest?.cluster)
    }

    /// Starts a cluster's page, unless it runs. The cluster works without it.
    fn page_of(&self, cluster: &ClusterDir) -> Option<u16> {
        if cluster.page.get().is_none() {
            let port = (self.options.serve_page)(&cluster.path);
            cluster.page.set(port.inspect_err(|failure| notice(&failure.to_string())).ok());
        }
        cluster.page.get()
    }

    /// Answers a node that is about to start. At its first start it joins a cluster or founds one.
    pub(crate) fn welcome(
        &self,
        container: &Rc<Container>,
        arrival: &Arrival,
        free_ports: &mut Ports,
    ) -> Result<Welcome, Failure> {
        let members = &mut *self.members.borrow_mut();
        let mut founded = None;
        let index = match members.iter().position(|member| member.is_in(container)) {
            Some(index) => {
                members[index].state.restarts += 1;
                index
            }
            None => {
                founded = self.add_member(members, container, arrival, free_ports)?;
                members.len() - 1
            }
        };
        members[index].state.process = Some(arrival.process);
        members[index].state.started_ms = Some(now_ms());
        let member = &members[index];
        if arrival.asks_all_clients {
            member.cluster.require_login().doing(cannot_make_cluster)?;
        }
        member.cluster.save(members)?;
        // A page would let everybody use that login, so only a UI in the project gets one then.
        let login = member.cluster.login.get().cloned();
        let wants_page = self.options.dir.is_some() && arrival.is_broker && login.is_none();
        if wants_page && self.page_of(&member.cluster).is_some() {
            member.cluster.save(members)?;
        }
        // The callback reads the files that have just been saved.
        if let Some((cluster, on_cluster)) = founded.zip(self.options.on_cluster.as_ref()) {
            on_cluster(cluster);
        }
        Ok(Welcome {
            faults_dir: faults_dir(&member.cluster.path),
            listener: member.listener,
            login,
        })
    }

    /// Notes that the process of a node has ended. Its container may start it again.
    pub(crate) fn note_exit(&self, process: ProcessId) -> Result<(), Failure> {
        let members = &mut *self.members.borrow_mut();
        let ended = members.iter_mut().find(|member| member.state.process == Some(process));
        let Some(member) = ended else { return Ok(()) };
        member.state.process = None;
        member.state.last_exit =
            Some(LastExit { at_ms: now_ms(), code: None, signal: None, log: Vec::new() });
        let cluster = Rc::clone(&member.cluster);
        cluster.save(members)
    }

    /// Tells the report what the test does to a container, such as `kill`, so that it blames no client for that.
    pub(crate) fn note_fault(&self, container: &Container, fault: &str) {
        self.with_member(container, |member| {
            note_fault(&member.cluster.path, member.node.id, fault)
        });
    }

    /// Takes the node of a removed container out of its cluster. The cluster ends with its last node.
    pub(crate) fn remove(&self, container: &Container) -> Result<(), Failure> {
        let members = &mut *self.members.borrow_mut();
        let Some(index) = members.iter().position(|member| member.is_in(container)) else {
            return Ok(());
        };
        let cluster = members.remove(index).cluster;
        cluster.save(members)?;
        let has_ended = !members.iter().any(|member| Rc::ptr_eq(&member.cluster, &cluster));
        if has_ended && self.options.on_cluster.is_none() && !cluster.lock.is_lost() {
            let path = &cluster.path;
            fs::remove_dir_all(path).doing(|| format!("cannot delete '{}'", path.display()))?;
        }
        Ok(())
    }

    /// Creates the directory of a cluster: at the wanted place if that is free, and otherwise beside the containers.
    fn found(
        &self,
        container: &Container,
        arrival: &Arrival,
    ) -> Result<(ClusterDir, NewCluster), Failure> {
        if let Some(dir) = &self.options.dir
            && let Ok(created) =
                remove_abandoned(dir).and_then(|()| ClusterDir::create(dir, arrival))
        {
            return Ok(created);
        }
        let name = format!("cluster-{}", short_id(&new_id()));
        ClusterDir::create(&container.dir().with_file_name(name), arrival)
    }

    /// Appends the member for a new node. Returns its cluster if the node is the first one there.
    fn add_member(
        &self,
        members: &mut Vec<Member>,
        container: &Rc<Container>,
        arrival: &Arrival,
        free_ports: &mut Ports,
    ) -> Result<Option<NewCluster>, Failure> {
        let peer =
            members.iter().find(|member| member.is_peer_of(container, &arrival.controller_hosts));
        let (cluster, founded) = match peer {
            Some(peer) => (Rc::clone(&peer.cluster), None),
            None => {
                let (cluster, founded) = self.found(container, arrival)?;
                (Rc::new(cluster), Some(founded))
            }
        };
        members
            .push(Member::new(container, cluster, arrival, free_ports).doing(cannot_make_cluster)?);
        Ok(founded)
    }
}
