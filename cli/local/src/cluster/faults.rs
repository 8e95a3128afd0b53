//! The faults that nodes read as orders: of `kraft cut`, `slow` and `answer`, and of the live page.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use kraft_base::faults::{Orders, not_yet_seen};
use kraft_base::tap::{Event, append_to};
use kraft_client::ClientOptions;
use kraft_model::collect::CollectByInsert;
use kraft_output::{Context, Failure};
use kraft_text::HostPort;

use super::create::lock_directory;
use super::layout::Cluster;
use super::process::{ProcessId, Signal, Stat};
use super::spawn::faults_dir;
use super::state::{NodeState, SupervisorState};

pub const REPORT_TAP: &str = "tap-report";

/// A node reads its orders within milliseconds.
const LIMIT: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(2);

fn failed() -> String {
    "cannot order a fault".to_owned()
}

/// Changes the orders, and waits until they are in force on all nodes that can read them.
pub fn order(
    dir: &Path,
    cluster: &Cluster,
    change: impl FnOnce(&mut Orders),
) -> Result<(), Failure> {
    let place = faults_dir(dir);
    let _lock = lock_directory(dir)?;
    // Otherwise the order would stay, and come into force at some later time.
    SupervisorState::check_permission(dir)?;
    let mut orders = Orders::load(&place).doing(failed)?;
    orders.generation += 1;
    let before = orders.clone();
    change(&mut orders);
    orders.save(&place).doing(failed)?;
    let deadline = Instant::now() + LIMIT;
    loop {
        let state = SupervisorState::load(dir)?;
        let ids: BTreeSet<i32> = cluster.nodes.iter().map(|node| node.id).collect_by_insert();
        let late = not_yet_seen(&place, &ids, orders.generation);
        // Others read the orders when they start, or when they are resumed.
        let runs = |id: &i32| state.node(*id).and_then(NodeState::running);
        let late: Vec<ProcessId> = late.iter().filter_map(runs).collect();
        let late = late.iter().filter(|process| process.stat() != Some(Stat::Paused));
        let late: Vec<_> = late.collect();
        if late.is_empty() {
            for node in &cluster.nodes {
                let now = network(&orders, cluster, node.id)
                    .filter(|now| Some(now) != network(&before, cluster, node.id).as_ref());
                now.iter().for_each(|now| {
                    note_fault(dir, node.id, if now.ends_with("slower") { "slow" } else { "cut" })
                });
            }
            return Ok(());
        }
        if Instant::now() >= deadline {
            let why = "not all nodes have confirmed it; it stays in force for the others until 'kraft heal'";
            return Err(Failure::new(failed()).because(why).next(
                "nodes cannot confirm on a full disk. If an older kraft has started them, restart them: 'kraft down', 'kraft up'. \
                 Where 'kraft status' cannot tell which nodes are paused, run 'kraft resume' first",
            ));
        }
        late.iter().try_for_each(|process| process.send(Signal::WINCH).map(drop))?;
        std::thread::sleep(POLL);
    }
}

/// The links that are cut now, each with the lower id first.
pub fn ordered_cuts(dir: &Path) -> Result<BTreeSet<(i32, i32)>, Failure> {
    let orders = Orders::load(&faults_dir(dir));
    Ok(orders.doing(|| "cannot read which links are cut".to_owned())?.cuts)
}

/// Tells the report what is done to a node, if there is one.
pub fn note_fault(dir: &Path, node: i32, what: &str) {
    let _ = append_to(&faults_dir(dir).join(REPORT_TAP), node, &Event::Fault(what.to_owned()));
}

/// Cuts all links of a node, and maybe those of its clients.
pub fn cut_off(orders: &mut Orders, cluster: &Cluster, node: i32, clients: bool) {
    let others = cluster.nodes.iter().map(|it| it.id).filter(|id| *id != node);
    orders.cuts.extend(others.map(|other| (node.min(other), node.max(other))));
    orders.unreachable.extend(clients.then_some(node));
}

/// Drops what a node sends to the other nodes.
pub fn mute(orders: &mut Orders, cluster: &Cluster, node: i32) {
    let others = cluster.nodes.iter().map(|it| it.id).filter(|id| *id != node);
    orders.one_way_cuts.extend(others.map(|other| (node, other)));
}

/// Those of the `running` voters that reach a majority of all `voters` in spite of the cuts.
pub(super) fn electable(orders: &Orders, running: &[i32], voters: usize) -> BTreeSet<i32> {
    let reached = |id: i32| running.iter().filter(|other| !orders.cuts(id, **other)).count();
    running.iter().copied().filter(|id| 2 * reached(*id) > voters).collect_by_insert()
}

/// Lets a client ask the brokers with the fewest cuts first. One that is cut off answers with old metadata.
pub(crate) fn avoid_cuts(
    orders: &Orders,
    cluster: &Cluster,
    mut options: ClientOptions,
) -> ClientOptions {
    options.bootstrap.sort_by_key(|address| {
        let port = address.parse().ok().map(|address: HostPort| address.port);
        let broker =
            cluster.brokers().find(|it| it.broker_port == port || it.login_port == port)?;
        let cuts = cluster.nodes.iter().filter(|other| orders.cuts(broker.id, other.id)).count();
        Some((orders.unreachable.contains(&broker.id), cuts))
    });
    options
}

/// Ends all ordered faults.
pub fn end_all(dir: &Path, cluster: &Cluster) -> Result<(), Failure> {
    if !Orders::load(&faults_dir(dir)).doing(failed)?.has_any() {
        return Ok(());
    }
    order(dir, cluster, Orders::heal)
}

/// Resumes all paused nodes, and ends all ordered faults. Returns the nodes that were paused.
pub fn heal(dir: &Path, cluster: &Cluster) -> Result<Vec<(i32, ProcessId)>, Failure> {
    let resumed = resume_all(dir)?;
    end_all(dir, cluster)?;
    Ok(resumed)
}

/// Returns the nodes that were paused, or may have been.
pub fn resume_all(dir: &Path) -> Result<Vec<(i32, ProcessId)>, Failure> {
    let mut resumed = Vec::new();
    for node in &SupervisorState::load(dir)?.nodes {
        let Some(process) = node.running() else { continue };
        if resume(process)? {
            resumed.push((node.id, process));
        }
    }
    Ok(resumed)
}

/// Returns false if it was not paused.
pub fn resume(process: ProcessId) -> Result<bool, Failure> {
    let was_running = process.stat() == Some(Stat::Running);
    // One that runs gets it too, because it cancels a SIGSTOP that is still pending.
    Ok(process.send(Signal::CONT)? && !was_running)
}

/// The network fault of a node, as the end of a sentence: it "is ...".
pub fn network(orders: &Orders, cluster: &Cluster, node: i32) -> Option<String> {
    let others = |of: i32| cluster.nodes.iter().map(|it| it.id).filter(move |id| *id != of);
    let is_alone = |id: i32| others(id).all(|other| orders.cuts(id, other));
    let mut wrong = Vec::new();
    let cut: Vec<i32> = others(node).filter(|other| orders.cuts(node, *other)).collect();
    if !cut.is_empty() && is_alone(node) {
        wrong.push("cut off".to_owned());
    } else {
        // A node that is cut off from all is the one to name.
        let cut: Vec<i32> = cut.into_iter().filter(|other| !is_alone(*other)).collect();
        wrong.extend(
            (!cut.is_empty()).then(|| format!("cut off from {}", kraft_output::list(&cut))),
        );
    }
    wrong.extend(orders.unreachable.contains(&node).then(|| "silent to clients".to_owned()));
    wrong.extend(orders.sync_delays.get(&node).map(|delay| format!("syncing {delay} ms slower")));
    wrong.extend(orders.delays.get(&node).map(|delay| format!("{delay} ms slower")));
    (!wrong.is_empty()).then(|| wrong.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Node;

    #[test]
    fn a_node_that_is_cut_off_is_named_and_the_others_are_not() {
        let node = |id| Node {
            id,
            directory_id: String::new(),
            controller_port: None,
            broker_port: Some(1),
            host_port: None,
            login_port: None,
        };
        let cluster = Cluster::new(String::new(), (1..=4).map(node).collect());
        let mut orders = Orders::default();
        cut_off(&mut orders, &cluster, 2, true);
        orders.cuts.insert((1, 3));
        orders.delays.insert(4, 200);
        let of = |id| network(&orders, &cluster, id).unwrap_or_default();
        let expected =
            ["cut off from 3", "cut off, silent to clients", "cut off from 1", "200 ms slower"];
        assert_eq!([1, 2, 3, 4].map(of), expected);
    }
}
