//! The conditions of the controller's steps in `model/proofs/replication`, for one partition ([`crate::proof`]).
//!
//! The controller's own module `proof` evaluates them on the result of each batch. The functions of this directory do so on
//! their results, too, because most models call them without a controller.

use crate::inline::Nodes;
use crate::metadata::{Finding, IsrProposal, LogReport, Partition, PartitionChange, Record};
use crate::proof::{Departure, assume, depart, require};
use crate::{BrokerEpoch, ErrorCode, NodeId};

use super::{Brokers, Cause, Election, Policy, Restart};

/// What a step may rely on, besides the partition.
pub(crate) struct Circumstances<'a> {
    /// That after the step.
    pub policy: Policy,
    /// The members of a proposal, or the successor in a resignation.
    pub named: Nodes,
    /// The broker that is reported to have lost data.
    pub lossy: Option<NodeId>,
    pub orders_unclean_election: bool,
    pub can_lead: &'a dyn Fn(NodeId) -> bool,
}

/// The replicas that have every committed record: the ISR and the ELR.
fn eligible(partition: &Partition) -> Nodes {
    let mut all = partition.isr;
    for &member in partition.elr.iter() {
        all.insert(member);
    }
    all
}

/// The `min.insync.replicas` of a partition with these replicas.
fn min_isr(policy: Policy, replicas: &Nodes) -> usize {
    (policy.min_isr.max(1) as usize).min(replicas.len())
}

fn applied(partition: &Partition, record: Option<&PartitionChange>) -> Partition {
    let mut after = *partition;
    if let Some(record) = record {
        after.apply(record);
    }
    after
}

/// [`super::change`] has made this record, or none.
pub(super) fn change(
    before: &Partition,
    cause: Cause,
    policy: Policy,
    is_active: &dyn Fn(NodeId) -> bool,
    record: Option<&PartitionChange>,
) {
    let after = applied(before, record);
    let leaving = match cause {
        Cause::Left(broker) | Cause::LostTail(broker) | Cause::LostLog(broker) => Some(broker),
        _ => None,
    };
    let lossy = match cause {
        Cause::LostTail(broker) | Cause::LostLog(broker) => Some(broker),
        _ => None,
    };
    let named = match cause {
        Cause::Altered { isr, .. } => isr,
        Cause::Resigned { successor } => Nodes::from_iter([successor]),
        _ => Nodes::new(),
    };
    let circumstances = Circumstances {
        policy,
        named,
        lossy,
        orders_unclean_election: cause == Cause::Elect(Election::Unclean),
        can_lead: &|broker| is_active(broker) && Some(broker) != leaving,
    };
    check_change(before, &after, &circumstances);
    if matches!(cause, Cause::Resigned { .. }) {
        require(
            "a change of the leader raises the leader epoch",
            after.leader_epoch > before.leader_epoch,
        );
    }
    if let Some(lossy) = lossy {
        require(
            "a new process that has lost data is not eligible",
            !eligible(&after).contains(&lossy),
        );
    }
}

/// The controller changes the partition, or leaves it as it is.
pub(crate) fn check_change(before: &Partition, after: &Partition, circumstances: &Circumstances) {
    let Circumstances { policy, named, lossy, .. } = *circumstances;
    check_epochs(before, after);
    require(
        "a leader is in the isr",
        after.leader.is_none_or(|leader| after.isr.contains(&leader)),
    );
    require("only replicas are eligible", eligible(after).is_subset(&after.replicas));
    require(
        "the elr is empty beside an isr of min.insync.replicas",
        after.isr.len() < min_isr(policy, &after.replicas) || after.elr.is_empty(),
    );
    let new_members = after.isr.without(&before.isr);
    require(
        "within a leader epoch only proposed members join the isr",
        after.leader_epoch > before.leader_epoch || new_members.is_subset(&named),
    );

    let sound = eligible(before).without(lossy.as_slice());
    let newly_eligible = eligible(after).without(&eligible(before));
    let unnamed = newly_eligible.without(&named.intersect(&after.isr));
    if !unnamed.is_empty()
        && let Some(departure) = unclean_election(sound, after, circumstances)
    {
        return depart(departure);
    }
    require(
        "a replica becomes eligible only as a proposed member or a successor",
        unnamed.is_empty(),
    );
    // Such a leader gives way to a log that has diverged, which is no step of the proof.
    assume("an eligible leader is not marked as unclean", before.recovering || !after.recovering);

    let has_removed_replicas = !before.replicas.is_subset(&after.replicas);
    if policy.unclean && has_removed_replicas && !are_enough_eligible(sound, policy, before, after)
    {
        return depart(Departure::UncleanCancellation);
    }
    keep_enough_eligible(sound, policy, before, after);
}

/// Why the leader need not have been eligible. `sound` are the replicas that were, and have lost no data.
fn unclean_election(
    sound: Nodes,
    after: &Partition,
    circumstances: &Circumstances,
) -> Option<Departure> {
    let is_allowed = circumstances.policy.unclean || circumstances.orders_unclean_election;
    let candidates = sound.intersect(&after.replicas);
    let has_candidate = candidates.iter().any(|&replica| (circumstances.can_lead)(replica));
    if !after.recovering {
        None
    } else if sound.is_empty() {
        Some(Departure::NoEligibleReplica)
    } else if is_allowed && !has_candidate {
        Some(Departure::UncleanElection)
    } else {
        None
    }
}

fn check_epochs(before: &Partition, after: &Partition) {
    let is_new_epoch = after.leader_epoch > before.leader_epoch;
    require(
        "the epochs of a partition never fall",
        after.leader_epoch >= before.leader_epoch
            && after.partition_epoch >= before.partition_epoch,
    );
    require(
        "a new isr or leader epoch raises the partition epoch",
        after.partition_epoch > before.partition_epoch
            || (!is_new_epoch && after.isr == before.isr),
    );
    require(
        "a change of the leader raises the leader epoch",
        is_new_epoch || after.leader == before.leader,
    );
    require(
        "removing a replica raises the leader epoch",
        is_new_epoch || before.replicas.is_subset(&after.replicas),
    );
}

fn keep_enough_eligible(sound: Nodes, policy: Policy, before: &Partition, after: &Partition) {
    require(
        "all that lost no data stay eligible, or min.insync.replicas are eligible",
        are_enough_eligible(sound, policy, before, after),
    );
}

/// `sound` are the replicas that were eligible, and have lost no data.
fn are_enough_eligible(
    sound: Nodes,
    policy: Policy,
    before: &Partition,
    after: &Partition,
) -> bool {
    // A new target for a reassignment is two steps of the proof: the replicas that it abandons leave, and then others come.
    let kept = before.replicas.intersect(&after.replicas);
    let eligible = eligible(after);
    sound.is_subset(&eligible) || eligible.len() >= min_isr(policy, &kept)
}

/// The controller grants a leader's proposal.
pub(super) fn grant(
    partition: &Partition,
    sender: NodeId,
    proposal: &IsrProposal,
    broker_epoch: &dyn Fn(NodeId) -> Option<BrokerEpoch>,
) {
    require(
        "a granted proposal names the present partition epoch",
        partition.leader == Some(sender)
            && proposal.leader_epoch == partition.leader_epoch
            && proposal.partition_epoch == partition.partition_epoch,
    );
    let mut members = proposal.isr.iter().zip(&proposal.isr_epochs);
    require(
        "a new member is registered with the broker epoch in the proposal",
        members.all(|(member, &seen)| {
            partition.isr.contains(member) || broker_epoch(*member) == Some(seen)
        }),
    );
}

/// The record for a proposal, and the response to its leader.
pub(crate) type Answer = Result<(Option<Record>, Result<(), ErrorCode>), ErrorCode>;

/// After INELIGIBLE_REPLICA, the leader does not count the proposed members any more.
pub(crate) fn answer(partition: &Partition, proposal: &IsrProposal, answer: &Answer) {
    let record = match answer {
        Ok((Some(Record::PartitionChange(record)), Err(ErrorCode::IneligibleReplica))) => {
            Some(record)
        }
        Ok((_, Err(ErrorCode::IneligibleReplica))) | Err(ErrorCode::IneligibleReplica) => None,
        _ => return,
    };
    require(
        "a refused proposal names the present partition epoch",
        proposal.partition_epoch == partition.partition_epoch,
    );
    require(
        "a refusal raises the partition epoch",
        applied(partition, record).partition_epoch > partition.partition_epoch,
    );
}

/// The controller acts on a replica's report.
pub(crate) fn hand_over(
    partition: &Partition,
    sender: NodeId,
    report: &LogReport,
    cause: Option<Cause>,
    brokers: &impl Brokers,
) {
    let Some(Cause::Resigned { successor }) = cause else { return };
    let is_named = |epoch| report.finding == Finding::Lacks { holder: successor, epoch };
    require(
        "a resignation names the present leader epoch",
        (partition.leader, partition.leader_epoch) == (Some(sender), report.leader_epoch),
    );
    // A leader that succeeds itself only begins a new epoch, which any change may do.
    require(
        "a successor is registered with the broker epoch in the resignation",
        successor == sender || brokers.epoch(successor).is_some_and(is_named),
    );
}

/// The controller takes a new process at its word.
pub(crate) fn register(
    broker: NodeId,
    restart: Restart,
    policy: Policy,
    before: &Partition,
    record: Option<&PartitionChange>,
) {
    // D1: the only replica of a partition may not have created its log yet.
    let lacks_log = !restart.has_log && (restart.has_any_loss || before.replicas.len() > 1);
    let has_lost_records = !restart.is_intact || restart.is_rolled_back || lacks_log;
    check_registration(broker, has_lost_records, policy, before, &applied(before, record));
}

/// A new process of `broker` has registered, which has changed the partition from `before` to `after`. `has_lost_records` is
/// whether its log lacks any that it has acknowledged, or may do so.
///
/// The controller has only the broker's word for that. A model knows the truth, and calls this, too.
pub fn check_registration(
    broker: NodeId,
    has_lost_records: bool,
    policy: Policy,
    before: &Partition,
    after: &Partition,
) {
    let lossy = if has_lost_records { Some(broker) } else { None };
    require("a new process is not the leader", after.leader != Some(broker));
    require(
        "a new process that has lost data is not eligible",
        !has_lost_records || !eligible(after).contains(&broker),
    );
    keep_enough_eligible(eligible(before).without(lossy.as_slice()), policy, before, after);
}
