//! The file descriptors and the memory that nodes spend.

use std::time::Duration;

use kraft_model::NodeId;

use super::{CLIENTS, Cluster, Failure};
use crate::node::{DESCRIPTORS, Node};
use crate::shape::address;

impl Cluster {
    pub(super) fn judge_descriptors(&self) -> Result<(), Failure> {
        for node in &self.nodes {
            let (files, sockets) = (node.open_files(), self.network.sockets(node.address, None));
            if files + sockets > DESCRIPTORS {
                return Err(Failure(format!(
                    "a process stays within its {DESCRIPTORS} descriptors: node {} has {files} files and {sockets} sockets",
                    node.id
                )));
            }
        }
        Ok(())
    }

    /// The clients end in the middle of their requests, and the brokers free all that they had for them.
    pub(super) fn end_clients(&mut self) -> Result<(), Failure> {
        for node in &self.nodes {
            self.network.break_connections(node.address, address(CLIENTS));
        }
        self.clients.take().into_iter().for_each(|clients| drop(clients.kill()));
        let promise = "a broker keeps nothing for clients that are gone";
        self.wait_until(promise, Duration::from_secs(35), |cluster| {
            cluster.nodes.iter().find_map(|node| cluster.kept_for_clients(node))
        })
    }

    fn kept_for_clients(&self, node: &Node) -> Option<String> {
        let sockets = self.network.sockets(node.address, Some(address(CLIENTS)));
        let (id, bytes) = (node.id, self.judge.reserved_memory(NodeId(node.id.into())));
        (sockets + bytes > 0).then(|| format!("node {id} has {sockets} sockets and {bytes} bytes"))
    }
}
