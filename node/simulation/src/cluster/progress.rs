//! Promises of progress: after the faults a cluster accepts writes, also without a follower or a link.

use std::time::Duration;

use kraft_model::NodeId;

use super::{Cluster, Failure};
use crate::clock;
use crate::judge::Judge;
use crate::shape::address;
use crate::workload::PARTITIONS;

/// In some runs the clients continue for this long after the faults.
const CALM: Duration = Duration::from_secs(20);
/// At the end of that time, no write may have waited longer than this.
const PATIENCE: Duration = Duration::from_secs(8);

impl Cluster {
    /// The clients write until the run has this many steps, and each partition has acknowledged a new record.
    pub(super) fn complete_steps(&mut self, steps: u64) -> Result<(), Failure> {
        let counts = |cluster: &Cluster| -> Vec<usize> {
            let history = &cluster.workload.borrow().history;
            (0..PARTITIONS).map(|partition| history.acknowledged_in(partition)).collect()
        };
        loop {
            let before = counts(self);
            self.wait_until(
                "a healed cluster accepts records",
                Duration::from_secs(60),
                |cluster| {
                    let stuck =
                        counts(cluster).iter().zip(&before).position(|(now, before)| now == before);
                    stuck.map(|partition| format!("partition {partition} accepts none"))
                },
            )?;
            if self.judge.steps() >= steps {
                return Ok(());
            }
        }
    }

    /// Most runs try one promise of progress while the clients still write.
    pub(super) fn try_progress(&mut self) -> Result<(), Failure> {
        self.run_for(Duration::from_secs(2))?;
        if self.shape.misses_voters {
            return self.miss_new_voters();
        }
        match self.random.u8(..8) {
            0 | 5 => self.stay_calm(),
            1 | 2 => self.silence_follower(),
            3 | 4 => self.keep_single_link(),
            _ => Ok(()),
        }
    }

    fn stay_calm(&mut self) -> Result<(), Failure> {
        // A follower that must read all partitions from a slow disk needs some time for it.
        if self.random.bool() && self.shape.longest_lag > Duration::from_secs(2) {
            self.nodes.iter().for_each(|node| self.network.slow_down(node.address));
        }
        self.run_for(CALM)?;
        self.find_waiting_writer(PATIENCE, "without a fault")?;
        self.network.end_slow_disks();
        Ok(())
    }

    /// L1: writes wait for a follower that does not fetch only until it has left the ISR.
    fn silence_follower(&mut self) -> Result<(), Failure> {
        self.wait_for_replicas(Duration::from_secs(20))?;
        // Both of them reach the leader of the quorum, which therefore has no reason to fence them.
        let leader = self.judge.leader();
        let is_other = |id: &u8| leader != Some(NodeId((*id).into()));
        let mut others: Vec<u8> = self.shape.brokers.clone().filter(is_other).collect();
        self.random.shuffle(&mut others);
        let [one, other, ..] = others[..] else { return Ok(()) };
        tracing::info!(one, other, "do not fetch from each other");
        self.network.cut(address(one), address(other));
        self.network.cut(address(other), address(one));
        let patience = 3 * self.shape.longest_lag + Duration::from_secs(3);
        let end = clock::elapsed() + patience + Duration::from_millis(500);
        // A change of the voters can make one of them the leader, which the other one does not reach.
        let is_reached = |judge: &Judge| {
            [one, other].iter().all(|id| judge.leader() != Some(NodeId((*id).into())))
        };
        while clock::elapsed() < end && is_reached(&self.judge) {
            self.run_for(Duration::from_millis(100))?;
        }
        if is_reached(&self.judge) {
            self.find_waiting_writer(patience, "while one follower is silent")?;
        }
        self.network.heal();
        Ok(())
    }

    fn find_waiting_writer(&self, patience: Duration, when: &str) -> Result<(), Failure> {
        let (now, workload) = (clock::elapsed(), self.workload.borrow());
        match workload.waiting.iter().find(|(_, since)| now - **since > patience) {
            Some((partition, since)) => Err(Failure(format!(
                "a write is acknowledged in time {when}: partition {partition} waits since {since:?}"
            ))),
            None => Ok(()),
        }
    }

    /// If two brokers have a link in each direction and one of them breaks, replication goes on.
    fn keep_single_link(&mut self) -> Result<(), Failure> {
        // With one batch for each round trip a follower may never catch up with the writers.
        if !self.wait_for_replicas(Duration::from_secs(20))? && self.shape.fetches_single_batches()
        {
            return Ok(());
        }
        let mut brokers: Vec<u8> = self.shape.brokers.clone().collect();
        self.random.shuffle(&mut brokers);
        let [from, to, ..] = brokers[..] else { return Ok(()) };
        // A broker that follows no partition of the other one has no reason to connect to it.
        if !self.network.has_connected(address(to), address(from)) {
            return Ok(());
        }
        tracing::info!(from, to, "has no link of its own");
        self.network.block(address(from), address(to));
        while self.network.reset_one(address(from), address(to)) {}
        self.run_for(2 * self.shape.longest_lag + Duration::from_secs(2))?;
        if !self.wait_for_replicas(Duration::from_secs(10))? {
            return Err(Failure(
                "one link between two brokers is enough for their replicas".to_owned(),
            ));
        }
        self.network.heal();
        Ok(())
    }

    /// Returns whether all replicas are in sync before the time is over.
    pub(super) fn wait_for_replicas(&mut self, patience: Duration) -> Result<bool, Failure> {
        let end = clock::elapsed() + patience;
        while !self.judge.is_whole() && clock::elapsed() < end {
            self.run_for(Duration::from_millis(100))?;
        }
        Ok(self.judge.is_whole())
    }
}
