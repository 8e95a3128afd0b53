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
//! node and of its cluster. Without an option that needs all this, there is no socket to report at.

mod member;
mod messages;
mod node;

use std::cell::RefCell;
use std::rc::Rc;

use kraft_formats::moment::now_ms;
use kraft_local::cluster::{LastExit, Ports, ProcessId, faults_dir, note_fault};
use kraft_output::{Context, Failure};

pub use self::member::NewCluster;
use self::member::{ClusterDir, Member, cannot_make_cluster};
use self::messages::Welcome;
pub(crate) use self::messages::{Arrival, SOCKET};
pub use self::node::enlist;
use crate::container::{Container, new_id, short_id};

/// The nodes of all clusters that the tests have started.
pub(crate) struct Clusters {
    members: RefCell<Vec<Member>>,
    on_new_cluster: Box<dyn Fn(NewCluster)>,
}

impl Clusters {
    pub(crate) fn new(on_new_cluster: Box<dyn Fn(NewCluster)>) -> Clusters {
        Clusters { members: RefCell::default(), on_new_cluster }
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
            Some(index) => index,
            None => {
                founded = add_member(members, container, arrival, free_ports)?;
                members.len() - 1
            }
        };
        members[index].state.process = Some(arrival.process);
        members[index].state.started_ms = Some(now_ms());
        let member = &members[index];
        member.cluster.save(members)?;
        // The callback reads the files that have just been saved.
        if let Some(cluster) = founded {
            (self.on_new_cluster)(cluster);
        }
        Ok(Welcome { faults_dir: faults_dir(&member.cluster.path), listener: member.listener })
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

    /// Tells the report what the test does to a container, such as `kill` or `pause`.
    pub(crate) fn note_fault(&self, container: &Container, fault: &str) {
        for member in self.members.borrow().iter() {
            if member.is_in(container) {
                note_fault(&member.cluster.path, member.node.id, fault);
            }
        }
    }

    /// Takes the node of a removed container out of its cluster. The cluster ends with its last node.
    pub(crate) fn remove(&self, container: &Container) -> Result<(), Failure> {
        let members = &mut *self.members.borrow_mut();
        let Some(index) = members.iter().position(|member| member.is_in(container)) else {
            return Ok(());
        };
        let removed = members.remove(index);
        removed.cluster.save(members)
    }
}

/// Appends the member for a new node. Returns its cluster if the node is the first one there.
fn add_member(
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
            let path = container.dir().with_file_name(format!("cluster-{}", short_id(&new_id())));
            let (cluster, founded) = ClusterDir::create(&path, arrival)?;
            (Rc::new(cluster), Some(founded))
        }
    };
    members.push(Member::new(container, cluster, arrival, free_ports).doing(cannot_make_cluster)?);
    Ok(founded)
}
