//! What operators expect of the replicas that the controller places.

use std::collections::BTreeSet;

use kraft_model::NodeId;
use kraft_model::collect::CollectByInsert;
use kraft_model::inline::Nodes;

use super::{Told, has_repeats};

/// Whether these are good replicas for the new partitions of one topic.
pub(super) fn is_fair(told: &Told, partitions: &[Nodes], factor: usize) -> bool {
    let (active, inactive): (Vec<NodeId>, Vec<NodeId>) =
        told.brokers.keys().partition(|&&it| told.is_active(it));
    let is_good = |replicas: &Nodes| {
        let in_sync = replicas.intersect(&active);
        replicas.len() == factor
            && !has_repeats(replicas)
            && replicas.without(&active).is_subset(&inactive)
            && in_sync.len() == factor.min(active.len())
            && replicas.starts_with(&in_sync)
            && is_spread(told, &in_sync, &active)
            && is_spread(told, replicas, &inactive)
    };
    partitions.iter().all(is_good)
        && shares_leaders(partitions, &active)
        && varies_followers(told, partitions, &active)
}

/// No replica on one of the `candidates` could move to another one in a rack with at least two replicas less.
fn is_spread(told: &Told, replicas: &[NodeId], candidates: &[NodeId]) -> bool {
    let rack = |broker: &NodeId| &told.brokers[broker].rack;
    let beside = |broker: &NodeId| replicas.iter().filter(|it| rack(it) == rack(broker)).count();
    let (used, free): (Vec<_>, Vec<_>) = candidates.iter().partition(|it| replicas.contains(it));
    used.iter().all(|used| free.iter().all(|free| beside(used) <= beside(free) + 1))
}

/// No broker leads two partitions more than another.
fn shares_leaders(partitions: &[Nodes], active: &[NodeId]) -> bool {
    let led = |broker: &NodeId| partitions.iter().filter(|it| it[0] == *broker).count();
    active.iter().map(led).max() <= active.iter().map(|it| led(it) + 1).min()
}

/// Within one rack, the partitions of a broker that fails do not all move to the same other one.
fn varies_followers(told: &Told, partitions: &[Nodes], active: &[NodeId]) -> bool {
    let racks: BTreeSet<_> = active.iter().map(|it| &told.brokers[it].rack).collect_by_insert();
    let varies = |leader: &NodeId| {
        let led = partitions.iter().filter(|it| it[0] == *leader);
        let followers: Vec<NodeId> = led.filter_map(|it| it.get(1).copied()).collect();
        followers.windows(2).all(|pair| pair[0] != pair[1])
    };
    racks.len() > 1 || active.len() < 3 || active.iter().all(varies)
}
