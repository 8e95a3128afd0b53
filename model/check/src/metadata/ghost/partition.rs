//! A partition after an event: its replicas (P7), its leader (P5, D2), its ELR (P6) and its epochs (P2).

use kraft_model::inline::Nodes;
use kraft_model::metadata::{ElectionType, Partition};
use kraft_model::{EpochEnd, NodeId, TopicPartition};

use super::Decision;
use super::told::sorted;

/// What a replica that leaves the ISR may have lost.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Loss {
    #[default]
    Nothing,
    /// It is not eligible any more.
    Tail,
    /// It is not the last known leader either.
    Log,
}

/// The circumstances of a change. By default there is only an election, if one is needed.
#[derive(Clone, Copy, Default)]
pub(super) struct Occasion {
    pub leaver: Option<NodeId>,
    pub loss: Loss,
    pub election: Option<ElectionType>,
    /// D3: the leader has resigned for this replica.
    pub successor: Option<NodeId>,
    /// D2: the reports of logs are compared.
    pub has_reports: bool,
}

impl Occasion {
    pub(super) fn leaving(broker: NodeId, loss: Loss) -> Occasion {
        Occasion { leaver: Some(broker), loss, ..Occasion::default() }
    }

    fn has_lost(&self, broker: NodeId, loss: Loss) -> bool {
        self.leaver == Some(broker) && self.loss >= loss
    }
}

impl Decision<'_> {
    pub(super) fn partition(&self, id: TopicPartition) -> Partition {
        *self.told.partition(id).expect("the partition exists")
    }

    pub(super) fn min_isr(&self, id: TopicPartition, partition: &Partition) -> usize {
        partition.replicas.len().min(self.told.policy(id.topic, self.defaults).min_isr as usize)
    }

    /// Returns whether the partition has changed.
    pub(super) fn change(&mut self, id: TopicPartition, occasion: Occasion) -> bool {
        self.change_to(id, self.partition(id), occasion)
    }

    /// As [`Decision::change`], after a request has asked for the replicas or the ISR of `asked`.
    pub(super) fn change_to(
        &mut self,
        id: TopicPartition,
        asked: Partition,
        occasion: Occasion,
    ) -> bool {
        let (was, is) = (self.partition(id), self.outcome(id, asked, occasion));
        let is_new_epoch = is.leader != was.leader
            || !was.replicas.is_subset(&is.replicas)
            || occasion.successor.is_some();
        let has_changed = is_new_epoch || is != was;
        if has_changed {
            self.raise_epochs(id, is, is_new_epoch);
        }
        has_changed
    }

    pub(super) fn raise_epochs(&mut self, id: TopicPartition, mut is: Partition, of_leader: bool) {
        for (epoch, by) in
            [(&mut is.partition_epoch.0, 1), (&mut is.leader_epoch.0, of_leader.into())]
        {
            self.expected.is_exhausted |= epoch.checked_add(by).is_none();
            *epoch = epoch.saturating_add(by);
        }
        self.told.set_partition(id, is);
    }

    /// The partition with its old epochs.
    pub(super) fn outcome(&self, id: TopicPartition, asked: Partition, on: Occasion) -> Partition {
        let (was, mut is) = (self.partition(id), asked);
        is.isr.retain(|&it| Some(it) != on.leaver);
        if let Some(successor) = on.successor.filter(|&it| Some(it) != was.leader) {
            is.isr = Nodes::from_iter([successor]);
        }
        let target = is.replicas.without(&is.removing);
        if target.is_subset(&is.isr) {
            (is.replicas, is.adding, is.removing) = (target, Nodes::new(), Nodes::new());
        }
        is.isr = is.isr.intersect(&is.replicas);
        // The replicas with every acknowledged record.
        let mut holders: Nodes = was.isr.iter().chain(&was.elr).copied().collect();
        holders.retain(|&it| is.replicas.contains(&it) && !on.has_lost(it, Loss::Tail));
        let is_known = |it: &NodeId| is.replicas.contains(it) && !on.has_lost(*it, Loss::Log);
        let last_known = was.last_known_elr.first().copied().filter(is_known);
        let last_leader = was.leader.filter(is_known).or(last_known);

        let eligible = if is.isr.is_empty() { holders } else { is.isr };
        let preferred = (on.election == Some(ElectionType::Preferred)).then_some(is.replicas[0]);
        let mut order = preferred.iter().chain(&was.leader).chain(&is.replicas).copied();
        let clean = order.find(|&it| eligible.contains(&it) && self.is_usable(it, on));
        let unclean = match clean {
            None => self.stand_in(id, &is, last_known.filter(|_| holders.is_empty()), on),
            Some(_) => None,
        };
        is.leader = unclean.or(clean);
        if unclean.is_some() || is.isr.is_empty() {
            is.isr = is.leader.into_iter().collect();
        }
        is.recovering |= unclean.is_some();
        let has_elr = unclean.is_none() && is.isr.len() < self.min_isr(id, &is);
        is.elr = if has_elr { holders.without(&is.isr) } else { Nodes::new() };
        is.last_known_elr = last_leader.filter(|_| is.leader.is_none()).into_iter().collect();
        sorted(is)
    }

    fn is_usable(&self, replica: NodeId, on: Occasion) -> bool {
        self.told.is_active(replica) && on.leaver != Some(replica)
    }

    /// D2: the leader of a partition without an eligible replica that is active.
    fn stand_in(
        &self,
        id: TopicPartition,
        partition: &Partition,
        last_known: Option<NodeId>,
        on: Occasion,
    ) -> Option<NodeId> {
        let report = |it| self.report_of(id, it).filter(|_| on.has_reports);
        let mut running = partition.replicas;
        running.retain(|&it| self.is_usable(it, on) && report(it) != Some(None));
        let is_unclean = match on.election {
            Some(asked) => asked == ElectionType::Unclean,
            None => self.told.policy(id.topic, self.defaults).unclean,
        };
        let first = running.first().copied().filter(|_| is_unclean);
        let without_reports = last_known.filter(|&it| self.is_usable(it, on)).or(first);
        if running.len() < 2 {
            return without_reports;
        }
        if without_reports.is_none() && running != partition.replicas {
            return None;
        }
        let logs: Vec<EpochEnd> = running.iter().map(|&it| report(it)?).collect::<Option<_>>()?;
        let longest = logs.iter().position(|log| logs.iter().all(|other| !is_behind(log, other)));
        longest.map(|at| running[at])
    }
}

/// A log whose records were all deleted has no epoch, so only its end counts.
fn is_behind(log: &EpochEnd, other: &EpochEnd) -> bool {
    if log.epoch < 0 || other.epoch < 0 { log.end < other.end } else { log < other }
}
