//! An upgrade during the faults: nodes change between the previous release and this one, until all get this one.
//!
//! One voter keeps the previous release up to then, so that no attempt to use the new level may succeed before.

use std::time::Duration;

use kraft_model::metadata::FormatLevel;

use super::{Cluster, Failure};

impl Cluster {
    pub(super) fn change_release(&mut self) {
        let Some(last) = self.upgraded_last else { return };
        let (at, back) = (self.random.usize(..self.nodes.len()), self.later());
        // K7: until its first leader has committed its first records, a cluster is a fresh one, and may begin at any level.
        if !self.judge.is_founded() {
            return;
        }
        if self.random.usize(..self.faults.count) == 0 {
            if !self.has_failed_disk() {
                self.complete_upgrade();
            }
            return;
        }
        let node = &mut self.nodes[at];
        if node.id == last || node.has_failed() {
            return;
        }
        node.install(if self.random.u8(..4) == 0 {
            self.shape.previous_level
        } else {
            FormatLevel::NEWEST
        });
        match self.random.bool() {
            true => node.stop(back),
            false => node.kill(&self.network, back),
        }
        self.changed_releases += 1;
    }

    /// A kill must not keep a process from noticing that its disk has lost data.
    fn has_failed_disk(&self) -> bool {
        self.nodes.iter().any(|node| node.has_failed())
    }

    /// Afterwards no process of the previous release runs.
    fn complete_upgrade(&mut self) {
        for at in 0..self.nodes.len() {
            let back = self.later();
            let node = &mut self.nodes[at];
            node.install(FormatLevel::NEWEST);
            if node.running_release().is_some_and(|newest| newest < FormatLevel::NEWEST) {
                node.kill(&self.network, back);
            }
        }
        self.upgraded_last = None;
    }

    pub(super) fn finish_upgrade(&mut self) -> Result<(), Failure> {
        if self.upgraded_last.is_some() {
            // A process goes on if only the output of a compaction has failed.
            if self.has_failed_disk() {
                self.run_for(Duration::from_secs(30))?;
            }
            self.complete_upgrade();
        }
        Ok(())
    }

    /// K7, K8.
    pub(super) fn judge_level(&self) -> Result<(), Failure> {
        match self.upgraded_last.filter(|_| self.judge.used_level() > self.shape.previous_level) {
            Some(last) => Err(Failure(format!("no record is above a voter's level: node {last}"))),
            None => Ok(()),
        }
    }

    /// K8. A controller that is no voter of a dynamic quorum need not follow the log.
    pub(super) fn wait_for_stored_levels(&mut self) -> Result<(), Failure> {
        self.wait_until(
            "every directory has the cluster's level",
            Duration::from_secs(15),
            |cluster| {
                let shape = &cluster.shape;
                let mut nodes = cluster.nodes.iter();
                let found = nodes.find(|node| {
                    (!shape.is_dynamic || shape.brokers.contains(&node.id))
                        && !node.has_newest_level()
                });
                found.map(|node| format!("node {}", node.id))
            },
        )
    }
}
