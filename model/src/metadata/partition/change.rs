//! Turns an event of a partition into one change record (P4 to P7).
//!
//! The order of the steps is fixed: apply the event, complete a reassignment, update the ELR, elect
//! a leader, and store the last leader.

use crate::inline::Nodes;
use crate::metadata::{Partition, PartitionChange, Reluctance, effective_min_isr};
use crate::{Bug, NodeId, Rules, TopicPartition};

use super::{Brokers, Cause, Election, LogEnd, Policy, proof};

/// The record for the effect of `cause`, or `None` if nothing changes.
pub fn change<R: Rules>(
    id: TopicPartition,
    partition: &Partition,
    cause: Cause,
    policy: Policy,
    brokers: &impl Brokers,
    rules: R,
) -> Option<PartitionChange> {
    let mut draft = Draft::new(partition, cause, policy, brokers, rules);
    draft.apply_cause(cause);
    draft.finish_reassignment();
    draft.update_elr();
    draft.elect(id);
    draft.remember_last_leader();
    let change = Some(draft.record(id)).filter(|change| !change.is_empty());
    if rules.checks_steps() {
        proof::change(partition, cause, policy, &|it| brokers.is_active(it), change.as_ref());
    }
    change
}

/// The partition before and after the change, and the arguments.
struct Draft<'a, B, R> {
    before: &'a Partition,
    after: Partition,
    /// The broker that leaves with this change. The image may still have it as active.
    leaving: Option<NodeId>,
    /// The broker that may have lost records.
    lossy: Option<NodeId>,
    /// The broker whose log is lost completely.
    gone: Option<NodeId>,
    /// The leader has ended its epoch.
    has_resigned: bool,
    election: Election,
    /// The cause is only an election.
    is_election: bool,
    policy: Policy,
    brokers: &'a B,
    rules: R,
}

/// The result of an election.
enum Winner {
    Clean(NodeId),
    /// Records may be lost. The ISR is reduced to this replica. Only if no replica is eligible, or the user allows it.
    Unclean(NodeId),
    None,
}

impl<'a, B: Brokers, R: Rules> Draft<'a, B, R> {
    fn new(before: &'a Partition, cause: Cause, policy: Policy, brokers: &'a B, rules: R) -> Self {
        let leaving = match cause {
            Cause::Left(broker) | Cause::LostTail(broker) | Cause::LostLog(broker) => Some(broker),
            _ => None,
        };
        let lossy = match cause {
            Cause::LostTail(broker) | Cause::LostLog(broker)
                if !rules.injects(Bug::UncleanKeepsElr) =>
            {
                Some(broker)
            }
            _ => None,
        };
        let gone = match cause {
            Cause::LostLog(broker) => Some(broker),
            _ => None,
        };
        let election = match cause {
            Cause::Elect(asked) if asked != Election::Online => asked,
            _ if policy.unclean => Election::Unclean,
            _ => Election::Online,
        };
        let (after, is_election) = (*before, matches!(cause, Cause::Elect(_)));
        let has_resigned = matches!(cause, Cause::Resigned { .. });
        Draft {
            before,
            after,
            leaving,
            lossy,
            gone,
            has_resigned,
            election,
            is_election,
            policy,
            brokers,
            rules,
        }
    }

    fn apply_cause(&mut self, cause: Cause) {
        let after = &mut self.after;
        match cause {
            Cause::Altered { isr, recovering } => {
                after.isr = isr;
                after.recovering = recovering;
            }
            Cause::Left(broker) | Cause::LostTail(broker) => {
                after.isr.retain(|&member| member != broker);
            }
            Cause::LostLog(broker) => {
                after.isr.retain(|&member| member != broker);
                after.last_known_elr.retain(|&member| member != broker);
            }
            Cause::Resigned { successor } if after.leader != Some(successor) => {
                after.isr = Nodes::from_iter([successor]);
                after.recovering |= self.rules.injects(Bug::SuccessorIsUnclean);
            }
            Cause::Elect(_) | Cause::Resigned { .. } => {}
            Cause::Reassigned { target } => enter_target(after, target),
            Cause::Cancelled => {
                let added = after.adding;
                after.replicas = after.replicas.without(&added);
                after.isr = after.isr.without(&added);
                after.adding.clear();
                after.removing.clear();
            }
        }
    }

    /// P7: a reassignment is complete when every target replica is in the ISR. The target replicas
    /// are never fewer than the effective min.insync.replicas, so acknowledged records stay on
    /// enough replicas. Kafka only requires the added replicas in the ISR (KAFKA-19975), and can
    /// complete below min.insync.replicas.
    fn finish_reassignment(&mut self) {
        if !self.after.is_reassigning() {
            return;
        }
        let removing = self.after.removing;
        let target = self.after.replicas.without(&removing);
        let isr = self.after.isr.without(&removing);
        let mut is_complete = !target.is_empty() && target.is_subset(&isr);
        if self.rules.injects(Bug::ReassignBelowMinIsr) {
            is_complete = !isr.is_empty() && self.after.adding.is_subset(&isr);
        }
        if is_complete {
            self.after.replicas = target;
            if !self.rules.injects(Bug::RemovedStaysInIsr) {
                self.after.isr = isr;
            }
            self.after.adding.clear();
            self.after.removing.clear();
        }
    }

    /// P6: a replica that leaves an ISR below min.insync.replicas has every committed record,
    /// because nothing is committed until the ISR is large enough again. Brokers that are not
    /// replicas are removed: they delete their logs, and must not be elected if they are added
    /// again.
    fn update_elr(&mut self) {
        let mut holders = self.before.elr;
        self.before.isr.iter().for_each(|&member| holders.insert(member));
        holders.retain(|member| !self.after.isr.contains(member) && self.lossy != Some(*member));
        self.after.elr = holders;
        if !self.keeps_removed_replicas() {
            self.after.elr = self.after.elr.intersect(&self.after.replicas);
            self.after.last_known_elr = self.after.last_known_elr.intersect(&self.after.replicas);
        }
        if (self.rules.injects(Bug::ElectionWipesElr) && self.is_election)
            || (self.rules.injects(Bug::HandoverClearsElr) && self.has_resigned)
        {
            self.after.elr.clear();
        }
        self.clear_elr_if_large_enough();
    }

    /// Kafka's rule, which can lose acknowledged records.
    fn keeps_removed_replicas(&self) -> bool {
        self.rules.injects(Bug::ElrOutsideReplicas)
    }

    fn clear_elr_if_large_enough(&mut self) {
        if self.after.isr.len() >= self.min_isr() {
            self.after.elr.clear();
            self.after.last_known_elr.clear();
        }
    }

    /// The same number with which the leader decides whether its high watermark can move (L2).
    /// Kafka uses the replica count of another partition of the topic. That is a bug by itself, and
    /// it also lets a removed replica stay in the ELR of a partition that now has fewer replicas.
    fn min_isr(&self) -> usize {
        if self.keeps_removed_replicas() {
            return self.policy.min_isr.max(1) as usize;
        }
        effective_min_isr(self.policy.min_isr, &self.after)
    }

    fn elect(&mut self, id: TopicPartition) {
        let winner = self.winner(id);
        let after = &mut self.after;
        match winner {
            Winner::None => after.leader = None,
            Winner::Clean(leader) => {
                after.leader = Some(leader);
                if !after.isr.contains(&leader) {
                    after.isr = Nodes::from_iter([leader]);
                    after.elr.retain(|&member| member != leader);
                }
            }
            Winner::Unclean(leader) => {
                after.leader = Some(leader);
                after.isr = Nodes::from_iter([leader]);
                after.elr.clear();
                after.recovering = true;
            }
        }
        self.clear_elr_if_large_enough();
    }

    fn winner(&self, id: TopicPartition) -> Winner {
        let replicas = &self.after.replicas;
        let preferred = replicas.first().copied();
        if self.election == Election::Preferred
            && let Some(leader) = preferred.filter(|&first| self.is_preferable(first))
        {
            return Winner::Clean(leader);
        }
        if let Some(leader) = self.before.leader.filter(|&leader| self.is_electable(leader)) {
            return Winner::Clean(leader);
        }
        let electable = replicas.iter().filter(|&&replica| self.is_electable(replica));
        if let Some(&leader) = electable.min_by_key(|&&replica| self.reluctance(replica)) {
            return Winner::Clean(leader);
        }
        self.best_other(id).map_or(Winner::None, Winner::Unclean)
    }

    /// D2: the leader if no replica is eligible. The active replicas compare their logs if the last known leader is
    /// among them or an unclean election is allowed. They also do if they are all the replicas that there are: nothing
    /// better can come then.
    fn best_other(&self, id: TopicPartition) -> Option<NodeId> {
        let (replicas, end) = (self.after.replicas, |node| self.brokers.log_end(id, node));
        let mut active = replicas;
        active.retain(|&node| self.is_active(node) && end(node) != LogEnd::Offline);
        let first = active.first().copied().filter(|_| self.election == Election::Unclean);
        let usual = self.last_known_leader().or(first);
        if active.len() < 2 || !self.rules.compares_logs() {
            return usual;
        }
        if usual.is_none() && active.len() < replicas.len() {
            return None;
        }
        let mut longest = None;
        for &node in active.iter().rev() {
            let LogEnd::Known(known) = end(node) else { return None };
            // An empty log has no epoch. Its records were deleted, so they were committed.
            let key = (known.epoch, known.end);
            let is_longer = |&(_, (epoch, end)): &(NodeId, (i32, _))| match epoch.min(key.0) {
                ..0 => key.1 >= end,
                _ => key >= (epoch, end),
            };
            if longest.as_ref().is_none_or(is_longer) || self.rules.injects(Bug::ElectFirstLog) {
                longest = Some((node, key));
            }
        }
        longest.map(|(node, _)| node)
    }

    fn is_preferable(&self, replica: NodeId) -> bool {
        let can_lead = self.is_electable(replica)
            || self.rules.injects(Bug::PreferredFromAnywhere) && self.is_active(replica);
        can_lead && self.reluctance(replica) == Reluctance::None
    }

    /// P14, H5
    fn reluctance(&self, replica: NodeId) -> Reluctance {
        match self.rules.injects(Bug::ElectReluctant) {
            true => Reluctance::None,
            false => self.brokers.reluctance(replica),
        }
    }

    /// P5: the replica is active, and in the ISR or, if that is empty, in the ELR.
    fn is_electable(&self, replica: NodeId) -> bool {
        let after = &self.after;
        let has_everything = after.isr.contains(&replica)
            || (after.isr.is_empty() && after.elr.contains(&replica))
            || (self.rules.injects(Bug::ElectAnyReplica) && after.replicas.contains(&replica));
        has_everything && after.replicas.contains(&replica) && self.is_active(replica)
    }

    /// P6: the last known leader is elected only if no replica is certain to have everything, if it
    /// is the only one in the list, and if it is active (KAFKA-19522).
    fn last_known_leader(&self) -> Option<NodeId> {
        let after = &self.after;
        let [last] = *after.last_known_elr else { return None };
        let waits = !after.elr.is_empty() && !self.rules.injects(Bug::LastLeaderBeforeElr);
        let needed = after.isr.is_empty() && !waits;
        let alive = self.is_active(last) || self.rules.injects(Bug::ElectDeadLastLeader);
        (needed && alive).then_some(last)
    }

    fn is_active(&self, replica: NodeId) -> bool {
        self.leaving != Some(replica) && self.brokers.is_active(replica)
    }

    /// P6: stores the last leader when a partition is left without one, and clears it when there is
    /// a leader again. A leader whose log is lost is not stored.
    fn remember_last_leader(&mut self) {
        let after = &mut self.after;
        if after.leader.is_some() || self.rules.injects(Bug::ForgetLastLeader) {
            after.last_known_elr.clear();
        } else if let Some(leader) = self.before.leader
            && after.replicas.contains(&leader)
            && self.gone != Some(leader)
        {
            after.last_known_elr = Nodes::from_iter([leader]);
        }
    }

    /// The changed fields. If a replica was removed from the list, the record also contains the
    /// leader. This raises the leader epoch, so that the removed replica's fetches are refused.
    fn record(&self, id: TopicPartition) -> PartitionChange {
        let (before, after) = (self.before, &self.after);
        let replica_left = !before.replicas.is_subset(&after.replicas);
        let is_new_epoch = replica_left
            || self.has_resigned
            || self.rules.injects(Bug::BumpOnShrink) && !before.isr.is_subset(&after.isr);
        PartitionChange {
            id,
            replicas: differing(before.replicas, after.replicas),
            isr: differing(before.isr, after.isr),
            removing: differing(before.removing, after.removing),
            adding: differing(before.adding, after.adding),
            leader: (is_new_epoch || before.leader != after.leader).then_some(after.leader),
            recovering: differing(before.recovering, after.recovering),
            elr: differing(before.elr, after.elr),
            last_known_elr: differing(before.last_known_elr, after.last_known_elr),
        }
    }
}

/// During a reassignment the list has the target replicas first, and then those that will be
/// removed at its end. Replicas that an earlier reassignment was adding, and that are no target
/// now, are removed at once.
fn enter_target(partition: &mut Partition, target: Nodes) {
    let abandoned = partition.adding.without(&target);
    let original = partition.replicas.without(&partition.adding);
    partition.isr = partition.isr.without(&abandoned);
    partition.removing = original.without(&target);
    partition.adding = target.without(&original);
    partition.replicas = target;
    partition.removing.iter().for_each(|&replica| partition.replicas.push(replica));
}

fn differing<T: PartialEq>(before: T, after: T) -> Option<T> {
    (before != after).then_some(after)
}
