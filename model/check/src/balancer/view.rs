//! What an operator can tell from a state.

use std::collections::BTreeSet;

use kraft_model::inline::Nodes;
use kraft_model::metadata::{Brokers, Partition};
use kraft_model::{NodeId, TopicPartition};

use super::bounds::BalancerModel;
use super::state::State;

/// A partition with its size.
#[derive(Clone, Copy)]
pub(super) struct Placed<'a> {
    pub id: TopicPartition,
    pub partition: &'a Partition,
    pub size: i64,
}

/// The brokers on whose disks the partition takes room. A new replica is copied in one step.
pub(super) fn logs(partition: &Partition) -> Nodes {
    partition.replicas.without(&partition.adding.without(&partition.isr).without(&partition.elr))
}

impl BalancerModel {
    /// P13: whether the partition has fewer replicas than min.insync.replicas.
    pub(super) fn is_pinned(&self, partition: &Partition) -> bool {
        (partition.target().len() as i32) < self.min_isr
    }

    pub(super) fn rack(&self, broker: NodeId) -> Option<&'static str> {
        self.racks.get(broker.0 as usize).copied()
    }

    /// How many of `others` are in the rack of this broker.
    pub(super) fn neighbours(&self, broker: NodeId, others: &[NodeId]) -> usize {
        others.iter().filter(|other| self.rack(**other) == self.rack(broker)).count()
    }
}

impl State {
    pub(super) fn partitions(&self) -> impl Iterator<Item = Placed<'_>> {
        let sized = |(id, partition)| Placed { id, partition, size: self.sizes[&id] };
        self.image().partitions().map(sized)
    }

    /// The partitions that the broker has when all moves have ended.
    pub(super) fn bound_for(&self, broker: NodeId) -> impl Iterator<Item = Placed<'_>> {
        self.partitions().filter(move |one| one.partition.target().contains(&broker))
    }

    pub(crate) fn load(&self, broker: NodeId) -> i64 {
        self.bound_for(broker).map(|one| one.size).sum()
    }

    /// The room on the broker's disk when all moves have ended.
    pub(super) fn room(&self, broker: NodeId) -> i64 {
        self.capacities[&broker] - self.load(broker)
    }

    /// The room on the broker's disk now.
    pub(super) fn free(&self, broker: NodeId) -> i64 {
        self.capacities[&broker] - self.stored_on(broker).map(|one| one.size).sum::<i64>()
    }

    pub(super) fn stored_on(&self, broker: NodeId) -> impl Iterator<Item = Placed<'_>> {
        self.partitions().filter(move |one| logs(one.partition).contains(&broker))
    }

    pub(super) fn active(&self) -> impl Iterator<Item = NodeId> {
        self.image().active_brokers().map(|broker| broker.id)
    }

    /// The brokers that have replicas.
    pub(super) fn hosts(&self) -> BTreeSet<NodeId> {
        let mut hosts = BTreeSet::new();
        self.partitions().for_each(|one| hosts.extend(one.partition.replicas.iter()));
        hosts
    }

    /// The number of brokers with replicas that are down.
    fn missed(&self) -> usize {
        self.hosts().iter().filter(|host| !self.image().is_active(**host)).count()
    }

    pub(super) fn is_outage(&self) -> bool {
        self.missed() >= self.active().count()
    }

    /// P9: no broker with replicas is down, and nothing moves.
    pub(super) fn is_calm(&self) -> bool {
        self.missed() == 0 && self.partitions().all(|one| !one.partition.is_reassigning())
    }

    /// Whether the metadata does not list the broker as known. Without a list, those with replicas
    /// are known.
    pub(super) fn is_new(&self, broker: NodeId) -> bool {
        match self.image().known_brokers() {
            Some(known) => !known.contains(&broker),
            None => !self.hosts().contains(&broker),
        }
    }

    pub(super) fn is_emptied(&self, broker: NodeId) -> bool {
        self.load(broker) == 0 && !self.is_new(broker)
    }

    /// Whether the broker has been down for the delay.
    pub(super) fn is_overdue(&self, model: &BalancerModel, broker: NodeId) -> bool {
        self.dead.get(&broker).is_some_and(|checks| *checks >= model.patience)
    }

    /// Whether the broker is active, has no replica of the partition, and has room for one.
    pub(super) fn can_take(&self, taker: NodeId, one: Placed<'_>) -> bool {
        self.image().is_active(taker)
            && !one.partition.target().contains(&taker)
            && self.room(taker) >= one.size
    }

    /// Whether a replica can go from one running broker to another without harm.
    pub(super) fn can_shift(
        &self,
        model: &BalancerModel,
        one: Placed<'_>,
        [giver, taker]: [NodeId; 2],
    ) -> bool {
        let staying = one.partition.replicas.without(&[giver]);
        self.can_take(taker, one)
            && one.partition.leader.is_some()
            && !one.partition.is_reassigning()
            && !model.is_pinned(one.partition)
            && staying.is_subset(&one.partition.isr)
            && model.neighbours(taker, &staying) <= model.neighbours(giver, &staying)
    }

    /// Whether another broker has two replicas more than this one, and could give it any of them.
    pub(super) fn lacks_share(&self, model: &BalancerModel, taker: NodeId) -> bool {
        let count = |broker| self.bound_for(broker).count();
        let is_least = self.active().all(|other| other == taker || count(other) > count(taker));
        let mut givers = self.active().filter(|giver| count(*giver) >= count(taker) + 2).peekable();
        let can_give = |giver| {
            let mut lacking =
                self.bound_for(giver).filter(|one| !one.partition.replicas.contains(&taker));
            lacking.all(|one| self.can_shift(model, one, [giver, taker]))
        };
        // Otherwise a balance gives the replica to the rack that lacks one, which the balancer
        // leaves to the operator.
        let is_spread = |one: Placed<'_>| {
            let replicas = one.partition.replicas;
            replicas.iter().all(|replica| model.neighbours(*replica, &replicas) == 1)
        };
        let are_spread = model.racks.is_empty() || self.partitions().all(is_spread);
        is_least && are_spread && givers.peek().is_some() && givers.all(can_give)
    }
}
