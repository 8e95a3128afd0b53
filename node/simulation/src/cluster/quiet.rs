//! The work that a cluster completes when no client writes.

use std::time::Duration;

use kraft_base::limits::CLEANER_REST;

use super::{Cluster, Failure};
use crate::compaction::find_uncompacted;

impl Cluster {
    /// Otherwise compaction would not reach them, and a start after a crash would have to read them.
    pub(super) fn wait_for_flushes(&mut self) -> Result<(), Failure> {
        let promise = "full segments are flushed when nobody writes";
        self.judge.await_flushes();
        self.wait_until(promise, Duration::from_secs(15), |cluster| cluster.judge.find_unflushed())
    }

    /// Every full segment is compacted, also if no further record comes. A log that could not be compacted,
    /// because its disk was full, rests before the next attempt.
    pub(super) fn wait_for_compaction(&mut self) -> Result<(), Failure> {
        let rest = if self.has_faulty_disk() { CLEANER_REST } else { Duration::ZERO };
        let promise = "a log is compacted up to its last segment when nobody writes";
        self.wait_until(promise, rest + Duration::from_secs(15), |cluster| {
            cluster.nodes.iter().find_map(|node| {
                Some(format!("node {} has {}", node.id, find_uncompacted(&node.disk())?))
            })
        })
    }

    /// Files that wait for their deletion are deleted, also if their process is killed first.
    pub(super) fn wait_for_deletions(&mut self) -> Result<(), Failure> {
        let mut left: Vec<_> = self.nodes.iter().map(|node| node.disk().leftovers()).collect();
        let busy = left.iter().position(|paths| !paths.is_empty());
        if let Some(at) = busy.filter(|_| self.random.bool()) {
            let back = self.later();
            self.nodes[at].kill(&self.network, back);
        }
        self.wait_until("old files are deleted", Duration::from_secs(18), |cluster| {
            cluster.nodes.iter().zip(&mut left).find_map(|(node, left)| {
                let disk = node.disk();
                left.retain(|path| disk.find(path).is_ok());
                (!left.is_empty()).then(|| format!("node {} has {left:?}", node.id))
            })
        })
    }
}
