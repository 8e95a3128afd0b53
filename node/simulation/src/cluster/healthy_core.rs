//! Progress while faults last (H1 to H6). Most nodes are healed, and the others stay broken.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_config::CoordinatorKind;
use kraft_model::NodeId;

use super::{Cluster, Failure};
use crate::clock;
use crate::node::Node;
use crate::shape::address;
use crate::workload::{PARTITIONS, TOPIC, prober};

const PROMISE: &str = "a healthy core serves while faults last";

/// For how long the faults last after the core has begun to serve.
const LASTING: Duration = Duration::from_secs(20);
/// The longest wait of a client: three seconds of the cluster, an election of the quorum, and the client's own pauses.
const PATIENCE: Duration = Duration::from_secs(6);
/// The first wait if the core is still recovering from the earlier faults.
const RECOVERY: Duration = Duration::from_secs(45);

const CRAWL: Duration = Duration::from_secs(4);
/// A flapping node is paused for so long, and then runs for as long.
const FLAP: Duration = Duration::from_secs(3);
const FOREVER: Duration = Duration::from_secs(3_600);
const LOOK: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LastingFault {
    Dead,
    Paused,
    Flapping,
    Isolated,
    Deaf,
    Mute,
    CutFromControllers,
    CutFromBrokers,
    CutFromOneBroker,
    SlowNetwork,
    SyncsHang,
    SyncsCrawl,
}

const LASTING_FAULTS: [LastingFault; 12] = {
    use LastingFault::*;
    [
        Dead,
        Paused,
        Flapping,
        Isolated,
        Deaf,
        Mute,
        CutFromControllers,
        CutFromBrokers,
        CutFromOneBroker,
        SlowNetwork,
        SyncsHang,
        SyncsCrawl,
    ]
};

/// A kind of work of the clients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Work {
    Write { partition: i32 },
    OffsetCommit,
    Transaction,
}

/// How often a kind of work has succeeded, and when it must do so again.
struct Progress {
    successes: u64,
    deadline: Duration,
}

impl Cluster {
    /// The earlier faults are over.
    pub(super) fn try_healthy_core(&mut self) -> Result<(), Failure> {
        let is_settled = self.random.bool() && self.settle()?;
        let broker = self.random.u8(self.shape.brokers.clone());
        let mut broken = vec![broker];
        if !self.shape.controllers.contains(&broker) && self.random.bool() {
            broken.push(self.random.u8(self.shape.controllers.clone()));
        }
        let mut flapping = Vec::new();
        for &node in &broken {
            let fault = LASTING_FAULTS[self.random.usize(..LASTING_FAULTS.len())];
            tracing::info!(node, ?fault, is_settled, "stays broken");
            self.break_for_good(node, fault);
            flapping.extend((fault == LastingFault::Flapping).then_some(node));
        }
        self.workload.borrow_mut().broken_broker = Some(broker);
        self.demand_progress(broker, &flapping, if is_settled { PATIENCE } else { RECOVERY })?;

        self.workload.borrow_mut().broken_broker = None;
        self.network.heal();
        self.network.end_slow_disks();
        for node in self.nodes.iter_mut().filter(|node| broken.contains(&node.id)) {
            node.kill(&self.network, clock::elapsed());
        }
        Ok(())
    }

    /// Returns whether all nodes run, all replicas are in sync, and each kind of work succeeds.
    fn settle(&mut self) -> Result<bool, Failure> {
        self.run_for(PATIENCE)?;
        let is_whole = self.wait_for_replicas(RECOVERY)?;
        let before = all_work().map(|work| self.successes(work)).collect::<Vec<u64>>();
        self.run_for(PATIENCE)?;
        let all_succeed =
            all_work().zip(before).all(|(work, before)| self.successes(work) > before);
        Ok(is_whole
            && all_succeed
            && self.judge.is_whole()
            && self.nodes.iter().all(Node::is_running))
    }

    fn break_for_good(&mut self, id: u8, fault: LastingFault) {
        let (network, shape, here) = (&self.network, &self.shape, address(id));
        let others = Vec::from_iter((1..=shape.nodes()).filter(|other| *other != id));
        let brokers = others.iter().filter(|other| shape.brokers.contains(*other));
        let controllers = others.iter().filter(|other| shape.controllers.contains(*other));
        let cut = |other: &u8| {
            network.cut(here, address(*other));
            network.cut(address(*other), here);
        };
        let (node, never) = (&mut self.nodes[usize::from(id) - 1], clock::elapsed() + FOREVER);
        match fault {
            LastingFault::Dead => node.kill(network, never),
            LastingFault::Paused => node.pause(never),
            LastingFault::Flapping => {}
            LastingFault::Isolated => others.iter().for_each(cut),
            LastingFault::Deaf => {
                others.iter().for_each(|other| network.cut(address(*other), here))
            }
            LastingFault::Mute => {
                others.iter().for_each(|other| network.cut(here, address(*other)))
            }
            LastingFault::CutFromControllers => controllers.for_each(cut),
            LastingFault::CutFromBrokers => brokers.for_each(cut),
            LastingFault::CutFromOneBroker => brokers.take(1).for_each(cut),
            LastingFault::SlowNetwork => network.delay_arrivals(here, CRAWL),
            LastingFault::SyncsHang => network.delay_jobs(here, FOREVER),
            LastingFault::SyncsCrawl => network.delay_jobs(here, CRAWL),
        }
    }

    fn demand_progress(
        &mut self,
        broken: u8,
        flapping: &[u8],
        first_wait: Duration,
    ) -> Result<(), Failure> {
        let began = clock::elapsed();
        let first =
            |work| Progress { successes: self.successes(work), deadline: began + first_wait };
        let mut progress = BTreeMap::from_iter(all_work().map(|work| (work, first(work))));
        let mut next_flap = began;
        while clock::elapsed() < began + first_wait + LASTING {
            if clock::elapsed() >= next_flap {
                for &node in flapping {
                    self.nodes[usize::from(node) - 1].pause(clock::elapsed() + FLAP);
                }
                next_flap += 2 * FLAP;
            }
            self.run_for(LOOK)?;
            let now = clock::elapsed();
            for (&work, seen) in &mut progress {
                let successes = self.successes(work);
                if successes > seen.successes {
                    *seen = Progress { successes, deadline: seen.deadline.max(now + PATIENCE) };
                } else if now > seen.deadline && self.can_core_serve(work, broken) {
                    return Err(Failure(format!("{PROMISE}: {work:?} is overdue at {now:?}")));
                }
            }
        }
        let refused = all_work().filter(|work| !self.can_core_serve(*work, broken)).count();
        let done = &mut self.workload.borrow_mut().done;
        done.insert("healthy cores", 1);
        done.insert("kinds of work whose records only a broken broker has", refused as u64);
        Ok(())
    }

    fn successes(&self, work: Work) -> u64 {
        let workload = self.workload.borrow();
        let done = |name| workload.done.get(name).copied().unwrap_or(0);
        match work {
            Work::Write { partition } => workload.history.acknowledged_in(partition) as u64,
            Work::OffsetCommit => done(prober::COMMITS),
            Work::Transaction => done(prober::TRANSACTIONS),
        }
    }

    /// Safety wins if no replica in the core is known to have all acknowledged records.
    fn can_core_serve(&self, work: Work, broken: u8) -> bool {
        let has_records = |topic: &str, index: i32| {
            let partition = self.judge.partition(topic, index)?;
            let mut holders = partition.isr.iter().chain(partition.elr.iter());
            Some(holders.any(|holder| *holder != NodeId(broken.into())))
        };
        let has_all_of =
            |topic: &str| (0..).map_while(|index| has_records(topic, index)).all(|has| has);
        match work {
            Work::Write { partition } => has_records(TOPIC, partition) != Some(false),
            Work::OffsetCommit => has_all_of(CoordinatorKind::Group.topic()),
            Work::Transaction => {
                has_all_of(CoordinatorKind::Transaction.topic()) && has_all_of(prober::TOPIC)
            }
        }
    }
}

fn all_work() -> impl Iterator<Item = Work> {
    let writes = (0..PARTITIONS).map(|partition| Work::Write { partition });
    writes.chain([Work::OffsetCommit, Work::Transaction])
}
