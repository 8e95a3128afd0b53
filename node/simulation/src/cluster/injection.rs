//! Injects the faults of a run.

use std::time::Duration;

use kraft_model::NodeId;

use super::Cluster;
use crate::clock;
use crate::faults::Fault;
use crate::node::Node;
use crate::shape::address;

impl Cluster {
    /// The time at which a process starts again.
    pub(super) fn later(&mut self) -> Duration {
        clock::elapsed() + Duration::from_millis(self.random.u64(0..=self.faults.downtime))
    }

    /// Nobody writes, so what a killed process has left must be completed without another write.
    pub(super) fn restart_idle_node(&mut self) {
        let (back, at) = (self.later(), self.random.usize(..self.nodes.len()));
        self.nodes[at].kill(&self.network, back);
    }

    pub(super) fn kill_after_vote(&mut self, node: NodeId) {
        let back = self.later();
        let node = self.nodes.iter_mut().find(|other| i32::from(other.id) == node.0);
        if let Some(node) = node {
            node.kill(&self.network, back);
            *self.counts.entry(Fault::KillAfterVote).or_default() += 1;
        }
    }

    pub(super) fn lose_power_after_truncation(&mut self) {
        let Some(id) = self.judge.take_truncated() else { return };
        let has_bad_disk = self.nodes.iter().any(Node::has_bad_disk);
        if has_bad_disk || !self.judge.may_lose(id) {
            return;
        }
        let back = self.later();
        let Cluster { random, network, nodes, .. } = self;
        if let Some(node) = nodes.iter_mut().find(|node| i32::from(node.id) == id.0) {
            node.lose_power(network, back, &mut |versions| random.usize(..versions));
            *self.counts.entry(Fault::PowerLossAfterTruncation).or_default() += 1;
        }
    }

    /// Faults of the quorum's leader find more than those of others.
    fn victim(&mut self) -> usize {
        let leader = self.judge.leader().filter(|_| self.random.u8(..4) == 0);
        let leads = |id: u8| leader == Some(NodeId(id.into()));
        let found = self.nodes.iter().position(|node| leads(node.id));
        found.unwrap_or_else(|| self.random.usize(..self.nodes.len()))
    }

    pub(super) fn fault(&mut self) {
        let fault = self.faults.next(&mut self.random);
        let (Some(fault), at) = (fault, self.victim()) else { return };
        if !self.nodes[at].has_failed() && self.inject(fault, at) {
            *self.counts.entry(fault).or_default() += 1;
        }
    }

    /// Returns whether the fault is possible now.
    fn inject(&mut self, fault: Fault, at: usize) -> bool {
        let back = self.later();
        let may_lose = self.judge.is_whole() && !self.nodes.iter().any(|node| node.has_bad_disk());
        let is_first = !self.has_faulty_disk();
        let may_lose_all = self.shape.flushes && is_first;
        let is_broker = self.shape.brokers.contains(&self.nodes[at].id);
        let Cluster { random, network, nodes, .. } = self;
        let here = nodes[at].address;
        let other = nodes[random.usize(..nodes.len())].address;
        match fault {
            Fault::Kill => nodes[at].kill(network, back),
            Fault::Stop => nodes[at].stop(back),
            Fault::Pause => nodes[at].pause(back),
            Fault::PowerLoss if may_lose || may_lose_all => {
                nodes[at].lose_power(network, back, &mut |versions| random.usize(..versions));
            }
            Fault::Blackout if may_lose_all => {
                for node in nodes {
                    node.lose_power(network, back, &mut |versions| random.usize(..versions));
                }
            }
            Fault::FullDisk => nodes[at].fill_disk(random.usize(..200)),
            // Only a broker shows by its registration that it has its metadata again.
            Fault::BadDisk if may_lose && (is_broker || is_first) => {
                return nodes[at].fail_sync_after(random.usize(..50));
            }
            Fault::LostLog if may_lose && is_broker => {
                let lost = nodes[at].lose_log(network, back, |logs| random.usize(..logs));
                self.has_lost_log |= lost.expect("the disk works otherwise");
            }
            Fault::SlowDisk => network.slow_down(here),
            Fault::StalledDisk => network.stall(here, back),
            Fault::Cut if here != other => {
                network.cut(here, other);
                network.cut(other, here);
            }
            Fault::OneWay if here != other => network.cut(here, other),
            Fault::Isolation => {
                for id in (1..=self.shape.nodes()).filter(|id| address(*id) != here) {
                    network.cut(here, address(id));
                    network.cut(address(id), here);
                }
            }
            Fault::Break if here != other => network.break_connections(here, other),
            Fault::Reset if here != other => return network.reset_one(here, other),
            Fault::Block if here != other => {
                network.block(here, other);
                network.reset_one(here, other);
            }
            _ => return false,
        }
        tracing::info!(fault = fault.name(), node = at + 1, %other, "happens");
        true
    }
}
