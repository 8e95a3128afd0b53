//! A cluster, the time of its faults, and its end.

mod clocks;
mod damage;
mod headers;
mod healthy_core;
mod injection;
mod messages;
mod missed_voters;
mod moments;
mod progress;
mod quiet;
mod resources;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use fastrand::Rng;
use kraft_config::FlushPolicy;
use kraft_model::NodeId;
use kraft_peer::witness;

use crate::disk::State;
use crate::faults::{Fault, Faults};
use crate::judge::{EXCUSE, Judge};
use crate::network::Network;
use crate::node::Node;
use crate::process::Process;
use crate::setup::Setup;
use crate::shape::{MORE_NODES, Shape, address, orders_dir};
use crate::workload::{self, PARTITIONS, Shared, TOPIC, Workload};
use crate::{clock, errors, power, replicas};
use headers::CHANGED_HEADERS;
use messages::SentMessages;
use moments::Plan;

const STEP: Duration = Duration::from_millis(1);
/// More steps of the machines in one `STEP` mean that messages multiply. Such a run would never end.
const STORM: u64 = 50_000;
/// The host of all clients.
const CLIENTS: u8 = 100;

/// The broken promise.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure(String);

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

/// How often each thing has happened in a run.
pub type Counts = BTreeMap<&'static str, u64>;

struct Cluster {
    random: Rng,
    shape: Shape,
    faults: Faults,
    counts: BTreeMap<Fault, u64>,
    /// Faults that are due later, each with its time.
    plans: Vec<(Duration, Plan)>,
    sent: SentMessages,
    /// The broker whose unregistration is requested, and not committed yet.
    unregistering: Option<NodeId>,
    network: Network,
    nodes: Vec<Node>,
    /// Until the end of the workload.
    clients: Option<Process>,
    workload: Workload,
    judge: Rc<Judge>,
    /// Whether a log was deleted. Its broker has a reason to log errors.
    has_lost_log: bool,
    bad_disk: damage::BadDisk,
    /// The faults and the writes end after so many steps.
    steps: Option<u64>,
}

impl Cluster {
    fn new(setup: &Setup) -> Cluster {
        fastrand::seed(setup.random());
        let random = &mut Rng::with_seed(setup.seed);
        let (shape, faults) = (Shape::pick(random, setup), Faults::pick(random, setup));
        let mut random = Rng::with_seed(setup.random());
        tracing::info!(?shape, ?faults);
        let network = Network::new(random.fork());
        if shape.is_crowded {
            network.slow_down(address(*shape.brokers.start()));
        }
        let judge = Rc::new(Judge::new(shape.fetch_timeout, shape.flushes));
        let workload = Shared::new(Rc::clone(&judge), &shape);
        witness::show_to(Some(judge.clone()));
        let nodes = (1..=shape.nodes()).map(|id| Node::new(id, &shape, judge.clone())).collect();
        let brokers = shape.brokers.clone().map(|id| SocketAddr::new(address(id), 9092)).collect();
        let work = workload::run(brokers, shape.clone(), setup.clone(), Rc::clone(&workload));
        let clients = Process::start(&network, address(CLIENTS), State::new(), 0, work);
        let clients = Some(clients.expect("a runtime can be built"));
        let (counts, has_lost_log) = (BTreeMap::new(), false);
        Cluster {
            random,
            shape,
            faults,
            counts,
            plans: Vec::new(),
            sent: SentMessages::default(),
            unregistering: None,
            network,
            nodes,
            clients,
            workload,
            judge,
            has_lost_log,
            bad_disk: Default::default(),
            steps: setup.steps,
        }
    }

    fn run_for(&mut self, time: Duration) -> Result<(), Failure> {
        let end = clock::elapsed() + time;
        while clock::elapsed() < end {
            clock::advance(STEP);
            let steps = self.judge.steps();
            for node in &mut self.nodes {
                let id = node.id;
                let run = node.run(&self.network);
                run.map_err(|error| Failure(format!("node {id} has ended: {error}")))?;
            }
            if self.judge.steps() > steps + STORM {
                return Err(Failure(format!(
                    "messages do not multiply: over {STORM} steps in {STEP:?}"
                )));
            }
            self.clients.iter_mut().for_each(Process::run);
            if clock::elapsed().as_millis().is_multiple_of(16) {
                self.judge_descriptors()?;
            }
            self.judge_disks().map_err(Failure)?;
            self.unregistering.take_if(|broker| self.judge.broker_epoch(*broker).is_none());
            self.use_moments();
            let broken = self.judge.broken();
            let broken = broken.or_else(|| self.workload.borrow().history.broken.clone());
            let error = errors::error().filter(|_| !self.has_faulty_disk());
            if let Some(failure) = errors::panic().or(broken).or(error) {
                return Err(Failure(failure));
            }
        }
        Ok(())
    }

    /// Runs until `unmet_condition` finds nothing. If it still does after this time, the promise is broken.
    fn wait_until(
        &mut self,
        promise: &str,
        patience: Duration,
        mut unmet_condition: impl FnMut(&mut Cluster) -> Option<String>,
    ) -> Result<(), Failure> {
        let end = clock::elapsed() + patience;
        while let Some(found) = unmet_condition(self) {
            if clock::elapsed() >= end {
                return Err(Failure(format!("{promise}: {found}")));
            }
            self.run_for(Duration::from_millis(100))?;
        }
        Ok(())
    }

    /// Newly flushed data survives a power failure, and new checkpoints do not contradict the logs then.
    fn judge_disks(&mut self) -> Result<(), String> {
        let flushed = self.judge.take_flushed();
        for node in self.nodes.iter_mut().filter(|node| !node.had_faulty_disk) {
            let id = NodeId(node.id.into());
            let is_recent = |at| clock::elapsed() < at + power::AFTER_TRUNCATION;
            let has_truncated =
                self.steps.is_none() && self.judge.truncated_at(id).is_some_and(is_recent);
            let left = match flushed.get(&id) {
                _ if self.has_lost_log => continue,
                _ if has_truncated && node.has_new_checkpoint() => {
                    power::lose_last_changes(&node.disk(), &mut self.random)
                }
                Some(&is_first) if power::is_due(&mut self.random, is_first) => {
                    let left = power::fail(&node.disk(), &mut self.random);
                    // Every other time only the disk has lost its power. A broker needs a journal to notice that.
                    let has_journal = node.config().flush == FlushPolicy::BeforeAck;
                    if has_journal && self.judge.steps().is_multiple_of(2) {
                        left.without_reboot()
                    } else {
                        left
                    }
                }
                _ => continue,
            };
            let found = power::open(left, node.config());
            let found = found.map_err(|error| format!("{error} (node {id})"))?;
            self.judge.would_find(id, &found);
        }
        Ok(())
    }

    /// Whether a process has a reason to log errors.
    fn has_faulty_disk(&self) -> bool {
        self.has_lost_log || self.nodes.iter().any(|node| node.had_faulty_disk)
    }

    fn suffer(&mut self, setup: &Setup) -> Result<(), Failure> {
        for number in 1..=self.faults.count {
            if setup.has(&format!("fault {number}")) {
                tracing::info!("fault {number} is due");
                self.fault()?;
            }
            for _ in 0..self.random.u64(0..=self.faults.pause) {
                if self.steps.is_some_and(|most| self.judge.steps() >= most) {
                    return Ok(());
                }
                self.run_for(STEP)?;
            }
            if self.faults.heals(&mut self.random) {
                self.network.heal();
            }
        }
        Ok(())
    }

    /// Everything is judged, within a minute.
    fn finish(&mut self, setup: &Setup) -> Result<(), Failure> {
        tracing::info!("the faults are over");
        self.faults.end();
        self.plans.clear();
        self.workload.borrow_mut().has_busy_administrators = false;
        self.network.heal();
        self.network.end_slow_disks();
        self.nodes.iter().for_each(Node::repair_disk);
        if setup.has_healthy_core {
            self.try_healthy_core()?;
        } else if self.steps.is_none() {
            self.try_progress()?;
            self.try_damage(setup)?;
        }
        self.complete_steps(self.steps.unwrap_or(0))?;
        self.workload.borrow_mut().is_over = true;
        let restarts =
            if self.random.bool() && self.steps.is_none() { self.random.usize(1..20) } else { 0 };
        for tenth in 0..600 {
            self.run_for(Duration::from_millis(100))?;
            if tenth < restarts && self.random.u8(..4) == 0 {
                self.restart_idle_node();
            }
            if self.workload.borrow().is_judged {
                self.end_clients()?;
                self.wait_for_repairs()?;
                self.wait_for_flushes()?;
                self.wait_for_compaction()?;
                self.wait_for_deletions()?;
                // For the segments that have become full meanwhile.
                self.wait_for_flushes()?;
                self.compare_replicas()?;
                let changes_headers = self.shape.has_bad_disk && setup.has(CHANGED_HEADERS);
                return if changes_headers { self.try_changed_headers(setup.seed) } else { Ok(()) };
            }
        }
        let waiting = match &self.workload.borrow().running[..] {
            [] => "the final reads".to_owned(),
            clients => clients.join(", "),
        };
        Err(Failure(format!(
            "the cluster recovers when the faults end: after 60 s {waiting} still wait"
        )))
    }

    fn broker_disks(&self) -> Vec<(u8, State)> {
        let nodes = self.nodes.iter().filter(|node| self.shape.brokers.contains(&node.id));
        nodes.map(|node| (node.id, node.disk())).collect()
    }

    fn compare_replicas(&self) -> Result<(), Failure> {
        let disks = self.broker_disks();
        for partition in 0..PARTITIONS {
            replicas::compare(&disks, &format!("{TOPIC}-{partition}")).map_err(Failure)?;
        }
        Ok(())
    }

    fn count(&self) -> Counts {
        let mut counts: Counts =
            self.counts.iter().map(|(it, count)| (it.name(), *count)).collect();
        counts.insert("acknowledged records", self.workload.borrow().history.acknowledged() as u64);
        counts.extend(&self.workload.borrow().done);
        counts.insert("read records", self.workload.borrow().history.read_records() as u64);
        counts.insert("metadata records", self.judge.metadata_records());
        counts.insert("moves of the balancer", self.judge.auto_moves());
        counts.insert("departures from the proof", self.judge.departures());
        counts.insert("steps", self.judge.steps());
        counts.insert("simulated seconds", clock::elapsed().as_secs());
        counts
    }
}

/// The names of what a run may do without: more nodes than necessary, clients, and kinds of faults.
pub fn parts() -> Vec<&'static str> {
    let faults = Fault::ALL.iter().map(|fault| fault.name());
    [MORE_NODES, CHANGED_HEADERS].into_iter().chain(workload::CLIENTS).chain(faults).collect()
}

/// A whole run.
///
/// # Errors
/// The first broken promise.
pub fn run(setup: Setup) -> Result<Counts, Failure> {
    let (counts, result) = run_and_count(setup);
    result.map(|()| counts)
}

/// The same, with the counts also of a run that fails.
pub fn run_and_count(setup: Setup) -> (Counts, Result<(), Failure>) {
    clock::start(setup.random());
    // A new thread has no random numbers from before.
    let run = std::thread::spawn(move || errors::watch(|| run_here(&setup)));
    run.join()
        .unwrap_or_else(|_| (Counts::new(), Err(Failure("a process has panicked".to_owned()))))
}

fn run_here(setup: &Setup) -> (Counts, Result<(), Failure>) {
    let mut cluster = Cluster::new(setup);
    let result = cluster.run_for(Duration::from_secs(1));
    let result = result.and_then(|()| cluster.suffer(setup)).and_then(|()| cluster.finish(setup));
    // Only some runs have it.
    let _ = std::fs::remove_dir_all(orders_dir());
    let mut counts = cluster.count();
    let harm = result.err();
    let is_excused = harm.as_ref().is_some_and(|failure| failure.0.starts_with(EXCUSE));
    if is_excused {
        counts.insert("excused rollbacks", 1);
    }
    let failure = harm.filter(|_| !is_excused).or_else(|| cluster.judge.unproved().map(Failure));
    (counts, failure.map_or(Ok(()), Err))
}
