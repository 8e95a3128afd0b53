//! Chooses the moves that the balancer begins in one check.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::balance::{Host, Placed, Planner, Standing};
use crate::collect::{CollectByInsert, IndirectSort};
use crate::inline::Nodes;
use crate::limits::Limit;
use crate::metadata::controller::scope::DecisionContext;
use crate::metadata::{
    AutoMove, AutoMoves, Brokers, Image, LogSize, MoveReason, Partition, ReassignPartition, Record,
    Reluctance,
};
use crate::{Bug, NodeId, Rules, TopicPartition};

/// A broker's last report.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Disk {
    pub room: i64,
    pub logs: BTreeMap<TopicPartition, LogSize>,
}

pub(super) struct Round<'a, R> {
    pub scope: &'a DecisionContext<R>,
    pub image: &'a Image,
    /// Of all active brokers.
    pub disks: &'a BTreeMap<NodeId, Disk>,
    pub dead: Vec<NodeId>,
    pub are_all_up: bool,
}

/// The cluster as it will be when all moves have ended, those of this round too.
struct Outlook<'a, R> {
    round: &'a Round<'a, R>,
    /// In the planner's order.
    partitions: &'a [(TopicPartition, &'a Partition)],
    planner: Planner<'a>,
    room: BTreeMap<NodeId, i128>,
    /// Known brokers without replicas: an operator has probably drained them.
    emptied: Vec<NodeId>,
    moves: &'a mut AutoMoves,
    records: Vec<Record>,
}

impl<R: Rules> Round<'_, R> {
    /// P9. Adds the moves that it begins to `moves`, and the new brokers that have their share to `known`.
    pub(super) fn plan(&self, moves: &mut AutoMoves, known: &mut Vec<NodeId>) -> Vec<Record> {
        let new = Vec::from_iter(self.disks.keys().copied().filter(|id| !known.contains(id)));
        if self.dead.is_empty() && new.is_empty() && self.disks.values().all(|it| it.room >= 0) {
            return Vec::new();
        }
        let partitions = Vec::from_iter(self.image.partitions());
        let placed = partitions
            .iter()
            .map(|&(id, it)| Placed { replicas: it.target().to_vec(), bytes: self.size(id, it) });
        let placed = Vec::from_iter(placed);
        let has_replicas = |id: &NodeId| placed.iter().any(|it| it.replicas.contains(id));
        let mut outlook = Outlook {
            round: self,
            partitions: &partitions,
            planner: Planner::new(&self.hosts(&[]), &placed),
            room: self.disks.iter().map(|(id, disk)| (*id, disk.room.into())).collect_by_insert(),
            emptied: known.iter().copied().filter(|id| !has_replicas(id)).collect(),
            moves,
            records: Vec::new(),
        };
        for &(id, partition) in &partitions {
            outlook.account(id, partition, &partition.removing, &partition.adding);
        }
        if self.scope.rules.injects(Bug::RelieveBeforeHealing) {
            self.disks.keys().for_each(|&broker| outlook.relieve(broker));
        }
        outlook.heal();
        self.disks.keys().for_each(|&broker| outlook.relieve(broker));
        let is_calm = self.are_all_up
            && outlook.moves.is_empty()
            && !partitions.iter().any(|(_, it)| it.is_reassigning());
        if (is_calm || self.scope.rules.injects(Bug::FillInTrouble)) && !new.is_empty() {
            outlook.planner = Planner::new(&self.hosts(&outlook.emptied), &placed);
            if outlook.fill(&new) {
                known.extend(new.into_iter().filter(has_replicas));
            }
        }
        outlook.records
    }

    fn hosts(&self, closed: &[NodeId]) -> Vec<Host> {
        let hosts = self.image.brokers.values().map(|it| {
            let standing = match self.takes_replicas(it.id) && !closed.contains(&it.id) {
                true => Standing::Open,
                false if self.dead.contains(&it.id) => Standing::Leaving,
                false => Standing::Closed,
            };
            Host { id: it.id, rack: it.rack.clone(), standing }
        });
        hosts.collect()
    }

    /// P14
    fn takes_replicas(&self, broker: NodeId) -> bool {
        self.image.is_active(broker) && self.image.reluctance(broker) == Reluctance::None
    }

    fn log(&self, broker: NodeId, id: TopicPartition) -> Option<&LogSize> {
        self.disks.get(&broker)?.logs.get(&id)
    }

    fn size(&self, id: TopicPartition, partition: &Partition) -> u64 {
        partition
            .replicas
            .iter()
            .filter_map(|&it| self.log(it, id))
            .map(|log| log.bytes)
            .max()
            .unwrap_or(0)
    }

    /// P13: a replica that is being added raises the ISR that such a partition needs, so a move would stop its producers.
    fn is_pinned(&self, id: TopicPartition, partition: &Partition) -> bool {
        let min_isr = self
            .image
            .topic(id.topic)
            .map_or(0, |topic| self.scope.policy(self.image, topic).min_isr);
        (partition.replicas.len() as i32) < min_isr
            && !self.scope.rules.injects(Bug::MoveBelowMinIsr)
    }

    /// What the broker's fullest directory gains without its replica.
    fn freed(&self, broker: NodeId, id: TopicPartition) -> u64 {
        self.log(broker, id).filter(|log| log.is_in_fullest_dir).map_or(0, |log| log.bytes)
    }
}

impl<R: Rules> Outlook<'_, R> {
    /// The partitions with the smallest ISRs come first. A running move of the balancer gets another target.
    fn heal(&mut self) {
        let round = self.round;
        let mut order = Vec::from_iter(0..self.partitions.len());
        order.indirect_sort_by_key(|&at| self.partitions[at].1.isr.len());
        for at in order {
            let (id, partition) = self.partitions[at];
            // P12
            let is_free =
                !partition.is_reassigning() || round.scope.rules.injects(Bug::OverrideOperator);
            let is_led =
                partition.leader.is_some() || round.scope.rules.injects(Bug::MoveWithoutLeader);
            if !is_led || !(self.moves.contains_key(&id) || is_free && self.may_begin()) {
                continue;
            }
            let mut reason = None;
            for &dead in partition.target().intersect(&round.dead).iter() {
                let (usual, emptied): (Vec<_>, Vec<_>) =
                    self.takers(at).partition(|it| !self.emptied.contains(it));
                if [usual, emptied].iter().any(|takers| self.planner.replace(at, dead, takers)) {
                    reason = Some(MoveReason::Dead(dead));
                }
            }
            if let Some(reason) = reason {
                self.begin(at, reason);
            }
        }
    }

    /// The largest replicas go first, until the broker has room again.
    fn relieve(&mut self, broker: NodeId) {
        let round = self.round;
        let mut logs = Vec::from_iter(
            round.disks[&broker].logs.keys().map(|&id| (Reverse(round.freed(broker, id)), id)),
        );
        logs.sort_unstable();
        for (Reverse(bytes), id) in logs {
            if self.room[&broker] >= 0 || bytes == 0 || !self.may_begin() {
                return;
            }
            let found = self.partitions.binary_search_by_key(&id, |it| it.0).ok();
            let Some(at) = found.filter(|&at| self.can_spare(at, broker)) else { continue };
            let takers = Vec::from_iter(self.takers(at).filter(|it| !self.emptied.contains(it)));
            if self.planner.replace(at, broker, &takers) {
                self.begin(at, MoveReason::Full(broker));
            }
        }
    }

    /// Makes those moves of a balance that end on new brokers. Returns whether none is left.
    fn fill(&mut self, new: &[NodeId]) -> bool {
        let pinned = self
            .partitions
            .iter()
            .enumerate()
            .filter(|(_, (id, it))| self.round.is_pinned(*id, it));
        pinned.for_each(|(at, _)| self.planner.pin(at));
        self.planner.even_replicas();
        let mut is_done = true;
        for planned in self.planner.moves() {
            let (at, target) = (planned.partition, Nodes::from_iter(planned.replicas));
            let before = self.partitions[at].1.replicas;
            let (added, removed) = (target.without(&before), before.without(&target));
            let fits =
                |broker: &NodeId| new.contains(broker) && self.takers(at).any(|it| it == *broker);
            if let Some(&first) = added.first().filter(|_| added.iter().all(fits)) {
                is_done = false;
                if self.may_begin() && self.can_spare(at, removed[0]) {
                    self.begin(at, MoveReason::New(first));
                }
            }
        }
        is_done
    }

    fn may_begin(&self) -> bool {
        !Limit::AutoMoves.is_exceeded(self.moves.len() + 1, self.round.scope.rules)
    }

    /// Whether a move of this replica would end, and do no harm. It need not be in sync itself: a full disk takes no records.
    fn can_spare(&self, at: usize, broker: NodeId) -> bool {
        let (id, partition) = self.partitions[at];
        let is_still = !partition.is_reassigning() && !self.moves.contains_key(&id);
        is_still
            && !self.round.is_pinned(id, partition)
            && partition.leader.is_some()
            && partition.replicas.without(&[broker]).is_subset(&partition.isr)
    }

    /// P11: the brokers that have room for the partition.
    fn takers(&self, at: usize) -> impl Iterator<Item = NodeId> {
        let (id, partition) = self.partitions[at];
        let size = if self.round.scope.rules.injects(Bug::MoveWithoutRoom) {
            0
        } else {
            self.round.size(id, partition)
        };
        let with_room = self.room.iter().filter(move |(_, room)| **room >= size.into());
        with_room.map(|(broker, _)| *broker).filter(|broker| self.round.takes_replicas(*broker))
    }

    /// Reassigns the partition as the planner has it.
    fn begin(&mut self, at: usize, reason: MoveReason) {
        let ((id, partition), target) =
            (self.partitions[at], Nodes::from_iter(self.planner.replicas(at)));
        let asked = ReassignPartition { id, replicas: Some(target) };
        if let Ok(Some(record)) = self.round.scope.reassign_one(self.round.image, &asked) {
            let before = partition.target();
            self.account(id, partition, &before.without(&target), &target.without(&before));
            self.moves.insert(id, AutoMove { target, reason });
            self.records.push(record);
        }
    }

    fn account(
        &mut self,
        id: TopicPartition,
        partition: &Partition,
        givers: &[NodeId],
        takers: &[NodeId],
    ) {
        let round = self.round;
        for &giver in givers {
            self.room.entry(giver).and_modify(|room| *room += i128::from(round.freed(giver, id)));
        }
        for &taker in takers {
            let to_come = round.size(id, partition).saturating_sub(round.freed(taker, id));
            self.room.entry(taker).and_modify(|room| *room -= i128::from(to_come));
        }
    }
}
