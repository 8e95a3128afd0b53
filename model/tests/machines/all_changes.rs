//! Runs the real `change` on every well-formed partition of up to three brokers, reachable or not, and for every cause.
//!
//! Each result meets the conditions of the proof, and is well formed again. So that holds for runs of any length.

use kraft_model::inline::Nodes;
use kraft_model::metadata::partition::{
    Brokers, Cause, Election, LogEnd, Policy, change, reassign,
};
use kraft_model::metadata::{Partition, effective_min_isr};
use kraft_model::proof::Findings;
use kraft_model::{BrokerEpoch, Bug, EpochEnd, NodeId, Offset, Rules, TopicPartition};

const BROKERS: i32 = 3;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Checked(Option<Bug>);

impl Rules for Checked {
    fn injects(self, bug: Bug) -> bool {
        self.0 == Some(bug)
    }

    fn checks_steps(self) -> bool {
        true
    }
}

#[derive(Clone, Copy, Debug)]
struct Cluster {
    active: Nodes,
    /// The replica with the longest log, if all have reported theirs.
    longest: Option<NodeId>,
}

impl Brokers for Cluster {
    fn is_active(&self, broker: NodeId) -> bool {
        self.active.contains(&broker)
    }

    fn epoch(&self, _: NodeId) -> Option<BrokerEpoch> {
        Some(BrokerEpoch(1))
    }

    fn log_end(&self, _: TopicPartition, broker: NodeId) -> LogEnd {
        let Some(longest) = self.longest else { return LogEnd::Awaited };
        let end = if broker == longest { Offset(2) } else { Offset(1) };
        LogEnd::Known(EpochEnd { epoch: 0, end })
    }
}

fn first_brokers(count: i32) -> Nodes {
    (0..count).map(NodeId).collect()
}

fn subsets(nodes: Nodes) -> Vec<Nodes> {
    let mut subsets = vec![Nodes::new()];
    for &node in nodes.iter() {
        for mut subset in subsets.clone() {
            subset.push(node);
            subsets.push(subset);
        }
    }
    subsets
}

/// All pairs of subsets without a common member.
fn disjoint_subsets(nodes: Nodes) -> Vec<(Nodes, Nodes)> {
    let mut pairs = Vec::new();
    for first in subsets(nodes) {
        pairs.extend(subsets(nodes.without(&first)).into_iter().map(|second| (first, second)));
    }
    pairs
}

fn one_or_none(nodes: Nodes) -> Vec<Option<NodeId>> {
    nodes.iter().copied().map(Some).chain([None]).collect()
}

/// The first rule that a partition breaks.
fn flaw(partition: &Partition, min_isr: i32) -> Option<&'static str> {
    let Partition { replicas, isr, elr, adding, removing, last_known_elr, leader, .. } = partition;
    if ![isr, elr, adding, removing, last_known_elr].iter().all(|list| list.is_subset(replicas)) {
        Some("only replicas are in the lists")
    } else if !isr.intersect(elr).is_empty() {
        Some("no replica is in the ISR and the ELR")
    } else if !adding.intersect(removing).is_empty() {
        Some("no replica is added and removed")
    } else if adding.len() == replicas.len() || removing.len() == replicas.len() {
        Some("some replica is old, and some replica stays")
    } else if !leader.map_or(isr.is_empty(), |leader| isr.contains(&leader)) {
        Some("an ISR has a leader")
    } else if !elr.is_empty() && isr.len() >= effective_min_isr(min_isr, partition) {
        Some("there is no ELR beside min.insync.replicas members")
    } else if leader.is_some() && !last_known_elr.is_empty() {
        Some("there is no last leader beside a leader")
    } else {
        None
    }
}

/// The names of the brokers do not matter, so the replicas are the first ones, in order.
fn partitions(replicas: Nodes) -> Vec<Partition> {
    let mut all = Vec::new();
    for (isr, elr) in disjoint_subsets(replicas) {
        for (adding, removing) in disjoint_subsets(replicas) {
            let lists = Partition { replicas, isr, elr, adding, removing, ..Partition::default() };
            for leader in one_or_none(replicas) {
                for last_leader in one_or_none(replicas) {
                    let last_known_elr = last_leader.into_iter().collect();
                    let partition = Partition { leader, last_known_elr, ..lists };
                    all.extend([partition, Partition { recovering: true, ..partition }]);
                }
            }
        }
    }
    all
}

/// Members of the ISR are active. The reports of logs count only without a leader.
fn clusters(partition: &Partition) -> Vec<Cluster> {
    let reporting = if partition.leader.is_none() { partition.replicas } else { Nodes::new() };
    let mut all = Vec::new();
    for active in subsets(partition.replicas) {
        if partition.isr.is_subset(&active) {
            all.extend(
                one_or_none(reporting).into_iter().map(|longest| Cluster { active, longest }),
            );
        }
    }
    all
}

fn causes(partition: &Partition, policy: Policy, cluster: &Cluster, rules: Checked) -> Vec<Cause> {
    let elections = [Election::Online, Election::Preferred, Election::Unclean];
    let mut all = Vec::from(elections.map(Cause::Elect));
    for &replica in partition.replicas.iter() {
        all.extend([Cause::Left(replica), Cause::LostTail(replica), Cause::LostLog(replica)]);
        if partition.leader.is_some() && cluster.is_active(replica) {
            all.push(Cause::Resigned { successor: replica });
        }
    }
    for nodes in subsets(first_brokers(BROKERS)).into_iter().filter(|nodes| !nodes.is_empty()) {
        all.extend(reassign(partition, Some(nodes), policy, rules));
        let has_leader = partition.leader.is_some_and(|leader| nodes.contains(&leader));
        if has_leader && nodes.is_subset(&cluster.active) {
            all.push(Cause::Altered { isr: nodes, recovering: false });
        }
    }
    all.extend(reassign(partition, None, policy, rules));
    all
}

/// The number of steps from this partition, or the first wrong one.
fn check_steps(before: &Partition, policy: Policy, rules: Checked) -> Result<u64, String> {
    let mut steps = 0;
    for cluster in clusters(before) {
        for cause in causes(before, policy, &cluster, rules) {
            let mut after = *before;
            let id = TopicPartition::default();
            if let Some(record) = change(id, before, cause, policy, &cluster, rules) {
                after.apply(&record).expect("the epochs are small");
            }
            if let Some(rule) = Findings::take().broken.or(flaw(&after, policy.min_isr)) {
                return Err(format!(
                    "{rule}\n{before:?}\n{cause:?}, {policy:?}, {cluster:?}\n{after:?}"
                ));
            }
            steps += 1;
        }
    }
    Ok(steps)
}

fn check_all_steps(rules: Checked) -> Result<u64, String> {
    let mut steps = 0;
    for count in 1..=BROKERS {
        for partition in partitions(first_brokers(count)) {
            for min_isr in (1..=BROKERS).filter(|min_isr| flaw(&partition, *min_isr).is_none()) {
                for unclean in [false, true] {
                    steps += check_steps(&partition, Policy { min_isr, unclean }, rules)?;
                }
            }
        }
    }
    Ok(steps)
}

#[test]
fn each_change_of_each_partition_is_a_step_of_the_proof() {
    let steps = check_all_steps(Checked(None)).unwrap_or_else(|wrong| panic!("{wrong}"));
    assert!(steps > 6_000_000, "{steps}");
}

#[test]
fn known_bugs_make_a_wrong_step() {
    for bug in [Bug::ElectionWipesElr, Bug::UncleanKeepsElr, Bug::ElectAnyReplica] {
        assert!(check_all_steps(Checked(Some(bug))).is_err(), "{bug:?}");
    }
}
