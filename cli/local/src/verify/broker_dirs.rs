//! The brokers' log directories and the replicas in them.

use std::collections::BTreeMap;
use std::path::PathBuf;

use kraft_model::collect::CollectByInsert;
use kraft_model::{NodeId, TopicPartition};
use kraft_storage::{
    DataView, Depth, PartitionOffsets, StorageError, find_replica, is_intact, read_high_watermarks,
};

use super::data::Replica;
use super::snapshot::{ClusterRef, dirs};
use crate::cluster::Node;

pub(super) type Brokers<'a> = BTreeMap<NodeId, BrokerDirs<'a>>;

/// A broker's directories, read once for all of its partitions.
pub(super) struct BrokerDirs<'a> {
    pub node: &'a Node,
    pub runs: bool,
    /// An error says why they are not checked.
    dirs: Result<Vec<PathBuf>, String>,
    /// From its checkpoints.
    pub high_watermarks: PartitionOffsets,
}

impl<'a> BrokerDirs<'a> {
    fn of(local: ClusterRef<'_>, node: &'a Node, runs: bool) -> BrokerDirs<'a> {
        let mut broker = BrokerDirs {
            node,
            runs,
            dirs: Ok(Vec::new()),
            high_watermarks: PartitionOffsets::new(),
        };
        broker.dirs = dirs(local, node).and_then(|dirs| broker.open(dirs.log_dirs));
        broker
    }

    fn open(&mut self, dirs: Vec<PathBuf>) -> Result<Vec<PathBuf>, String> {
        let id = self.node.id;
        let failed = |error: StorageError| format!("node {id}: {error}");
        for dir in &dirs {
            if !self.runs && !is_intact(dir).map_err(failed)? {
                return Err(format!(
                    "node {id} is down and may have lost unflushed records (its machine restarted, or a write \
                     failed); start it: recovery shows what is missing"
                ));
            }
            self.high_watermarks.extend(read_high_watermarks(dir).map_err(failed)?);
        }
        Ok(dirs)
    }
}

pub(super) fn brokers<'a>(local: ClusterRef<'a>, running: &[i32]) -> Brokers<'a> {
    let broker =
        |node: &'a Node| (NodeId(node.id), BrokerDirs::of(local, node, running.contains(&node.id)));
    local.cluster.brokers().map(broker).collect_by_insert()
}

/// The replica on one node, or why it cannot be checked.
pub(super) fn replica(
    brokers: &Brokers<'_>,
    node: NodeId,
    topic: &str,
    id: TopicPartition,
    depth: Depth,
) -> Result<Replica, String> {
    let elsewhere = || format!("node {node} is not in this cluster's directory");
    let broker = brokers.get(&node).ok_or_else(elsewhere)?;
    let failed = |error: StorageError| format!("node {node}: {error}");
    let mut log = None;
    for dir in broker.dirs.as_ref().map_err(String::clone)? {
        if let Some(path) = find_replica(dir, topic, id.topic, id.partition).map_err(failed)? {
            log = Some(DataView::open(&path, depth).map_err(failed)?);
        }
    }
    Ok(Replica::new(node.0, log))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{NewCluster, Shape, create};

    #[test]
    fn a_broker_that_may_have_lost_records_is_checked_only_while_it_runs() {
        let dir = tempfile::tempdir().expect("a temporary directory can be made");
        let shape = Shape::Separate { controllers: 1, brokers: 1 };
        let new = NewCluster::of(shape);
        let cluster =
            create(dir.path(), new, &mut Default::default()).expect("the directory is empty");
        let local = ClusterRef { dir: dir.path(), cluster: &cluster };
        let why = |running: &[i32]| brokers(local, running)[&NodeId(2)].dirs.clone().err();
        assert!(
            why(&[]).is_some_and(|why| why.contains("node 2 is down")),
            "it did not run since the machine started"
        );
        assert_eq!(why(&[2]), None);
        let data = cluster.nodes[1].data(dir.path());
        std::fs::write(data.join(".kraft_cleanshutdown"), "7\n").expect("the directory is ours");
        assert_eq!(why(&[]), None, "it stopped cleanly");
    }
}
