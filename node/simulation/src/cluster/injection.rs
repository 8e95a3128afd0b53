//! Injects the faults of a run.

use std::time::Duration;

use kraft_model::NodeId;

use super::{Cluster, Failure};
use crate::clock;
use crate::faults::Fault;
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

    /// Whether an earlier fault will still take replicas away. The committed metadata does not show that yet.
    pub(super) fn expects_loss(&self) -> bool {
        self.unregistering.is_some() || self.nodes.iter().any(|node| node.has_bad_disk())
    }

    pub(super) fn count_if(&mut self, has_happened: bool, fault: Fault) {
        if has_happened {
            *self.counts.entry(fault).or_default() += 1;
        }
    }

    /// Faults of the quorum's leader find more than those of others.
    fn victim(&mut self) -> usize {
        let leader = self.judge.leader().filter(|_| self.random.u8(..4) == 0);
        let leads = |id: u8| leader == Some(NodeId(id.into()));
        let found = self.nodes.iter().position(|node| leads(node.id));
        found.unwrap_or_else(|| self.random.usize(..self.nodes.len()))
    }

    pub(super) fn fault(&mut self) -> Result<(), Failure> {
        let fault = self.faults.next(&mut self.random);
        let (Some(fault), at) = (fault, self.victim()) else { return Ok(()) };
        let other = self.random.usize(..self.nodes.len());
        let has_happened = !self.nodes[at].has_failed()
            && (self.inject_process_fault(fault, at)
                || self.inject_disk_fault(fault, at)
                || fault == Fault::DamagedFile && self.damage_file()
                || fault == Fault::Rollback && self.harm_last_broker(fault)?
                || self.inject_clock_fault(fault, at)
                || self.inject_network_fault(fault, at, other)
                || self.inject_message(fault, at, other));
        if has_happened {
            tracing::info!(fault = fault.name(), node = at + 1, other = other + 1, "happens");
        }
        self.count_if(has_happened, fault);
        Ok(())
    }

    /// This and the next methods return false if the fault is of another kind, or impossible now.
    fn inject_process_fault(&mut self, fault: Fault, at: usize) -> bool {
        let back = self.later();
        match fault {
            Fault::Kill => self.nodes[at].kill(&self.network, back),
            Fault::Stop => self.nodes[at].stop(back),
            Fault::Pause => self.nodes[at].pause(back),
            _ => return false,
        }
        true
    }

    fn inject_disk_fault(&mut self, fault: Fault, at: usize) -> bool {
        let back = self.later();
        let may_lose = self.judge.is_whole() && !self.expects_loss();
        // A quorum survives only one voter without its log.
        let has_new_disk = self.nodes.iter().any(|node| node.has_new_disk);
        let is_first = !self.has_faulty_disk() && !has_new_disk;
        let may_lose_all = self.shape.flushes && is_first;
        let is_broker = self.shape.brokers.contains(&self.nodes[at].id);
        let is_replaceable =
            self.shape.is_dynamic || !self.shape.controllers.contains(&self.nodes[at].id);
        let Cluster { random, network, nodes, .. } = self;
        let here = nodes[at].address;
        match fault {
            Fault::PowerLoss if may_lose || may_lose_all => {
                nodes[at].lose_power(network, back, &mut |versions| random.usize(..versions));
            }
            Fault::Blackout if may_lose_all => {
                for node in nodes {
                    node.lose_power(network, back, &mut |versions| random.usize(..versions));
                }
            }
            Fault::LostCache if may_lose && may_lose_all && is_broker => {
                nodes[at].lose_cache(network, back, &mut |versions| random.usize(..versions));
            }
            Fault::FullDisk => nodes[at].fill_disk(random.usize(..200)),
            // Only a broker shows by its registration that it has its metadata again.
            Fault::BadDisk if may_lose && !has_new_disk && (is_broker || is_first) => {
                return nodes[at].fail_sync_after(random.usize(..50));
            }
            Fault::LostLog if may_lose && is_broker => {
                let lost = nodes[at].lose_log(network, back, |logs| random.usize(..logs));
                self.has_lost_log |= lost.expect("the disk works otherwise");
            }
            Fault::NewDisk if may_lose && is_first && is_replaceable => {
                nodes[at].replace_disk(network, back);
                self.sent.forget(NodeId(nodes[at].id.into()));
            }
            Fault::SlowDisk => network.slow_down(here),
            Fault::StalledDisk => network.stall(here, back),
            _ => return false,
        }
        true
    }

    fn inject_network_fault(&self, fault: Fault, at: usize, other: usize) -> bool {
        let (network, here, other) =
            (&self.network, self.nodes[at].address, self.nodes[other].address);
        match fault {
            Fault::Cut if here != other => {
                network.cut(here, other);
                network.cut(other, here);
            }
            Fault::OneWay if here != other => network.cut(here, other),
            Fault::Isolation => self.isolate(self.nodes[at].id),
            Fault::Break if here != other => network.break_connections(here, other),
            Fault::Reset if here != other => return network.reset_one(here, other),
            Fault::Block if here != other => {
                network.block(here, other);
                network.reset_one(here, other);
            }
            _ => return false,
        }
        true
    }

    /// Nothing passes between this node and the others. Clients still reach it.
    pub(super) fn isolate(&self, id: u8) {
        for other in (1..=self.shape.nodes()).filter(|other| *other != id) {
            self.network.cut(address(id), address(other));
            self.network.cut(address(other), address(id));
        }
    }

    fn inject_message(&mut self, fault: Fault, at: usize, other: usize) -> bool {
        let [node, other] = [at, other].map(|at| NodeId(self.nodes[at].id.into()));
        match fault {
            Fault::Forgery => self.forge(node, other),
            Fault::Fence => self.fence(node),
            Fault::Unregister if self.judge.is_whole() && !self.expects_loss() => {
                self.unregister(other, node)
            }
            _ => false,
        }
    }
}
