//! The requests that change partitions: ISR proposals (P3), reassignments (P7), elections (P8) and reports of logs (D2 to D4).

use std::collections::BTreeSet;

use kraft_model::ErrorCode::{
    ElectionNotNeeded, EligibleLeadersNotAvailable, FencedLeaderEpoch, IneligibleReplica,
    InvalidReplicaAssignment, InvalidRequest, InvalidUpdateVersion, NewLeaderElected,
    NoReassignmentInProgress, NotController, PreferredLeaderNotAvailable, StaleBrokerEpoch,
    UnknownTopicId, UnknownTopicOrPartition,
};
use kraft_model::inline::Nodes;
use kraft_model::limits::MAX_ELECTIONS_PER_PASS;
use kraft_model::limits::MAX_REPLICAS;
use kraft_model::metadata::{
    AlterAnswer, AlterPartition, ElectLeaders, ElectionType, Finding, IsrProposal, Partition,
    ReassignPartition, ReportLogs, Response,
};
use kraft_model::{BrokerEpoch, EpochEnd, NodeId, TopicPartition};

use super::partition::{Loss, Occasion};
use super::{Answer, Decision, has_repeats, unless, worded};

impl Decision<'_> {
    pub(super) fn alter_isrs(&mut self, asked: &AlterPartition) -> Answer<Vec<AlterAnswer>> {
        unless(self.told.epoch(asked.broker) != Some(asked.epoch), StaleBrokerEpoch)?;
        let mut seen = BTreeSet::new();
        let mut alter = |it: &IsrProposal| {
            unless(!seen.insert(it.id), InvalidRequest)?;
            self.alter_isr(asked.broker, it)
        };
        Ok(asked.partitions.iter().map(|it| (it.id, alter(it))).collect())
    }

    /// The table of P3.
    fn alter_isr(&mut self, sender: NodeId, asked: &IsrProposal) -> Answer {
        let IsrProposal { id, leader_epoch, partition_epoch, isr, isr_epochs, recovering } = *asked;
        unless(!self.told.topics.contains_key(&id.topic), UnknownTopicId)?;
        let was = *self.told.partition(id).ok_or(UnknownTopicOrPartition)?;
        let is_ahead = leader_epoch > was.leader_epoch || partition_epoch > was.partition_epoch;
        unless(is_ahead, NotController)?;
        unless(leader_epoch != was.leader_epoch, FencedLeaderEpoch)?;
        unless(was.leader != Some(sender), InvalidRequest)?;
        unless(partition_epoch != was.partition_epoch, InvalidUpdateVersion)?;
        let is_list = isr.is_subset(&was.replicas) && !has_repeats(&isr);
        unless(
            !is_list || !isr.contains(&sender) || isr_epochs.len() != isr.len(),
            InvalidRequest,
        )?;
        unless(recovering && !(was.recovering && isr.len() == 1), InvalidRequest)?;
        let is_eligible = |(&member, &seen): (&NodeId, &BrokerEpoch)| {
            self.told.is_active(member)
                && (seen == BrokerEpoch::NONE || self.told.epoch(member) == Some(seen))
        };
        if !isr.iter().zip(&isr_epochs).all(is_eligible) {
            self.raise_epochs(id, was, false);
            return Err(IneligibleReplica);
        }
        self.change_to(id, Partition { isr, recovering, ..was }, Occasion::default());
        unless(self.partition(id).leader != was.leader, NewLeaderElected)
    }

    pub(super) fn reassign_all(&mut self, partitions: &[ReassignPartition]) -> Response {
        let mut seen = BTreeSet::new();
        let mut reassign = |it: &ReassignPartition| {
            unless(!seen.insert(it.id), InvalidRequest)?;
            self.check_room(1)?;
            self.reassign(it.id, it.replicas)
        };
        let results = partitions.iter().map(|it| (it.id, worded(reassign(it))));
        Response::ReassignPartitions(results.collect())
    }

    /// To cancel is to reassign the partition to the replicas that it had.
    fn reassign(&mut self, id: TopicPartition, target: Option<Nodes>) -> Answer {
        let was = *self.told.partition(id).ok_or(UnknownTopicOrPartition)?;
        let original = was.replicas.without(&was.adding);
        let target = match target {
            Some(target) => self.replicas(&target)?,
            None if was.adding.len() + was.removing.len() > 0 => original,
            None => return Err(NoReassignmentInProgress),
        };
        let (adding, removing) = (target.without(&original), original.without(&target));
        unless(target.len() + removing.len() > MAX_REPLICAS, InvalidReplicaAssignment)?;
        let dropped = was.adding.without(&target);
        let holders: Nodes = was.isr.iter().chain(&was.elr).copied().collect();
        let rest = Partition { replicas: was.replicas.without(&dropped), ..was };
        let is_safe = holders.without(&dropped).len() >= holders.len().min(self.min_isr(id, &rest));
        let may_lose = self.told.policy(id.topic, self.defaults).unclean;
        unless(!is_safe && !may_lose, InvalidReplicaAssignment)?;
        let replicas = target.iter().chain(&removing).copied().collect();
        let asked = Partition { replicas, adding, removing, ..was };
        self.room -= usize::from(self.change_to(id, asked, Occasion::default()));
        Ok(())
    }

    pub(super) fn elect_leaders(&mut self, asked: &ElectLeaders) -> Response {
        let all = || {
            let mut ids = self.told.partitions_where(|it| needs_election(it, asked.kind));
            ids.truncate(self.room);
            ids
        };
        let ids = asked.partitions.clone().unwrap_or_else(all);
        let mut seen = BTreeSet::new();
        let mut elect = |id| {
            unless(!seen.insert(id), InvalidRequest)?;
            self.check_room(1)?;
            self.elect(id, asked.kind)
        };
        Response::ElectLeaders(ids.into_iter().map(|id| (id, elect(id))).collect())
    }

    fn elect(&mut self, id: TopicPartition, kind: ElectionType) -> Answer {
        let was = *self.told.partition(id).ok_or(UnknownTopicOrPartition)?;
        unless(!needs_election(&was, kind), ElectionNotNeeded)?;
        let occasion = Occasion { election: Some(kind), has_reports: true, ..Occasion::default() };
        let unavailable = match kind {
            ElectionType::Preferred => PreferredLeaderNotAvailable,
            ElectionType::Unclean => EligibleLeadersNotAvailable,
        };
        unless(needs_election(&self.outcome(id, was, occasion), kind), unavailable)?;
        self.change(id, occasion);
        self.room -= 1;
        Ok(())
    }

    /// P8.
    pub(super) fn balance(&mut self) {
        let kind = ElectionType::Preferred;
        let is_due = |it: &Partition| needs_election(it, kind) && it.isr.contains(&it.replicas[0]);
        for id in self.told.partitions_where(is_due).into_iter().take(MAX_ELECTIONS_PER_PASS) {
            self.change(id, Occasion { election: Some(kind), ..Occasion::default() });
        }
    }

    /// P8.
    pub(super) fn sweep(&mut self) {
        let ids = self.told.partitions_where(|it| it.leader.is_none()).into_iter();
        let elected = ids.filter(|&id| self.change(id, Occasion::default()));
        elected.take(MAX_ELECTIONS_PER_PASS).for_each(drop);
    }

    pub(super) fn report_logs(&mut self, asked: &ReportLogs) -> Answer {
        unless(self.told.epoch(asked.broker) != Some(asked.epoch), StaleBrokerEpoch)?;
        let mut seen = BTreeSet::new();
        for report in &asked.reports {
            let counts = self.told.partition(report.id).is_some_and(|it| {
                it.leader_epoch == report.leader_epoch && it.replicas.contains(&asked.broker)
            });
            if counts && seen.insert(report.id) {
                self.note_report(report.id, asked, report.finding);
                if let Some(occasion) = self.occasion_of(report.id, asked.broker, report.finding) {
                    self.change(report.id, Occasion { has_reports: true, ..occasion });
                }
            }
        }
        Ok(())
    }

    fn note_report(&mut self, id: TopicPartition, of: &ReportLogs, finding: Finding) {
        let Partition { leader, leader_epoch, .. } = self.partition(id);
        let end = match (leader, finding) {
            (None, Finding::Ends(end)) => Some(end),
            (None, Finding::Offline) => None,
            _ => return,
        };
        self.watch.reports.insert((id, leader_epoch, of.epoch), end);
    }

    /// What the present process of a broker has reported in the present leader epoch: the end of its log, or that it has none.
    pub(super) fn report_of(&self, id: TopicPartition, broker: NodeId) -> Option<Option<EpochEnd>> {
        let key = (id, self.partition(id).leader_epoch, self.told.epoch(broker)?);
        self.watch.reports.get(&key).copied()
    }

    fn occasion_of(&self, id: TopicPartition, sender: NodeId, found: Finding) -> Option<Occasion> {
        let was = self.partition(id);
        let leads = was.leader == Some(sender);
        let mut holders = was.isr.iter().chain(&was.elr);
        let has_other = holders.any(|&it| it != sender && self.told.is_active(it));
        let gives_way = Some(Occasion::leaving(sender, Loss::Nothing));
        match found {
            Finding::Lacks { holder, epoch } if leads => {
                let is_there = was.replicas.contains(&holder)
                    && self.told.is_active(holder)
                    && self.told.epoch(holder) == Some(epoch);
                let successor = Some(if is_there { holder } else { sender });
                Some(Occasion { successor, ..Occasion::default() })
            }
            Finding::Damaged if leads && has_other => gives_way,
            Finding::Full if was.isr.contains(&sender) && has_other => gives_way,
            Finding::Offline if counts_on(&was, sender) => {
                Some(Occasion::leaving(sender, Loss::Log))
            }
            Finding::Ends(_) | Finding::Offline => was.leader.is_none().then(Occasion::default),
            _ => None,
        }
    }
}

fn needs_election(partition: &Partition, kind: ElectionType) -> bool {
    match kind {
        ElectionType::Preferred => partition.leader != Some(partition.replicas[0]),
        ElectionType::Unclean => partition.leader.is_none(),
    }
}

/// Whether the broker could lead the partition without an operator's help.
pub(super) fn counts_on(partition: &Partition, broker: NodeId) -> bool {
    partition
        .isr
        .iter()
        .chain(&partition.elr)
        .chain(&partition.last_known_elr)
        .any(|&it| it == broker)
}
